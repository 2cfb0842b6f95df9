# SPDX-License-Identifier: Apache-2.0
"""The half of a worker that talks to the server. It starts the slots, and ends them with their runner."""

import collections
import threading
import time
from collections.abc import Callable, Sequence

from .._transport import log
from ._channel import STOP, Channel
from ._gate import Gate
from ._queues import WorkerQueue, for_new_worker
from ._shutdown import Shutdown
from ._slot import Slot
from ._source import Source

_POLL_SECONDS = 0.05
_STOP_GRACE_SECONDS = 1
_SETTLE_SECONDS = 5


class Consumer:
    """Serves one runner in this process, which can neither die alone nor be ended. The supervisor has a subclass."""

    def __init__(
        self,
        queues: Sequence[WorkerQueue],
        control: Channel,
        channels: Sequence[Channel],
        shutdown: Shutdown,
        suspects: collections.deque[str] | None = None,
        until_empty: bool = False,
    ) -> None:
        self.control = control
        self.shutdown = shutdown
        self.stopping = threading.Event()
        self._channels = channels
        self._has_ended_runner = False
        self._failure: BaseException | None = None
        self._gate = Gate(suspects)
        self._source = Source(for_new_worker(queues), self._gate, self.stopping, until_empty)
        self._slots: dict[Slot, threading.Thread] = {}

    def run(self) -> None:
        """Returns after the shutdown, or when the runner has died or is left with only stuck handlers."""
        try:
            for number, channel in enumerate(self._channels):
                slot = Slot(channel, self._source, self._gate, self)
                thread = threading.Thread(target=self._serve, args=(slot,), name=f"keptlog-slot-{number}", daemon=True)
                thread.start()
                self._slots[slot] = thread
            self._wait(lambda: self.shutdown.requested.is_set() or self._failure is not None)
            self.stopping.set()
            began = time.monotonic()
            self._wait(lambda: time.monotonic() - began >= self.shutdown.seconds)
        finally:
            self._end()
        if self._failure is not None:
            raise self._failure

    def is_stopping(self) -> bool:
        # A job that reaches a process which has just died must not count as its cause.
        if self.shutdown.requested.is_set() or self.exit_text():
            self.stopping.set()
        return self.stopping.is_set()

    def stop_handler(self, claim_id: str) -> None:
        self.control.write(STOP + claim_id.encode())

    def on_stuck_handler(self, job: str) -> float:
        """Returns for how many more seconds the job of a handler that does not stop keeps its lease."""
        return self.shutdown.seconds

    def crash(self) -> str | None:
        """Says how the runner has died, or returns None if this consumer has ended it."""
        self.stopping.set()
        if self._has_ended_runner:
            return None
        # The other slots must be counted before the first one leaves.
        self._gate.count_at_crash()
        return self.exit_text(_STOP_GRACE_SECONDS) or "The handler's thread has ended."

    def exit_text(self, wait: float = 0) -> str | None:
        """Says how the runner's process has ended, or returns None if it still lives after `wait` seconds."""
        return None

    def end_runner(self) -> None:
        """Python cannot end a thread. A handler that does not stop goes on, but its outcome is ignored."""

    def is_finished(self) -> bool:
        """Says whether no more outcomes are to be expected."""
        return not any(thread.is_alive() for thread in self._slots.values())

    def _serve(self, slot: Slot) -> None:
        try:
            slot.run()
        except BaseException as error:  # noqa: BLE001 - The method run raises it once the other slots have ended.
            self._failure = self._failure or error
        self.stopping.set()

    def _wait(self, is_over: Callable[[], bool]) -> None:
        while not (is_over() or self.exit_text() or self.is_finished()):
            self._join(_POLL_SECONDS)

    def _join(self, timeout: float) -> bool:
        deadline = time.monotonic() + timeout
        for thread in self._slots.values():
            thread.join(max(0, deadline - time.monotonic()))
        return not any(thread.is_alive() for thread in self._slots.values())

    def _end(self) -> None:
        self.stopping.set()
        if self.exit_text() is None:
            self.stop_handler("")
            self._join(_STOP_GRACE_SECONDS)
            self._has_ended_runner = self.exit_text() is None
        self.control.hang_up()
        # The runner ends before its slots return their jobs, so that those do not run in two places.
        self.end_runner()
        for channel in self._channels:
            channel.hang_up()
        if not self._join(_SETTLE_SECONDS):
            log.warning("The server does not answer, so some jobs may come again only when their lease ends.")
        for channel in (self.control, *self._channels):
            channel.close()
