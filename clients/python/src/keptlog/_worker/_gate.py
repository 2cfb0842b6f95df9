# SPDX-License-Identifier: Apache-2.0
"""Keeps a job that kills workers from making dead letters of its neighbours."""

import collections
import enum
import threading
import time
from collections.abc import Callable
from typing import Any

from ._claim import Claim

# The server counts deliveries, and not how many of them have ended in a crash.
_SHARED_DELIVERIES_MAX = 3
_REMEMBERED_MAX = 10_000
_DELAY_MIN_SECONDS, _DELAY_MAX_SECONDS = 0.25, 30


class _Risk(enum.Enum):
    NONE = enum.auto()
    LAST_DELIVERY = enum.auto()
    """A crash would make the job a dead letter."""
    SUSPECT = enum.auto()
    """A lease on the job has run out, so it may have killed a worker."""
    ISOLATED = enum.auto()
    """A suspect that is about to become a dead letter, or keeps coming back."""

    def may_run_beside(self, other: "_Risk") -> bool:
        return _Risk.ISOLATED not in (self, other) and (self is other or _Risk.NONE in (self, other))


def cannot_afford_crash(claim: Claim, event: Any) -> bool:
    return claim.is_last_delivery(event) or event["delivery_count"] > _SHARED_DELIVERIES_MAX


class Gate:
    """Decides which claims may run in one process at the same time. Thread-safe.

    A busy worker first gives back a job that cannot run beside the others, because an idle worker may take it. If the
    job keeps coming, the worker starts nothing new and waits for its handlers, for as long as it has known the job. It
    does not wait for a handler that is older than that, so a long job does not keep the other slots idle.
    """

    def __init__(self, suspects: collections.deque[str] | None) -> None:
        self.suspects = collections.deque[str](maxlen=0) if suspects is None else suspects
        """The ids of jobs that must run alone, because they were running when a process of this worker died."""
        self._changed = threading.Condition()
        self._running: dict[Claim, tuple[_Risk, float]] = {}
        self._first_seen: dict[str, float] = {}
        self._reserved_for: Claim | None = None
        self._frozen = False

    def wait_until_open(self, timeout: float) -> bool:
        """Says whether it is worth claiming a job."""
        with self._changed:
            return self._changed.wait_for(lambda: self._reserved_for is None, timeout)

    def enter(self, claim: Claim, keep_waiting: Callable[[Claim], bool]) -> float | None:
        """Returns None if the claim may run, and otherwise the delay with which to give it back."""
        risk, id = self._risk_of(claim), claim.events[0]["id"]
        with self._changed:
            if self._reserved_for is not None:
                return _DELAY_MIN_SECONDS if risk is _Risk.ISOLATED else 0
            if self._admit(claim, risk):
                return None
            now = time.monotonic()
            if len(self._first_seen) >= _REMEMBERED_MAX:
                self._first_seen.clear()
            known = now - self._first_seen.setdefault(id, now)
            delay = max(_DELAY_MIN_SECONDS, min(known, _DELAY_MAX_SECONDS))
            if any(now - since >= known for _, since in self._running.values()):
                return delay
            self._reserved_for = claim
        while time.monotonic() < now + known and keep_waiting(claim):
            with self._changed:
                if self._changed.wait_for(lambda: self._admit(claim, risk), claim.extend_seconds):
                    return None
        self.leave(claim)
        return delay

    def leave(self, claim: Claim) -> None:
        with self._changed:
            if not self._frozen:
                self._running.pop(claim, None)
            if self._reserved_for is not None:
                if self._reserved_for is claim:
                    self._reserved_for = None
                self._changed.notify_all()

    def count_at_crash(self) -> int:
        """Returns how many claims were running when the process died. All its slots get the same number."""
        with self._changed:
            self._frozen = True
            return len(self._running)

    def _admit(self, claim: Claim, risk: _Risk) -> bool:
        if risk is not _Risk.NONE and not all(risk.may_run_beside(other) for other, _ in self._running.values()):
            return False
        self._running[claim] = (risk, time.monotonic())
        self._first_seen.pop(claim.events[0]["id"], None)
        if self._reserved_for is claim:
            self._changed.notify_all()
        self._reserved_for = claim if risk is _Risk.ISOLATED else None
        return True

    def _risk_of(self, claim: Claim) -> _Risk:
        if self.suspects and not set(self.suspects.copy()).isdisjoint(event["id"] for event in claim.events):
            return _Risk.ISOLATED
        if claim.lease_expired:
            return _Risk.ISOLATED if cannot_afford_crash(claim, claim.events[0]) else _Risk.SUSPECT
        return _Risk.LAST_DELIVERY if claim.last_delivery else _Risk.NONE
