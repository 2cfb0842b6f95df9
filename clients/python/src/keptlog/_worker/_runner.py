# SPDX-License-Identifier: Apache-2.0
"""The half of a worker that calls the handlers."""

import asyncio
import binascii
import contextlib
import contextvars
import inspect
import json
import logging
import threading
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from .. import _tracing
from .._running import CURRENT, RunningJob
from .._transport import log
from . import _outcomes
from ._channel import ALIVE, BLOCKED, DONE, END, PROGRESS, RELEASE, STOP, Channel
from ._claim import task_of
from ._outcomes import Misfit, Release
from ._queues import WorkerQueue

_PROGRESS_SECONDS = 0.2
# An acknowledgement can have 2 MB of results, and a proxy often allows 1 MiB.
_RESULTS_MAX_BYTES = 512 << 10


class Runner:
    def __init__(self, queues: Sequence[WorkerQueue], control: Channel, channels: Sequence[Channel]) -> None:
        self._control = control
        self._loop = _EventLoop()
        self.threads = [HandlerThread(queues, channel, self._loop) for channel in channels]

    def start_threads(self) -> None:
        for number, thread in enumerate(self.threads):
            threading.Thread(target=thread.run, name=f"keptlog-handler-{number}", daemon=True).start()

    def run(self, serve: Callable[[bytes], None] | None = None) -> None:
        """Tells handlers to stop and passes their progress on, until the consumer has gone.

        A supervisor's child passes `serve`, which gets the supervisor's own messages.
        """
        with contextlib.suppress(EOFError):
            while True:
                for message in self._control.read(_PROGRESS_SECONDS):
                    if message[:1] == STOP:
                        self._stop(message[1:].decode())
                    elif serve:
                        serve(message)
                for thread in self.threads:
                    thread.flush_progress()
                if serve:
                    can_go_on = self._loop.has_run() or any(thread.runs_plain_handler() for thread in self.threads)
                    self._control.write(ALIVE if can_go_on else BLOCKED)
        self._stop("")
        self._loop.close()
        self._control.close()

    def _stop(self, claim_id: str) -> None:
        for thread in self.threads:
            thread.stop(claim_id)


