# SPDX-License-Identifier: Apache-2.0
"""A queue's schedules on the server."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, NamedTuple
from urllib.parse import quote

from . import _json
from ._durations import Duration, to_wire
from ._errors import RequestFailed
from ._options import SendOptions, event_members
from ._remote import RemoteQueue
from ._signature import Payload
from ._steps import Steps

NAME_TAKEN = "schedule_name_taken"
_OPTIONS = ("key", "headers", "expires", "max_deliveries", "backoff", "time_limit")


class Schedule(NamedTuple):
    """The members have the names that they have on the server."""

    task: str
    cron: str | None
    every: str | None
    zone: str
    key: str | None
    payload: str
    headers: Mapping[str, str]
    expires: str | None
    unique: bool

    def settings(self) -> dict[str, Any]:
        settings = {member: value for member, value in self._asdict().items() if value not in (None, False, {})}
        if self.every is not None and self.zone == "UTC":
            del settings["zone"]
        return settings


@dataclass(frozen=True)
class ScheduleStatus:
    """A schedule as the server has it."""

    name: str
    task: str | None
    cron: str | None
    every: str | None
    zone: str
    key: str | None
    arguments: Any
    """The arguments as plain JSON."""
    headers: Mapping[str, str]
    expires: str | None
    unique: bool
    paused: bool
    declared_by: Literal["runtime", "code", "file"] | None
    """It is "runtime" after `Task.set_schedule`, and "code" after `Task.schedule`."""
    next: tuple[datetime, ...]
    """The next five times, or none during a pause."""
    problem: str | None
    """Why the schedule cannot send."""


def schedule_of(
    name: str,
    task: str,
    cron: str | None,
    every: Duration | None,
    zone: str,
    payload: Payload,
    unique: bool,
    options: SendOptions,
) -> Schedule:
    if (cron is None) == (every is None):
        raise ValueError(f"The schedule {name!r} needs either cron or every.")
    if unusable := [option for option, value in options.items() if option not in _OPTIONS and value is not None]:
        raise ValueError(
            f"The schedule {name!r} cannot use the option {', '.join(unusable)}. "
            f"Both schedule and set_schedule take only queue, {', '.join(_OPTIONS)} from with_options."
        )
    if not isinstance(unique, bool):
        raise TypeError("A schedule gives its own name to its jobs, so unique must be True or False.")
    members = event_members(task, options)
    interval = None if every is None else to_wire(every)
    key, headers, expires = members.get("key"), members.get("headers", {}), members.get("expires")
    return Schedule(task, cron, interval, zone, key, payload.data.decode(), headers | payload.headers, expires, unique)


def set_schedule(remote: RemoteQueue, name: str, schedule: Schedule) -> Steps[None]:
    yield from remote.of_topic("PUT", _path_of(name), schedule.settings() | {"declared_by": "runtime"})


def delete_schedule(remote: RemoteQueue, name: str, task: str) -> Steps[bool]:
    try:
        yield from remote.of_topic("DELETE", f"{_path_of(name)}?declared_by=runtime&task={quote(task, safe='')}")
    except RequestFailed as error:
        if error.status != 404 or error.code == "http_error":
            raise
        return False
    return True


def list_schedules(remote: RemoteQueue) -> Steps[list[ScheduleStatus]]:
    return list(map(_status_of, (yield from remote.of_topic("GET", "/schedules"))))


def _path_of(name: str) -> str:
    return f"/schedules/{quote(name, safe='')}"


def _status_of(schedule: Any) -> ScheduleStatus:
    try:
        arguments = _json.parse(schedule["payload"])
    except ValueError:  # A schedule from a file or a command can have any text.
        arguments = None
    texts = ("name", "task", "cron", "every", "zone", "key", "expires", "declared_by", "problem")
    headers = schedule.get("headers") or {}
    return ScheduleStatus(
        arguments=arguments,
        headers={name: text for name, text in headers.items() if not name.startswith("keptlog-")},
        unique=schedule.get("unique", False),
        paused=schedule["paused"],
        next=tuple(map(datetime.fromisoformat, schedule["next"])),
        **{member: schedule.get(member) for member in texts},
    )
