# SPDX-License-Identifier: Apache-2.0
"""A backend for `django.tasks`. Add "keptlog.django" to INSTALLED_APPS for the command `manage.py keptlog_worker`."""

# A Django without django.tasks can still have the command.
lazy from ._backend import KeptlogBackend

__all__ = ["KeptlogBackend"]
