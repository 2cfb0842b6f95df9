# SPDX-License-Identifier: Apache-2.0
"""The options of queues and of sends."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Literal, TypedDict

from . import _send_limits
from ._durations import Duration, delay_seconds, seconds, to_wire

_NAME_MAX_BYTES = 255
_EXPIRES_MAX_SECONDS = 366 * 86_400


class QueueOptions(TypedDict, total=False):
    """The options of the queue's group on the server. docs/reference/options.md describes them."""

    max_deliveries: int
    backoff: Duration
    backoff_max: Duration
    lease: Duration
    delay: Duration
    result_expiry: Duration
    rate_limit: str
    max_in_flight: int
    rate_limit_per_key: str
    max_in_flight_per_key: int
    fair: bool
    pause_after: int
    on_dead_letter: Literal["block", "skip"]


class SendOptions(TypedDict, total=False):
    key: str | None
    """Keys take turns in a fair queue. In a queue whose name ends in .fifo, the jobs of a key run in order."""
    delay: Duration | None
    at: datetime | None
    """The time before which the job does not run. It needs a time zone."""
    idempotency_key: str | None
    """Another send of the same task with this key returns the first job, within the queue's idempotency window."""
    headers: Mapping[str, str] | None
    """Texts that hooks and the handler find in `current_job().headers`."""
    expires: Duration | None
    """The job is skipped if it has not begun this long after the time that it was meant for."""
    unique: str | None
    """A name. The job gives way to a job of the same task, key and name that waits for its first try."""
    replace: str | None
    """A name. Earlier jobs of the same task, key and name get no further try. A delay debounces."""
    max_deliveries: int | None
    """Replaces the task's number of tries for this job. It cannot exceed the queue's limit."""
    backoff: Duration | None
    """Replaces the task's pause before the first retry for this job."""
    time_limit: Duration | None
    """Replaces the task's time limit for each try of this job."""
    transaction: Any
    """With an outbox, a session or a connection of SQLAlchemy to join. False sends at once, also in Django."""


def event_members(task: str, options: SendOptions) -> dict[str, Any]:
    """Checks a job's options, and returns them with its task as the server takes them, without the idempotency key."""
    members: dict[str, Any] = {"task": task}
    if not options:
        return members
    if (key := options.get("key")) is not None:
        members["key"] = str(key)
    delay, at = options.get("delay"), options.get("at")
    if delay is not None and at is not None:
        raise ValueError("Give a job either delay or at, but not both.")
    if delay is not None:
        members["deliver_after"] = to_wire(delay_seconds(delay))
    if at is not None:
        if at.utcoffset() is None:
            raise ValueError("The option at needs a time zone, as in datetime.now(UTC).")
        members["deliver_at"] = at.isoformat()
    if (expires := options.get("expires")) is not None:
        if not 0.001 <= seconds(expires) <= _EXPIRES_MAX_SECONDS:
            raise ValueError(f"The option expires must be between 1 ms and 366 days, but it is {expires!r}.")
        members["expires"] = to_wire(expires)
    for mode, name in (("unique", options.get("unique")), ("replace", options.get("replace"))):
        if name is not None:
            members[mode] = job_name(name)
    if "unique" in members and "replace" in members:
        raise ValueError("Give a job either unique or replace, but not both.")
    if headers := checked_headers(options.get("headers") or {}) | _send_limits.to_headers(options):
        members["headers"] = headers
    return members


def job_name(name: str) -> str:
    # As in other libraries, somebody may write unique=True, which would make all jobs of the task one.
    if isinstance(name, bool):
        raise TypeError('A job needs a name to be unique or to replace another, as in unique="doc-7".')
    if not 0 < len(str(name).encode()) <= _NAME_MAX_BYTES:
        raise ValueError(f"The name of a job must have 1 to {_NAME_MAX_BYTES} bytes.")
    return str(name)


def checked_headers(headers: Mapping[str, str]) -> dict[str, str]:
    for name, value in headers.items():
        if not isinstance(name, str) or not isinstance(value, str):
            raise TypeError(f"The names and values of headers must be texts, unlike those of the header {name!r}.")
        if not name or name.lower().startswith("keptlog-"):
            raise ValueError(f"{name!r} cannot name a header. A name must not be empty, or begin with 'keptlog-'.")
    # The server recognises a repeat by its bytes.
    return dict(sorted(headers.items()))


def check_names(options: Mapping[str, object], kind: type) -> None:
    for name in options:
        if name not in kind.__annotations__:
            raise TypeError(f"There is no option {name!r}. The options are {', '.join(kind.__annotations__)}.")


def option_text(name: str, value: Any) -> str:
    """Returns the value of a queue's option as the server takes it."""
    if QueueOptions.__annotations__[name] == Duration:
        return to_wire(value)
    return str(value).lower() if isinstance(value, bool) else str(value)
