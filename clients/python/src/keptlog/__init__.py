# SPDX-License-Identifier: Apache-2.0
"""Background tasks on Keptlog. A task is a named function, and a job is one call of it."""

from ._admin import WorkerStatus
from ._batch import Batch
from ._before_send import OutgoingJob
from ._client import Client
from ._counts import Counts, TaskCounts, Timing
from ._durations import Duration
from ._errors import (
    Interrupted,
    JobFailed,
    JobNotFound,
    KeptlogError,
    Reject,
    RequestFailed,
    ResultGone,
    Retry,
    SendUnconfirmed,
    Snooze,
)
from ._job import Job
from ._named import NamedJob
from ._options import QueueOptions, SendOptions
from ._outbox import OutboxStatus
from ._prepared import PreparedJob, SentJobs
from ._queue import Queue, inline, work
from ._running import RunningJob, current_job
from ._schedules import ScheduleStatus
from ._status import BatchProgress, Failure, JobStatus
from ._task import Task
from ._task_options import TaskOptions

__all__ = [
    "Batch",
    "BatchProgress",
    "Client",
    "Counts",
    "Duration",
    "Failure",
    "Interrupted",
    "Job",
    "JobFailed",
    "JobNotFound",
    "JobStatus",
    "KeptlogError",
    "NamedJob",
    "OutboxStatus",
    "OutgoingJob",
    "PreparedJob",
    "Queue",
    "QueueOptions",
    "Reject",
    "RequestFailed",
    "ResultGone",
    "Retry",
    "RunningJob",
    "ScheduleStatus",
    "SendOptions",
    "SendUnconfirmed",
    "SentJobs",
    "Snooze",
    "Task",
    "TaskCounts",
    "TaskOptions",
    "Timing",
    "WorkerStatus",
    "current_job",
    "inline",
    "work",
]

# Tracebacks and failure reasons should name the classes as users import them.
for _signal in (Interrupted, Reject, Retry, Snooze):
    _signal.__module__ = __name__
for _error in (JobFailed, JobNotFound, KeptlogError, RequestFailed, ResultGone, SendUnconfirmed):
    _error.__module__ = __name__
