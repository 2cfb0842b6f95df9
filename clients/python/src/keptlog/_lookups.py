# SPDX-License-Identifier: Apache-2.0
"""The requests that read, cancel and wait for jobs. Each takes many jobs, so concurrent calls share them."""

import functools
import math
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import pydantic_core

from ._batcher import Batcher, Question
from ._durations import to_wire
from ._errors import JobNotFound, RequestFailed
from ._http import Request
from ._layout import Location
from ._steps import Ask, Steps, checked, is_transient, read_seconds, retrying, unanswered
from ._transport import Backoff
from ._wire import WireAnswer, WireJob

OPEN_STATES = ("scheduled", "ready", "held", "running", "retrying")

_REQUESTS_MAX = 2
_LOOKUPS_MAX = 5_000
_CANCELLATIONS_MAX = 1_000
_OUTCOME_ONLY = {"payload": "none", "details": False}
# No job can join a request that already waits, so it needs another. The more of them are open, the shorter the next one
# waits, so that a place is always free soon. Each ends at a multiple of its length. So the short ones end together with
# longer ones, and their jobs go on in one request.
_WAIT_SECONDS = [5 / 4**others for others in range(5)]
# Requests that should end together do so within this time.
_MERGE_SECONDS = 0.01
# A server that is stopping answers without a wait.
_STOPPING_SECONDS = 0.1
_REPLY_SECONDS = 10
# A request that is under way at the timeout may take this much longer.
_LATE_SECONDS = 2
# A read of many jobs gets this much longer for each of them.
_SECONDS_PER_JOB = 0.001


class Place:
    """Names a job by its id, by its position, or by both. The first lookup by an id alone adds the position."""

    __slots__ = ("id", "position")

    def __init__(self, id: str | None, position: tuple[int, int] | None) -> None:
        self.id = id
        self.position = position


