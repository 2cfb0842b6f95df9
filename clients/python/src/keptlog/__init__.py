# SPDX-License-Identifier: Apache-2.0
"""Background tasks on Keptlog. A task is a named function, and a job is one call of it."""

from ._client import Client
from ._durations import Duration
from ._errors import (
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
from ._job import Failure, Job, JobStatus
from ._options import QueueOptions, SendOptions
from ._queue import Queue, work
from ._running import RunningJob, current_job
from ._task import Task
from ._task_options import TaskOptions

__all__ = [
    "Client",
    "Duration",
    "Failure",
    "Job",
    "JobFailed",
    "JobNotFound",
    "JobStatus",
    "KeptlogError",
    "Queue",
    "QueueOptions",
    "Reject",
    "RequestFailed",
    "ResultGone",
    "Retry",
    "RunningJob",
    "SendOptions",
    "SendUnconfirmed",
    "Snooze",
    "Task",
    "TaskOptions",
    "current_job",
    "work",
]

# Tracebacks and failure reasons should name the classes as users import them.
for _error in (JobFailed, JobNotFound, KeptlogError, Reject, RequestFailed, ResultGone, Retry, SendUnconfirmed, Snooze):
    _error.__module__ = __name__
