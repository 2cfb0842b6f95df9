# SPDX-License-Identifier: Apache-2.0
"""A batch as its last job sees it."""

from typing import Any

from ._errors import BatchFailed, JobFailed
from ._job import Decode, result_of, wait_for
from ._lookups import Place
from ._remote import RemoteQueue
from ._sends import NO_ID
from ._status import JobStatus, is_outcome_forgotten, status_of
from ._steps import Steps, run, run_async
from ._wire import EventBatch


class Batch:
    """The other jobs of a batch, as its last job sees them in `current_job().batch`. All of them have ended."""

    def __init__(self, remote: RemoteQueue, decode: Decode[Any], claimed: EventBatch) -> None:
        self._remote = remote
        self._decode = decode
        self._partition = claimed["partition_id"]
        self._first_offset = claimed["from_offset"]
        self.total = claimed["total"]
        self.failed = claimed["failed"]
        """The number of jobs that are dead letters, or have ended without being done."""

    def __repr__(self) -> str:
        return f"<Batch of {self.total} jobs, of which {self.failed} have failed>"

    def results(self) -> list[Any]:
        """Returns the results in the order of the send.

        If a job has failed, which only a task with `after_failures` sees, this raises a JobFailed that makes the last
        job a dead letter unless you catch it.
        """
        return run(self._results())

    def statuses(self) -> list[JobStatus]:
        """Returns the statuses in the order of the send."""
        return run(self._statuses())

    async def results_async(self) -> list[Any]:
        return await run_async(self._results())

    async def statuses_async(self) -> list[JobStatus]:
        return await run_async(self._statuses())

    def _places(self) -> list[Place]:
        return [Place(None, (self._partition, self._first_offset + index)) for index in range(self.total)]

    def _results(self) -> Steps[list[Any]]:
        jobs = yield from wait_for(self._remote, self._places(), None)
        # A failure comes first, because a result that is gone would only make the last job try again.
        for job in jobs:
            if job["state"] != "done" and not is_outcome_forgotten(job):
                try:
                    result_of(job, job.get("message_id") or NO_ID, self._decode)
                except JobFailed as error:
                    raise BatchFailed(*error.args) from None
        return [result_of(job, job.get("message_id") or NO_ID, self._decode) for job in jobs]

    def _statuses(self) -> Steps[list[JobStatus]]:
        return list(map(status_of, (yield from self._remote.lookups.statuses(self._places()))))