class Lookups:
    """Returns jobs as the server's JSON. Thread-safe, but only for the process that has created it."""

    def __init__(self, remote: Location) -> None:
        self._remote = remote
        self._statuses = self._batcher("lookup", {}, _LOOKUPS_MAX)
        self._cancels = self._batcher("cancel", {"batch": True}, _CANCELLATIONS_MAX)
        self._outcomes: dict[bool, Batcher[Place]] = {}
        self._waits: dict[bool, Batcher[Place]] = {}
        for follow in (False, True):
            members = {**_OUTCOME_ONLY, "follow": follow}
            self._outcomes[follow] = self._batcher("lookup", members, _LOOKUPS_MAX)
            wait = functools.partial(self._wait, members, set())
            self._waits[follow] = Batcher(wait, len(_WAIT_SECONDS), _LOOKUPS_MAX, polls=True)

    def statuses(self, places: Sequence[Place], seconds: float | None = None) -> Steps[list[WireJob]]:
        """It tries for `seconds`, or else as long as any read."""
        transport = self._remote.transport
        seconds = read_seconds(transport) + _SECONDS_PER_JOB * len(places) if seconds is None else seconds
        answers = yield from retrying(transport, self._statuses, places, seconds)
        return list(map(self._job_in, answers, places, strict=True))

    def cancel(self, place: Place) -> Steps[WireJob]:
        (answer,) = yield from retrying(self._remote.transport, self._cancels, [place])
        return self._job_in(answer, place)

    def outcomes(
        self, places: Sequence[Place], timeout: float, before_waiting: Callable[[Place], None] | None, follow: bool
    ) -> Steps[list[WireJob]]:
        """Waits until the jobs have ended, also through an outage. The jobs that it returns have no details.

        With `follow`, the job that has stayed stands for one that gave way to it.
        It raises TimeoutError, and calls `before_waiting` with an open job before it waits for any.
        """
        deadline = time.monotonic() + timeout
        backoff = Backoff()
        jobs: list[Any] = [None] * len(places)
        pending: Sequence[int] = range(len(places))
        may_wait = before_waiting is None and all(place.position for place in places)
        while pending:
            left = deadline - time.monotonic()
            asked = [places[index] for index in pending]
            if waits := may_wait and left > 0:
                answers = yield Ask(self._waits[follow], asked, left)
            else:
                # The last look finds a job that has ended in time, but whose shared request is still under way.
                answers = yield Ask(self._outcomes[follow], asked, max(_LATE_SECONDS, min(_REPLY_SECONDS, left)))
            error = None
            for index, answer in zip(pending, answers, strict=True):
                if answer is None:
                    error = error or (None if waits else unanswered())
                elif is_transient(answer):
                    error = answer
                else:
                    jobs[index] = self._job_in(answer, places[index])
            pending = [index for index in pending if jobs[index] is None or jobs[index]["state"] in OPEN_STATES]
            if not pending:
                break
            if left <= 0 or (error and time.monotonic() >= deadline):
                raise _late(places[pending[0]], jobs[pending[0]], len(pending), error) from error
            if error:
                self._remote.transport.warn(f"Trying again. {error}")
                yield max(0, min(backoff.after(error), deadline - time.monotonic()))
            elif not may_wait:
                if before_waiting:
                    before_waiting(places[pending[0]])
                may_wait = True
        return jobs

    def _batcher(self, action: str, members: Mapping[str, object], jobs_max: int) -> Batcher[Place]:
        return Batcher(functools.partial(self._exchange, action, members), _REQUESTS_MAX, jobs_max, gathers=True)

    def _job_in(self, answer: Any, place: Place) -> WireJob:
        if isinstance(answer, RequestFailed) and answer.status == 404 and answer.code != "http_error":
            if place.id is None:
                # A job of a batch that lies before its group's start has no end of its own.
                return {"state": "finished"}
            raise JobNotFound(f"The queue {self._remote.name} has no job {place.id}. {answer}")
        job: WireJob = checked(answer)
        return job

    def _wait(
        self, asked: Mapping[str, object], open_waits: set[object], questions: list[Question[Place]], seconds: float
    ) -> float:
        began, request = time.monotonic(), object()
        period = _WAIT_SECONDS[min(len(open_waits), len(_WAIT_SECONDS) - 1)]
        wait = max(0, min(period - began % period, seconds))
        is_one_call = all(question.call is questions[0].call for question in questions)
        members = {**asked, "wait": to_wire(math.ceil(wait * 1000) / 1000)}
        members["until"] = "all" if is_one_call else "any"
        open_waits.add(request)
        try:
            self._exchange("lookup", members, questions, wait + max(_LATE_SECONDS, min(_REPLY_SECONDS, seconds)))
        finally:
            open_waits.remove(request)
        if any(question.answer is not None for question in questions):
            return 0
        return _STOPPING_SECONDS if time.monotonic() < began + wait / 2 else _MERGE_SECONDS

    def _exchange(
        self, action: str, members: Mapping[str, object], questions: list[Question[Place]], seconds: float
    ) -> None:
        timeout = max(1, seconds)
        body = pydantic_core.to_json({"jobs": _entries(questions), **members})
        path = f"{self._remote.layout(timeout).group_path}/jobs/{action}"
        request = Request("POST", path, body, is_read=action == "lookup" and "wait" not in members)
        answers: list[WireAnswer] = self._remote.transport.request(request, timeout).json()["jobs"]
        for job in answers:
            question = questions[job["index"]]
            if error := job.get("error"):
                message = f"The server answers {error['status']} {error['code']}: {error['reason']}"
                question.answer = RequestFailed(message, error["status"], error["code"])
            else:
                place = question.subject
                # With `follow`, the answer may be another job's.
                if place.position is None and (not members.get("follow") or job.get("message_id") == place.id):
                    place.position = (job["partition_id"], job["offset"])
                question.answer = job


def _entries(questions: Sequence[Question[Place]]) -> list[dict[str, Any]]:
    """Names the jobs. One caller's jobs come from one send, so its first id vouches for a whole range of offsets."""
    entries: list[dict[str, Any]] = []
    call, following = None, None
    for question in questions:
        id, position = question.subject.id, question.subject.position
        if position is None:
            entries.append({"id": id})
        elif position == following and question.call is call:
            entries[-1]["count"] += 1
        else:
            entries.append(
                {"partition_id": position[0], "offset": position[1], "count": 1} | ({"id": id} if id else {})
            )
        call, following = question.call, position and (position[0], position[1] + 1)
    return entries


def _late(place: Place, job: Any, count: int, error: RequestFailed | None) -> TimeoutError:
    others = f" and {count - 1} more have" if count > 1 else " has"
    batch = (job or {}).get("batch", {})
    progress = f" Its batch has {batch['open']} open jobs of {batch['total']}." if batch.get("open") else ""
    return TimeoutError(f"The job {place.id}{others} not ended in time.{progress} {error or ''}".strip())
