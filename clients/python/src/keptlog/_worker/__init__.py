# SPDX-License-Identifier: Apache-2.0
"""The worker, which has two halves that talk over sockets.

The runner calls the handlers, in the user's program. The consumer makes all requests, and runs no code of the user.
`work` puts both into one process. The worker command puts the consumers into a supervisor, which starts the program as
its child and never imports it. There, a handler that holds the interpreter's lock, hangs or crashes cannot keep them
from extending, acknowledging and returning jobs.

    consumer      _consumer (start and stop), _slot (one claim at a time), _source (the next claim),
                  _claim (its requests), _gate (jobs that must run alone), _setup (options and schedules)
    runner        _runner (threads and the event loop), _outcomes (what the server and the log are told)
    both          _queues (what they know of a queue), _channel (their messages), _shutdown
    entries       _threads (`work` and `drain`), _supervisor and _child (the command)

No module here imports `Queue` or `Task`.
"""

from ._child import is_child, work_as_child
from ._outcomes import Misfit
from ._queues import WorkerQueue
from ._shutdown import SHUTDOWN_TIMEOUT
from ._supervisor import add_arguments, become_supervisor, python_command, supervise
from ._threads import CONCURRENCY, drain, work_in_threads

__all__ = [
    "CONCURRENCY",
    "SHUTDOWN_TIMEOUT",
    "Misfit",
    "WorkerQueue",
    "add_arguments",
    "become_supervisor",
    "drain",
    "is_child",
    "python_command",
    "supervise",
    "work_as_child",
    "work_in_threads",
]
