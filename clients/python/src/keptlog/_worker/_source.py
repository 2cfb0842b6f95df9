# SPDX-License-Identifier: Apache-2.0
"""Finds the next claim for each slot of a worker."""

import threading
import time
from collections.abc import Sequence

from .._errors import RequestFailed
from .._transport import REQUEST_SECONDS, Backoff, log
from ._claim import Claim
from ._gate import Gate
from ._queues import WorkerQueue
from ._setup import set_up

# A claim request waits this long for a job. A shutdown waits for the request to end, because abandoning it could
# delay a job by a whole lease.
_CLAIM_WAIT_SECONDS = 1
# An idle worker waits this long in one request, because some proxies end a request after 15 s.
_IDLE_WAIT_SECONDS = 10
_REFUSAL_SECONDS = 60
_POLL_SECONDS = 0.1

_PREFETCH_SECONDS = 0.02
_PREFETCH_JOBS_MAX = 1_000
_PREFETCH_GROWTH = 8


class Source:
    """Claims jobs for a worker's slots. Thread-safe. Only one idle slot at a time asks the server."""

    def __init__(
        self,
        queues: Sequence[WorkerQueue],
        gate: Gate,
        stopping: threading.Event,
        until_empty: bool,
    ) -> None:
        self._queues = queues
        self._gate = gate
        self._stopping = stopping
        self._until_empty = until_empty
        self._sizes = [1] * len(queues)
        self._seeking = threading.Lock()
        self._worth_trying = threading.Event()
        self._watched: set[int] = set()
        self._has_answered = False
        self._is_away = False
        self._refused_since: float | None = None

    def next(self, finished: Claim | None) -> Claim | None:
        """Settles the slot's last claim, and waits for another. Returns None when the worker stops."""
        if finished is not None:
            claim = self._after(finished)
            finished.settle()
            if claim is not None:
                return claim
        with self._seeking:
            return self._seek()

    def record(self, claim: Claim, done: int, elapsed: float) -> None:
        """Learns from a finished claim how many jobs to prefetch, so that a claim has about 20 ms of work.

        The number grows in steps, and shrinks at once.
        """
        size = self._sizes[claim.queue.number]
        proven = max(size, 2 if done == 1 else _PREFETCH_GROWTH * done) if done == len(claim.events) else done
        in_time = int(done * _PREFETCH_SECONDS / max(elapsed, 1e-6))
        self._sizes[claim.queue.number] = max(1, min(in_time, proven, _PREFETCH_JOBS_MAX))

    def _after(self, finished: Claim) -> Claim | None:
        """Claims without waiting, if possible in the request that acknowledges the finished claim."""
        if self._stopping.is_set() or not self._gate.wait_until_open(0):
            return None
        first, *others = self._queues
        try:
            if finished.queue is first and finished.is_all_done():
                return self._claim(first, acknowledging=finished) or self._claim_first_ready(others)
            finished.settle()
            return self._claim_first_ready(self._queues)
        except RequestFailed as error:
            # Either the acknowledgement or the new claim may have failed. The caller repeats them as separate
            # requests, which report what is wrong.
            log.debug("A claim has failed. %s", error)
            return None

    def _seek(self) -> Claim | None:
        backoff = Backoff()
        while not self._stopping.is_set():
            if not self._gate.wait_until_open(_POLL_SECONDS):
                continue
            self._worth_trying.clear()
            try:
                if len(self._queues) == 1 and not self._until_empty:
                    claim = self._claim(self._queues[0], wait=_CLAIM_WAIT_SECONDS)
                else:
                    claim = self._claim_first_ready(self._queues)
            except RequestFailed as error:
                self._tolerate(error)
                self._stopping.wait(backoff.after(error))
                continue
            if self._is_away:
                log.info("The server answers again.")
            self._has_answered, self._is_away, self._refused_since = True, False, None
            if claim is not None or self._until_empty:
                return claim
            self._wait_for_work()
        return None

    def _claim_first_ready(self, queues: Sequence[WorkerQueue]) -> Claim | None:
        """Claims from the first queue that has a job. An unavailable queue is an error only if no other has one."""
        failure = None
        for queue in queues:
            try:
                if claim := self._claim(queue):
                    return claim
            except RequestFailed as error:
                # Without an answer, the server as a whole is away, and each further queue would cost a timeout.
                if error.status is None or not error.transient:
                    raise
                queue.remote.transport.warn(f"Trying again. {error}")
                failure = error
        if failure is not None:
            raise failure
        return None

    def _claim(self, queue: WorkerQueue, wait: int = 0, acknowledging: Claim | None = None) -> Claim | None:
        size = self._sizes[queue.number]
        path = "/claims?payload=base64"
        path += f"&wait={wait}s" if wait else ""
        path += f"&prefetch={size - 1}&max_bytes=1MiB" if size > 1 else ""
        path += f"&ack={acknowledging.id}" if acknowledging else ""
        try:
            reply = queue.post(path, acknowledging.results() if acknowledging else b"", REQUEST_SECONDS + wait)
        except RequestFailed as error:
            if error.status != 404 or error.transient or acknowledging:
                raise
            # The queue was deleted, or `keptlog dev` has started again without its data.
            set_up(queue)
            reply = queue.post(path)
        if acknowledging and b"keptlog-ack" in reply.headers:
            acknowledging.mark_acknowledged()
        if reply.status == 204:
            # The next jobs may be slower than the last ones.
            self._sizes[queue.number] = 1
            return None
        claim = Claim(queue, reply)
        return claim if claim.events else None

    def _tolerate(self, error: RequestFailed) -> None:
        """Raises the error if it should end the worker. A refusal gets a minute, in which credentials may change."""
        is_outage = error.transient or (error.status or 0) >= 500
        if not is_outage and not self._has_answered:
            raise error
        if is_outage or error.code == "tls_failed" or error.field == "exp":
            self._refused_since = None
        elif self._refused_since is None:
            self._refused_since = time.monotonic()
        elif time.monotonic() - self._refused_since > _REFUSAL_SECONDS:
            raise error
        self._is_away = True
        self._queues[0].remote.transport.warn(f"Trying again. {error}")

    def _wait_for_work(self) -> None:
        """Waits on each queue with a request that claims nothing, and can therefore be abandoned."""
        for queue in self._queues:
            if queue.number not in self._watched:
                self._watched.add(queue.number)
                threading.Thread(target=self._watch, args=(queue,), name="keptlog-watcher", daemon=True).start()
        while not self._stopping.is_set() and not self._worth_trying.wait(_POLL_SECONDS):
            pass

    def _watch(self, queue: WorkerQueue) -> None:
        try:
            queue.post(f"/claims?wait_only=true&wait={_IDLE_WAIT_SECONDS}s", timeout=2 * _IDLE_WAIT_SECONDS)
        except RequestFailed as error:
            # The next claim reports what is wrong. If only waiting is refused, the worker claims once a second.
            log.debug("Waiting for jobs has failed. %s", error)
            self._stopping.wait(1)
        finally:
            self._watched.remove(queue.number)
            self._worth_trying.set()
