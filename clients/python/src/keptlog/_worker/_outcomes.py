# SPDX-License-Identifier: Apache-2.0
"""The members of the release with which a job goes back to the server."""

import traceback
from datetime import UTC, datetime, timedelta
from typing import Any, TypeAlias

from .._durations import to_wire
from .._errors import Reject, Retry, Snooze

Release: TypeAlias = dict[str, Any]

_REASON_MAX_BYTES = 255
_DETAIL_MAX_BYTES = 8_000
_UNKNOWN_TASK_DELAY = "10s"
_UNKNOWN_TASK_PATIENCE = timedelta(hours=1)


def returned() -> Release:
    """The job comes again at once, and its delivery does not count."""
    return {"outcome": "return"}


def put_off(reason: str, delay: float | str) -> Release:
    """The job comes again after the delay, and its delivery does not count."""
    return {"outcome": "return", "reason": _beginning(reason, _REASON_MAX_BYTES), "delay": to_wire(delay)}


def failed(reason: str) -> Release:
    # The server lists a try among the job's failures only if it has a detail.
    return {"outcome": "retry", "reason": _beginning(reason, _REASON_MAX_BYTES), "detail": _shortened(reason)}


def rejected(reason: str) -> Release:
    return failed(reason) | {"outcome": "reject"}


def of_unknown_task(name: str, event: Any) -> Release:
    """During a deployment, a newer worker may know the task, so tries count only once the job is overdue."""
    reason = f"The worker does not know the task {name!r}."
    due = max(datetime.fromisoformat(event[member]) for member in ("time", "deliver_at") if member in event)
    if datetime.now(UTC) - due < _UNKNOWN_TASK_PATIENCE:
        return put_off(reason, _UNKNOWN_TASK_DELAY)
    return failed(reason) | {"min_delay": _UNKNOWN_TASK_DELAY}


def of_exception(error: BaseException) -> Release:
    if isinstance(error, Snooze):
        return put_off("The task has snoozed.", error.delay)
    release = (rejected if isinstance(error, Reject) else failed)(_reason(error))
    if isinstance(error, Retry) and error.delay is not None:
        release["delay"] = to_wire(error.delay)
    return release | {"detail": _shortened("".join(traceback.format_exception(error)))}


def _reason(error: BaseException) -> str:
    summary = traceback.TracebackException(type(error), error, None)
    message = str(summary)
    if isinstance(error, Reject | Retry) and message:
        return message
    kind = f"{type(error).__module__}.{type(error).__qualname__}".removeprefix("builtins.")
    return f"{kind}: {message}" if message else kind


def _beginning(text: str, max_bytes: int) -> str:
    return text.encode(errors="replace")[:max_bytes].decode(errors="ignore")


def _shortened(text: str) -> str:
    encoded = text.encode(errors="replace")
    if len(encoded) > _DETAIL_MAX_BYTES:
        encoded = encoded[: _DETAIL_MAX_BYTES // 2] + b"\n...\n" + encoded[-_DETAIL_MAX_BYTES // 2 :]
    return encoded.decode(errors="ignore")
