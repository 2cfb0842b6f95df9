# SPDX-License-Identifier: Apache-2.0
"""Times as texts. A text that is read may have a zone, as in 2026-10-24T09:00:00+02:00[Europe/Vienna] (RFC 9557)."""

import datetime
import re
import zoneinfo
from typing import Any

ZONED = re.compile(r"(\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-][\d:]+))\[([A-Za-z][\w+/-]*)\]", re.ASCII)
_UTC = ("UTC", "Etc/UTC")


def to_text(value: datetime.date | datetime.time) -> str:
    """Returns the text without the zone. It ends in Z for UTC, which is all that some readers accept."""
    text = value.isoformat()
    return text[:-6] + "Z" if text.endswith("+00:00") else text


def zone_name(value: object) -> str | None:
    """Returns the name of a datetime's ZoneInfo, unless that is UTC."""
    zone = value.tzinfo if isinstance(value, datetime.datetime) else None
    return zone.key if isinstance(zone, zoneinfo.ZoneInfo) and zone.key not in _UTC else None


def changing_zone(value: datetime.datetime | datetime.time) -> object:
    """Returns the name of the zone, or the zone if it has none. It returns None if the offset says everything."""
    zone = value.tzinfo
    return None if zone is None or zone.utcoffset(None) is not None else getattr(zone, "key", None) or zone


def parse(kind: Any, text: str) -> Any:
    if issubclass(kind, datetime.datetime) and (zoned := ZONED.fullmatch(text)):
        return in_zone(kind.fromisoformat(zoned[1]), zoned[2])
    return kind.fromisoformat(text)


def in_zone(value: datetime.datetime, name: str) -> datetime.datetime:
    """Keeps the instant. It keeps the wall time too, even one that the clocks skip, unless the zone's rules differ."""
    try:
        zone = zoneinfo.ZoneInfo(name)
    except zoneinfo.ZoneInfoNotFoundError, OSError:
        raise ValueError(f"this machine does not know the time zone {name}. Install tzdata") from None
    for fold in (0, 1):
        if (local := value.replace(tzinfo=zone, fold=fold)).utcoffset() == value.utcoffset():
            return local
    return value.astimezone(zone)
