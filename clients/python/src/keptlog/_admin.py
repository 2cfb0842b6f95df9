# SPDX-License-Identifier: Apache-2.0
"""The calls for an application's admin page. Each needs only the permission manage_jobs."""

import itertools
import uuid
from collections.abc import AsyncIterator, Generator, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, TypedDict
from urllib.parse import quote, urlencode

from ._durations import Duration, delay_seconds, to_wire
from ._job import place_of
from ._options import check_names
from ._remote import RemoteQueue
from ._status import JobStatus, status_of
from ._steps import Steps, run, run_async
from ._wire import State

_PAGE_JOBS = 100
_NAMED_JOBS_MAX = 1_000


@dataclass(frozen=True)
class WorkerStatus:
    """A worker that has asked for jobs in the last 90 s."""

    name: str | None
    """For this library's workers, it has the host and the process id."""
    user: str | None
    address: str | None
    """Only the worker's own user, and users with read_servers, see it."""
    running: int
    last_seen: datetime | None


class JobFilters(TypedDict, total=False):
    """The filters of `retry` and `skip`. None is refused, because a missing value must not select all jobs."""

    task: str
    key: str
    ids: Iterable[str | uuid.UUID]


class JobList:
    """Reads a list of jobs page by page. Use `async for`, or await it to get a list."""

    def __init__(
        self, remote: RemoteQueue, state: State | None, task: str | None, key: str | None, limit: int | None
    ) -> None:
        self._remote = remote
        self._limit = limit
        task, key = _checked_filter(task, key)
        self._filter = _without_none(exact_task=task, key=key, limit=min(limit or _PAGE_JOBS, _PAGE_JOBS))
        # Without a state, the server may leave out the ready jobs, so those come in a second list.
        self._states: tuple[State | None, ...] = (state,) if state else (None, "ready")

    def __iter__(self) -> Iterator[JobStatus]:
        return itertools.islice((job for page in self._pages() for job in run(page)), self._limit)

    async def __aiter__(self) -> AsyncIterator[JobStatus]:
        left = self._limit
        for page in self._pages():
            for job in (await run_async(page))[:left]:
                yield job
                left = None if left is None else left - 1
            if left == 0:
                return

    def __await__(self) -> Generator[Any, None, list[JobStatus]]:
        async def collect() -> list[JobStatus]:
            return [job async for job in self]

        return collect().__await__()

    def _pages(self) -> Iterator[Steps[list[JobStatus]]]:
        """Yields the request for each page. The caller must run it before it takes the next."""
        cursor = None

        def read(state: State | None) -> Steps[list[JobStatus]]:
            nonlocal cursor
            query = urlencode(self._filter | _without_none(state=state, cursor=cursor), quote_via=quote)
            page = yield from self._remote.of_group("GET", f"/jobs?{query}")
            cursor = page.get("cursor")
            return [status_of(job) for job in page["jobs"] if state or job["state"] != "ready"]

        for state in self._states:
            yield read(state)
            while cursor:
                yield read(state)


def workers(remote: RemoteQueue) -> Steps[list[WorkerStatus]]:
    return [
        WorkerStatus(
            name=worker.get("user_agent"),
            user=worker.get("user"),
            address=worker.get("address"),
            running=worker["running"],
            last_seen=datetime.fromisoformat(worker["last_seen"]) if worker.get("last_seen") else None,
        )
        for worker in (yield from remote.of_group("GET", "/workers"))["workers"]
    ]


def set_paused(remote: RemoteQueue, paused: bool) -> Steps[None]:
    yield from remote.of_group("PUT", "", {"options": {"paused": paused}})


def pause(remote: RemoteQueue, duration: Duration | None) -> Steps[None]:
    if duration is None:
        yield from set_paused(remote, True)
    # A provider's Retry-After may be 0, or a time that has just passed.
    elif length := delay_seconds(duration):
        yield from remote.of_group("POST", "/pause", {"duration": to_wire(max(length, 0.001))})


def change(remote: RemoteQueue, action: str, state: State, filters: JobFilters) -> Steps[int]:
    """Retries or skips the jobs that match, and returns their number."""
    if not state:
        raise ValueError(f"{action} needs a state, so that it cannot touch all jobs by mistake.")
    check_names(filters, JobFilters)
    for name, value in filters.items():
        if value is None:
            raise TypeError(f"{name} is None. Leave it out if {action} should not filter by it.")
    task, key = _checked_filter(filters.get("task"), filters.get("key"))
    if "ids" in filters:
        return (yield from _change_named(remote, action, state, task, key, filters["ids"]))
    body = _without_none(state=state, task=task, key=key)
    count = 0
    while True:
        reply = yield from remote.of_group("POST", f"/jobs/{action}", body)
        count += int(reply["count"])
        if not reply.get("more"):
            return count
        # The bound keeps the next request from the jobs that have failed again, or were sent meanwhile.
        body = body | _without_none(bound=reply.get("bound"))


def cancel_waiting(remote: RemoteQueue, task: str, name: str, transaction: object) -> Steps[int | None]:
    if (outbox := remote.outbox_for(transaction)) and (yield from outbox._cancel_name(remote, transaction, task, name)):
        return None
    count: int = (yield from remote.of_group("POST", "/jobs/cancel-waiting", {"task": task, "name": name}))["count"]
    return count


def _change_named(
    remote: RemoteQueue, action: str, state: State, task: str | None, key: str | None, ids: Iterable[str | uuid.UUID]
) -> Steps[int]:
    if isinstance(ids, str):
        raise TypeError("ids takes a list of ids.")
    places = [place_of(id) for id in dict.fromkeys(map(str, ids))]
    found = map(status_of, (yield from remote.lookups.statuses(places, remote.transport.retry_seconds)))
    jobs = [
        {"id": place.id, "partition_id": place.position[0], "offset": place.position[1]}
        for place, job in zip(places, found, strict=True)
        if place.position and job.state == state and task in (None, job.task) and key in (None, job.key)
    ]
    count = 0
    for first in range(0, len(jobs), _NAMED_JOBS_MAX):
        reply = yield from remote.of_group("POST", f"/jobs/{action}", {"jobs": jobs[first : first + _NAMED_JOBS_MAX]})
        count += int(reply["count"])
    return count


def _checked_filter(task: object, key: object) -> tuple[str | None, str | None]:
    """A key becomes a text, as in a send. The text of a Task would match no job."""
    if not isinstance(task, str | None):
        raise TypeError(f"task takes the name of a task, as in task=resize.name, but it is {task!r}.")
    return task, None if key is None else str(key)


def _without_none(**members: object) -> dict[str, Any]:
    return {name: value for name, value in members.items() if value is not None}
