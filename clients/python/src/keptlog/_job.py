# SPDX-License-Identifier: Apache-2.0
"""A job as its sender sees it."""

import math
import time
import uuid
from collections.abc import Callable, Sequence
from typing import Any

from ._durations import Duration, seconds
from ._errors import JobFailed, JobNotFound, ResultGone
from ._lookups import Place
from ._remote import RemoteQueue
from ._running import CURRENT
from ._sends import Receipt
from ._status import JobStatus, is_outcome_forgotten, status_of
from ._steps import Steps, run, run_async
from ._wire import WireJob

type Decode[R] = Callable[[str | None, Any], R]
"""Turns the JSON of a result into the type that the named task returns."""


class Job[R]:
    """One call of a task. `send` returns it, and `Queue.job` finds it by its id in any process."""

    def __init__(
        self,
        id: str,
        remote: Callable[[], RemoteQueue],
        decode: Decode[R],
        receipt: Receipt | None = None,
        *,
        is_final: bool = True,
        transaction: object = None,
    ) -> None:
        self.id: str | Any = id if is_final else None
        """It is None only for a job with an idempotency key in a transaction, until the server has answered."""
        self._id_in_row = id
        self._transaction = transaction
        self._remote = remote
        self._decode = decode
        self._receipt = receipt
        self._known_place = receipt and Place(id, (receipt.partition, receipt.offset))

    def __repr__(self) -> str:
        return f"<Job {self.id}>"

    @property
    def partition(self) -> int | None:
        """The partition of the job's message. For a job that was found by its id, it is known after the first call."""
        position = self._known_place and self._known_place.position
        return position[0] if position else None

    @property
    def offset(self) -> int | None:
        position = self._known_place and self._known_place.position
        return position[1] if position else None

    def status(self) -> JobStatus:
        """Returns the job's present state, or raises JobNotFound."""
        return run(self._status())

    def cancel(self, *, transaction: object = None) -> JobStatus | Any:
        """Ends a waiting job as `skipped`, and tells a running one to stop. A job that has ended stays as it is.

        Cancelling the last job of a batch also cancels the batch's open jobs. A call that joins a transaction returns
        None, because it takes effect only after the commit.
        """
        return run(self._cancel(transaction))

    def result(self, timeout: Duration | None = None) -> R:
        """Waits until the job has ended, and returns its result. If it gave way, this waits for the job that stayed.

        Raises JobFailed, ResultGone or JobNotFound, and TimeoutError if the job is still open after `timeout`.
        A handler gets RuntimeError instead of waiting for a job in one of its own worker's queues, and so does the
        transaction that sends the job.
        """
        return run(self._result(timeout))

    async def status_async(self) -> JobStatus:
        return await run_async(self._status())

    async def cancel_async(self, *, transaction: object = None) -> JobStatus | Any:
        return await run_async(self._cancel(transaction))

    async def result_async(self, timeout: Duration | None = None) -> R:
        """Like `result`. It needs no thread and no connection of its own, so thousands of coroutines can wait."""
        return await run_async(self._result(timeout))

    def _status(self) -> Steps[JobStatus]:
        return (yield from statuses_of(self._remote(), [self]))[0]

    def _cancel(self, transaction: object) -> Steps[JobStatus | None]:
        remote, transaction = self._remote(), self._transaction if transaction is None else transaction
        if outbox := remote.outbox_for(transaction):
            if self.id is None:
                yield from outbox._await_sent([self._id_in_row], remote.transport.retry_seconds)
            place = self._place()
            if (yield from outbox._cancel_job(remote, transaction, place.id or "", place.position is None)):
                return None if outbox._is_in_transaction(transaction) else (yield from self._status())
        return status_of((yield from remote.lookups.cancel(self._place())), self.id)

    def _result(self, timeout: Duration | None) -> Steps[R]:
        (job,) = yield from wait_for_jobs(self._remote(), [self], timeout)
        return result_of(job, self.id, self._decode)

    def _confirm(self, receipt: Receipt) -> None:
        """Takes the server's answer to the row of a job that has had no id. The relay's thread calls this."""
        self._known_place = Place(receipt.id, (receipt.partition, receipt.offset))
        self._receipt, self.id = receipt, receipt.id

    def _id_if_unplaced(self) -> str | None:
        """Returns the id under which an outbox may still have the job."""
        if self.id is None:
            return self._id_in_row
        return None if self._place().position else self._place().id

    def _place(self) -> Place:
        if self.id is None:
            raise JobNotFound(
                "This job has no id, because it has an idempotency key, and this process has not seen the server's "
                "answer. Its transaction is open or was rolled back, or another process has sent it. Send it again "
                "with transaction=False to get the job that has the key."
            )
        self._known_place = self._known_place or place_of(self.id)
        return self._known_place


