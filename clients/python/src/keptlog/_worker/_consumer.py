# SPDX-License-Identifier: Apache-2.0
"""The half of a worker that talks to the server. A job passes its methods in this order:

    _call_server    decides for which queue the idle threads ask
    _work           reports the outcomes that are ready and claims jobs, in one request
    _distribute     divides the claimed jobs among threads
    _offer          starts them, unless they must run alone
    _check          gives back prefetched jobs, enforces time limits, and starts `_extend`
    _receive        notes the job's outcome, which the next `_work` reports
    _end            settles the jobs that a shutdown or a crash has left

The thread that calls `run` reads the channels and watches the time. Each request has a thread of its own. One lock
guards all state, and nothing blocks under it.
"""

import collections
import contextlib
import itertools
import math
import os
import queue as queues
import selectors
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Protocol
from urllib.parse import quote

from .._errors import RequestFailed
from .._stops import GRACE_SECONDS
from .._transport import log, product
from .._wire import WireEvent, WireWork
from . import _outcomes
from ._arguments import Concurrency
from ._channel import BEGUN, GIVING_UP, IDLE, OUTCOME, PROGRESS, RUN, STOP, STOPPING, Channel, Jobs, Message
from ._isolation import Isolation, Risk, risk_of
from ._queues import WorkerQueue, describe
from ._requests import Report, Requests
from ._seats import Seat
from ._setup import keep_declaring
from ._shutdown import Shutdown
from ._state import Claim, Postponed, QueueState, Run

_TICK_SECONDS = 0.025
# A second request hides the server's sync. Further outcomes gather meanwhile.
_CALLS_MAX = 2
# A claim waits this long for a job. A shutdown waits for it, because abandoning it could delay a job by a whole lease.
_CLAIM_WAIT_SECONDS = 0.2
# One process needs about 20 ms for so many jobs, even if they return at once. More threads would only take turns with
# the interpreter's lock, and make each other's claims smaller.
_PREFETCH_JOBS_MAX = 1_000
# A thread gets this much work at a time, in steps that grow by this factor and shrink at once.
_PREFETCH_SECONDS, _PREFETCH_GROWTH = 0.02, 8
# Jobs that take less than a millisecond get more, because a request costs as much as dozens of them.
_SHORT_JOB_SECONDS, _SHORT_JOBS_PREFETCH_SECONDS = 0.001, 0.05
_NO_PREFETCH_SECONDS = 60
# This is the longest time for which a slow job keeps prefetched jobs away from idle workers.
_PREFETCH_HOLD_SECONDS = 0.1
# A pause between reads lets the outcomes of short jobs arrive together, instead of waking the consumer for each.
_GATHER_SECONDS = 0.001
_RETRY_SECONDS = 0.25
_ISOLATION_DELAY_MAX_SECONDS = 30
# A handler that was told to stop is interrupted after its grace, and then gets as long again to clean up.
_STUCK_SECONDS = 2 * GRACE_SECONDS
_STOP_SECONDS = 1
_LAST_REPORTS_SECONDS = 5
_STANDSTILL_SECONDS = 60

_worker_numbers = itertools.count(1)


class Process(Protocol):
    """The child in which the handler threads run, if they do not run in the consumer's own process."""

    pid: int
    is_retiring: bool

    def exit_text(self, wait: float = 0) -> str | None: ...
    def is_blocked(self, seconds: float) -> bool: ...
    def end(self) -> None: ...


