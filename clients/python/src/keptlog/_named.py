# SPDX-License-Identifier: Apache-2.0
"""The job that has a name at present."""

import math
import time
from collections.abc import Callable
from typing import Any
from urllib.parse import quote, urlencode

from ._durations import Duration, seconds
from ._errors import JobNotFound, RequestFailed
from ._job import Decode, Job
from ._options import job_name
from ._remote import RemoteQueue
from ._sends import NO_ID, Receipt
from ._status import JobStatus, status_of
from ._steps import Steps, run, run_async
from ._wire import WireJob


class NamedJob[R]:
    """The running job of a name, else its waiting one, else its last one. `Task.named` returns it.

    Each method looks the name up anew, and raises JobNotFound if the server knows no job of that name.
    """

    def __init__(
        self,
        remote: Callable[[], RemoteQueue],
        decode: Decode[R],
        task: str,
        name: str,
        key: str | None,
        transaction: object = None,
    ) -> None:
        if not isinstance(task, str):
            raise TypeError(f"A queue's `named` takes the name of a task, as in resize.name, but got {task!r}.")
        self._remote = remote
        self._decode = decode
        self._transaction = transaction
        self.task = task
        self.name = job_name(name)
        self.key = None if key is None else str(key)

    def __repr__(self) -> str:
        return f"<NamedJob {self.name!r} of the task {self.task}>"

    def status(self) -> JobStatus:
        return status_of(run(self._find()))

    def cancel(self, *, transaction: object = None) -> JobStatus | Any:
        """Cancels the one job that `status` shows. `Task.cancel_waiting` ends all waiting jobs of the name."""
        return run(self._cancel(transaction))

    def result(self, timeout: Duration | None = None) -> R:
        """Waits for the job that `status` shows now, as `Job.result` does."""
        return run(self._result(timeout))

    async def status_async(self) -> JobStatus:
        return status_of(await run_async(self._find()))

    async def cancel_async(self, *, transaction: object = None) -> JobStatus | Any:
        return await run_async(self._cancel(transaction))

    async def result_async(self, timeout: Duration | None = None) -> R:
        return await run_async(self._result(timeout))

    def _cancel(self, transaction: object) -> Steps[JobStatus | None]:
        transaction = self._transaction if transaction is None else transaction
        return (yield from (yield from self._job(self._remote().transport.retry_seconds))._cancel(transaction))

    def _result(self, timeout: Duration | None) -> Steps[R]:
        began, limit = time.monotonic(), math.inf if timeout is None else seconds(timeout)
        try:
            job = yield from self._job(limit)
        except RequestFailed as error:
            if not error.transient:
                raise
            raise TimeoutError(f"The job that is named {self.name!r} was not found in time. {error}") from error
        return (yield from job._result(None if timeout is None else max(0, began + limit - time.monotonic())))

    def _job(self, limit: float) -> Steps[Job[R]]:
        remote = self._remote()
        if remote.outbox and (unsent := (yield from remote.outbox._newest(remote, self.task, self.name, self.key))):
            if "message_id" in unsent[1]:
                return Job(unsent[0], self._remote, self._decode)
            # Only the server can give an id to a job with an idempotency key.
            yield from remote.outbox._await_sent([unsent[0]], limit)
        found = yield from self._ask_server(limit)
        receipt = Receipt(found.get("message_id") or NO_ID, found["partition_id"], found["offset"])
        return Job(receipt.id, self._remote, self._decode, receipt)

    def _find(self) -> Steps[WireJob]:
        remote = self._remote()
        if remote.outbox and (unsent := (yield from remote.outbox._newest(remote, self.task, self.name, self.key))):
            return unsent[1]
        return (yield from self._ask_server(None))

    def _ask_server(self, limit: float | None) -> Steps[WireJob]:
        remote = self._remote()
        members = {"task": self.task, "name": self.name} | ({} if self.key is None else {"key": self.key})
        path = f"/jobs/named?{urlencode(members, quote_via=quote)}"
        try:
            job: WireJob = yield from remote.of_group("GET", path, seconds=limit)
        except RequestFailed as error:
            if error.status != 404 or error.code == "http_error":
                raise
            message = f"The queue {remote.name} knows no job of the task {self.task} that is named {self.name!r}."
            raise JobNotFound(message) from error
        return job
