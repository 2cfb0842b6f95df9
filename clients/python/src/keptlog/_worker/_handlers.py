# SPDX-License-Identifier: Apache-2.0
"""The half of a worker that runs the user's code: its threads and its event loop."""

import asyncio
import contextlib
import contextvars
import logging
import selectors
import threading
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple

from .. import _tracing
from .._batch import Batch
from .._job_logs import name_jobs_in_records
from .._running import RunningJob
from .._stops import Interrupter, Stop, interrupter_of_this_thread
from .._transport import log
from . import _outcomes
from ._channel import ALIVE, IDLE, OUTCOME, PROGRESS, STOP, STOPPING, Channel, Jobs, Message
from ._delivery import Delivery
from ._outcomes import Outcome
from ._queues import WorkerQueue
from ._seats import resident_bytes

_PROGRESS_SECONDS = 0.2


class Reporting(NamedTuple):
    """What the handler threads tell beyond the outcomes."""

    logs_jobs: bool = False
    measures_memory: bool = False


class Handlers:
    """The handler threads of one process. The first channel is for control, and each further one has a thread."""

    def __init__(
        self,
        queues: Sequence[WorkerQueue],
        channels: Sequence[Channel],
        reporting: Reporting,
        loop: asyncio.AbstractEventLoop | None = None,
    ) -> None:
        name_jobs_in_records()
        self._control, *others = channels
        self._loop = _EventLoop(loop)
        self._stopping = threading.Event()
        self.threads = [HandlerThread(queues, channel, reporting, self._loop, self._stopping) for channel in others]

    def start_threads(self) -> None:
        for number, thread in enumerate(self.threads):
            threading.Thread(target=thread.run, name=f"keptlog-handler-{number}", daemon=True).start()

    def run(self, serve: Callable[[Message], None] | None = None) -> None:
        """Tells handlers to stop and passes their progress on, until the consumer has gone.

        A supervisor's child passes `serve`, which gets the supervisor's own messages.
        """
        with selectors.DefaultSelector() as selector, contextlib.suppress(EOFError):
            selector.register(self._control, selectors.EVENT_READ)
            while True:
                for kind, value in self._control.read() if selector.select(_PROGRESS_SECONDS) else ():
                    if kind == STOP:
                        self._stop(value)
                    elif kind == STOPPING:
                        self._stopping.set()
                    elif serve:
                        serve((kind, value))
                for thread in self.threads:
                    thread.enforce_stop()
                    thread.flush_progress()
                if serve:
                    can_go_on = self._loop.has_run() or any(thread.runs_plain_handler() for thread in self.threads)
                    self._control.write((ALIVE, can_go_on))
        self._stop(None)
        self._loop.close()
        self._control.close()

    def _stop(self, job: tuple[int, tuple[str, int], bool] | None) -> None:
        if job is None:
            self._stopping.set()
            for thread in self.threads:
                thread.stop(None, interrupts=True)
        else:
            number, place, interrupts = job
            self.threads[number].stop(place, interrupts)


