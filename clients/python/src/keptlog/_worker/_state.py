# SPDX-License-Identifier: Apache-2.0
"""The state of a consumer's queues, claims and threads. The consumer's lock guards all of it."""

import collections
import dataclasses
import math
from collections.abc import Sequence
from typing import NamedTuple

from .._transport import log
from .._wire import WireEvent
from . import _outcomes
from ._isolation import Risk, cannot_afford_crash
from ._outcomes import Outcome, Release
from ._queues import WorkerQueue, describe
from ._requests import Report, Requests

# A request can have 2 MB, and a proxy often allows 1 MiB.
_REPORTS_MAX_BYTES = 512 << 10
# A cancelled job's handler must hear of it within 3 s.
_EXTEND_SECONDS = 2


@dataclasses.dataclass(eq=False)
class QueueState:
    number: int
    declared: WorkerQueue
    requests: Requests
    concurrency: int
    taken: int = 0
    """The threads that run this queue's jobs, or for which a request is claiming."""
    prefetched: int = 0
    """The further jobs that the running threads have been given."""
    claims: dict[str, Claim] = dataclasses.field(default_factory=dict)
    to_report: dict[Claim, None] = dataclasses.field(default_factory=dict)
    """The claims whose outcomes should go with the next request, oldest first."""
    jobs_per_thread: int = 1
    no_prefetch_until: float = 0
    calls: int = 0
    """The calls of `_work` that are under way and do not wait for jobs."""
    is_waiting: bool = False
    """Whether a call of `_work` waits for jobs."""
    pauses: int = 0
    """The failed calls whose pause is not over."""
    is_empty: bool = False
    is_watched: bool = False
    is_extending: bool = False

    def take_reports(self) -> list[Report]:
        """Returns the outcomes for one request."""
        reports: list[Report] = []
        room = _REPORTS_MAX_BYTES
        for claim in [claim for claim in self.to_report if not (claim.in_order and claim.reports_under_way)]:
            count = 0
            for _, _, outcome in claim.reports:
                if room <= 0:
                    break
                room -= 100 + len(outcome if isinstance(outcome, bytes) else outcome.get("detail", ""))
                count += 1
            reports += claim.reports[:count]
            del claim.reports[:count]
            claim.reports_under_way += count
            if not claim.reports:
                del self.to_report[claim]
        return reports

    def reported(self, reports: list[Report]) -> None:
        for id, count in collections.Counter([id for id, _, _ in reports]).items():
            claim = self.claims[id]
            claim.reports_under_way -= count
            claim.unreported -= count
            if not claim.unreported:
                del self.claims[id]


@dataclasses.dataclass(eq=False)
class Claim:
    """One lease for several jobs. It is extended until all their outcomes are reported."""

    queue: QueueState
    id: str
    lease_seconds: float
    lease_expired: bool
    queue_limit: float
    last_reasons: dict[str, str]
    in_order: bool
    """Whether the server takes the outcomes only in their order, as for the prefetched jobs of a key."""
    unreported: int
    reports: list[Report] = dataclasses.field(default_factory=list)
    reports_under_way: int = 0
    extend_at: float = 0
    """The time of the next extension, which is infinite once the lease is lost."""

    @property
    def extend_seconds(self) -> float:
        return min(self.lease_seconds / 3, _EXTEND_SECONDS)

    @property
    def is_lost(self) -> bool:
        return self.extend_at == math.inf

    def last_try(self, event: WireEvent) -> float:
        """Returns the number of the delivery from which on a crash makes the job a dead letter."""
        return 0 if "failed_for_good" in event else self.queue.declared.limits_of(event).last_try(self.queue_limit)

    def settle(self, event: WireEvent, outcome: Outcome) -> None:
        if not isinstance(outcome, bytes):
            limits, options = self.queue.declared.limits_of(event), self.queue.declared.server.options
            last_reason = self.last_reasons.get(str(event["offset"]))
            outcome = _outcomes.under_limits(outcome, event, limits, self.queue_limit, options, last_reason)
        self.reports.append((self.id, event["offset"], outcome))

    def release(self, events: Sequence[WireEvent], release: Release) -> None:
        """Settles these jobs, and has the next request report all of the claim's outcomes so far."""
        for event in events:
            self.settle(event, release)
        if self.reports:
            self.queue.to_report[self] = None


@dataclasses.dataclass(eq=False)
class Run:
    """The jobs that a handler thread has been given."""

    thread: int
    claim: Claim
    events: collections.deque[WireEvent]
    """The jobs without an outcome. The first one may be running."""
    started: float
    job_started: float
    prefetched: int
    ended_count: int = 0
    progress: bytes | None = None
    deadline: float | None = None
    """The job's time limit. It is set when the thread may start no more jobs, so that it is certain which one runs."""
    timed_out: Release | None = None
    """The failure of a job that has passed its time limit."""
    is_stuck: bool = False
    # The following fields describe the first of the events.
    is_cancelled: bool = False
    has_begun: bool = False
    """This is known only in a job's last delivery."""
    verdict: Release | None = None
    """How the job has failed for good, while its `on_dead` runs."""

    def settle_first(self, outcome: Outcome) -> None:
        self.claim.settle(self.events.popleft(), outcome)
        self.progress = self.verdict = None
        self.is_cancelled = self.has_begun = False

    def cut_off(self, crash: str | None = None, ran_alone: bool = False) -> Release:
        """Returns the outcome of the first job, whose code has stopped as it was told, or has lost its process."""
        claim, event = self.claim, self.events[0]
        limits, last_try = claim.queue.declared.limits_of(event), claim.last_try(event)
        is_last = event["delivery_count"] >= last_try
        if self.is_cancelled or claim.is_lost:
            return _outcomes.returned()
        if is_last and not self.has_begun:
            return _outcomes.unstarted()
        if limits.is_spent(event, claim.queue_limit):
            # A hook that has passed the time limit or crashed in a delivery of its own would do so for ever.
            is_to_blame = self.timed_out or (crash and ran_alone)
            return _outcomes.spent(None) | ({"on_dead": True} if limits.has_on_dead and not is_to_blame else {})
        if self.verdict is not None:
            return self.verdict | {"on_dead": True}
        if self.timed_out is not None:
            return self.timed_out
        if crash is not None:
            # A limit promises that the handler begins at most so often, whoever has caused the crash. But a job that
            # has crashed often and has tries left first runs alone, and only then does a crash count against it.
            counts = is_last or limits.max_deliveries or ran_alone or not cannot_afford_crash(event, last_try)
            return _outcomes.failed(crash) if counts else _outcomes.returned()
        if is_last:
            reason = "The worker has shut down during the job's last try."
            log.error("%s %s", reason, describe(event))
            return _outcomes.failed(reason)
        return _outcomes.returned()

    def return_all_but(self, count: int) -> None:
        events = list(self.events)
        self.events = collections.deque(events[:count])
        self.claim.release(events[count:], _outcomes.unstarted())
        self.claim.queue.prefetched -= self.prefetched
        self.prefetched = 0


class Postponed(NamedTuple):
    """A job that waits for the running handlers to end."""

    claim: Claim
    event: WireEvent
    risk: Risk
    until: float
    delay: float
