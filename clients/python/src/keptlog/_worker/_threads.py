# SPDX-License-Identifier: Apache-2.0
"""A worker that has both its halves in the user's process."""

import asyncio
import contextlib
import socket
import threading
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from .._durations import Duration
from .._transport import log
from ._arguments import Concurrency, check_concurrency, thread_count
from ._channel import Channel
from ._consumer import Consumer
from ._file_limit import raise_file_limit
from ._handlers import Handlers, Reporting
from ._health import Health
from ._queues import WorkerQueue, working_on
from ._setup import set_up, set_up_all
from ._shutdown import Shutdown, handling_signals


def work_in_threads(
    queues: Sequence[WorkerQueue],
    concurrency: Concurrency,
    stop: threading.Event | None,
    shutdown_timeout: Duration,
    log_jobs: bool,
    health_port: int | None,
) -> None:
    shutdown, health = Shutdown(stop, shutdown_timeout), Health(is_loaded=True)
    takes_signals = stop is None and threading.current_thread() is threading.main_thread()
    # By default, dictConfig disables each logger that exists, and ours exists from the library's import on.
    log.disabled = False
    signals = handling_signals(shutdown.on_signal) if takes_signals else contextlib.nullcontext()
    with working_on(queues), signals, health.answering(health_port):
        check_concurrency(concurrency, [queue.remote.name for queue in queues])
        raise_file_limit(thread_count(concurrency))
        set_up_all(queues, shutdown.requested)
        channels, handlers = _connect(queues, thread_count(concurrency), Reporting(log_jobs), None)
        handlers.start_threads()
        health.run(Consumer(queues, concurrency, channels, shutdown))


def drain(queues: Sequence[WorkerQueue], loop: asyncio.AbstractEventLoop | None) -> None:
    """Runs the due jobs in the calling thread, until none is left. Async handlers run on `loop`, if one is given."""
    shutdown = Shutdown(None, 0)
    with working_on(queues), ThreadPoolExecutor(1, "keptlog-consumer") as executor:
        for queue in queues:
            set_up(queue, "once")
        channels, handlers = _connect(queues, 1, Reporting(), loop)
        consuming = executor.submit(Consumer(queues, 1, channels, shutdown, until_empty=True).run)
        try:
            handlers.threads[0].run()
        finally:
            shutdown.requested.set()
    consuming.result()


def _connect(
    queues: Sequence[WorkerQueue], count: int, reporting: Reporting, loop: asyncio.AbstractEventLoop | None
) -> tuple[Sequence[Channel], Handlers]:
    ours, theirs = zip(*(map(Channel, socket.socketpair()) for _ in range(1 + count)), strict=True)
    handlers = Handlers(queues, theirs, reporting, loop)
    threading.Thread(target=handlers.run, name="keptlog-control", daemon=True).start()
    return ours, handlers
