# SPDX-License-Identifier: Apache-2.0
"""One claim, and the requests that extend and settle it."""

import json
import time
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from .._durations import seconds
from .._errors import RequestFailed
from .._http import Reply, Request
from .._remote import RemoteQueue
from .._transport import REQUEST_SECONDS, Backoff, log
from . import _outcomes
from ._outcomes import Release

# The server remembers a claim for this long.
_SETTLE_SECONDS = 300
# A cancelled job's handler must hear of it within 3 s.
_EXTEND_SECONDS = 2


class Feed(NamedTuple):
    """A queue as one worker uses it."""

    number: int
    """The queue's place among those of the worker."""
    remote: RemoteQueue
    headers: Mapping[str, str]

    def post(self, path: str, body: bytes = b"", timeout: float = REQUEST_SECONDS) -> Reply:
        request = Request("POST", self.remote.layout(timeout).group_path + path, body, self.headers)
        return self.remote.transport.request(request, timeout)


class Claim:
    """Collects the outcomes of a claim's jobs until they are sent. Only its slot's thread uses it."""

    def __init__(self, feed: Feed, reply: Reply) -> None:
        self.feed = feed
        self.body = reply.body
        self._reply = reply.json()
        self.id: str = self._reply["claim_id"]
        self.events: list[Any] = self._reply["events"]
        self.lease_expired: bool = self._reply.get("lease_expired", False)
        self.last_delivery: bool = self._reply.get("last_delivery", False)
        self.lease_seconds: float = self._reply["lease_ms"] / 1000
        self.extend_seconds = min(self.lease_seconds / 3, _EXTEND_SECONDS)
        self._done: list[tuple[int, bytes]] = []
        self._releases: list[Release] = []
        for gap in self._reply["gaps"]:
            log.warning("The queue %s has lost jobs: %s", feed.remote.name, gap)

    def is_last_delivery(self, event: Any) -> bool:
        return is_last_delivery(self._reply, event)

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
            reply = self.feed.post(f"/claims/{self.id}/extend", body, self.attempt_seconds())
        except RequestFailed as error:
            if not body or error.status != 400:
                raise
            self.feed.remote.transport.warn(f"The progress of a job is dropped. {error}")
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
                self.feed.remote.transport.warn(f"Trying again. {error}")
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

    def _acknowledge(self, done: list[tuple[int, bytes]], timeout: float) -> None:
        offsets, results = json.dumps([offset for offset, _ in done]).encode(), _results(done)
        try:
            body = b'{"offsets":%s%s}' % (offsets, b"," + results if results else b"")
            self.feed.post(f"/claims/{self.id}/ack", body, timeout)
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
            and not seconds(self.feed.remote.layout().options["backoff"])
        ):
            release = release | {"min_delay": "1s"}
        try:
            self.feed.post(f"/claims/{self.id}/release", json.dumps(release).encode(), timeout)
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


def is_last_delivery(claim: Any, event: Any) -> bool:
    """Says whether a failure would make this job a dead letter.

    The server flags only the claim as a whole. The flag applies to the jobs with the claim's highest delivery count.
    """
    return bool(claim.get("last_delivery")) and all(
        event["delivery_count"] >= other["delivery_count"] for other in claim["events"]
    )


def _results(done: list[tuple[int, bytes]]) -> bytes:
    results = b",".join([b'{"offset":%d,"result":%s}' % one for one in done if one[1]])
    return b'"results":[%s]' % results if results else b""
