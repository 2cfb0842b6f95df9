# SPDX-License-Identifier: Apache-2.0
import sys

from django.apps import AppConfig
from django.core.management import get_commands
from django.core.signals import request_started

from ..._remote import RemoteQueue
from ._outbox import DjangoOutbox


class OutboxConfig(AppConfig):
    name = "keptlog.django.outbox"
    label = "keptlog_outbox"
    verbose_name = "Keptlog's outbox"

    def ready(self) -> None:
        RemoteQueue.default_outbox = outbox = DjangoOutbox()
        # A server may fork its processes after this, and each needs a relay.
        request_started.connect(lambda **_: outbox._start(), weak=False, dispatch_uid=self.name)
        # A command such as `migrate` or `shell` may lack the table or Keptlog's address, so it begins only if it sends.
        if len(sys.argv) < 2 or sys.argv[1] not in get_commands():
            outbox._start()
