# SPDX-License-Identifier: Apache-2.0
"""One delivery of a job in its handler thread: the checks, the hooks, the handler and `on_dead`."""

import binascii
import contextlib
import inspect
import logging
import threading
import time
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from .. import _json, _send_limits, _tracing
from .._errors import Interrupted
from .._running import CURRENT, RunningJob
from .._signature import Signature
from .._transport import log
from .._wire import WireEvent
from . import _outcomes
from ._channel import BEGUN, GIVING_UP, Channel, Jobs
from ._outcomes import Misfit, Outcome, Release, Surplus
from ._queues import WorkerQueue, task_of

_OWN_MODULES = (__name__, "keptlog._stops", "keptlog._worker._handlers")


class Delivery:
    """`wait_for` runs an awaitable on the handlers' event loop."""

    def __init__(
        self,
        job: RunningJob,
        queue: WorkerQueue,
        jobs: Jobs,
        channel: Channel,
        wait_for: Callable[[Awaitable[Any]], Any],
    ) -> None:
        self._job = job
        self._queue = queue
        self._jobs = jobs
        self._channel = channel
        self._wait_for = wait_for

    def run(self, is_traced: bool) -> Outcome | None:
        """Returns None if the user's code has stopped as it was told. The consumer then chooses the outcome."""
        job, queue, queue_limit = self._job, self._queue, self._jobs.queue_limit
        event = job._event
        if (name := task_of(event)) is None:
            return self._logged(_outcomes.rejected("The job names no task in its header keptlog-task."))
        if (task := queue.task(name)) is None:
            return self._logged(_outcomes.for_newer_code(queue.why_unknown(name), event))
        try:
            members = _object_in(event)
        except TypeError as error:
            return self._logged(_outcomes.rejected(str(error)))
        CURRENT.set(job)
        limits = task._limits.for_job(event, self._jobs.task_defaults)
        is_spent = limits.is_spent(event, queue_limit)
        if not is_spent and (conflict := queue.hook_conflict(name, queue_limit)):
            return self._logged(_outcomes.for_newer_code(conflict, event))
        if is_spent or job.delivery_count >= limits.last_try(queue_limit):
            job.last_delivery = True
            self._channel.write((BEGUN, None))
        if is_spent:
            last_reason = self._jobs.last_reasons.get(str(event["offset"]))
            return self._give_up(task, members, self._logged(_outcomes.spent(last_reason)))
        outcome = self._try(task, members, is_traced)
        if outcome is None or isinstance(outcome, bytes) or not limits.counts_tries:
            return outcome
        is_dead = outcome["outcome"] == "reject" or (outcome["outcome"] == "retry" and job.last_delivery)
        return self._give_up(task, members, outcome) if is_dead else outcome

    def run_and_log(self, is_traced: bool, level: int) -> Outcome | None:
        job, began = self._job, time.monotonic()
        outcome = self.run(is_traced)
        text = "A try has ended: queue=%s task=%r id=%s delivery=%d outcome=%s duration_ms=%d"
        end = (_outcomes.name_of(outcome, job.last_delivery), 1000 * (time.monotonic() - began))
        log.log(level, text, self._queue.remote.name, job.task, job.id, job.delivery_count, *end)
        return outcome

    def _try(self, task: Any, members: dict[str, Any], is_traced: bool) -> Outcome | None:
        job, stop, queue_limit = self._job, self._job._stop, self._jobs.queue_limit
        try:
            signature = task._signature()
            try:
                asked = _send_limits.from_headers(job._event["headers"]).get("max_deliveries")
                arguments, surplus = signature.decode_arguments(members, job._event["headers"], task._ignores)
            except TypeError as error:
                raise Misfit(str(error)) from None
            if surplus:
                raise Surplus(surplus)
            job.arguments = arguments
            if asked and asked > (allowed := task._limits._replace(max_deliveries=asked).last_try(queue_limit)):
                self._queue.remote.transport.warn(
                    f"A job asks for {asked} tries, but the queue {self._queue.remote.name} allows it only {allowed}. "
                    f"Raise the queue's max_deliveries: task={task.name!r}"
                )
            if job.batch is not None and job.batch.failed and not task._after_failures:
                return self._logged(_outcomes.batch_failed(job.batch.failed, job.batch.total))
            function = task.function if task._guards_itself else stop.guard(task.function)
            if task._hooks:
                function = with_hooks(function, task._hooks, job, self._wait_for)
            if is_traced:
                with _tracing.job_span(self._queue.remote.name, task.name, job.id, job._event["headers"]):
                    result = self._call(function, arguments)
            else:
                result = self._call(function, arguments)
        except Misfit as error:
            return self._logged(_outcomes.for_newer_code(str(error), job._event, isinstance(error, Surplus)))
        except BaseException as error:  # noqa: BLE001 - It becomes the job's outcome.
            text, text_for_log = _traceback_of(error)
            release = _outcomes.of_exception(error, text, task._retry_on)
            if not stop.is_requested:
                return self._logged(release, error, text_for_log)
            if isinstance(error, Interrupted):
                self._log(logging.WARNING, "The handler was interrupted", None, error, text_for_log)
            else:
                self._log(logging.INFO, "The handler has raised after it was told to stop", release["reason"])
            return None
        if stop.is_noticed:
            self._log(logging.INFO, "The handler has stopped as it was told")
            return None
        if stop.is_requested:
            self._log(logging.INFO, "The handler has returned without noticing the stop, so the job is done")
        if isinstance(encoded := encoded_result(signature, result), str):
            self._log(logging.WARNING, "The job is done, but its result cannot be stored", encoded)
            return _outcomes.done_without_result(encoded)
        return encoded

    def _give_up(self, task: Any, members: dict[str, Any], release: Release) -> Release | None:
        """Runs `on_dead` while the job still has its lease, so that a crash meanwhile makes it run again."""
        job, verdict = self._job, _outcomes.without_pause(release) | {"outcome": "reject"}
        if task._on_dead is None:
            return verdict
        self._channel.write((GIVING_UP, verdict))
        job.reason, event = release["reason"], job._event
        try:
            try:
                job.arguments, surplus = task._signature().decode_arguments(members, event["headers"], task._ignores)
            except TypeError as error:
                if task._limits.for_job(event, self._jobs.task_defaults).is_spent(event, self._jobs.queue_limit):
                    return self._logged(_outcomes.for_newer_code(str(error), job._event))
                raise
            if surplus and (later := _outcomes.for_newer_code(surplus, event, True))["outcome"] != "reject":
                return self._logged(later)
            self._call(job._stop.guard(task._on_dead), job.arguments)
        except BaseException as error:  # noqa: BLE001 - It is logged, and the job is still dead.
            traceback = _traceback_of(error)[1]
            if not job._stop.is_noticed:
                self._log(logging.ERROR, "The task's on_dead has failed", job.reason, error, traceback)
        if job._stop.is_noticed:
            self._log(logging.WARNING, "The task's on_dead was stopped before its end", job.reason)
            return None
        return verdict

    def _call(self, function: Callable[..., Any], arguments: dict[str, Any]) -> Any:
        result = (self._queue.wrap(function) if self._queue.wrap else function)(**arguments)
        return self._wait_for(result) if hasattr(type(result), "__await__") else result

    def _logged(self, release: Release, error: BaseException | None = None, traceback: str = "") -> Release:
        reason = release["reason"]
        if release["outcome"] in ("return", "unstarted"):
            self._log(logging.INFO if error else logging.WARNING, "The job is put off", reason)
        elif release["outcome"] == "reject" or self._job.last_delivery:
            self._log(logging.ERROR, "The job has failed for good", reason, error, traceback)
        else:
            self._log(logging.WARNING, "The job has failed, and will be tried again", reason, error, traceback)
        return release

    def _log(
        self, level: int, what: str, reason: str | None = None, error: BaseException | None = None, traceback: str = ""
    ) -> None:
        if log.isEnabledFor(level):
            job = self._job
            text = "%s: task=%r id=%s delivery=%d" + ("" if reason is None else " reason=%r")
            values = (what, task_of(job._event), job.id, job.delivery_count, *(() if reason is None else (reason,)))
            exc_info = None if error is None else (type(error), error, error.__traceback__)
            record = log.makeRecord(log.name, level, __file__, 0, text, values, exc_info)
            # A formatter prints this text if it is set, and an error tracker still gets the exception itself.
            record.exc_text = traceback or None
            log.handle(record)


