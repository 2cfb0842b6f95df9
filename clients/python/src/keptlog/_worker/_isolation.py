# SPDX-License-Identifier: Apache-2.0
"""Keeps a job that kills workers from making dead letters of its neighbours."""

import enum

from .._wire import WireEvent

# The server counts deliveries, and not how many of them have ended in a crash.
_SHARED_DELIVERIES_MAX = 3
_REMEMBERED_MAX = 10_000


class Risk(enum.IntEnum):
    NONE = enum.auto()
    LAST_DELIVERY = enum.auto()
    """A crash would make the job a dead letter."""
    SUSPECT = enum.auto()
    """A lease on the job has run out, or its process has died, so it may have killed a worker."""
    ISOLATED = enum.auto()
    """A suspect that is about to become a dead letter, or keeps coming back."""


_CONFLICTS = {
    Risk.NONE: [Risk.ISOLATED],
    Risk.LAST_DELIVERY: [Risk.SUSPECT, Risk.ISOLATED],
    Risk.SUSPECT: [Risk.LAST_DELIVERY, Risk.ISOLATED],
    Risk.ISOLATED: list(Risk),
}


def cannot_afford_crash(event: WireEvent, last_try: float) -> bool:
    return bool(event["delivery_count"] >= min(last_try, _SHARED_DELIVERIES_MAX + 1))


def risk_of(event: WireEvent, last_try: float, is_suspect: bool) -> Risk:
    if is_suspect:
        return Risk.ISOLATED if cannot_afford_crash(event, last_try) else Risk.SUSPECT
    return Risk.LAST_DELIVERY if event["delivery_count"] >= last_try else Risk.NONE


class Isolation:
    """Decides which jobs may run in one process at the same time. The consumer's lock guards it.

    A busy worker first gives back a job that cannot run beside the others, because an idle worker may take it. If the
    job keeps coming, the worker starts nothing new and waits for its handlers, for as long as it has known the job. It
    does not wait for a handler that is older than that, so a long job does not keep the other threads idle.
    """

    def __init__(self) -> None:
        self._running: dict[Risk, dict[int, float]] = {risk: {} for risk in Risk}
        """For each risk, this has the numbers of the threads that run such jobs, and when they have started."""
        self._first_seen: dict[str, float] = {}

    def admits(self, risk: Risk) -> bool:
        return not any(self._running[other] for other in _CONFLICTS[risk])

    def started(self, thread: int, risk: Risk, job_id: str, now: float) -> None:
        self._running[risk][thread] = now
        self._first_seen.pop(job_id, None)

    def ended(self, thread: int) -> None:
        for threads in self._running.values():
            threads.pop(thread, None)

    def patience(self, job_id: str, now: float) -> tuple[float, bool]:
        """Returns for how long a job that is not admitted has been known, and whether the worker waits that long."""
        if len(self._first_seen) >= _REMEMBERED_MAX:
            self._first_seen.clear()
        first_seen = self._first_seen.setdefault(job_id, now)
        starts = (start for threads in self._running.values() for start in threads.values())
        return now - first_seen, all(start > first_seen for start in starts)