class HandlerThread:
    """Runs the jobs of one slot."""

    def __init__(self, queues: Sequence[WorkerQueue], channel: Channel, loop: "_EventLoop") -> None:
        self._queues = queues
        self._addresses = {queue.remote.address for queue in queues}
        self._channel = channel
        self._loop = loop
        # The lock guards the channel's writes and the following fields.
        self._lock = threading.Lock()
        self._claim_id = ""
        self._job: RunningJob | None = None
        self._coroutine: asyncio.Task[Any] | None = None
        self._progress: bytes | None = None
        self._progress_due = 0.0
        self._needs_loop = False

    def run(self) -> None:
        with contextlib.closing(self._channel), contextlib.suppress(EOFError):
            while True:
                for message in self._channel.read():
                    queue, start_until, limit, claim = message[1:].split(b" ", 3)
                    self._run_claim(self._queues[int(queue)], float(start_until), int(limit), json.loads(claim))

    def stop(self, claim_id: str) -> None:
        """Tells the handler to stop if it runs a job of this claim. An empty id stands for any claim."""
        with self._lock:
            if self._job is not None and not self._job.cancelled and claim_id in ("", self._claim_id):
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

    def _run_claim(self, queue: WorkerQueue, start_until: float, limit: int, claim: Any) -> None:
        events = claim["events"]
        is_traced = _tracing.is_configured()
        result_bytes = 0
        for event in events:
            job = RunningJob(event, 0 < limit <= event["delivery_count"], self._report, self._addresses)
            with self._lock:
                self._claim_id, self._job, self._needs_loop = claim["claim_id"], job, False
            # Each job has its own context, so that it sees no context variable that an earlier handler has set.
            outcome = contextvars.copy_context().run(self._run_job, queue, job, event, is_traced)
            with self._lock:
                self._job = self._coroutine = self._progress = None
                self._progress_due = 0
                if job.cancelled:
                    outcome = _outcomes.returned()
                if not isinstance(outcome, bytes):
                    self._channel.write(RELEASE + json.dumps(outcome).encode(), END)
                    return
                result_bytes += len(outcome)
                if event is events[-1] or result_bytes > _RESULTS_MAX_BYTES:
                    self._channel.write(DONE + outcome, END)
                    return
                self._channel.write(DONE + outcome)
                if time.monotonic() >= start_until:
                    self._channel.write(END)
                    return

    def _run_job(self, queue: WorkerQueue, job: RunningJob, event: Any, is_traced: bool) -> bytes | Release:
        """Returns the job's result, which is empty if it has none, or else its release."""
        name = task_of(event)
        if name is None:
            return _logged(job, name, _outcomes.rejected("The job names no task in its header keptlog-task."))
        if (task := queue.tasks.get(name)) is None:
            return _logged(job, name, _outcomes.for_newer_code(f"The worker does not know the task {name!r}.", event))
        try:
            members = _object_in(event)
        except TypeError as error:
            return _logged(job, name, _outcomes.rejected(str(error)))
        CURRENT.set(job)
        try:
            signature = task._signature()
            try:
                arguments = signature.decode_arguments(members)
            except TypeError as error:
                raise Misfit(str(error)) from None
            if is_traced:
                with _tracing.job_span(queue.remote.name, name, job.id, event["headers"]):
                    result = self._call(task, job, arguments)
            else:
                result = self._call(task, job, arguments)
            try:
                encoded = b"" if result is None or job.cancelled else signature.encode_result(result)
            except (TypeError, ValueError) as error:
                return _logged(job, name, _outcomes.rejected(str(error)))
        except Misfit as error:
            return _logged(job, name, _outcomes.for_newer_code(str(error), event))
        except BaseException as error:
            if isinstance(error, KeyboardInterrupt) and threading.current_thread() is threading.main_thread():
                raise
            # The traceback begins in the handler, without the frames of this module.
            frames = error.__traceback__
            while frames and frames.tb_next and frames.tb_frame.f_code.co_filename == __file__:
                frames = frames.tb_next
            return _logged(job, name, _outcomes.of_exception(error.with_traceback(frames)), error)
        if log.isEnabledFor(logging.DEBUG):
            log.debug("The handler has returned: task=%r id=%s", name, job.id)
        return encoded

    def _call(self, task: Any, job: RunningJob, arguments: dict[str, Any]) -> Any:
        result = task.function(**arguments)
        if not inspect.isawaitable(result):
            return result
        with self._lock:
            self._needs_loop = True
        result, error = asyncio.run_coroutine_threadsafe(self._await(result, job), self._loop.get()).result()
        if error is not None:
            raise error
        return result

    async def _await(self, awaitable: Awaitable[Any], job: RunningJob) -> tuple[Any, BaseException | None]:
        with self._lock:
            self._coroutine = asyncio.current_task()
            if job.cancelled and self._coroutine is not None:
                self._coroutine.cancel()
        try:
            return await awaitable, None
        except BaseException as error:  # noqa: BLE001 - A SystemExit would otherwise end the loop of all handlers.
            return None, error

    def _report(self, job: RunningJob, progress: bytes) -> None:
        with self._lock:
            if job is self._job:
                self._progress = progress
                if time.monotonic() >= self._progress_due:
                    self._write_progress()

    def _write_progress(self) -> None:
        if self._progress is not None:
            self._channel.write(PROGRESS + self._progress)
            self._progress, self._progress_due = None, time.monotonic() + _PROGRESS_SECONDS


class _EventLoop:
    """The one event loop of all async handlers, so that they can share clients and pools. It starts with the first."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._loop: asyncio.AbstractEventLoop | None = None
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
            if self._loop is not None:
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


def _logged(job: RunningJob, task: str | None, release: Release, error: BaseException | None = None) -> Release:
    if job.cancelled:
        level, event, error = logging.INFO, "The handler has stopped as it was told", None
    elif release["outcome"] == "return":
        level, event, error = logging.INFO if error else logging.WARNING, "The job is put off", None
    elif release["outcome"] == "reject" or job.last_delivery:
        level, event = logging.ERROR, "The job has failed for good"
    else:
        level, event = logging.WARNING, "The job has failed, and will be tried again"
    if not log.isEnabledFor(level):
        return release
    message = "%s: task=%r id=%s delivery=%d reason=%r"
    values = (event, task, job.id, job.delivery_count, release["reason"])
    exc_info = None if error is None else (type(error), error, error.__traceback__)
    record = log.makeRecord(log.name, level, __file__, 0, message, values, exc_info)
    # A formatter prints this text if it is set, and an error tracker still gets the exception itself.
    record.exc_text = None if error is None else _outcomes.traceback_for_log(error)
    log.handle(record)
    return release
