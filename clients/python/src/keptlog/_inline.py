# SPDX-License-Identifier: Apache-2.0
"""Runs each job in its sender, in place of a server and a worker."""

import asyncio
import collections
import contextvars
import functools
import inspect
import itertools
import sys
import threading
import uuid
from collections.abc import Awaitable, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

from . import _json, _members, _tracing
from ._batch import Batch
from ._durations import seconds
from ._errors import JobNotFound, RequestFailed
from ._job_logs import name_jobs_in_records
from ._lookups import OPEN_STATES, Lookups, Place
from ._outbox._calls import outside_event_loop
from ._remote import RemoteQueue
from ._running import CURRENT, RunningJob
from ._sends import Event, Receipt
from ._steps import Blocking, Steps
from ._stops import Stop
from ._transport import log
from ._wire import WireEvent, WireJob
from ._worker._delivery import encoded_result, with_hooks
from ._worker._outcomes import failed, reason_of, tracebacks

type _Answer = tuple[Any, BaseException | None]

_REMEMBERED_JOBS_MAX = 20_000

_offsets = itertools.count()
_lock = threading.Lock()
_jobs = collections.OrderedDict[tuple[object, str | int], WireJob]()
"""Has each job twice: under its queue's address with its id, and with its offset."""


class InlineQueue(RemoteQueue):
    """Thread-safe. Calls that only concern later jobs do nothing, and the transport refuses all other requests."""

    is_inline = True

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.lookups = _Lookups(self)

    @property
    def outbox(self) -> None:
        """A job runs at once, because a test's transaction may never commit."""

    def run(self, events: Sequence[Event], tasks: Sequence[Any], is_batch: bool) -> Steps[list[Receipt]]:
        """Runs the jobs that are due in their order, and raises what a handler raises."""
        name_jobs_in_records()
        with _lock:
            jobs = [self._remember(event) for event in events]
        for event, task, job in zip(events, tasks, jobs, strict=True):
            is_last = is_batch and job is jobs[-1]
            if is_last and job["state"] == "ready" and any(other["state"] != "done" for other in jobs[:-1]):
                job["state"] = "held"
            if job["state"] == "ready":
                running = _running_job(event, job)
                if is_last:
                    place = {"partition_id": 0, "offset": job["offset"], "from_offset": jobs[0]["offset"]}
                    batch: Any = place | {"total": len(jobs) - 1, "failed": 0}
                    running.batch = Batch(self, functools.partial(_decode_result, tasks), batch)
                yield from self._try(task, running, event.data, job)
        return [Receipt(job["message_id"], 0, job["offset"], job["time"]) for job in jobs]

    def _remember(self, event: Event) -> WireJob:
        members, now = event.members, datetime.now(UTC)
        job: WireJob = {"state": "ready", "task": members["task"], "text": event.data.decode(), "time": now.isoformat()}
        job |= {"message_id": members.get("id") or str(uuid.uuid7()), "partition_id": 0, "offset": next(_offsets)}
        if "key" in members:
            job["key"] = members["key"]
        due = now + timedelta(seconds=seconds(members.get("deliver_after", 0)))
        if (due := datetime.fromisoformat(members.get("deliver_at") or due.isoformat())) > now:
            job["state"], job["due"] = "scheduled", due.isoformat()
        _jobs[self.address, job["message_id"]] = _jobs[self.address, job["offset"]] = job
        while len(_jobs) > 2 * _REMEMBERED_JOBS_MAX:
            _jobs.popitem(last=False)
        return job

    def _try(self, task: Any, running: RunningJob, data: bytes, job: WireJob) -> Steps[None]:
        job["state"], job["delivery_count"] = "running", 1
        try:
            if task is None:
                raise LookupError(f"Inline, the task {running.task!r} must be declared. Import its module.")
            signature, headers = task._signature(), running._event["headers"]
            running.arguments, surplus = signature.decode_arguments(_json.parse(data), headers, task._ignores)
            if surplus:
                raise TypeError(surplus)
            result, error = yield _handler_step(task, running)
            if error is not None:
                raise error
        except BaseException as error:
            time, reason = datetime.now(UTC).isoformat(), failed(reason_of(error))["reason"]
            job["failures"] = [{"time": time, "reason": reason, "detail": tracebacks(error)[0]}]
            job |= {"state": "dead", "reason": reason, "ended": time}
            raise
        if isinstance(outcome := encoded_result(signature, result), bytes):
            job["result"] = _json.parse(outcome or b"null")
        else:
            job["result_error"] = outcome
            log.warning("The job is done, but its result cannot be stored: task=%r reason=%r", task.name, outcome)
        job |= {"state": "done", "ended": datetime.now(UTC).isoformat()}

    def of_group(self, method: str, path: str, body: object = None, seconds: float | None = None) -> Steps[Any]:
        if path.startswith("/jobs/named"):
            raise RequestFailed("Inline, jobs have no names.", 404)
        if method == "PUT" or path in ("/pause", "/jobs/cancel-waiting"):
            return {"count": 0}
        return (yield from super().of_group(method, path, body, seconds))

    def of_topic(self, method: str, path: str, body: object = None) -> Steps[Any]:
        """Only the calls for schedules come here."""
        yield from ()
        if method == "DELETE":
            raise RequestFailed("Inline, there are no schedules.", 404)
        return []


