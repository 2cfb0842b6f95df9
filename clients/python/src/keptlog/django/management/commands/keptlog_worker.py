# SPDX-License-Identifier: Apache-2.0
import argparse
import importlib.util
import sys
from collections.abc import Sequence
from typing import Any

from django.core.management.base import BaseCommand, CommandError, CommandParser
lazy from django.tasks import task_backends

from keptlog import Queue, work
from keptlog._command import load_queue, work_on
from keptlog._worker import add_arguments, become_supervisor, is_child
from keptlog.django._connections import like_a_request
from keptlog.django._discovery import import_task_modules
lazy from keptlog.django import KeptlogBackend

_FOR_ANY_WORKER = ("concurrency", "shutdown_timeout", "log_jobs", "health_port")
_NEED_PROCESSES = ("reload", "max_jobs_per_process", "max_memory_per_process")


class Command(BaseCommand):
    help = "Runs the tasks of a Keptlog backend, and those of your own keptlog.Queue objects."
    _called_from_command_line: bool

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "queues",
            nargs="*",
            metavar="QUEUE",
            help="a name in QUEUES, or a keptlog.Queue such as shop.tasks:photos. Each job comes from the first queue "
            "that has one (default: those in QUEUES, in their order)",
        )
        parser.add_argument("--backend", default="default", help="its alias in the setting TASKS")
        add_arguments(parser)

    def execute(self, *args: Any, **options: Any) -> str | None:
        if self._called_from_command_line and not is_child():
            # Each child runs this command line again, so its handlers get all that manage.py sets up.
            become_supervisor(_command_line(), argparse.Namespace(**options))
        return super().execute(*args, **options)

    def handle(self, *args: Any, **options: Any) -> None:
        queues = _queues(options["backend"], options["queues"])
        if is_child():
            work_on(queues, argparse.Namespace(**options))
        elif options["processes"] > 1 or any(options[name] for name in _NEED_PROCESSES):
            names = ", ".join(_NEED_PROCESSES)
            raise CommandError(
                f"call_command runs the worker in the caller's process, so leave out processes, {names}."
            )
        else:
            work(queues, **{name: options[name] for name in _FOR_ANY_WORKER})


def _command_line() -> list[str]:
    # The script's relative path may no longer hold, because it can have changed the directory.
    script = getattr(sys.modules["__main__"], "__file__", None)
    return [sys.executable, *(script if script and part == sys.argv[0] else part for part in sys.orig_argv[1:])]


def _queues(alias: str, names: Sequence[str]) -> list[Queue]:
    own = {name: load_queue(name) for name in names if ":" in name}
    others = [name for name in dict.fromkeys(names) if name not in own]
    if not own:
        return _backend_queues(alias, others)
    # Any app may declare tasks for these queues.
    import_task_modules()
    for queue in own.values():
        queue._wrap = like_a_request
    found = own | dict(zip(others, _backend_queues(alias, others) if others else (), strict=True))
    return list(dict.fromkeys(found[name] for name in names))


def _backend_queues(alias: str, names: Sequence[str]) -> list[Queue]:
    advice = "For a keptlog.Queue, write MODULE:QUEUE, as in shop.tasks:photos."
    if importlib.util.find_spec("django.tasks") is None:
        raise CommandError(f"This Django has no django.tasks, which came with version 6.0. {advice}")
    backend = task_backends[alias] if alias in task_backends.settings else None
    if not isinstance(backend, KeptlogBackend):
        raise CommandError(f"The setting TASKS has no keptlog.django.KeptlogBackend under {alias!r}. {advice}")
    if unknown := [name for name in names if name not in backend.queues]:
        raise CommandError(f"The backend {alias!r} has no queue {unknown[0]!r} in QUEUES. {advice}")
    return backend.worker_queues(*names)
