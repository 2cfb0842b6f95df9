# SPDX-License-Identifier: Apache-2.0
"""With "keptlog.django.outbox" in INSTALLED_APPS, every call that makes or cancels jobs joins the open transaction."""

from ..._outbox import OutboxStatus
from ..._remote import RemoteQueue

__all__ = ["status"]


def status() -> OutboxStatus:
    """Counts the rows that are not sent yet. Use it for a health check."""
    if RemoteQueue.default_outbox is None:
        raise RuntimeError('Django is not set up, or INSTALLED_APPS lacks "keptlog.django.outbox".')
    return RemoteQueue.default_outbox.status()
