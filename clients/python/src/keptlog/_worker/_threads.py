# SPDX-License-Identifier: Apache-2.0
"""A worker inside the user's own process."""

import contextlib
import socket
import threading
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING

from .._durations import Duration
from ._coordinator import Coordinator, Shutdown, feeds_for
from ._gate import Suspects
from ._runner import Runner
from ._setup import set_options, set_up_all

if TYPE_CHECKING:
    from .._queue import Queue

_START_SECONDS = 60


class _ThisProcess:
    is_replaceable = False

    def __init__(self, queues: Sequence["Queue"], starts_lanes: bool) -> None:
        self._queues = queues
        self._starts_lanes = starts_lanes
        self.runner: Future[Runner] = Future()

    def start(self, control: socket.socket, slots: Sequence[socket.socket]) -> None:
        runner = Runner(self._queues, control, slots)
        threading.Thread(target=runner.run, name="keptlog-runner", daemon=True).start()
        if self._starts_lanes:
            runner.start_lanes()
        self.runner.set_result(runner)

    def exit_text(self, wait: float = 0) -> str | None:
        return None

    def end(self) -> None:
        """Python cannot end a thread. A handler that does not stop goes on, but its outcome is ignored."""


def work_in_threads(
    queues: Sequence["Queue"], concurrency: int, stop: threading.Event | None, shutdown_timeout: Duration
) -> None:
    if concurrency < 1:
        raise ValueError(f"The concurrency must be at least 1, but it is {concurrency}.")
    shutdown = Shutdown(stop, shutdown_timeout)
    takes_signals = stop is None and threading.current_thread() is threading.main_thread()
    with shutdown.on_signals() if takes_signals else contextlib.nullcontext():
        set_up_all(queues, shutdown.requested)
        host = _ThisProcess(queues, starts_lanes=True)
        Coordinator(queues, feeds_for(queues), host, Suspects(), shutdown).run(concurrency)


def drain(queues: Sequence["Queue"]) -> None:
    """Runs the due jobs in the calling thread, until none is left."""
    for queue in queues:
        set_options(queue)
    shutdown = Shutdown(None, 0)
    host = _ThisProcess(queues, starts_lanes=False)
    coordinator = Coordinator(queues, feeds_for(queues), host, Suspects(), shutdown, until_empty=True)
    with ThreadPoolExecutor(1, "keptlog-coordinator") as executor:
        coordinating = executor.submit(coordinator.run, 1)
        try:
            host.runner.result(_START_SECONDS).lanes[0].run()
        finally:
            shutdown.requested.set()
    coordinating.result()
