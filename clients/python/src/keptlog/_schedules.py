# SPDX-License-Identifier: Apache-2.0
"""A queue's schedules on the server."""

import json
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import quote

from ._errors import RequestFailed
from ._http import Request
from ._options import same_value
from ._remote import RemoteQueue
from ._transport import log


class Schedule(NamedTuple):
    """The members have the names that they have on the server."""

    task: str
    cron: str | None
    every: str | None
    zone: str
    key: str | None
    payload: str


def declare_schedules(remote: RemoteQueue, declared: Mapping[str, Schedule]) -> None:
    path = f"{remote.layout().topic_path}/schedules"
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
    settings = {member: value for member, value in schedule._asdict().items() if value is not None}
    if schedule.every is not None and schedule.zone == "UTC":
        del settings["zone"]
    body = json.dumps(settings | {"declared_by": "code"}).encode()
    try:
        remote.transport.request(Request("PUT", _schedule_path(remote, name), body))
    except RequestFailed as error:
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
    return f"{remote.layout().topic_path}/schedules/{quote(name, safe='')}"


def _is_same(schedule: Schedule, old: Any) -> bool:
    return same_value(schedule.every or "", old["every"] or "") and all(
        value == old.get(member) for member, value in schedule._asdict().items() if member != "every"
    )
