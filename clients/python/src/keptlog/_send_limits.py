# SPDX-License-Identifier: Apache-2.0
"""The header in which one send has its own tries, back-off and time limit. docs/reference/workers.md describes it."""

import functools
import json
import math
from collections.abc import Mapping
from typing import Any

from ._durations import seconds

HEADER = "keptlog-limits"

_TIME_LIMIT_MAX_MS = 2**53 - 1
_RANGES = {
    "max_deliveries": range(1, 2**31),
    "backoff_ms": range(30 * 86_400_000 + 1),
    "time_limit_ms": range(1, _TIME_LIMIT_MAX_MS + 1),
}


def to_headers(options: Mapping[str, Any]) -> dict[str, str]:
    """Raises ValueError for an option that is out of range."""
    members = {}
    if (tries := options.get("max_deliveries")) is not None:
        members["max_deliveries"] = tries
        if not _is_valid("max_deliveries", tries):
            raise ValueError(f"The option max_deliveries must be a whole number of at least 1, but it is {tries!r}.")
    if (backoff := options.get("backoff")) is not None:
        members["backoff_ms"] = _milliseconds(backoff)
        if not _is_valid("backoff_ms", members["backoff_ms"]):
            raise ValueError(f"The option backoff can be at most 30 days, but it is {backoff!r}.")
    if (time_limit := options.get("time_limit")) is not None:
        members["time_limit_ms"] = min(_milliseconds(time_limit), _TIME_LIMIT_MAX_MS)
        if not members["time_limit_ms"]:
            raise ValueError("The option time_limit must be longer than 0.")
    return {HEADER: json.dumps(members, separators=(",", ":"))} if members else {}


def from_headers(headers: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the fields of `TaskLimits` that the job replaces. Raises TypeError if its header is invalid."""
    return _parsed(str(headers[HEADER])) if HEADER in headers else {}


@functools.lru_cache(256)
def _parsed(text: str) -> Mapping[str, Any]:
    try:
        members = json.loads(text)
    except ValueError, RecursionError:
        members = None
    if not isinstance(members, dict):
        raise TypeError(f"The job's header {HEADER} is not a JSON object.")
    known = {name: value for name, value in members.items() if name in _RANGES}
    for name, value in known.items():
        if not _is_valid(name, value):
            allowed = f"a whole number from {_RANGES[name][0]} to {_RANGES[name][-1]}"
            raise TypeError(f"In the job's header {HEADER}, {name} must be {allowed}.")
    return {name.removesuffix("_ms"): value / 1000 if name.endswith("_ms") else value for name, value in known.items()}


def _is_valid(member: str, value: object) -> bool:
    return type(value) is int and value in _RANGES[member]


def _milliseconds(duration: Any) -> int:
    # The inner rounding keeps a float such as 1100.0000000000002 from becoming 1101.
    return math.ceil(round(seconds(duration) * 1000, 6))
