# SPDX-License-Identifier: Apache-2.0
"""The consumer's requests for one queue, and what follows when they fail."""

import itertools
import json
import logging
import operator
import os
import threading
import time
from collections.abc import Sequence

from .._durations import to_wire
from .._errors import RequestFailed
from .._http import Reply, Request
from .._transport import REQUEST_SECONDS, Backoff, log
from .._wire import Refusal, Verdict, WireWork
from . import _outcomes
from ._outcomes import Outcome
from ._queues import WorkerQueue
from ._setup import set_up

type Report = tuple[str, int, Outcome]
"""A job's claim, its offset and its outcome."""

# An idle worker waits this long in one request, because some proxies end a request after 15 s.
_IDLE_WAIT_SECONDS = 10
# The server remembers a claim for this long.
_REPEAT_SECONDS = 300
_REFUSAL_SECONDS = 60
# A request can name 16 unanswered calls. The first ones of an outage are the likeliest to have claimed jobs.
_UNANSWERED_AT_EACH_END = 8
# Results and progress are JSON already.
_DONE = b'{"claim_id":"%s","offset":%d,"outcome":"done","result":%s}'
_PROGRESS = b'{"claim_id":"%s","offset":%d,"progress":%s}'


class Requests:
    """Thread-safe. Each method blocks until its request has ended."""

    def __init__(self, queue: WorkerQueue, user_agent: str) -> None:
        self._queue = queue
        self._warn = queue.remote.transport.warn
        self._headers = {"Content-Type": "application/json", "User-Agent": user_agent}
        self._lock = threading.Lock()
        self.unanswered: list[str] = []
        """The calls whose reply was lost. The next request has the server take their jobs back."""
        self.is_connected = True
        """Whether the server has accepted the latest call."""
        self._backoff = Backoff()
        self._starting_until = time.monotonic() + _REFUSAL_SECONDS
        self._is_away = False
        self._refused_since: float | None = None

    def work(self, reports: Sequence[Report], slots: int = 0, prefetch: int = 0, wait: float = 0) -> WireWork:
        """Reports outcomes and claims jobs in one attempt, and returns the reply."""
        call_id = os.urandom(12).hex()
        query = f"?slots={slots}&prefetch={prefetch}&payload=base64&call_id={call_id}" if slots else ""
        query += "&on_dead=true" if slots else ""
        query += f"&wait={to_wire(wait)}" if wait else ""
        members = [b'"outcomes":[%s]' % _encode(reports)] if reports else []
        try:
            try:
                reply = self._work(query, members, REQUEST_SECONDS)
            except RequestFailed as error:
                if error.status != 404 or error.transient or reports:
                    raise
                # The queue was deleted, or `keptlog dev` has started again without its data.
                set_up(self._queue)
                reply = self._work(query, members, REQUEST_SECONDS)
        except RequestFailed:
            if slots:
                with self._lock:
                    self.unanswered.append(call_id)
                    del self.unanswered[_UNANSWERED_AT_EACH_END:-_UNANSWERED_AT_EACH_END]
            raise
        if reply["refused"]:
            _log_refusals(reply["refused"], reports)
        if self._is_away:
            log.info("The server answers again.")
        self._backoff, self._is_away, self._refused_since = Backoff(), False, None
        self._queue.server.has_accepted_work = True
        return reply

    def pause_after(self, error: RequestFailed, has_only_claimed: bool) -> float:
        """Returns the pause before the next call, or raises the error if it should end the worker.

        A refusal gets a minute, in which credentials may change. It counts only for a call without outcomes.
        """
        now, is_outage = time.monotonic(), error.transient or (error.status or 0) >= 500
        if not has_only_claimed and _is_final(error):
            return 0
        is_starting = not self._queue.server.has_accepted_work and now < self._starting_until
        if has_only_claimed and not is_outage and is_starting:
            raise error
        if is_outage or error.code == "tls_failed" or error.field == "exp":
            self._refused_since = None
        elif (refused_since := self._refused_since) is None:
            self._refused_since = now
        elif has_only_claimed and now - refused_since > _REFUSAL_SECONDS:
            raise error
        self._is_away = True
        self._warn(f"Trying again. {error}")
        return self._backoff.after(error)

    def repeat(self, reports: Sequence[Report]) -> None:
        """Sends outcomes apart from new work, and waits through an outage."""
        deadline, backoff = time.monotonic() + _REPEAT_SECONDS, Backoff()
        while True:
            try:
                self.work(reports)
                return
            except RequestFailed as error:
                claim_id, offset, outcome = reports[0]
                if error.status == 413 and (half := len(reports) // 2):
                    self.repeat(reports[:half])
                    reports = reports[half:]
                elif error.status == 413 and outcome and isinstance(outcome, bytes):
                    cause = f"The result was refused. {error}"
                    log.warning("A job is done, but its result cannot be stored: offset=%s reason=%r", offset, cause)
                    reports = [(claim_id, offset, _outcomes.done_without_result(cause))]
                elif _is_final(error) or time.monotonic() > deadline:
                    log.error("The outcomes of %d jobs were not stored, so they may run again. %s", len(reports), error)
                    return
                else:
                    self._warn(f"Trying again. {error}")
                    time.sleep(backoff.after(error))

    def extend(self, claim_ids: list[str], progress: Sequence[tuple[str, int, bytes]], timeout: float) -> Verdict:
        """Extends leases in one attempt. An outage raises, and does not end a claim, because a restart renews it."""
        members = [b'"extend":%s' % json.dumps(claim_ids).encode()]
        if progress:
            entries = [_PROGRESS % (claim_id.encode(), offset, value) for claim_id, offset, value in progress]
            members.append(b'"progress":[%s]' % b",".join(entries))
        try:
            return self._work("", members, timeout)
        except RequestFailed as error:
            if progress and error.status in (400, 413):
                self._warn(f"The progress of some jobs is dropped. {error}")
                return self.extend(claim_ids, (), timeout)
            if not _is_final(error):
                self._warn(f"Trying again. {error}")
                raise
            return {"refused": [{"claim_id": id, "reason": str(error)} for id in claim_ids], "cancelled": []}

    def wait_for_jobs(self) -> None:
        """Returns when a claim is worth trying. The request claims nothing, and can therefore be abandoned."""
        try:
            self._post(f"/claims?wait_only=true&wait={_IDLE_WAIT_SECONDS}s", b"", 2 * _IDLE_WAIT_SECONDS)
        except RequestFailed as error:
            # The next claim reports what is wrong. If only waiting is refused, the worker claims once a second.
            log.debug("Waiting for jobs has failed. %s", error)
            time.sleep(1)

    def _work(self, query: str, members: list[bytes], timeout: float) -> WireWork:
        with self._lock:
            named = self.unanswered.copy()
        if named:
            members = [*members, b'"unanswered":%s' % json.dumps(named).encode()]
        body = b"{%s}" % b",".join(members) if members else b""
        try:
            reply: WireWork = self._post(f"/work{query}", body, timeout).json()
        except RequestFailed:
            self.is_connected = False
            raise
        self.is_connected = True
        if named:
            with self._lock:
                self.unanswered = [id for id in self.unanswered if id not in named]
        return reply

    def _post(self, path: str, body: bytes, timeout: float) -> Reply:
        layout = self._queue.remote.layout(timeout)
        request = Request("POST", layout.group_path + path, body, self._headers)
        return self._queue.remote.transport.request(request, timeout)


def _is_final(error: RequestFailed) -> bool:
    """Says whether a call about claims is refused for good. Refused credentials may yet be replaced."""
    if error.code in ("invalid_credentials", "http_error"):
        return error.status == 413
    return error.status in (400, 404, 409, 413)


def _log_refusals(refusals: Sequence[Refusal], reports: Sequence[Report]) -> None:
    given_back = {
        (claim_id, offset)
        for claim_id, offset, outcome in reports
        if isinstance(outcome, dict) and outcome["outcome"] in ("return", "unstarted")
    }
    for refusal in refusals:
        offset = refusal.get("offset")
        # A job that was to go back anyway is no cause for a warning.
        level = logging.DEBUG if (refusal["claim_id"], offset) in given_back else logging.WARNING
        log.log(level, "An outcome was refused, so its job may run again: offset=%s. %s", offset, refusal["reason"])


def _encode(reports: Sequence[Report]) -> bytes:
    entries: list[bytes] = []
    for (claim_id, outcome), alike in itertools.groupby(reports, operator.itemgetter(0, 2)):
        if outcome and isinstance(outcome, bytes):
            id = claim_id.encode()
            entries += [_DONE % (id, offset, outcome) for _, offset, _ in alike]
        elif isinstance(outcome, dict) and "result_error" in outcome:
            # Like a result, it belongs to one job.
            entries += [json.dumps({"claim_id": claim_id, "offset": one[1]} | outcome).encode() for one in alike]
        else:
            place = {"claim_id": claim_id, "offsets": [offset for _, offset, _ in alike]}
            entries.append(json.dumps(place | (outcome if isinstance(outcome, dict) else {"outcome": "done"})).encode())
    return b",".join(entries)
