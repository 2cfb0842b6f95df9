# SPDX-License-Identifier: Apache-2.0
"""The job that has a name at present."""

from collections.abc import Callable
from typing import Any
from urllib.parse import quote, urlencode

from ._durations import Duration
from ._errors import JobNotFound, RequestFailed
from ._job import Decode, Job
from ._options import job_name
from ._remote import RemoteQueue
from ._sends import NO_ID, Receipt
from ._status import JobStatus, status_of
from ._steps import Steps, run, run_async


class NamedJob[R]:
    """The running job of a name, else its waiting one, else its last one. `Task.named` returns it.

    Each method looks the name up anew, and raises JobNotFound if the server knows no job of that name.
    """

    def __init__(
        self, remote: Callable[[], RemoteQueue], decode: Decode[R], task: str, name: str, key: str | None
    ) -> None:
        if not isinstance(task, str):
            raise TypeError(f"A queue's `named` takes the name of a task, as in resize.name, but got {task!r}.")
        self._remote = remote
        self._decode = decode
        self.task = task
        self.name = job_name(name)
        self.key = None if key is None else str(key)

    def __repr__(self) -> str:
        return f"<NamedJob {self.name!r} of the task {self.task}>"

    def status(self) -> JobStatus:
        return status_of(run(self._find()))

    def cancel(self) -> JobStatus:
        """Cancels the one job that `status` shows. `Task.cancel_waiting` ends all waiting jobs of the name."""
        return run(self._cancel())

    def result(self, timeout: Duration | None = None) -> R:
        """Waits for the job that `status` shows now, as `Job.result` does."""
        return run(self._result(timeout))

    async def status_async(self) -> JobStatus:
        return status_of(await run_async(self._find()))

    async def cancel_async(self) -> JobStatus:
        return await run_async(self._cancel())

    async def result_async(self, timeout: Duration | None = None) -> R:
        return await run_async(self._result(timeout))

    def _cancel(self) -> Steps[JobStatus]:
        return (yield from (yield from self._job())._cancel())

    def _result(self, timeout: Duration | None) -> Steps[R]:
        return (yield from (yield from self._job())._result(timeout))

    def _job(self) -> Steps[Job[R]]:
        found = yield from self._find()
        receipt = Receipt(found.get("message_id") or NO_ID, found["partition_id"], found["offset"])
        return Job(receipt.id, self._remote, self._decode, receipt)

    def _find(self) -> Steps[Any]:
        remote = self._remote()
        members = {"task": self.task, "name": self.name} | ({} if self.key is None else {"key": self.key})
        try:
            return (yield from remote.of_group("GET", f"/jobs/named?{urlencode(members, quote_via=quote)}"))
        except RequestFailed as error:
            if error.status != 404 or error.code == "http_error":
                raise
            message = f"The queue {remote.name} knows no job of the task {self.task} that is named {self.name!r}."
            raise JobNotFound(message) from error
