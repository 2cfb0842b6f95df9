# SPDX-License-Identifier: Apache-2.0
"""The half of a worker that runs the user's code: hooks, handlers and `on_dead`."""

import asyncio
import binascii
import contextlib
import contextvars
import inspect
import json
import logging
import selectors
import threading
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from .. import _tracing
from .._batch import Batch
from .._running import CURRENT, RunningJob
from .._transport import log
from . import _outcomes
from ._channel import ALIVE, IDLE, OUTCOME, PROGRESS, STOP, Channel, Jobs, Message
from ._outcomes import Misfit, Outcome, Release
from ._queues import WorkerQueue, task_of

_PROGRESS_SECONDS = 0.2


class Handlers:
    """The handler threads of one process. The first channel is for control, and each further one has a thread."""

    def __init__(
        self, queues: Sequence[WorkerQueue], channels: Sequence[Channel], loop: asyncio.AbstractEventLoop | None = None
    ) -> None:
        self._control, *others = channels
        self._loop = _EventLoop(loop)
        self.threads = [HandlerThread(queues, channel, self._loop) for channel in others]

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
                    elif serve:
                        serve((kind, value))
                for thread in self.threads:
                    thread.flush_progress()
                if serve:
                    can_go_on = self._loop.has_run() or any(thread.runs_plain_handler() for thread in self.threads)
                    self._control.write((ALIVE, can_go_on))
        self._stop(None)
        self._loop.close()
        self._control.close()

    def _stop(self, job: tuple[int, str, int] | None) -> None:
        if job is None:
            for thread in self.threads:
                thread.stop(None)
        else:
            self.threads[job[0]].stop(job[1:])


class HandlerThread:
    def __init__(self, queues: Sequence[WorkerQueue], channel: Channel, loop: _EventLoop) -> None:
        self._queues = queues
        self._addresses = {queue.remote.address for queue in queues}
        self._channel = channel
        self._loop = loop
        # The lock guards the order of the channel's writes, and the following fields.
        self._lock = threading.Lock()
        self._job: RunningJob | None = None
        self._place = ("", 0)
        """The claim and the offset of the job."""
        self._stopped: tuple[str, int] | None = ("", -1)
        """The place of the job that was last told to stop, which may not have begun yet. None stands for all jobs."""
        self._coroutine: asyncio.Task[Any] | None = None
        self._needs_loop = False
        self._progress: bytes | None = None
        self._progress_due = 0.0

    def run(self) -> None:
        with contextlib.closing(self._channel), contextlib.suppress(EOFError):
            while True:
                for _, jobs in self._channel.read():
                    self._run_jobs(jobs)

    def stop(self, place: tuple[str, int] | None) -> None:
        with self._lock:
            self._stopped = self._stopped and place
            if self._job is not None and not self._job.cancelled and place in (None, self._place):
                self._job._cancelled = True
                if self._coroutine is not None:
                    self._coroutine.get_loop().call_soon_threadsafe(self._coroutine.cancel)

    def runs_plain_handler(self) -> bool:
        with self._lock:
            return self._job is not None and not self._needs_loop

    def flush_progress(self) -> None:
        if self._progress is not None:
            with self._lock:
                self._write_progress()

    def _run_jobs(self, jobs: Jobs) -> None:
        queue, is_traced, began = self._queues[jobs.queue_number], _tracing.is_configured(), time.monotonic()
        for event in jobs.events:
            is_last = event["delivery_count"] >= jobs.queue_limit
            job = RunningJob(event, is_last, self._report, self._addresses)
            if "batch" in event:
                job.batch = Batch(queue.remote, queue.decode_result, event["batch"])
            with self._lock:
                self._job, self._place = job, (jobs.claim_id, event["offset"])
                job._cancelled = self._stopped in (None, self._place)
            # Each job has its own context, so that it sees no context variable that an earlier handler has set.
            outcome = b"" if job._cancelled else contextvars.copy_context().run(self._run_job, job, jobs, is_traced)
            with self._lock:
                self._job, self._progress, self._progress_due = None, None, 0
                if job._cancelled:
                    outcome = _outcomes.returned()
                if event is jobs.events[-1] or job._cancelled or (jobs.in_order and not isinstance(outcome, bytes)):
                    self._channel.write((OUTCOME, outcome), (IDLE, time.monotonic() - began))
                    return
                if isinstance(outcome, bytes):
                    self._channel.write_bytes(outcome)
                else:
                    self._channel.write((OUTCOME, outcome))
                if time.monotonic() >= jobs.start_until:
                    self._channel.write((IDLE, time.monotonic() - began))
                    return

    def _run_job(self, job: RunningJob, jobs: Jobs, is_traced: bool) -> Outcome:
        queue, event = self._queues[jobs.queue_number], job._event
        if (name := task_of(event)) is None:
            return _logged(job, _outcomes.rejected("The job names no task in its header keptlog-task."))
        if (task := queue.task(name)) is None:
            return _logged(job, _outcomes.for_newer_code(queue.why_unknown(name), event))
        try:
            members = _object_in(event)
        except TypeError as error:
            return _logged(job, _outcomes.rejected(str(error)))
        CURRENT.set(job)
        limits = task._limits
        if limits.counts_tries:
            job.last_delivery = job.delivery_count >= limits.last_try(jobs.queue_limit)
            if limits.is_spent(job.delivery_count, jobs.queue_limit):
                # The last try has ended in a crash or at the time limit.
                release = _outcomes.spent(jobs.last_reasons.get(str(event["offset"])))
                return self._give_up(job, queue, task, members, _logged(job, release))
        outcome = self._try(job, queue, task, members, is_traced)
        if isinstance(outcome, bytes) or not limits.counts_tries:
            return outcome
        is_dead = outcome["outcome"] == "reject" or (outcome["outcome"] == "retry" and job.last_delivery)
        return self._give_up(job, queue, task, members, outcome) if is_dead else outcome

    def _try(self, job: RunningJob, queue: WorkerQueue, task: Any, members: dict[str, Any], is_traced: bool) -> Outcome:
        try:
            signature = task._signature()
            try:
                arguments = job.arguments = signature.decode_arguments(members)
            except TypeError as error:
                raise Misfit(str(error)) from None
            function = self._with_hooks(job, task.function, task._hooks) if task._hooks else task.function
            if is_traced:
                with _tracing.job_span(queue.remote.name, task.name, job.id, job._event["headers"]):
                    result = self._call(job, queue, function, arguments)
            else:
                result = self._call(job, queue, function, arguments)
            try:
                encoded: bytes = b"" if result is None or job._cancelled else signature.encode_result(result)
            except (TypeError, ValueError) as error:
                return _logged(job, _outcomes.rejected(str(error)))
        except Misfit as error:
            return _logged(job, _outcomes.for_newer_code(str(error), job._event))
        except BaseException as error:  # noqa: BLE001 - It becomes the job's outcome.
            text, text_for_log = _traceback_of(error)
            return _logged(job, _outcomes.of_exception(error, text, task._retry_on), error, text_for_log)
        if log.isEnabledFor(logging.DEBUG):
            log.debug("The handler has returned: task=%r id=%s", task.name, job.id)
        return encoded

    def _give_up(
        self, job: RunningJob, queue: WorkerQueue, task: Any, members: dict[str, Any], release: Release
    ) -> Release:
        """Runs `on_dead` while the job still has its lease, so that a crash meanwhile makes it run again."""
        if task._on_dead is not None and not job.cancelled:
            job.reason = release["reason"]
            try:
                job.arguments = task._signature().decode_arguments(members)
                self._call(job, queue, task._on_dead, job.arguments)
            except BaseException as error:  # noqa: BLE001 - It is logged, and the job is still dead.
                _log(logging.ERROR, "The task's on_dead has failed", job, release, error, _traceback_of(error)[1])
        return _outcomes.without_pause(release) | {"outcome": "reject"}

    def _with_hooks(self, job: RunningJob, function: Callable[..., Any], hooks: Sequence[Any]) -> Callable[..., Any]:
        """An async handler's hooks run in its coroutine, so that they share its thread and its context."""

        def call(**arguments: Any) -> Any:
            with contextlib.ExitStack() as stack:
                for hook in hooks:
                    stack.enter_context(hook(job))
                result = function(**arguments)
                # A plain decorator may hide an async handler.
                job.result = self._wait_for(result, job) if inspect.isawaitable(result) else result
                return job.result

        async def call_async(**arguments: Any) -> Any:
            with contextlib.ExitStack() as stack:
                for hook in hooks:
                    stack.enter_context(hook(job))
                job.result = await function(**arguments)
                return job.result

        return call_async if inspect.iscoroutinefunction(function) else call

    def _call(
        self, job: RunningJob, queue: WorkerQueue, function: Callable[..., Any], arguments: dict[str, Any]
    ) -> Any:
        result = (queue.wrap(function) if queue.wrap else function)(**arguments)
        return self._wait_for(result, job) if hasattr(type(result), "__await__") else result

    def _wait_for(self, awaitable: Awaitable[Any], job: RunningJob) -> Any:
        async def run() -> tuple[Any, BaseException | None]:
            with self._lock:
                self._coroutine = asyncio.current_task()
                if job.cancelled and self._coroutine is not None:
                    self._coroutine.cancel()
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
                self._needs_loop, self._coroutine = False, None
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


