# SPDX-License-Identifier: Apache-2.0
import argparse
import functools
from collections.abc import Sequence
from typing import Any

import django
from django.apps import apps
from django.core.management.base import BaseCommand, CommandError, CommandParser
from django.tasks import DEFAULT_TASK_BACKEND_ALIAS, task_backends

from keptlog import KeptlogError, Queue
from keptlog._worker import add_arguments, work_in_processes
from keptlog.django import KeptlogBackend


class Command(BaseCommand):
    help = "Runs the tasks of a Keptlog backend."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "queues",
            nargs="*",
            metavar="QUEUE",
            help="each job comes from the first queue that has one (default: those in QUEUES, in their order)",
        )
        parser.add_argument("--backend", default=DEFAULT_TASK_BACKEND_ALIAS, help="its alias in the setting TASKS")
        add_arguments(parser)

    def handle(self, *args: Any, **options: Any) -> None:
        load = functools.partial(load_queues, options["backend"], options["queues"])
        try:
            work_in_processes(load, argparse.Namespace(**options))
        except KeptlogError as error:
            raise CommandError(f"The worker cannot go on. {error}") from error


def load_queues(alias: str, names: Sequence[str]) -> list[Queue]:
    if not apps.ready:
        # This is a child process, which has inherited DJANGO_SETTINGS_MODULE.
        django.setup()
    backend = task_backends[alias] if alias in task_backends.settings else None
    if not isinstance(backend, KeptlogBackend):
        raise CommandError(f"The setting TASKS has no keptlog.django.KeptlogBackend under {alias!r}.")
    if unknown := [name for name in names if name not in backend.queues]:
        raise CommandError(f"The backend {alias!r} has no queue {unknown[0]!r} in QUEUES.")
    return backend.worker_queues(*names)