def with_hooks(
    function: Callable[..., Any], hooks: Sequence[Any], job: RunningJob, wait_for: Callable[[Awaitable[Any]], Any]
) -> Callable[..., Any]:
    """An async handler's hooks run in its coroutine, so that they share its thread and its context."""

    def call(**arguments: Any) -> Any:
        with contextlib.ExitStack() as stack:
            for hook in hooks:
                stack.enter_context(hook(job))
            result = function(**arguments)
            # A plain decorator may hide an async handler.
            job.result = wait_for(result) if inspect.isawaitable(result) else result
            return job.result

    async def call_async(**arguments: Any) -> Any:
        with contextlib.ExitStack() as stack:
            for hook in hooks:
                stack.enter_context(hook(job))
            job.result = await function(**arguments)
            return job.result

    return call_async if inspect.iscoroutinefunction(function) else call


def encoded_result(signature: Signature, result: Any) -> bytes | str:
    """Returns the result's JSON, which is empty for None, or else a sentence that says why it cannot be stored."""
    try:
        return b"" if result is None else signature.encode_result(result)
    except Exception as error:  # noqa: BLE001 - The work is done, whatever a model's own code raises here.
        return str(error) if isinstance(error, TypeError | ValueError) else f"The result is invalid: {error!r}"


def _object_in(event: WireEvent) -> dict[str, Any]:
    try:
        members = _json.parse(binascii.a2b_base64(event["base64"]))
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
    while frames and frames.tb_next and frames.tb_frame.f_globals.get("__name__") in _OWN_MODULES:
        frames = frames.tb_next
    return _outcomes.tracebacks(error.with_traceback(frames))