class HandlerThread:
    def __init__(
        self,
        queues: Sequence[WorkerQueue],
        channel: Channel,
        reporting: Reporting,
        loop: _EventLoop,
        stopping: threading.Event,
    ) -> None:
        self._log_level = logging.INFO if reporting.logs_jobs else logging.DEBUG
        self._measures_memory = reporting.measures_memory
        self._queues = queues
        self._addresses = {queue.remote.address for queue in queues}
        self._channel = channel
        self._loop = loop
        self._stopping = stopping
        # The lock guards the order of the channel's writes, and the following fields.
        self._lock = threading.Lock()
        self._job: RunningJob | None = None
        self._place = ("", 0)
        """The claim and the offset of the job."""
        self._stopped: tuple[str, int] | None = ("", -1)
        """The place of the job that was last told to stop, which may not have begun yet. None stands for all jobs."""
        self._needs_loop = False
        self._progress: bytes | None = None
        self._progress_due = 0.0

    def run(self) -> None:
        interrupter = interrupter_of_this_thread()
        with contextlib.closing(self._channel), contextlib.suppress(EOFError):
            while True:
                for _, jobs in self._channel.read():
                    self._run_jobs(jobs, interrupter)

    def stop(self, place: tuple[str, int] | None, interrupts: bool) -> None:
        with self._lock:
            self._stopped = self._stopped and place
            if self._job is not None and place in (None, self._place):
                self._job._stop.request(interrupts)

    def enforce_stop(self) -> None:
        if (job := self._job) is not None:
            job._stop.enforce()

    def runs_plain_handler(self) -> bool:
        with self._lock:
            return self._job is not None and not self._needs_loop

    def flush_progress(self) -> None:
        if self._progress is not None:
            with self._lock:
                self._write_progress()

    def _run_jobs(self, jobs: Jobs, interrupter: Interrupter) -> None:
        queue, is_traced, began = self._queues[jobs.queue_number], _tracing.is_configured(), time.monotonic()
        is_logged = log.isEnabledFor(self._log_level)
        for event in jobs.events:
            is_last, stop = event["delivery_count"] >= jobs.queue_limit, Stop(interrupter)
            job = RunningJob(event, is_last, self._report, self._addresses, stop, self._stopping)
            if "batch" in event:
                job.batch = Batch(queue.remote, queue.decode_result, event["batch"])
            with self._lock:
                self._job, self._place = job, (jobs.claim_id, event["offset"])
                stop.is_requested = self._stopped in (None, self._place)
            outcome: Outcome | None
            if stop.is_requested:
                outcome = _outcomes.unstarted()
            else:
                delivery = Delivery(job, queue, jobs, self._channel, self._wait_for)
                # Each job has its own context, so that it sees no context variable that an earlier handler has set.
                context = contextvars.copy_context()
                if is_logged:
                    outcome = context.run(delivery.run_and_log, is_traced, self._log_level)
                else:
                    outcome = context.run(delivery.run, is_traced)
            with self._lock:
                self._job, self._progress, self._progress_due = None, None, 0
                if event is jobs.events[-1] or stop.is_requested or (jobs.in_order and not isinstance(outcome, bytes)):
                    self._channel.write((OUTCOME, outcome), self._idle(began))
                    return
                if isinstance(outcome, bytes):
                    self._channel.write_bytes(outcome)
                else:
                    self._channel.write((OUTCOME, outcome))
                if time.monotonic() >= jobs.start_until:
                    self._channel.write(self._idle(began))
                    return

    def _idle(self, began: float) -> Message:
        return IDLE, (time.monotonic() - began, resident_bytes() if self._measures_memory else 0)

    def _wait_for(self, awaitable: Awaitable[Any]) -> Any:
        async def run() -> tuple[Any, BaseException | None]:
            try:
                return await awaitable, None
            except BaseException as error:  # noqa: BLE001 - A SystemExit would otherwise end the loop of all handlers.
                return None, error

        with self._lock:
            self._needs_loop = True
        try:
            result, error = asyncio.run_coroutine_threadsafe(run(), self._loop.get()).result()
        finally:
            with self._lock:
                self._needs_loop = False
        if error is not None:
            raise error
        return result

    def _report(self, job: RunningJob, progress: bytes) -> None:
        with self._lock:
            if job is self._job:
                self._progress = progress
                if time.monotonic() >= self._progress_due:
                    self._write_progress()

    def _write_progress(self) -> None:
        if self._progress is not None:
            self._channel.write((PROGRESS, self._progress))
            self._progress, self._progress_due = None, time.monotonic() + _PROGRESS_SECONDS


class _EventLoop:
    """The one event loop of all async handlers, so that they can share clients and pools. It starts with the first."""

    def __init__(self, loop: asyncio.AbstractEventLoop | None) -> None:
        self._lock = threading.Lock()
        self._loop = loop
        self._is_own = loop is None
        self._closing = asyncio.Event()
        self._answered = threading.Event()
        self._answered.set()

    def get(self) -> asyncio.AbstractEventLoop:
        with self._lock:
            if self._loop is None:
                loop = self._loop = asyncio.new_event_loop()
                threading.Thread(target=self._run, args=(loop,), name="keptlog-event-loop", daemon=True).start()
            return self._loop

    def has_run(self) -> bool:
        """Says whether the loop has run since the last call. A handler that calls blocking code stops it."""
        with self._lock:
            has_answered = self._answered.is_set()
            if has_answered and self._loop is not None and not self._loop.is_closed():
                self._answered.clear()
                self._loop.call_soon_threadsafe(self._answered.set)
            return has_answered

    def close(self) -> None:
        with self._lock:
            if self._loop is not None and self._is_own:
                self._loop.call_soon_threadsafe(self._closing.set)

    def _run(self, loop: asyncio.AbstractEventLoop) -> None:
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            runner.run(self._closing.wait())
