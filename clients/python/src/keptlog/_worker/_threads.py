# SPDX-License-Identifier: Apache-2.0
"""A worker that has both its halves in the user's process."""

import contextlib
import socket
import threading
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from .._durations import Duration
from .._transport import log
from ._channel import Channel
from ._consumer import Consumer
from ._queues import WorkerQueue, working_on
from ._runner import Runner
from ._setup import set_options, set_up_all
from ._shutdown import Shutdown, handling_signals

CONCURRENCY = 8


def work_in_threads(
    queues: Sequence[WorkerQueue], concurrency: int, stop: threading.Event | None, shutdown_timeout: Duration
) -> None:
    if concurrency < 1:
        raise ValueError(f"The concurrency must be at least 1, but it is {concurrency}.")
    shutdown = Shutdown(stop, shutdown_timeout)
    takes_signals = stop is None and threading.current_thread() is threading.main_thread()
    # By default, dictConfig disables each logger that exists, and ours exists from the library's import on.
    log.disabled = False
    with working_on(queues), handling_signals(shutdown.on_signal) if takes_signals else contextlib.nullcontext():
        set_up_all(queues, shutdown.requested)
        consumer, runner = _connect(queues, concurrency, shutdown, until_empty=False)
        runner.start_threads()
        consumer.run()


def drain(queues: Sequence[WorkerQueue]) -> None:
    """Runs the due jobs in the calling thread, until none is left."""
    shutdown = Shutdown(None, 0)
    with working_on(queues), ThreadPoolExecutor(1, "keptlog-consumer") as executor:
        for queue in queues:
            set_options(queue)
        consumer, runner = _connect(queues, 1, shutdown, until_empty=True)
        consuming = executor.submit(consumer.run)
        try:
            runner.threads[0].run()
        finally:
            shutdown.requested.set()
    consuming.result()


def _connect(
    queues: Sequence[WorkerQueue], concurrency: int, shutdown: Shutdown, until_empty: bool
) -> tuple[Consumer, Runner]:
    ours, theirs = zip(*(map(Channel, socket.socketpair()) for _ in range(1 + concurrency)), strict=True)
    runner = Runner(queues, theirs[0], theirs[1:])
    threading.Thread(target=runner.run, name="keptlog-runner", daemon=True).start()
    return Consumer(queues, ours[0], ours[1:], shutdown, until_empty=until_empty), runner
