# SPDX-License-Identifier: Apache-2.0
"""One unit of a worker's concurrency: a thread that looks after one claim at a time while the runner runs its jobs."""

import json
import math
import time
import uuid
from collections.abc import Callable
from typing import Protocol

from .._errors import RequestFailed
from .._transport import log
from . import _outcomes
from ._channel import CLAIM, DONE, END, PROGRESS, RELEASE, Channel
from ._claim import Claim, is_final, task_of
from ._gate import Gate, cannot_afford_crash
from ._outcomes import Release
from ._source import Source

# This is the longest time for which a slow job keeps prefetched jobs away from idle workers.
_HOLD_SECONDS = 0.1
# A pause between reads lets the outcomes of short jobs arrive together, instead of waking this thread for each.
_GATHER_SECONDS = 0.001
_RETRY_SECONDS = 0.25
_STOP_GRACE_SECONDS = 2
_POLL_SECONDS = 0.1


class _Consumer(Protocol):
    def is_stopping(self) -> bool: ...
    def stop_handler(self, claim_id: str) -> None: ...
    def on_stuck_handler(self, job: str) -> float: ...
    def crash(self) -> str | None: ...


class Slot:
    def __init__(self, channel: Channel, source: Source, gate: Gate, consumer: _Consumer) -> None:
        self._channel = channel
        self._source = source
        self._gate = gate
        self._consumer = consumer
        self.is_stuck = False
        """Whether the handler has ignored its time limit, and still runs."""

    def run(self) -> None:
        claim = None
        while claim := self._source.next(claim):
            if self._consumer.is_stopping():
                claim.release(claim.events, _outcomes.returned())
            elif (delay := self._gate.enter(claim, self._keep)) is not None:
                reason = "The job waits for an idle worker, because one of its earlier workers has died."
                claim.release(claim.events, _outcomes.put_off(reason, delay) if delay else _outcomes.returned())
            else:
                started = time.monotonic()
                try:
                    self._run(claim)
                finally:
                    self._gate.leave(claim)
                self._source.record(claim, self._done, time.monotonic() - started)

    def _keep(self, claim: Claim) -> bool:
        """Extends a claim that waits at the gate, and says whether it should go on waiting."""
        try:
            return not self._consumer.is_stopping() and not claim.extend()
        except RequestFailed as error:
            log.debug("A claim that waits to run alone could not be extended. %s", error)
            return False

    def _run(self, claim: Claim) -> None:
        """Has the runner run the claim's jobs, keeps their lease meanwhile, and notes their outcomes in the claim."""
        self._claim = claim
        # The jobs without an outcome, in reverse. The last one may be running.
        self._open = claim.events[::-1]
        self._done = 0
        self._progress: bytes | None = None
        self._job_started = time.monotonic()
        self._hold_until = self._job_started + _HOLD_SECONDS
        self._extend_at = self._job_started + claim.extend_seconds
        body = claim.body.replace(b"\n", b" ")
        self._channel.write(b"%s%d %r %d %s" % (CLAIM, claim.queue.number, self._hold_until, claim.limit, body))
        try:
            self._follow()
        except EOFError:
            self._runner_has_gone()

    def _follow(self) -> None:
        # The time limit applies once the runner may start no more jobs, so that it is certain which job has passed it.
        deadline = math.inf
        while True:
            # The time is taken before the read, so that the read has all that the runner has written until then.
            now = time.monotonic()
            messages = self._channel.read(min(self._hold_until, self._extend_at, deadline) - now)
            if self._take(messages):
                return
            if now >= self._hold_until:
                self._hold_until, deadline = math.inf, self._job_started + self._time_limit()
                self._return_all_but(1)
                self._try(lambda: self._claim.try_to_settle(self._claim.attempt_seconds()))
            elif now >= deadline:
                reason = f"The job has passed its time limit of {self._time_limit():g} s."
                log.error("%s %s", reason, self._describe())
                self._stop_handler(deadline, _outcomes.failed(reason))
                return
            elif now >= self._extend_at and not self._extend():
                self._stop_handler(deadline, None)
                return
            elif messages and len(self._open) > 2:
                time.sleep(_GATHER_SECONDS)

    def _take(self, messages: list[bytes]) -> bool:
        """Notes the outcomes and progress in the runner's messages. Returns whether it has ended the claim."""
        for message in messages:
            kind = message[:1]
            if kind == DONE:
                self._claim.done(self._open.pop(), message[1:])
                self._done += 1
                self._progress, self._job_started = None, time.monotonic()
            elif kind == PROGRESS:
                self._progress = message[1:]
            elif kind == RELEASE:
                self._release_current(json.loads(message[1:]))
            elif kind == END:
                self._return_all_but(0)
                return True
        return False

    def _time_limit(self) -> float:
        task = self._claim.queue.tasks.get(task_of(self._open[-1]) or "") if self._open else None
        return task.time_limit if task else math.inf

    def _return_all_but(self, count: int) -> None:
        rest = len(self._open) - count
        if rest > 0:
            self._claim.release(self._open[:rest][::-1], _outcomes.returned())
            del self._open[:rest]

    def _release_current(self, release: Release) -> None:
        # In an ordered queue, a release takes the later jobs of its key along, and then nobody could return them.
        self._return_all_but(1)
        self._claim.release([self._open.pop()], release)

    def _extend(self) -> bool:
        """Extends the lease, and stops a cancelled job's handler. Returns False if the lease is lost."""
        self._extend_at = time.monotonic() + self._claim.extend_seconds
        if not self._open:
            return True
        offset = self._open[-1]["offset"]

        def extend() -> None:
            if offset in self._claim.extend(offset, self._progress):
                self._consumer.stop_handler(self._claim.id)
            self._claim.try_to_settle(self._claim.attempt_seconds())

        return self._try(extend)

    def _try(self, attempt: Callable[[], None]) -> bool:
        """Returns False after a final refusal. An outage does not end a claim, because a restart renews its lease."""
        try:
            attempt()
        except RequestFailed as error:
            if is_final(error):
                log.warning("The job's lease is lost: %s. %s", self._describe(), error)
                return False
            self._claim.queue.remote.transport.warn(f"Trying again. {error}")
            self._extend_at = time.monotonic() + max(_RETRY_SECONDS, min(error.retry_after, self._claim.extend_seconds))
        return True

    def _stop_handler(self, deadline: float, failure: Release | None) -> None:
        """Tells the handler to stop, and waits until it has. `failure` is None if the lease is lost.

        The job keeps its lease meanwhile, so that the queue's limits and its order hold.
        """
        job, give_up_at = self._describe(), math.inf
        stuck_at = max(deadline, time.monotonic()) + _STOP_GRACE_SECONDS
        if failure is None:
            self._open.clear()
        self._consumer.stop_handler(self._claim.id)
        try:
            while END not in self._channel.read(_POLL_SECONDS):
                now = time.monotonic()
                if now >= stuck_at and not self.is_stuck:
                    self.is_stuck = True
                    give_up_at = deadline + self._consumer.on_stuck_handler(job)
                if now >= give_up_at:
                    give_up_at = math.inf
                    log.error("A handler does not stop, so its job is given up, and its thread is lost: %s", job)
                    if failure and self._open:
                        self._release_current(failure)
                    self._claim.settle()
                elif now >= self._extend_at and not self._extend():
                    self._open.clear()
        finally:
            self.is_stuck = False
            if failure and self._open:
                self._release_current(failure)

    def _runner_has_gone(self) -> None:
        crash = self._consumer.crash()
        if crash is None or not self._open:
            self._return_all_but(0)
            return
        event = self._open[-1]
        log.error("%s It was running this job: %s", crash, self._describe())
        is_at_risk = cannot_afford_crash(self._claim, event)
        if is_at_risk:
            self._gate.suspects.append(event["id"])
        if self._gate.count_at_crash() > 1 and is_at_risk:
            # Another job may be the cause. This one will run alone, and only then does a crash count against it.
            self._return_all_but(0)
        else:
            self._release_current(_outcomes.failed(crash))

    def _describe(self) -> str:
        event = (self._open or self._claim.events)[-1]
        return f"task={task_of(event)!r} id={uuid.UUID(int=int(event['id']))}"
