# SPDX-License-Identifier: Apache-2.0
"""Durations as people write them."""

import math
import re
from datetime import timedelta

type Duration = str | float | timedelta
"""A text such as "2s" or "1h 30min", a number of seconds, or a timedelta."""

_UNITS = {
    name: length
    for names, length in {
        "ms millisecond milliseconds": 0.001,
        "s sec secs second seconds": 1,
        "m min mins minute minutes": 60,
        "h hr hrs hour hours": 3_600,
        "d day days": 86_400,
        "w week weeks": 604_800,
    }.items()
    for name in names.split()
}
_PART = re.compile(r"\s*(\d+(?:\.\d+)?)\s*([a-z]+)\s*")


def delay_seconds(delay: Duration) -> float:
    """A delay is often the difference to a time, which may just have passed. So a negative one counts as none."""
    length = delay.total_seconds() if isinstance(delay, timedelta) else delay
    return 0 if not isinstance(length, str) and -math.inf < length < 0 else seconds(delay)


def seconds(duration: Duration) -> float:
    if isinstance(duration, timedelta):
        length = duration.total_seconds()
    elif isinstance(duration, str):
        parts = _PART.findall(duration)
        if not parts or _PART.sub("", duration) or any(unit not in _UNITS for _, unit in parts):
            raise ValueError(f"{duration!r} is not a duration. Write it with a unit: ms, s, m, h, d or w.")
        length = sum(float(number) * _UNITS[unit] for number, unit in parts)
    else:
        length = duration
    if not 0 <= length < math.inf:
        raise ValueError(f"A duration must be finite and not negative, but it is {duration!r}.")
    return length


def to_wire(duration: Duration) -> str:
    """Returns the one text that all spellings of this duration have, in the server's syntax."""
    milliseconds = round(seconds(duration) * 1000)
    return f"{milliseconds}ms" if milliseconds % 1000 else f"{milliseconds // 1000}s"
