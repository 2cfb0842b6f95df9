# SPDX-License-Identifier: Apache-2.0
"""The command line of `python -m keptlog`."""

import argparse
import functools
import importlib
import sys
from collections.abc import Sequence

from ._errors import KeptlogError
from ._queue import Queue
from ._worker import add_arguments, work_in_processes


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m keptlog",
        description="Runs the jobs of your queues. The KEPTLOG_CLIENT_* variables name the server and the credentials.",
    )
    parser.add_argument(
        "queues",
        nargs="+",
        metavar="MODULE:QUEUE",
        help="a queue, such as tasks:photos. With several, each job comes from the first that has one",
    )
    add_arguments(parser)
    options = parser.parse_args()
    try:
        work_in_processes(functools.partial(load_queues, options.queues), options)
    except KeptlogError as error:
        sys.exit(f"The worker cannot go on. {error}")


def load_queues(names: Sequence[str]) -> list[Queue]:
    return list(dict.fromkeys(map(_load_queue, names)))


def _load_queue(name: str) -> Queue:
    module_name, _, attribute = name.partition(":")
    if not all(part.isidentifier() for part in module_name.split(".")):
        sys.exit(f"{name!r} does not name a queue. Write MODULE:QUEUE, as in app.tasks:photos.")
    try:
        module = importlib.import_module(module_name)
    except ModuleNotFoundError as error:
        if not f"{module_name}.".startswith(f"{error.name}."):
            raise
        sys.exit(f"There is no module {module_name!r}. Start the worker in its directory, and leave out '.py'.")
    queue = getattr(module, attribute, None)
    if not isinstance(queue, Queue):
        found = [f"{module_name}:{member}" for member, value in vars(module).items() if isinstance(value, Queue)]
        sys.exit(f"{name!r} is not a keptlog.Queue. The module has {', '.join(found) or 'none'}.")
    return queue
