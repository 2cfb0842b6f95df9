# SPDX-License-Identifier: Apache-2.0
"""The members of the release with which a job goes back to the server, and its traceback for the log."""

import re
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
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f-\x9f\u2028\u2029]")
_FRAME = re.compile(r'[ |]+File "')


class Misfit(Exception):
    """A job's arguments do not fit its task."""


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


def for_newer_code(reason: str, event: Any) -> Release:
    """During a deployment, a newer worker may be able to run the job, so tries count only once it is overdue."""
    due = max(datetime.fromisoformat(event[member]) for member in ("time", "deliver_at") if member in event)
    if datetime.now(UTC) - due < _UNKNOWN_TASK_PATIENCE:
        return put_off(reason, _UNKNOWN_TASK_DELAY)
    return failed(reason) | {"min_delay": _UNKNOWN_TASK_DELAY}


def of_exception(error: BaseException) -> Release:
    cause = _decisive(error)
    if isinstance(cause, Snooze):
        return put_off("The task has snoozed.", cause.delay)
    release = (rejected if isinstance(cause, Reject) else failed)(_reason(cause))
    if isinstance(cause, Retry) and cause.delay is not None:
        release["delay"] = to_wire(cause.delay)
    return release | {"detail": _shortened("".join(traceback.format_exception(error)))}


def traceback_for_log(error: BaseException) -> str:
    """Escapes the control characters in an error's messages, which may quote a job's arguments."""
    summary = traceback.TracebackException.from_exception(error)
    pending = [summary]
    while pending:
        one = pending.pop()
        if isinstance(notes := one.__notes__, list):
            one.__notes__ = [_escaped(str(note)) for note in notes]
        pending += filter(None, (one.__cause__, one.__context__, *(one.exceptions or ())))
    parts = []
    for part in summary.format():
        # A part is a frame, a message, or one of Python's own sentences between empty lines.
        lines = part.split("\n") if _FRAME.match(part) or part.startswith("\n") else [part.removesuffix("\n"), ""]
        parts.append("\n".join(map(_escaped, lines)))
    return "".join(parts).removesuffix("\n")


def _escaped(text: str) -> str:
    return _CONTROL.sub(lambda found: ascii(found[0])[1:-1], text)


def _decisive(error: BaseException) -> BaseException:
    """Looks into a TaskGroup's errors. A Reject among them wins, and a Snooze counts only if nothing has failed."""
    if not isinstance(error, BaseExceptionGroup):
        return error
    members = [_decisive(member) for member in error.exceptions]
    if rejection := next((member for member in members if isinstance(member, Reject)), None):
        return rejection
    if all(isinstance(member, Retry | Snooze) for member in members):
        return next((member for member in members if isinstance(member, Retry)), members[0])
    return error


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
