# SPDX-License-Identifier: Apache-2.0
"""Turns the end of a try into an outcome for the server, and a traceback for the log."""

import random
import re
import traceback
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any

from .._durations import seconds, to_wire
from .._errors import Reject, Retry, Snooze
from .._task_options import TaskLimits

type Release = dict[str, Any]
"""The members of an outcome that has no result. Most give the job back to the server."""
type Outcome = bytes | Release
"""A job that is done has the JSON of its result, which is empty if it has none."""

_REASON_MAX_BYTES = 255
_DETAIL_MAX_BYTES = 8_000
_UNKNOWN_TASK_DELAY = "10s"
_UNKNOWN_TASK_PATIENCE = timedelta(hours=1)
_DELAY_MAX_SECONDS = 30 * 86_400
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f-\x9f\u2028\u2029]")
_FRAME = re.compile(r'[ |]+File "')


class Misfit(Exception):
    """A job's arguments do not fit its task."""


class Surplus(Misfit):
    """A job has a member that its task does not take, and would fit without it."""


def returned() -> Release:
    """The handler has begun. The job comes again at once, and its delivery does not count."""
    return {"outcome": "return"}


def unstarted() -> Release:
    """Like `returned`, but no handler has begun, so the job can still expire."""
    return {"outcome": "unstarted"}


def put_off(reason: str, delay: float | str) -> Release:
    """No handler has begun. The job comes again after the delay, and its delivery does not count."""
    return unstarted() | {"reason": _beginning(reason, _REASON_MAX_BYTES), "delay": to_wire(delay)}


def done_without_result(cause: str) -> Release:
    return {"outcome": "done", "result_error": _beginning(cause, _REASON_MAX_BYTES)}


def failed(reason: str) -> Release:
    # The server lists a try among the job's failures only if it has a detail.
    return {"outcome": "retry", "reason": _beginning(reason, _REASON_MAX_BYTES), "detail": _shortened(reason)}


def rejected(reason: str) -> Release:
    return failed(reason) | {"outcome": "reject"}


def batch_failed(failed: int, total: int) -> Release:
    return rejected(f"{failed} of the {total} jobs of its batch {'has' if failed == 1 else 'have'} failed.")


def for_newer_code(reason: str, event: Any, is_surplus: bool = False) -> Release:
    """During a deployment, a newer worker may be able to run the job, so tries count only once it is overdue.

    An overdue job with a surplus member is rejected, because its `on_dead` can run without that member.
    """
    due = max(datetime.fromisoformat(event[member]) for member in ("time", "deliver_at") if member in event)
    if datetime.now(UTC) - due < _UNKNOWN_TASK_PATIENCE:
        return put_off(reason, _UNKNOWN_TASK_DELAY)
    return rejected(reason) if is_surplus else failed(reason) | {"min_delay": _UNKNOWN_TASK_DELAY}


def spent(last_reason: str | None) -> Release:
    """The job has had its last try, whose failure is already listed."""
    return {"outcome": "reject", "reason": last_reason or "The job has had all its tries."}


def of_exception(
    error: BaseException, traceback_text: str, retry_on: tuple[type[BaseException], ...] = (BaseException,)
) -> Release:
    cause = _decisive(error)
    if isinstance(cause, Snooze):
        return put_off("The task has snoozed.", cause.delay) | returned()
    is_final = isinstance(cause, Reject) or not _is_one_of(cause, (*retry_on, Retry, Snooze))
    release = (rejected if is_final else failed)(reason_of(cause))
    if isinstance(cause, Retry) and cause.delay is not None:
        release["delay"] = to_wire(cause.delay)
    return release | {"detail": _shortened(traceback_text)}


def under_limits(
    release: Release,
    event: Any,
    limits: TaskLimits,
    queue_limit: float,
    queue_options: Mapping[str, str],
    last_reason: str | None,
) -> Release:
    """Applies the task's own limit and back-off. They also hold for a time limit or a crash, which no handler sees."""
    count = event["delivery_count"]
    if limits.is_spent(event, queue_limit):
        # This delivery was only for on_dead, so the job keeps the reason of its last try.
        release = release | {"reason": spent(last_reason)["reason"]}
        return without_pause(release) | {"outcome": "reject"} if release["outcome"] == "retry" else release
    if release["outcome"] != "retry":
        return release
    if limits.has_on_dead:
        # The hook has not run. Even an earlier try is the last if somebody has just lowered the queue's limit.
        release = release | {"on_dead": True}
    if limits.counts_tries and count >= limits.last_try(queue_limit):
        return without_pause(release) | {"outcome": "reject"}
    if "delay" in release or "min_delay" in release:
        return release
    if limits.backoff is not None:
        longest = max(limits.backoff, seconds(queue_options["backoff_max"]))
        pause = min(limits.backoff * 2 ** min(count - 1, 64), longest) * random.uniform(1, 1.2)
        return release | {"delay": to_wire(min(pause, _DELAY_MAX_SECONDS))}
    return release if seconds(queue_options["backoff"]) else release | {"min_delay": "1s"}


def name_of(outcome: Outcome | None, is_last_delivery: bool) -> str:
    """Returns the word that the log has for the end of a try. None stands for a handler that was stopped."""
    if outcome is None:
        return "stopped"
    kind = "done" if isinstance(outcome, bytes) else outcome["outcome"]
    return {"done": "done", "reject": "dead", "retry": "dead" if is_last_delivery else "failed"}.get(kind, "put_off")


def without_pause(release: Release) -> Release:
    return {name: value for name, value in release.items() if name not in ("delay", "min_delay")}


def tracebacks(error: BaseException) -> tuple[str, str]:
    """Returns an error's traceback, and the same for the log.

    The log's has the control characters of messages escaped, because these may quote a job's arguments.
    """
    summary = traceback.TracebackException.from_exception(error)
    pending = [summary]
    while pending:
        one = pending.pop()
        if isinstance(notes := one.__notes__, list):
            one.__notes__ = [_escaped(str(note)) for note in notes]
        pending += filter(None, (one.__cause__, one.__context__, *(one.exceptions or ())))
    parts, escaped = list(summary.format()), []
    for part in parts:
        # A part is a frame, a message, or one of Python's own sentences between empty lines.
        lines = part.split("\n") if _FRAME.match(part) or part.startswith("\n") else [part.removesuffix("\n"), ""]
        escaped.append("\n".join(map(_escaped, lines)))
    return "".join(parts), "".join(escaped).removesuffix("\n")


def _is_one_of(error: BaseException, kinds: tuple[type[BaseException], ...]) -> bool:
    """A TaskGroup's error counts if all its members do."""
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else None
    return isinstance(error, kinds) or (members is not None and all(_is_one_of(one, kinds) for one in members))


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


def reason_of(error: BaseException) -> str:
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
