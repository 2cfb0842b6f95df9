# SPDX-License-Identifier: Apache-2.0
"""The options of queues and of sends."""

import re
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Literal, TypedDict

from ._durations import Duration, seconds, to_wire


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


def check_names(options: Mapping[str, object], kind: type) -> None:
    for name in options:
        if name not in kind.__annotations__:
            raise TypeError(f"There is no option {name!r}. The options are {', '.join(kind.__annotations__)}.")


def option_text(name: str, value: Any) -> str:
    """Returns the value of a queue's option as the server takes it."""
    if QueueOptions.__annotations__[name] == Duration:
        return to_wire(value)
    return str(value).lower() if isinstance(value, bool) else str(value)


def same_value(one: str, other: str) -> bool:
    """Compares the texts of an option, which may spell a duration or a rate differently."""
    return one == other or _meaning(one) == _meaning(other)


def _meaning(text: str) -> object:
    count, slash, span = text.partition("/")
    try:
        if slash:
            return float(count), seconds(re.sub(r"^\s*(?=[a-z])", "1", span))
        return seconds(text)
    except ValueError:
        return text