class _Lookups(Lookups):
    def statuses(self, places: Sequence[Place], seconds: float | None = None) -> Steps[list[WireJob]]:
        yield from ()
        return [self._find(place) for place in places]

    def cancel(self, place: Place) -> Steps[WireJob]:
        (job,) = yield from self.statuses([place])
        if job["state"] in ("scheduled", "held"):
            job["state"] = "skipped"
        return job

    def outcomes(self, places: Sequence[Place], *_: Any, **__: Any) -> Steps[list[WireJob]]:
        jobs = yield from self.statuses(places)
        if job := next((job for job in jobs if job["state"] in OPEN_STATES), None):
            raise TimeoutError(f"The job {job['message_id']} is {job['state']}. Inline, a job runs only in its send.")
        return jobs

    def _find(self, place: Place) -> WireJob:
        job = _jobs.get((self._remote.address, place.id or (place.position or (0, -1))[1]))
        if job is None:
            raise JobNotFound(f"The queue {self._remote.name} has no job {place.id} that was sent inline.")
        place.position = (0, job["offset"])
        return job


def _running_job(event: Event, job: WireJob) -> RunningJob:
    headers = {**_tracing.trace_headers(), **event.members.get("headers", {}), "keptlog-task": job["task"]}
    delivered: WireEvent = {
        "id": str(uuid.UUID(job["message_id"]).int),
        "offset": job["offset"],
        "time": job["time"],
        "delivery_count": 1,
        "headers": headers | ({_members.HEADER: event.listed} if event.listed else {}),
        "base64": "",
    }
    if "key" in job:
        delivered["key"] = job["key"]
    return RunningJob(delivered, True, lambda *_: None, (), Stop(lambda _: None), threading.Event())


def _decode_result(tasks: Sequence[Any], name: str | None, result: Any) -> Any:
    return next(task for task in tasks if task.name == name)._signature().decode_result(result)


def _handler_step(task: Any, job: RunningJob) -> Blocking:
    """Returns a step whose answer is the handler's result and its exception.

    A plain handler runs in the sender's thread, unless that has an event loop. An async one runs on the loop of
    `send_async`, or else on a new one. If Django has loaded its bridge between the two kinds, that leads the handler's
    queries back to the thread which has the sender's transaction.
    """
    bridge, context = sys.modules.get("asgiref.sync"), contextvars.copy_context()
    context.run(CURRENT.set, job)

    def wait_for(awaitable: Awaitable[Any]) -> Any:
        async def wait() -> Any:
            return await awaitable

        return bridge.async_to_sync(wait)() if bridge else asyncio.run(wait())

    function = with_hooks(task.function, task._hooks, job, wait_for)
    is_async = inspect.iscoroutinefunction(function)

    async def await_handler() -> _Answer:
        try:
            return await function(**job.arguments), None
        except BaseException as error:  # noqa: BLE001 - The send raises it.
            return None, error

    def call_handler() -> _Answer:
        try:
            return wait_for(await_handler()) if is_async else (function(**job.arguments), None)
        except BaseException as error:  # noqa: BLE001 - The send raises it.
            return None, error

    def call() -> _Answer:
        return outside_event_loop(lambda: context.run(call_handler))

    def call_async() -> Awaitable[_Answer]:
        if is_async:
            return asyncio.create_task(await_handler(), context=context)
        return bridge.sync_to_async(call)() if bridge else asyncio.to_thread(call)

    return Blocking(call, call_async)
