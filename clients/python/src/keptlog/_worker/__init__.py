# SPDX-License-Identifier: Apache-2.0
"""The worker. Its consumer makes all requests and runs no code of the user, and its handler threads run the jobs.

The two talk over sockets. `work` puts both into one process. The worker command puts the consumer into a supervisor,
which starts the program as its child and never imports it. There, a handler that holds the interpreter's lock, hangs or
crashes cannot keep the consumer from extending, reporting and returning jobs.

    consumer          _consumer (a job's whole path), _state (what it remembers), _requests (calls and their retries),
                      _isolation (jobs that must run alone), _setup (options and schedules), _seats (when a process is
                      replaced), _connections (what it hands on), _health (the probe)
    handler threads   _handlers (the threads and their event loop), _delivery (hooks, the handler and `on_dead`)
    both              _queues (what they know of a queue), _outcomes (how a try ends), _channel (their messages)
    entries           _threads (`work` and `drain`), _supervisor, _child and _reload (the command), _arguments,
                      _file_limit, _shutdown

No module here imports `Queue` or `Task`.
"""

from ._arguments import CONCURRENCY, Concurrency, add_arguments
from ._child import is_child, work_as_child
from ._outcomes import Misfit
from ._queues import WorkerQueue, Wrapper
from ._shutdown import SHUTDOWN_TIMEOUT
from ._supervisor import become_supervisor, python_command, supervise
from ._threads import drain, work_in_threads

__all__ = [
    "CONCURRENCY",
    "SHUTDOWN_TIMEOUT",
    "Concurrency",
    "Misfit",
    "WorkerQueue",
    "Wrapper",
    "add_arguments",
    "become_supervisor",
    "drain",
    "is_child",
    "python_command",
    "supervise",
    "work_as_child",
    "work_in_threads",
]
