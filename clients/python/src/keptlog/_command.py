# SPDX-License-Identifier: Apache-2.0
"""The command line of `python -m keptlog`."""

import argparse
import importlib
import sys

from ._queue import Queue, worker_started
from ._worker import add_arguments, is_child, python_command, supervise, work_as_child

# The child imports the user's modules before the library, as a script would, so that gevent can patch in time. For a
# module that is missing, `main` has advice.
_CHILD = """\
for name in {modules!a}:
    try:
        __import__(name)
    except ModuleNotFoundError as error:
        if not (name + ".").startswith(str(error.name) + "."):
            raise
from keptlog._command import main
main()
"""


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
    if is_child():
        work_on(list(dict.fromkeys(map(load_queue, options.queues))), options)
    else:
        modules = [_module_in(name) for name in options.queues]
        supervise(python_command(_CHILD.format(modules=modules)), options)


def work_on(queues: list[Queue], options: argparse.Namespace) -> None:
    """Runs the handlers of these queues in a child of the supervisor."""
    with worker_started(queues):
        work_as_child([queue._for_worker() for queue in queues], [queue._client for queue in queues], options)


def _module_in(name: str) -> str:
    module_name = name.partition(":")[0]
    if not all(part.isidentifier() for part in module_name.split(".")):
        sys.exit(f"{name!r} does not name a queue. Write MODULE:QUEUE, as in app.tasks:photos.")
    return module_name


def load_queue(name: str) -> Queue:
    module_name, attribute = _module_in(name), name.partition(":")[2]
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
