# SPDX-License-Identifier: Apache-2.0
"""A job as its sender sees it."""

import asyncio
import base64
import json
import math
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Generic, Literal, TypeVar
from urllib.parse import quote

from ._async import in_thread
from ._durations import Duration, seconds, to_wire
from ._errors import JobFailed, JobNotFound, RequestFailed, ResultGone
from ._http import Request
from ._remote import RemoteQueue
from ._running import CURRENT
from ._transport import Backoff

R = TypeVar("R", covariant=True)  # noqa: PLC0105

State = Literal[
    "scheduled", "ready", "held", "running", "retrying", "dead", "done", "skipped", "discarded", "handed_over", "lost",
    "finished",
]  # fmt: skip
_OPEN = ("scheduled", "ready", "held", "running", "retrying")
# One request waits at most this long for the job's end, because some proxies end a request after 15 s.
_WAIT_SECONDS = 10
_REPLY_SECONDS = 10
# A request that is under way at the timeout may take this much longer.
_LATE_SECONDS = 2


@dataclass(frozen=True)
class Failure:
    """A try that has failed."""

    time: datetime
    reason: str | None
    detail: str
    """Usually the traceback."""


@dataclass(frozen=True)
class JobStatus:
    """What the server knows of a job. A member is None where it does not apply, or is no longer known."""

    id: str
    state: State
    ended: bool
    """Whether the job will not run again by itself, so that `result` does not wait."""
    task: str | None
    arguments: Any
    delivery_count: int
    progress: Any
    """The newest progress, while the job runs."""
    result: Any
    """The result as plain JSON, once the job is done."""
    cancelled: bool
    """Whether the job still runs although it is cancelled. A cancelled job that has ended is `skipped`."""
    reason: str | None
    """Why the job has last failed."""
    failures: tuple[Failure, ...]
    """The last ten failed tries, newest first."""
    worker: str | None
    sent_at: datetime | None
    due_at: datetime | None
    started_at: datetime | None
    ended_at: datetime | None


class Job(Generic[R]):
    """One call of a task. `send` returns it, and `Queue.job` finds it by its id in any process."""

    def __init__(
        self,
        id: str,
        remote: Callable[[], RemoteQueue],
        decode: Callable[[str | None, Any], R],
        place: tuple[int, int] | None = None,
    ) -> None:
        self.id = id
        self._remote = remote
        self._decode = decode
        self._place = place

    def __repr__(self) -> str:
        return f"<Job {self.id}>"

    @property
    def partition(self) -> int | None:
        """The partition of the job's message. For a job that was found by its id, it is known after the first call."""
        return self._place[0] if self._place else None

    @property
    def offset(self) -> int | None:
        return self._place[1] if self._place else None

    def status(self) -> JobStatus:
        """Returns the job's present state, or raises JobNotFound."""
        return self._status("GET", "")

    def cancel(self) -> JobStatus:
        """Ends a waiting job as `skipped`, and tells a running one to stop. A job that has ended stays as it is."""
        return self._status("POST", "/cancel")

    def result(self, timeout: Duration | None = None) -> R:
        """Waits until the job has ended, and returns its result.

        Raises JobFailed, ResultGone or JobNotFound, and TimeoutError if the job is still open after `timeout`.
        A handler gets RuntimeError instead of waiting for a job in one of its own worker's queues.
        """
        if self._would_wait_for_own_worker(timeout):
            self._refuse_unless_ended(self.status())
        wait = _Wait(self.id, timeout)
        while True:
            try:
                job = self._call("GET", "", wait.next(), wait.reply_seconds())
            except RequestFailed as error:
                time.sleep(wait.pause_after(error, self._remote()))
                continue
            if job["state"] not in _OPEN:
                return self._result_of(job)
            wait.check()

    async def status_async(self) -> JobStatus:
        return await in_thread(self.status)

    async def cancel_async(self) -> JobStatus:
        return await in_thread(self.cancel)

    async def result_async(self, timeout: Duration | None = None) -> R:
        """Like `result`. It needs no thread while it waits, so thousands of coroutines can wait at once."""
        if self._would_wait_for_own_worker(timeout):
            self._refuse_unless_ended(await self.status_async())
        wait = _Wait(self.id, timeout)
        while True:
            try:
                # The outer limit also covers the wait for a thread, which can be long during an outage.
                async with asyncio.timeout(wait.overall_seconds()):
                    job = await self._look_async(wait)
            except RequestFailed as error:
                await asyncio.sleep(wait.pause_after(error, self._remote()))
                continue
            if job["state"] not in _OPEN:
                return self._result_of(job)
            wait.check()

    def _sent_at(self) -> datetime | None:
        """Asks the server only once, and briefly."""
        return _status_of(self.id, self._call("GET", "", 0, _LATE_SECONDS)).sent_at

    def _would_wait_for_own_worker(self, timeout: Duration | None) -> bool:
        running = CURRENT.get(None)
        waits = timeout is None or seconds(timeout) > 0
        return running is not None and waits and self._remote().address in running._worker_queues

    def _refuse_unless_ended(self, status: JobStatus) -> None:
        if not status.ended:
            raise RuntimeError(
                f"A handler must not wait for the job {self.id}, because its own worker serves the queue "
                f"{self._remote().name}, and would stop once all its handlers wait. "
                "For batches and chains of jobs, let the job that ends last send the next step."
            )

    async def _look_async(self, wait: "_Wait") -> Any:
        def prepare() -> tuple[Any, Request]:
            # This call finds the job and renews the credentials, and a job that has ended needs no other.
            job = self._call("GET", "", 0, wait.reply_seconds())
            return job, self._request(self._remote(), "GET", "", wait.next(), wait.reply_seconds())

        job, request = await in_thread(prepare)
        if job["state"] not in _OPEN or not wait.next():
            return job
        try:
            return (await self._remote().transport.request_async(request, wait.next() + wait.reply_seconds())).json()
        except RequestFailed as error:
            if error.status in (401, 404):
                # The next call without a wait renews the credentials, or raises the proper error.
                return job
            raise

    def _status(self, method: str, action: str) -> JobStatus:
        job = self._remote().transport.retrying(lambda timeout: self._call(method, action, 0, timeout))
        return _status_of(self.id, job)

    def _call(self, method: str, action: str, wait: float, timeout: float) -> Any:
        remote = self._remote()
        try:
            return remote.transport.request(self._request(remote, method, action, wait, timeout), wait + timeout).json()
        except RequestFailed as error:
            if error.status == 404 and error.code != "http_error":
                raise JobNotFound(f"The queue {remote.name} has no job {self.id}. {error}") from None
            raise

    def _request(self, remote: RemoteQueue, method: str, action: str, wait: float, timeout: float) -> Request:
        group_path = remote.layout(timeout).group_path
        partition, offset = self._place = self._place or self._find(remote, timeout)
        query = f"id={uuid.UUID(self.id)}" + (f"&wait={to_wire(wait)}" if wait else "")
        return Request(method, f"{group_path}/jobs/{partition}/{offset}{action}?{query}")

    def _find(self, remote: RemoteQueue, timeout: float) -> tuple[int, int]:
        try:
            search = f"{remote.stream_path}/jobs?id={uuid.UUID(self.id)}&scan=false"
        except ValueError:
            raise JobNotFound(f"{self.id!r} is not the id of a job, which is a UUID.") from None
        cursor = ""
        while True:
            page = remote.transport.request(Request("GET", search + cursor), timeout).json()
            for job in page["jobs"]:
                if job.get("queue") == remote.name:
                    return job["partition_id"], job["offset"]
            if page.get("unsearched"):
                raise RequestFailed(f"A partition cannot be searched now: {page['unsearched'][0]['reason']}", 503)
            if not page.get("cursor"):
                raise JobNotFound(f"The queue {remote.name} has no job {self.id}.")
            cursor = f"&cursor={quote(page['cursor'], safe='')}"

    def _result_of(self, job: Any) -> R:
        if job["state"] == "finished":
            raise ResultGone(f"The job {self.id} has finished, but the server no longer knows its outcome.")
        if job["state"] != "done":
            raise JobFailed(self.id, job["state"], job.get("reason"))
        if job.get("result_gone"):
            raise ResultGone(f"The job {self.id} is done, but its result has expired or was dropped.")
        return self._decode(job.get("task"), job.get("result"))


