# SPDX-License-Identifier: Apache-2.0
"""The state of a job, as the server reports it."""

import base64
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from . import _json
from ._lookups import OPEN_STATES
from ._sends import NO_ID
from ._wire import State, WireJob


@dataclass(frozen=True)
class Failure:
    """A try that has failed."""

    time: datetime
    reason: str | None
    detail: str
    """Usually the traceback."""


@dataclass(frozen=True)
class BatchProgress:
    """The jobs of a batch, without its last one. A job has failed if it is dead, or has ended without being done."""

    total: int
    done: int
    failed: int
    open: int


@dataclass(frozen=True)
class JobStatus:
    """A job's status on the server. A member is None where it does not apply, or is no longer known."""

    id: str
    state: State
    ended: bool
    """Whether the job will not run again by itself, so that `result` does not wait."""
    task: str | None
    arguments: Any
    delivery_count: int
    progress: Any
    """The newest progress, while the job runs."""
    result: Any
    """The result as plain JSON, once the job is done."""
    cancelled: bool
    """Whether the job still runs although it is cancelled. A cancelled job that has ended is `skipped`."""
    reason: str | None
    """Why the job has last failed."""
    failures: tuple[Failure, ...]
    """The last ten failed tries, newest first."""
    worker: str | None
    sent_at: datetime | None
    due_at: datetime | None
    started_at: datetime | None
    ended_at: datetime | None
    key: str | None = None
    skip_reason: Literal["gave_way", "expired"] | None = None
    """Why the server itself has skipped the job. It is None for a job that somebody has cancelled or skipped."""
    batch: BatchProgress | None = None
    """For the last job of a batch, how far the other jobs are."""
    result_gone: bool = False
    """Whether `result` is None only because the result could not be stored, has expired or was lost."""
    result_error: str | None = None
    """Why the result of a job that is done could not be stored."""
    gave_way_to: str | None = None
    """The id of the job of the same name that has stayed in place of this one."""


def status_of(job: WireJob, id: str | None = None) -> JobStatus:
    def moment(time: str | None) -> datetime | None:
        return datetime.fromisoformat(time) if time else None

    key, batch = job.get("key"), job.get("batch")
    return JobStatus(
        id=id or job.get("message_id") or NO_ID,
        state=job["state"],
        ended=job["state"] not in OPEN_STATES,
        task=job.get("task"),
        arguments=_arguments_of(job),
        delivery_count=job.get("delivery_count", 0),
        progress=job.get("progress"),
        result=job.get("result"),
        cancelled=job.get("cancelled", False),
        reason=job.get("reason"),
        failures=tuple(
            Failure(datetime.fromisoformat(failure["time"]), failure["reason"], failure["detail"])
            for failure in job.get("failures", ())
        ),
        worker=job.get("user_agent"),
        sent_at=moment(job.get("time")),
        due_at=moment(job.get("due")),
        started_at=moment(job.get("started")),
        ended_at=moment(job.get("ended")),
        key=base64.b64decode(key["base64"]).decode(errors="surrogateescape") if isinstance(key, dict) else key,
        skip_reason=job.get("skip_reason"),
        # The server leaves out the counts in lists, and once it has forgotten some ends.
        batch=BatchProgress(batch["total"], batch["done"], batch["failed"], batch["open"])
        if batch and "open" in batch
        else None,
        result_gone=is_result_gone(job),
        result_error=job.get("result_error"),
        gave_way_to=job.get("gave_way_to_id"),
    )


def is_result_gone(job: WireJob) -> bool:
    return is_outcome_forgotten(job) or bool(job.get("result_gone")) or "result_error" in job


def is_outcome_forgotten(job: WireJob) -> bool:
    """The outcome of a job that gave way is that of its survivor, which the server knows only for a while."""
    return job["state"] == "finished" or (job.get("skip_reason") == "gave_way" and "gave_way_to_id" not in job)


def _arguments_of(job: WireJob) -> Any:
    if "data" in job:
        return job["data"]
    try:
        # A sender such as an SQS client gives its JSON no content type.
        return _json.parse(job.get("text") or base64.b64decode(job.get("base64", "")))
    except ValueError, RecursionError:
        return None