class Consumer:
    """Serves the handler threads of one process.

    `suspects` has the ids of the jobs that were running when an earlier process died.
    """

    def __init__(
        self,
        declared: Sequence[WorkerQueue],
        concurrency: Concurrency,
        channels: Sequence[Channel],
        shutdown: Shutdown,
        *,
        process: Process | None = None,
        seat: Seat | None = None,
        suspects: collections.deque[str] | None = None,
        until_empty: bool = False,
    ) -> None:
        self._control, *self._channels = channels
        self._seat = seat or Seat(next(_worker_numbers))
        # The server tells workers apart by this name.
        name = f"{product()} ({quote(socket.gethostname())}; pid {os.getpid()}; worker {self._seat.number})"
        self._name = name
        own = concurrency if isinstance(concurrency, Mapping) else {}
        self._queues = [
            QueueState(number, queue, Requests(queue, name), own.get(queue.remote.name, len(self._channels)))
            for number, queue in enumerate(declared)
        ]
        # A claim that waits keeps its threads from the other queues.
        self._may_wait = not until_empty and (len(declared) == 1 or bool(own))
        self._shutdown = shutdown
        self._process = process
        self._suspects = collections.deque[str](maxlen=0) if suspects is None else suspects
        self._until_empty = until_empty
        self._selector = selectors.DefaultSelector()
        self._outbox: queues.SimpleQueue[tuple[Channel, Message] | None] = queues.SimpleQueue()
        self._stopping = threading.Event()
        self._lock = threading.Lock()
        self._idle = list(reversed(range(len(self._channels))))
        """The numbers of the idle threads. The one that has run last is taken first."""
        self._runs: dict[int, Run] = {}
        self._isolation = Isolation()
        self._postponed: Postponed | None = None
        self._check_at = time.monotonic()
        self._jobs_left = self._seat.max_jobs
        """The jobs that the process may still be given."""
        self._jobs_asked = 0
        """The jobs for which the requests under way have asked."""
        self._has_stuck_process = False
        self._failure: BaseException | None = None

    def run(self) -> None:
        """Returns after the shutdown, or when the process has died or is left with only stuck handlers."""
        for thread, channel in enumerate(self._channels):
            self._selector.register(channel, selectors.EVENT_READ, thread)
        try:
            self._in_background(self._write)
            for queue in () if self._until_empty else self._queues:
                self._in_background(keep_declaring, queue.declared, self._name, self._stopping)
            self._serve(lambda: self._shutdown.requested.is_set() or self._failure is not None or self._is_finished())
            self._stopping.set()
            self._outbox.put((self._control, (STOPPING, None)))
            began = time.monotonic()
            self._serve(lambda: time.monotonic() - began >= self._shutdown.seconds or self._is_finished())
        finally:
            try:
                self._end()
            finally:
                self._seat.leaving.pop(self, None)
        if self._failure is not None:
            raise self._failure

    def is_stuck(self) -> bool:
        """Says whether only a restart would make this consumer run jobs again. Any thread may ask, without the lock."""
        lost_threads = 0 if self._process else sum(run.is_stuck for run in list(self._runs.values()))
        return lost_threads == len(self._channels) or time.monotonic() - self._check_at > _STANDSTILL_SECONDS

    def is_connected(self) -> bool:
        return all(queue.requests.is_connected for queue in self._queues)

    def _serve(self, is_over: Callable[[], bool], seconds: float = math.inf) -> None:
        """Reads the channels and watches the time, until the condition holds or the seconds have passed."""
        deadline, now = time.monotonic() + seconds, -math.inf
        readable: list[int] = []
        while True:
            with self._changing():
                has_short_jobs = sum([self._receive(thread) for thread in readable])
                if now >= self._check_at:
                    self._check(now, set(readable))
                if now >= deadline or is_over():
                    return
            if has_short_jobs:
                time.sleep(_GATHER_SECONDS)
            # The clock is read before the select, so a silent channel proves that its job was still running at `now`.
            now, readable = time.monotonic(), []
            if self._selector.get_map():
                readable = [key.data for key, _ in self._selector.select(_TICK_SECONDS)]
            else:
                time.sleep(_TICK_SECONDS)

    @contextlib.contextmanager
    def _changing(self) -> Iterator[None]:
        """Holds the lock, and then starts whatever the change has made possible."""
        with self._lock:
            yield
            self._resume_postponed()
            self._call_server()

    # --- Claiming ---

    def _call_server(self) -> None:
        """Gives the idle threads to the first queue that may have jobs."""
        free = len(self._channels) - sum([queue.taken for queue in self._queues]) if self._may_claim() else 0
        is_shared = bool(self._seat.leaving)
        free -= self._seat.taken_by_leaving() if is_shared else 0
        for queue in self._queues:
            if queue.pauses:
                continue
            room = queue.concurrency - queue.taken - (self._seat.taken_by_leaving(queue.number) if is_shared else 0)
            slots = int(max(0, min(free, room, self._jobs_left - self._jobs_asked)))
            if len(queue.claims) > 2 * queue.concurrency:
                # Claims pile up only while the server takes no outcomes.
                slots = 0
            reports = queue.take_reports() if queue.calls < _CALLS_MAX else []
            if reports:
                self._start_work(queue, reports, slots, waits=False)
            elif not slots:
                continue
            elif queue.is_empty:
                if not queue.is_watched and not self._until_empty:
                    queue.is_watched = True
                    self._in_background(self._watch, queue)
                continue
            elif queue.calls < _CALLS_MAX and not queue.is_waiting:
                self._start_work(queue, [], slots, self._may_wait)
            free -= slots

    def _may_claim(self) -> bool:
        if self._until_empty and any(queue.claims for queue in self._queues):
            # An outcome can make a job ready, so a queue counts as empty only after all outcomes.
            return False
        return not self._is_stopping() and self._postponed is None and self._isolation.admits(Risk.NONE)

    def _start_work(self, queue: QueueState, reports: list[Report], slots: int, waits: bool) -> None:
        each = queue.jobs_per_thread if time.monotonic() >= queue.no_prefetch_until else 1
        if slots * each > (allowed := self._jobs_left - self._jobs_asked) and slots:
            each = int(allowed // slots)
        if each > 1:
            # A request that is made anyway always fills one thread.
            room = max(math.ceil((_PREFETCH_JOBS_MAX - queue.prefetched) / (each - 1)), bool(reports))
            slots = min(slots, room, _PREFETCH_JOBS_MAX // each)
            if not (slots or reports or self._stopping.is_set()):
                return
        queue.taken += slots
        self._jobs_asked += slots * each
        queue.calls += not waits
        queue.is_waiting |= waits
        self._in_background(self._work, queue, reports, slots, slots * (each - 1), waits)

    def _work(self, queue: QueueState, reports: list[Report], slots: int, prefetch: int, waits: bool) -> None:
        reply = failure = None
        try:
            reply = queue.requests.work(reports, slots, prefetch, _CLAIM_WAIT_SECONDS if waits else 0)
        except RequestFailed as error:
            failure = error
        with self._changing():
            queue.taken -= slots
            self._jobs_asked -= slots + prefetch
            queue.calls -= not waits
            queue.is_waiting &= not waits
            if reply is None:
                queue.pauses += 1
            else:
                queue.reported(reports)
                if reply["claims"]:
                    self._distribute(queue, reply, slots)
                elif slots:
                    # The next jobs may be slower than the last ones. A claim that waits gets them soonest.
                    queue.is_empty, queue.jobs_per_thread = waits or not self._may_wait, 1
        if failure is not None:
            self._recover(queue, reports, failure)

    def _recover(self, queue: QueueState, reports: list[Report], failure: RequestFailed) -> None:
        try:
            self._stopping.wait(queue.requests.pause_after(failure, has_only_claimed=not reports))
        except RequestFailed as error:
            self._fail(error)
        with self._changing():
            queue.pauses -= 1
        if reports:
            queue.requests.repeat(reports)
            with self._changing():
                queue.reported(reports)

    def _watch(self, queue: QueueState) -> None:
        queue.requests.wait_for_jobs()
        with self._changing():
            queue.is_watched = queue.is_empty = False

    # --- Starting ---

    def _distribute(self, queue: QueueState, reply: WireWork, slots: int) -> None:
        queue.is_empty = False
        if self._has_died():
            # A job that reaches a process which has just died must not count as its cause.
            self._stopping.set()
        granted = sorted(reply["claims"], key=lambda one: one.get("prefetched", False))
        for index, one in enumerate(granted):
            for gap in one["gaps"]:
                log.warning("The queue %s has lost jobs: %s", queue.declared.remote.name, gap)
            if not (events := one["events"]):
                continue
            for batch in one.get("batches", ()):
                for event in events:
                    if event["offset"] == batch["offset"]:
                        event["batch"] = {**batch, "partition_id": one["partition_id"]}
            if failed := one.get("failed_for_good"):
                for event in events:
                    if event["offset"] in failed:
                        event["failed_for_good"] = True
            is_prefetched = one.get("prefetched", False)
            claim = queue.claims[one["claim_id"]] = Claim(
                queue,
                one["claim_id"],
                one["lease_ms"] / 1000,
                one.get("lease_expired", False),
                reply["max_deliveries"] or math.inf,
                one.get("last_reasons", {}),
                in_order=is_prefetched and reply["order"] != "none",
                unreported=len(events),
            )
            claim.extend_at = time.monotonic() + claim.extend_seconds
            # The mark outlasts a snooze or a delay. Those replace the reason, so the crash is not logged again.
            if claim.lease_expired and "lease" in claim.last_reasons.get(str(events[0]["offset"]), ""):
                log.error("A job's lease has run out, so its worker has probably died: %s", describe(events[0]))
            # A crash counts for no prefetched job, and a prefetched job never runs alone.
            needs_counting = queue.declared.has_single_try(events, claim.queue_limit) or self._has_suspect(events)
            if needs_counting:
                queue.no_prefetch_until = time.monotonic() + _NO_PREFETCH_SECONDS
            if not is_prefetched:
                parts = [[event] for event in events]
            elif slots > 0 and not needs_counting:
                parts = _divide(events, reply["order"], max(1, slots // (len(granted) - index)))
            else:
                parts = []
                claim.release(events, _outcomes.unstarted())
            for part in parts:
                self._offer(claim, part, Risk.NONE if is_prefetched else self._risk_of(claim, part[0]))
            slots -= len(parts)

    def _has_suspect(self, events: list[WireEvent]) -> bool:
        return bool(self._suspects) and not set(self._suspects.copy()).isdisjoint(event["id"] for event in events)

    def _risk_of(self, claim: Claim, event: WireEvent) -> Risk:
        limits = claim.queue.declared.limits_of(event)
        if limits.is_spent(event, claim.queue_limit) and not limits.has_on_dead:
            # No code of the user runs for this job.
            return Risk.NONE
        return risk_of(event, claim.last_try(event), claim.lease_expired or self._has_suspect([event]))

    def _offer(self, claim: Claim, events: list[WireEvent], risk: Risk) -> None:
        if self._is_stopping() or self._postponed or not self._isolation.admits(Risk.NONE) or not self._idle:
            self._leave_to_others(claim, events, risk, _RETRY_SECONDS if risk is Risk.ISOLATED else 0)
        elif self._isolation.admits(risk):
            self._start(claim, events, risk)
        else:
            now = time.monotonic()
            known, waits = self._isolation.patience(events[0]["id"], now)
            delay = max(_RETRY_SECONDS, min(known, _ISOLATION_DELAY_MAX_SECONDS))
            if waits:
                self._postponed = Postponed(claim, events[0], risk, now + known, delay)
            else:
                self._leave_to_others(claim, events, risk, delay)

    def _resume_postponed(self) -> None:
        if job := self._postponed:
            if self._is_stopping() or time.monotonic() >= job.until or job.claim.is_lost:
                self._postponed = None
                self._leave_to_others(job.claim, [job.event], job.risk, job.delay)
            elif self._isolation.admits(job.risk):
                self._postponed = None
                self._start(job.claim, [job.event], job.risk)

    def _leave_to_others(self, claim: Claim, events: list[WireEvent], risk: Risk, delay: float) -> None:
        reason = "The job waits for an idle worker, because one of its earlier workers has died."
        if risk is Risk.LAST_DELIVERY:
            reason = "The job waits for another worker, because a job in this one may crash it."
        is_put_off = delay and not self._is_stopping()
        claim.release(events, _outcomes.put_off(reason, delay) if is_put_off else _outcomes.unstarted())

    def _start(self, claim: Claim, events: list[WireEvent], risk: Risk) -> None:
        thread, now = self._idle.pop(), time.monotonic()
        claim.queue.taken += 1
        claim.queue.prefetched += len(events) - 1
        self._runs[thread] = Run(thread, claim, collections.deque(events), now, now, len(events) - 1)
        self._isolation.started(thread, risk, events[0]["id"], now)
        until = now + _PREFETCH_HOLD_SECONDS
        number, defaults = claim.queue.number, claim.queue.declared.server.task_defaults
        jobs = Jobs(events, number, claim.id, claim.queue_limit, defaults, claim.last_reasons, claim.in_order, until)
        self._outbox.put((self._channels[thread], (RUN, jobs)))
        self._jobs_left -= len(events)
        if self._jobs_left <= 0:
            self._leave_seat(f"has got its {self._seat.max_jobs} jobs")

    def _leave_seat(self, cause: str) -> None:
        """Takes no more jobs, so that `run` returns when the running ones have ended and are reported."""
        if self._process is not None and not self._is_stopping():
            log.info("A process %s, so another replaces it: pid=%d", cause, self._process.pid)
            self._seat.leaving[self] = self._queues
            self._process.is_retiring = True
            self._stopping.set()

    # --- Running ---

    def _check(self, now: float, just_read: set[int]) -> None:
        self._check_at = now + _TICK_SECONDS
        for run in self._runs.values():
            # A channel that was readable may have more.
            if run.thread not in just_read and run.events and now >= run.started + _PREFETCH_HOLD_SECONDS:
                self._check_time_limit(run, now)
        for queue in self._queues:
            if not queue.is_extending and any(now >= claim.extend_at for claim in queue.claims.values()):
                queue.is_extending = True
                claims = {claim for claim in queue.claims.values() if not claim.is_lost}
                runs = [run for run in self._runs.values() if run.events and run.claim in claims]
                progress = [(run.claim.id, run.events[0]["offset"], run.progress) for run in runs if run.progress]
                self._in_background(self._extend, queue, claims, progress)

    def _check_time_limit(self, run: Run, now: float) -> None:
        """The job keeps its lease until its handler has ended, so that the queue's limits and its order hold."""
        event, queue = run.events[0], run.claim.queue
        limit = queue.declared.limits_of(event).time_limit
        if run.deadline is None:
            run.deadline, queue.jobs_per_thread = run.job_started + limit, 1
            run.return_all_but(1)
        if now >= run.deadline and run.timed_out is None:
            run.deadline, run.timed_out = now, _outcomes.failed(f"The job has passed its time limit of {limit:g} s.")
            log.error("%s %s", run.timed_out["reason"], describe(event))
            self._stop_handler(run, interrupts=True)
        if self._process is not None and now >= run.deadline + _STUCK_SECONDS and not run.is_stuck:
            run.is_stuck = self._has_stuck_process = self._process.is_retiring = True
            self._stopping.set()
            log.error(
                "A handler does not stop, so its process ends when its other jobs have finished: %s", describe(event)
            )
        if self._process is None and now >= run.deadline + max(_STUCK_SECONDS, self._shutdown.seconds):
            log.error("A handler does not stop, so its job is given up, and its thread is lost: %s", describe(event))
            run.is_stuck = True
            run.settle_first(run.cut_off())
            run.return_all_but(0)

    def _extend(self, queue: QueueState, claims: set[Claim], progress: list[tuple[str, int, bytes]]) -> None:
        began, shortest = time.monotonic(), min(claims, key=lambda claim: claim.lease_seconds)
        try:
            # The timeout leaves time to try another node before the lease ends.
            timeout = max(1, min(shortest.lease_seconds / 3, 10))
            reply = queue.requests.extend([claim.id for claim in claims], progress, timeout)
            next_at = began + shortest.extend_seconds
        except RequestFailed as error:
            reply = {"refused": [], "cancelled": []}
            next_at = time.monotonic() + max(_RETRY_SECONDS, min(error.retry_after, shortest.extend_seconds))
        lost = {refusal["claim_id"]: refusal["reason"] for refusal in reply["refused"]}
        cancelled = {(job["claim_id"], job["offset"]) for job in reply["cancelled"]}
        with self._changing():
            queue.is_extending = False
            for claim in claims:
                claim.extend_at = math.inf if claim.id in lost else next_at
            for run in [run for run in self._runs.values() if run.events]:
                event = run.events[0]
                if run.claim.id in lost:
                    log.warning("The job's lease is lost: %s. %s", describe(event), lost[run.claim.id])
                run.is_cancelled |= (run.claim.id, event["offset"]) in cancelled
                if run.claim.id in lost or run.is_cancelled:
                    self._stop_handler(run, queue.declared.limits_of(event).interrupt)

    def _stop_handler(self, run: Run, interrupts: bool) -> None:
        place = (run.claim.id, run.events[0]["offset"])
        self._outbox.put((self._control, (STOP, (run.thread, place, interrupts))))

    # --- Ending ---

    def _receive(self, thread: int) -> bool:
        """Takes a thread's messages, and says whether it has several jobs left."""
        try:
            messages = self._channels[thread].read()
        except EOFError:
            self._selector.unregister(self._channels[thread])
            self._stopping.set()
            return False
        run, now = self._runs[thread], time.monotonic()
        for kind, value in messages:
            if kind == OUTCOME and run.events:
                run.settle_first(run.cut_off() if value is None else value)
                run.job_started = now
                run.ended_count += 1
            elif kind == IDLE:
                self._finish(run, value[0])
                if value[1] > self._seat.max_memory_bytes:
                    self._leave_seat(f"has grown to {value[1] >> 20} MiB")
            elif kind == PROGRESS:
                run.progress = value
            elif kind == BEGUN:
                run.has_begun = True
            elif kind == GIVING_UP:
                run.verdict = value
        return len(run.events) > 2

    def _finish(self, run: Run, elapsed: float) -> None:
        """Frees the thread, and learns from its time how many jobs the next one should get."""
        queue, count = run.claim.queue, run.ended_count
        proven = count if run.events else 2 if count == 1 else _PREFETCH_GROWTH * count
        each = max(elapsed / max(count, 1), 1e-6)
        in_time = int((_SHORT_JOBS_PREFETCH_SECONDS if each < _SHORT_JOB_SECONDS else _PREFETCH_SECONDS) / each)
        queue.jobs_per_thread = max(1, min(proven, in_time, _PREFETCH_JOBS_MAX))
        run.return_all_but(0)
        queue.taken -= 1
        if self._until_empty:
            # The handler may have sent a job to any queue.
            for other in self._queues:
                other.is_empty = False
        self._isolation.ended(run.thread)
        self._idle.append(self._runs.pop(run.thread).thread)

    def _end(self) -> None:
        self._stopping.set()
        self._outbox.put((self._control, (STOP, None)))
        self._serve(lambda: self._has_only_stuck_handlers() or self._has_died(), _STUCK_SECONDS)
        crash = None
        if self._has_died():
            crash = (self._process and self._process.exit_text(_STOP_SECONDS)) or "The handler's thread has ended."
        self._control.hang_up()
        # The process ends before its jobs go back, so that they do not run in two places. Python cannot end a thread,
        # so a handler in the consumer's own process goes on, but its outcome is ignored.
        if self._process is not None:
            ending = self._in_background(self._process.end)
            self._serve(lambda: not ending.is_alive())
        for channel in self._channels:
            channel.hang_up()
        self._serve(lambda: not self._selector.get_map(), _STOP_SECONDS)
        with self._changing():
            runs = list(self._runs.values())
            if crash and not any(run.events for run in runs):
                log.error("%s It was running no job.", crash)
            for run in runs:
                if run.events:
                    if crash:
                        log.error("%s It was running this job: %s", crash, describe(run.events[0]))
                        self._suspects.append(run.events[0]["id"])
                    run.settle_first(run.cut_off(crash, ran_alone=len(runs) == 1))
                self._finish(run, math.inf)
            for queue in self._queues:
                if queue.requests.unanswered and self._failure is None:
                    self._start_work(queue, [], 0, waits=False)
        self._serve(self._has_reported_all, _LAST_REPORTS_SECONDS)
        if any(queue.claims for queue in self._queues):
            log.warning("The server does not answer, so some jobs may come again only when their lease ends.")
        self._outbox.put(None)
        self._selector.close()
        for channel in (self._control, *self._channels):
            channel.close()

    # --- The consumer's own life ---

    def _is_stopping(self) -> bool:
        return self._stopping.is_set() or self._shutdown.requested.is_set()

    def _has_died(self) -> bool:
        has_lost_thread = len(self._selector.get_map() or ()) < len(self._channels)
        return has_lost_thread or (self._process is not None and self._process.exit_text() is not None)

    def _has_only_stuck_handlers(self) -> bool:
        return all(run.is_stuck for run in self._runs.values())

    def _has_reported_all(self) -> bool:
        return not any(queue.claims or queue.calls or queue.is_waiting for queue in self._queues)

    def _is_finished(self) -> bool:
        """Says whether no more outcomes are to be expected."""
        if self._has_died():
            return True
        if self._process is not None and self._has_stuck_process:
            # If the stuck handler holds the interpreter's lock or their event loop, the other jobs will never finish.
            return self._process.is_blocked(self._shutdown.seconds) or self._has_only_stuck_handlers()
        is_drained = self._until_empty and all(queue.is_empty for queue in self._queues)
        return (is_drained or self._stopping.is_set()) and not self._runs and self._has_reported_all()

    def _write(self) -> None:
        """A write blocks while a handler holds the interpreter's lock, so one thread makes all of them."""
        while entry := self._outbox.get():
            entry[0].write(entry[1])

    def _in_background(self, function: Callable[..., None], *arguments: Any) -> threading.Thread:
        def run() -> None:
            try:
                function(*arguments)
            except BaseException as error:  # noqa: BLE001 - The method run raises it once the jobs have ended.
                self._fail(error)

        thread = threading.Thread(target=run, name="keptlog-consumer", daemon=True)
        thread.start()
        return thread

    def _fail(self, error: BaseException) -> None:
        self._failure = self._failure or error
        self._stopping.set()


def _divide(events: list[WireEvent], order: str, count: int) -> list[list[WireEvent]]:
    """Divides prefetched jobs into at most `count` parts, and keeps those together that must run in order."""
    if order == "none":
        return [events[start::count] for start in range(min(count, len(events)))]
    parts: dict[int, list[WireEvent]] = {}
    numbers: dict[str, int] = {}
    for event in events:
        key = str(event.get("key")) if order == "key" else ""
        parts.setdefault(numbers.setdefault(key, len(numbers) % count), []).append(event)
    return list(parts.values())
