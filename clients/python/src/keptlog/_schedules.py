# SPDX-License-Identifier: Apache-2.0
"""A queue's schedules on the server."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, NamedTuple
from urllib.parse import quote

from ._durations import Duration, to_wire
from ._errors import RequestFailed
from ._http import Request
from ._options import SendOptions, event_members, same_value
from ._remote import RemoteQueue
from ._steps import Steps
from ._transport import log

NAME_TAKEN = "schedule_name_taken"
_OPTIONS = ("key", "headers", "expires")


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

    def settings(self, declared_by: str) -> dict[str, Any]:
        settings = {member: value for member, value in self._asdict().items() if value not in (None, False, {})}
        if self.every is not None and self.zone == "UTC":
            del settings["zone"]
        return settings | {"declared_by": declared_by}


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
    payload: bytes,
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
    return Schedule(task, cron, interval, zone, key, payload.decode(), headers, expires, unique)


def set_schedule(remote: RemoteQueue, name: str, schedule: Schedule) -> Steps[None]:
    yield from remote.of_topic("PUT", _path_of(name), schedule.settings("runtime"))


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


def declare_schedules(remote: RemoteQueue, declared: Mapping[str, Schedule]) -> None:
    """Brings the schedules on the server in line with the code, and leaves alone those that were set at run time."""
    path = f"{remote.layout().topic_path}/schedules?declared_by=code,file,none"
    try:
        present = {schedule["name"]: schedule for schedule in remote.transport.request(Request("GET", path)).json()}
    except RequestFailed as error:
        # Such a user may not claim jobs either, and the first claim names the missing permission.
        if error.status == 403 and not declared:
            return
        raise
    for name, schedule in declared.items():
        _set_schedule(remote, name, schedule, present.get(name))

    tasks = {schedule.task for schedule in declared.values()}
    running = []
    for name, old in present.items():
        # If the code has no schedule for the task, this may be an old worker that does not know the new schedule.
        is_leftover = name not in declared and old.get("declared_by") == "code" and not old["paused"]
        if is_leftover and not (old["task"] in tasks and _drop_schedule(remote, name)):
            running.append(name)
    if running:
        log.warning(
            "The queue %s has schedules that the code does not declare: %s. They run until you delete them.",
            remote.name,
            ", ".join(running),
        )


def _set_schedule(remote: RemoteQueue, name: str, schedule: Schedule, old: Any) -> None:
    # Setting a schedule again also takes it over from a user who may no longer send.
    runs_as_declared = old is not None and _is_same(schedule, old) and not (old.get("problem") or old.get("dropped"))
    if runs_as_declared and old.get("declared_by") == "code":
        return
    body = json.dumps(schedule.settings("code")).encode()
    try:
        remote.transport.request(Request("PUT", _schedule_path(remote, name), body))
    except RequestFailed as error:
        if error.code == NAME_TAKEN:
            log.warning(
                "The schedule %r that the code declares for the queue %s is not set. %s", name, remote.name, error
            )
            return
        if error.status != 403:
            raise
        if old is None:
            raise remote.lacks(f"the schedule {name!r}", error) from None
        if not runs_as_declared:
            message = "The schedule %r of the queue %s does not run as the code says, and this user may not set it."
            log.warning(message, name, remote.name)
    else:
        log.info("Set the schedule %r of the queue %s.", name, remote.name)


def _drop_schedule(remote: RemoteQueue, name: str) -> bool:
    """Pauses a schedule until it is declared again. Returns False if the user may not do that."""
    try:
        remote.transport.request(Request("POST", f"{_schedule_path(remote, name)}/pause", b'{"dropped_by": "code"}'))
    except RequestFailed as error:
        if error.status not in (403, 404) or error.transient:
            raise
        return error.status == 404  # Somebody has just deleted the schedule.
    log.warning("Paused the schedule %r of the queue %s, because the code declares another instead.", name, remote.name)
    return True


def _schedule_path(remote: RemoteQueue, name: str) -> str:
    return remote.layout().topic_path + _path_of(name)


def _path_of(name: str) -> str:
    return f"/schedules/{quote(name, safe='')}"


def _is_same(schedule: Schedule, old: Any) -> bool:
    return all(
        same_value(value or "", old.get(member) or "")
        if member in ("every", "expires")
        else (value or None) == (old.get(member) or None)
        for member, value in schedule._asdict().items()
    )


def _status_of(schedule: Any) -> ScheduleStatus:
    try:
        arguments = json.loads(schedule["payload"])
    except ValueError:  # A schedule from a file or a command can have any text.
        arguments = None
    texts = ("name", "task", "cron", "every", "zone", "key", "expires", "declared_by", "problem")
    return ScheduleStatus(
        arguments=arguments,
        headers=schedule.get("headers") or {},
        unique=schedule.get("unique", False),
        paused=schedule["paused"],
        next=tuple(map(datetime.fromisoformat, schedule["next"])),
        **{member: schedule.get(member) for member in texts},
    )