def _object_in(event: Any) -> dict[str, Any]:
    try:
        members = json.loads(binascii.a2b_base64(event["base64"]))
    except (ValueError, RecursionError) as error:
        raise TypeError(f"The job's payload is not JSON: {error}") from None
    if not isinstance(members, dict):
        raise TypeError("The job's payload must be a JSON object, whose members are the task's arguments.")
    return members


def _traceback_of(error: BaseException) -> tuple[str, str]:
    """Returns the traceback for the server and for the log. It begins in the user's code."""
    if isinstance(error, KeyboardInterrupt) and threading.current_thread() is threading.main_thread():
        raise error
    frames = error.__traceback__
    while frames and frames.tb_next and frames.tb_frame.f_code.co_filename == __file__:
        frames = frames.tb_next
    return _outcomes.tracebacks(error.with_traceback(frames))


def _logged(job: RunningJob, release: Release, error: BaseException | None = None, traceback: str = "") -> Release:
    if job.cancelled:
        _log(logging.INFO, "The handler has stopped as it was told", job, release)
    elif release["outcome"] == "return":
        _log(logging.INFO if error else logging.WARNING, "The job is put off", job, release)
    elif release["outcome"] == "reject" or job.last_delivery:
        _log(logging.ERROR, "The job has failed for good", job, release, error, traceback)
    else:
        _log(logging.WARNING, "The job has failed, and will be tried again", job, release, error, traceback)
    return release


def _log(
    level: int, event: str, job: RunningJob, release: Release, error: BaseException | None = None, traceback: str = ""
) -> None:
    if log.isEnabledFor(level):
        values = (event, task_of(job._event), job.id, job.delivery_count, release["reason"])
        exc_info = None if error is None else (type(error), error, error.__traceback__)
        record = log.makeRecord(
            log.name, level, __file__, 0, "%s: task=%r id=%s delivery=%d reason=%r", values, exc_info
        )
        # A formatter prints this text if it is set, and an error tracker still gets the exception itself.
        record.exc_text = traceback or None
        log.handle(record)