class _Wait:
    """Tracks the deadline of one wait for a job's result, and derives the timeouts and pauses of its requests."""

    def __init__(self, id: str, timeout: Duration | None) -> None:
        self._id = id
        self._deadline = math.inf if timeout is None else time.monotonic() + seconds(timeout)
        self._backoff = Backoff()

    def next(self) -> float:
        """Returns how long the next request may wait for the job's end."""
        return max(0, min(_WAIT_SECONDS, self._deadline - time.monotonic()))

    def reply_seconds(self) -> float:
        return max(_LATE_SECONDS, min(_REPLY_SECONDS, self._deadline - time.monotonic()))

    def overall_seconds(self) -> float | None:
        return None if self._deadline == math.inf else max(0, self._deadline - time.monotonic()) + _LATE_SECONDS

    def check(self, cause: RequestFailed | None = None) -> None:
        if time.monotonic() >= self._deadline:
            raise TimeoutError(f"The job {self._id} has not ended in time. {cause or ''}".strip()) from cause

    def pause_after(self, error: RequestFailed, remote: RemoteQueue) -> float:
        if not error.transient:
            raise error
        self.check(error)
        remote.transport.warn(f"Trying again. {error}")
        return min(self._backoff.after(error), self.next())


def _status_of(id: str, job: Any) -> JobStatus:
    def moment(member: str) -> datetime | None:
        return datetime.fromisoformat(job[member]) if job.get(member) else None

    return JobStatus(
        id=id,
        state=job["state"],
        ended=job["state"] not in _OPEN,
        task=job.get("task"),
        arguments=_arguments_of(job),
        delivery_count=job.get("delivery_count", 0),
        progress=job.get("progress"),
        result=job.get("result"),
        cancelled=job.get("cancelled", False),
        reason=job.get("reason"),
        failures=tuple(
            Failure(datetime.fromisoformat(failure["time"]), failure["reason"], failure["detail"])
            for failure in job.get("failures", ())
        ),
        worker=job.get("user_agent"),
        sent_at=moment("time"),
        due_at=moment("due"),
        started_at=moment("started"),
        ended_at=moment("ended"),
    )


def _arguments_of(job: Any) -> Any:
    if "data" in job:
        return job["data"]
    try:
        # A sender such as an SQS client gives its JSON no content type.
        return json.loads(job.get("text") or base64.b64decode(job.get("base64", "")))
    except (ValueError, RecursionError):
        return None
