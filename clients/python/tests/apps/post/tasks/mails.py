# SPDX-License-Identifier: Apache-2.0
import sys

from django.core.cache import caches
from django.tasks import task

backends = []


@task
def send():
    backends.append(caches["default"])
    return getattr(sys.modules["__main__"], "tracing", None)
