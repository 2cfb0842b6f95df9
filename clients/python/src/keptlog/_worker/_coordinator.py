# SPDX-License-Identifier: Apache-2.0
"""The half of a worker that talks to the server. It starts the slots, and ends them with their runner."""

import contextlib
import itertools
import math
import os
import signal
import socket
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Protocol
from urllib.parse import quote

from .._durations import Duration, seconds
from .._transport import log, product
from ._channel import READY, STOP, Channel
from ._claim import Claim, Feed, task_of
from ._gate import Gate, Suspects
from ._setup import set_up
from ._slot import Slot, Supervision
from ._source import Source

if TYPE_CHECKING:
    from .._queue import Queue

CONCURRENCY = 8
SHUTDOWN_TIMEOUT = "30s"
_POLL_SECONDS = 0.05
_STOP_GRACE_SECONDS = 1
_SETTLE_SECONDS = 5

_worker_numbers = itertools.count(1)


class Host(Protocol):
    """Starts and ends a runner, which is the half of a worker that calls the handlers.

    A host runs its runner either in a child process or in threads of this process.
    """

    is_replaceable: bool

    def start(self, control: socket.socket, slots: Sequence[socket.socket]) -> None:
        """Starts a runner, which takes over these sockets."""

    def exit_text(self, wait: float = 0) -> str | None:
        """Says how the runner has died, or returns None if it still lives after `wait` seconds."""

    def end(self) -> None:
        """Ends the runner, whose control channel is closed by now."""


class Shutdown:
    """Records the request to stop a worker, and how long its running jobs may then take to finish."""

    def __init__(self, requested: threading.Event | None, timeout: Duration) -> None:
        self.requested = requested or threading.Event()
        self.seconds = seconds(timeout)

    @contextlib.contextmanager
    def on_signals(self) -> Iterator[None]:
        """Lets SIGTERM and Ctrl-C request the shutdown. A second Ctrl-C stops waiting for running jobs."""

        def handle(number: int, frame: object) -> None:
            if not self.requested.is_set():
                self.requested.set()
            elif number == signal.SIGINT:
                self.seconds = 0

        earlier = {number: signal.signal(number, handle) for number in (signal.SIGTERM, signal.SIGINT)}
        try:
            yield
        finally:
            for number, handler in earlier.items():
                signal.signal(number, handler)


def feeds_for(queues: Sequence["Queue"]) -> list[Feed]:
    """Gives a new worker its queues. The server tells workers apart by their User-Agent."""
    name = f"{product()} ({quote(socket.gethostname())}; pid {os.getpid()}; worker {next(_worker_numbers)})"
    headers = {"Content-Type": "application/json", "User-Agent": name}
    return [Feed(number, queue._remote(), headers) for number, queue in enumerate(queues)]


class Coordinator:
    """Serves one runner, from its start to its end."""

    def __init__(
        self,
        queues: Sequence["Queue"],
        feeds: Sequence[Feed],
        host: Host,
        suspects: Suspects,
        shutdown: Shutdown,
        until_empty: bool = False,
    ) -> None:
        self._queues = queues
        self._host = host
        self._shutdown = shutdown
        self._stopping = threading.Event()
        self._has_ended_runner = False
        self._has_stuck_handler = False
        self._failure: BaseException | None = None
        self._gate = Gate(suspects)
        self._source = Source(feeds, self._gate, self._stopping, lambda feed: set_up(queues[feed.number]), until_empty)
        self._threads: list[threading.Thread] = []
        self._control_lock = threading.Lock()

    def run(self, concurrency: int) -> None:
        """Returns after the shutdown, or when the runner has died or must be replaced."""
        ours, theirs = zip(*(socket.socketpair() for _ in range(1 + concurrency)), strict=True)
        self._control, *channels = map(Channel, ours)
        self._host.start(theirs[0], theirs[1:])
        try:
            if self._await_runner():
                self._start_slots(channels)
                self._wait(self._is_stopping)
                self._stopping.set()
                began = time.monotonic()
                self._wait(lambda: time.monotonic() - began >= self._shutdown.seconds)
        finally:
            self._end(channels)
        if self._failure is not None:
            raise self._failure

    def _await_runner(self) -> bool:
        with contextlib.suppress(EOFError):
            while not self._shutdown.requested.is_set():
                if READY in self._control.read(_POLL_SECONDS):
                    return True
        return False

    def _start_slots(self, channels: Sequence[Channel]) -> None:
        supervision = Supervision(
            self._is_stopping, self._time_limit, self._stop_handler, self._on_stuck_handler, self._crash
        )
        for number, channel in enumerate(channels):
            slot = Slot(channel, self._source, self._gate, supervision)
            thread = threading.Thread(target=self._run_slot, args=(slot,), name=f"keptlog-slot-{number}", daemon=True)
            thread.start()
            self._threads.append(thread)

    def _run_slot(self, slot: Slot) -> None:
        try:
            slot.run()
        except BaseException as error:  # noqa: BLE001 - The method run raises it once the other slots have ended.
            self._failure = self._failure or error
        self._stopping.set()

    def _wait(self, is_over: Callable[[], bool]) -> None:
        """Waits until `is_over` holds, all slots have ended, or the runner has died or has a stuck handler."""
        while not (is_over() or self._has_stuck_handler or self._host.exit_text() or self._join(_POLL_SECONDS)):
            pass

    def _join(self, timeout: float) -> bool:
        deadline = time.monotonic() + timeout
        for thread in self._threads:
            thread.join(max(0, deadline - time.monotonic()))
        return not any(thread.is_alive() for thread in self._threads)

    def _end(self, channels: Sequence[Channel]) -> None:
        self._stopping.set()
        if self._host.exit_text() is None:
            self._stop_handler("")
            self._join(_STOP_GRACE_SECONDS)
            self._has_ended_runner = self._host.exit_text() is None
        self._control.hang_up()
        # The runner ends before its slots return their jobs, so that those do not run in two places.
        self._host.end()
        for channel in channels:
            channel.hang_up()
        if not self._join(_SETTLE_SECONDS):
            log.warning("The server does not answer, so some jobs may come again only when their lease ends.")
        for channel in (self._control, *channels):
            channel.close()

    def _is_stopping(self) -> bool:
        # A job that reaches a process which has just died must not count as its cause.
        if self._shutdown.requested.is_set() or self._host.exit_text():
            self._stopping.set()
        return self._stopping.is_set()

    def _time_limit(self, claim: Claim, event: Any) -> float:
        task = self._queues[claim.feed.number]._tasks.get(task_of(event) or "")
        return task.time_limit if task else math.inf

    def _stop_handler(self, claim_id: str) -> None:
        with self._control_lock:
            self._control.write(STOP + claim_id.encode())

    def _on_stuck_handler(self) -> None:
        if self._host.is_replaceable:
            log.error("A handler does not stop, so its process is replaced.")
            self._has_stuck_handler = True
        else:
            log.error("A handler does not stop, so the worker has one thread fewer until it returns.")

    def _crash(self) -> str | None:
        self._stopping.set()
        if self._has_ended_runner:
            return None
        # The other slots must be counted before the first one leaves.
        self._gate.count_at_crash()
        return self._host.exit_text(_STOP_GRACE_SECONDS) or "The handler's thread has ended."
