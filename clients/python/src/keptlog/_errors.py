# SPDX-License-Identifier: Apache-2.0
"""The errors that the library raises, and the exceptions with which a handler decides its job's outcome."""

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from ._durations import Duration, delay_seconds

_DELAY_MAX_SECONDS = 30 * 86_400


class KeptlogError(Exception):
    """The base of the library's errors."""

    stored: Sequence[Any] = ()
    """After `send_many` without `last`, this has the Job of each job that is confirmed, and None for each other."""


class RequestFailed(KeptlogError):
    """The server has refused a request, or has not answered it, in which case `status` is None."""

    def __init__(
        self, message: str, status: int | None = None, code: str = "", field: str = "", retry_after: float = 0
    ) -> None:
        super().__init__(message)
        self.status = status
        self.code = code
        self.field = field
        self.retry_after = retry_after

    @property
    def transient(self) -> bool:
        """Whether the same request may succeed later, without anybody's help."""
        return self.code != "tls_failed" and self.status in (None, 408, 429, 502, 503, 504, 507)


class ServerAway(RequestFailed):
    """A proxy has answered in the place of a server that is away, whatever the reply's status says."""

    @property
    def transient(self) -> bool:
        return True


class SendUnconfirmed(KeptlogError):
    """The server has not confirmed a send in time. The job may be stored or not."""


class JobFailed(KeptlogError):
    """The job is a dead letter, or has ended without being done."""

    def __init__(self, id: str, state: str, reason: str | None, skip_reason: str | None = None) -> None:
        super().__init__(id, state, reason, skip_reason)
        self.id = id
        self.state = state
        self.reason = reason
        self.skip_reason = skip_reason
        """It is "gave_way" or "expired" if the server itself has skipped the job."""

    def __str__(self) -> str:
        return f"The job {self.id} is {self.state}" + (f": {self.reason}" if self.reason else ".")


class JobNotFound(KeptlogError):
    """The queue has never had a job with this id, or no longer knows it."""


class ResultGone(KeptlogError):
    """The job is done, but its result could not be stored, has expired or was dropped."""


class Interrupted(BaseException):
    """The worker raises this in a plain handler that does not stop by itself. `except Exception` does not catch it."""


class Reject(Exception):
    """Raise this in a handler to make the job a dead letter at once. Its message is the reason."""


class BatchFailed(JobFailed, Reject):
    """A job of a batch has failed. Another try of the last job would find the same, so this rejects it."""


class Retry(Exception):
    """Raise this in a handler to fail the try, and to run the job again after `delay` instead of the back-off."""

    def __init__(self, reason: str = "", *, delay: Duration | None = None) -> None:
        if isinstance(reason, int | float | timedelta):
            raise TypeError(f"The first argument of Retry is its reason. Write Retry(delay={reason!r}).")
        super().__init__(reason)
        self.delay = None if delay is None else min(delay_seconds(delay), _DELAY_MAX_SECONDS)


class Snooze(Exception):
    """Raise this in a handler to run the job again after `delay`, without counting this try."""

    def __init__(self, delay: Duration) -> None:
        super().__init__(delay)
        self.delay = min(delay_seconds(delay), _DELAY_MAX_SECONDS)
