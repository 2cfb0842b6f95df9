# SPDX-License-Identifier: Apache-2.0
"""The worker, which has two halves that talk over sockets.

The coordinator makes all requests, and runs no code of the user. The runner calls the handlers. `work` puts both into
one process. The worker command gives each runner a process of its own, so that a handler which holds the interpreter's
lock, hangs or crashes cannot keep the coordinator from extending, acknowledging and returning jobs.

    coordinator   _coordinator (start and stop), _slot (one claim at a time), _source (the next claim),
                  _claim (its requests), _gate (jobs that must run alone), _setup (options and schedules)
    between them  _channel
    runner        _runner (threads and the event loop), _outcomes (what the server is told about a failure)
    hosts         _threads, _processes
"""

from ._coordinator import CONCURRENCY, SHUTDOWN_TIMEOUT
from ._processes import add_arguments, work_in_processes
from ._threads import drain, work_in_threads

__all__ = ["CONCURRENCY", "SHUTDOWN_TIMEOUT", "add_arguments", "drain", "work_in_processes", "work_in_threads"]
