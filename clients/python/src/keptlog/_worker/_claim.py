# SPDX-License-Identifier: Apache-2.0
"""One claim, and the requests that extend and settle it."""

import json
import time
from collections.abc import Sequence
from typing import Any

from .._durations import seconds
from .._errors import RequestFailed
from .._http import Reply
from .._transport import REQUEST_SECONDS, Backoff, log
from . import _outcomes
from ._outcomes import Release
from ._queues import WorkerQueue

# The server remembers a claim for this long.
_SETTLE_SECONDS = 300
# A cancelled job's handler must hear of it within 3 s.
_EXTEND_SECONDS = 2


class Claim:
    """Collects the outcomes of a claim's jobs until they are sent. Only its slot's thread uses it."""

    def __init__(self, queue: WorkerQueue, reply: Reply) -> None:
        self.queue = queue
        self.body = reply.body
        self._reply = reply.json()
        self.id: str = self._reply["claim_id"]
        self.events: list[Any] = self._reply["events"]
        self.lease_expired: bool = self._reply.get("lease_expired", False)
        self.last_delivery: bool = self._reply.get("last_delivery", False)
        self.lease_seconds: float = self._reply["lease_ms"] / 1000
        self.extend_seconds = min(self.lease_seconds / 3, _EXTEND_SECONDS)
        self.limit = self._find_limit() if self.last_delivery else 0
        """The delivery count from which a failure makes a dead letter, or 0 if no job has reached it."""
        self._done: list[tuple[int, bytes]] = []
        self._releases: list[Release] = []
        for gap in self._reply["gaps"]:
            log.warning("The queue %s has lost jobs: %s", queue.remote.name, gap)

    def is_last_delivery(self, event: Any) -> bool:
        return bool(0 < self.limit <= event["delivery_count"])

    def done(self, event: Any, result: bytes) -> None:
        self._done.append((event["offset"], result))

    def release(self, events: Sequence[Any], release: Release) -> None:
        if events:
            self._releases.append(release | {"offsets": [event["offset"] for event in events]})

    def is_all_done(self) -> bool:
        """Says whether the next claim's request can acknowledge this one, which it does without naming offsets."""
        return len(self._done) == len(self.events) and not self._reply["gaps"]

    def results(self) -> bytes:
        """Returns the finished jobs' results, as the body of a request that acknowledges this claim and claims more."""
        return b"{%s}" % results if (results := _results(self._done)) else b""

    def mark_acknowledged(self) -> None:
        self._done.clear()

    def extend(self, offset: int = 0, progress: bytes | None = None) -> list[int]:
        """Extends the lease without retrying, and reports a job's progress. Returns the offsets of cancelled jobs."""
        body = b'{"progress":[{"offset":%d,"progress":%s}]}' % (offset, progress) if progress else b""
        try:
            reply = self.queue.post(f"/claims/{self.id}/extend", body, self.attempt_seconds())
        except RequestFailed as error:
            if not body or error.status != 400:
                raise
            self.queue.remote.transport.warn(f"The progress of a job is dropped. {error}")
            return self.extend()
        cancelled: list[int] = reply.json().get("cancelled", [])
        return cancelled

    def attempt_seconds(self) -> float:
        """Returns a timeout that leaves time to try another node before the lease ends."""
        return max(1, min(self.lease_seconds / 3, 10))

    def settle(self) -> None:
        """Sends the outcomes, and waits through an outage. If that fails, the jobs come again when their lease ends."""
        deadline = time.monotonic() + _SETTLE_SECONDS
        backoff = Backoff()
        while self._done or self._releases:
            try:
                self.try_to_settle(REQUEST_SECONDS)
            except RequestFailed as error:
                if time.monotonic() > deadline:
                    log.error("The outcomes of some jobs were not stored, so they will run again. %s", error)
                    self._done, self._releases = [], []
                    return
                self.queue.remote.transport.warn(f"Trying again. {error}")
                time.sleep(backoff.after(error))

    def try_to_settle(self, timeout: float) -> None:
        """Sends the outcomes without retrying. If a request fails, the unsent outcomes are kept for the next call."""
        # Acknowledgements go first. An ordered queue takes no other order.
        if self._done:
            self._acknowledge(self._done, timeout)
            self._done = []
        while self._releases:
            self._release(self._releases[0], timeout)
            del self._releases[0]

    def _find_limit(self) -> int:
        """The server says only that some job has reached the limit, which somebody may have lowered meanwhile."""
        counts: set[int] = {event["delivery_count"] for event in self.events}
        if len(counts) > 1:
            try:
                self.queue.remote.forget()
                return int(self.queue.remote.layout(self.attempt_seconds()).options["max_deliveries"])
            except RequestFailed as error:
                log.debug("The queue's max_deliveries could not be read. %s", error)
        return max(counts, default=0)

    def _acknowledge(self, done: list[tuple[int, bytes]], timeout: float) -> None:
        offsets, results = json.dumps([offset for offset, _ in done]).encode(), _results(done)
        try:
            body = b'{"offsets":%s%s}' % (offsets, b"," + results if results else b"")
            self.queue.post(f"/claims/{self.id}/ack", body, timeout)
        except RequestFailed as error:
            if not is_final(error):
                raise
            if not results or error.status not in (400, 413):
                log.warning("Jobs that are done may run again: offsets=%s. %s", offsets.decode(), error)
            elif len(done) > 1:
                for one in done:
                    self._acknowledge([one], timeout)
            else:
                refusal = _outcomes.rejected(f"The result was refused. {error}")
                self._release(refusal | {"offsets": [done[0][0]]}, timeout)

    def _release(self, release: Release, timeout: float) -> None:
        has_pause = "delay" in release or "min_delay" in release
        if (
            release["outcome"] == "retry"
            and not has_pause
            and not seconds(self.queue.remote.layout().options["backoff"])
        ):
            release = release | {"min_delay": "1s"}
        try:
            self.queue.post(f"/claims/{self.id}/release", json.dumps(release).encode(), timeout)
        except RequestFailed as error:
            if not is_final(error):
                raise
            if release["outcome"] != "return":
                log.warning("A job's failure was not stored: offsets=%s. %s", release["offsets"], error)


def is_final(error: RequestFailed) -> bool:
    """Says whether the server has refused a call about a claim for good. Refused credentials may yet be replaced."""
    if error.code in ("invalid_credentials", "http_error"):
        return error.status == 413
    return error.status in (400, 404, 409, 413) or error.field == "claim_id"


def task_of(event: Any) -> str | None:
    name = event["headers"].get("keptlog-task")
    return name if isinstance(name, str) else None


def _results(done: list[tuple[int, bytes]]) -> bytes:
    results = b",".join([b'{"offset":%d,"result":%s}' % one for one in done if one[1]])
    return b'"results":[%s]' % results if results else b""