def place_of(id: str) -> Place:
    try:
        return Place(str(uuid.UUID(id)), None)
    except ValueError:
        raise JobNotFound(f"{id!r} is not the id of a job, which is a UUID.") from None


def statuses_of(remote: RemoteQueue, jobs: Sequence[Job[Any]]) -> Steps[list[JobStatus]]:
    """Asks the outbox before the server, because a job moves in that direction."""
    ids = [job._id_if_unplaced() for job in jobs]
    unsent = (yield from remote.outbox._unsent(remote, ids)) if remote.outbox else {}
    places = [job._place() for job, id in zip(jobs, ids, strict=True) if id not in unsent]
    sent = iter((yield from remote.lookups.statuses(places)) if places else ())
    return [status_of(unsent.get(id or "") or next(sent), job.id) for job, id in zip(jobs, ids, strict=True)]


def wait_for_jobs(
    remote: RemoteQueue, jobs: Sequence[Job[Any]], timeout: Duration | None, follow: bool = True
) -> Steps[list[WireJob]]:
    if remote.outbox:
        began, limit = time.monotonic(), math.inf if timeout is None else seconds(timeout)
        yield from remote.outbox._await_sent([job._id_if_unplaced() for job in jobs], limit)
        timeout = None if timeout is None else max(0, began + limit - time.monotonic())
    return (yield from wait_for(remote, [job._place() for job in jobs], timeout, follow))


def wait_for(
    remote: RemoteQueue, places: Sequence[Place], timeout: Duration | None, follow: bool = True
) -> Steps[list[WireJob]]:
    def refuse(place: Place) -> None:
        raise RuntimeError(
            f"A handler must not wait for the job {place.id or 'of its batch'}, because its own worker serves the "
            f"queue {remote.name}, and would stop once all its handlers wait. "
            "Send batches and chains with send_many(jobs, last=…), whose last job runs after the others."
        )

    running = CURRENT.get(None)
    is_own = running is not None and remote.address in running._worker_queues
    return remote.lookups.outcomes(
        places, math.inf if timeout is None else seconds(timeout), refuse if is_own else None, follow
    )


def result_of[R](job: WireJob, id: str, decode: Decode[R]) -> R:
    """Returns the result of a job that has ended."""
    if is_outcome_forgotten(job):
        raise ResultGone(f"The job {id} has finished, but the server no longer knows its outcome.")
    if job["state"] != "done":
        raise JobFailed(id, job["state"], _skip_text(job) or job.get("reason"), job.get("skip_reason"))
    if "result_error" in job:
        raise ResultGone(f"The job {id} is done, but its result could not be stored. {job['result_error']}")
    if job.get("result_gone"):
        raise ResultGone(f"The job {id} is done, but its result has expired or was dropped.")
    return decode(job.get("task"), job.get("result"))


def _skip_text(job: WireJob) -> str | None:
    if job.get("skip_reason") == "expired":
        return "It expired before it began."
    if job.get("skip_reason") == "gave_way":
        return f"It gave way to the job {job.get('gave_way_to_id')}, which has the same name."
    return None
