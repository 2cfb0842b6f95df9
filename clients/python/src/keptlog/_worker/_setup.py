# SPDX-License-Identifier: Apache-2.0
"""Brings a queue's options and schedules on the server in line with the code, when a worker starts."""

import json
import threading
import time
from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import quote

from .._errors import RequestFailed
from .._http import Request
from .._options import same_value
from .._remote import RemoteQueue
from .._transport import Backoff, log
from ._queues import Schedule, WorkerQueue

_LIMITS = {"max_deliveries", "rate_limit", "max_in_flight", "rate_limit_per_key", "max_in_flight_per_key"}
_NO_LIMIT = {"", "0", "none", "off", "unlimited"}


def set_up_all(queues: Sequence[WorkerQueue], stop: threading.Event) -> None:
    """Waits for a server that is away, until `stop` is set."""
    backoff = Backoff()
    for queue in queues:
        while not stop.is_set():
            try:
                set_up(queue)
                break
            except RequestFailed as error:
                if not error.transient:
                    raise
                queue.remote.transport.warn(f"Trying again. {error}")
                time.sleep(backoff.after(error))


def set_up(queue: WorkerQueue) -> None:
    remote = queue.remote
    remote.forget()
    set_options(queue)
    if remote.layout().options["max_deliveries"] == "0":
        log.warning("The queue %s has no max_deliveries, so a job that always fails is retried for ever.", remote.name)
    _set_schedules(remote, queue.schedules)


def set_options(queue: WorkerQueue) -> None:
    remote = queue.remote
    layout = remote.layout()
    present = layout.options
    changes = {name: value for name, value in queue.options.items() if not same_value(value, present.get(name, ""))}
    if not changes:
        return
    text = ", ".join(f"{name} from {present.get(name) or 'none'} to {value}" for name, value in changes.items())
    try:
        remote.transport.request(Request("PUT", layout.group_path, json.dumps({"options": changes}).encode()))
    except RequestFailed as error:
        if error.status != 403:
            raise
        wanted = [name for name in changes if name in _LIMITS and changes[name].strip().lower() not in _NO_LIMIT]
        if lacking := [name for name in wanted if present.get(name, "") in _NO_LIMIT]:
            raise _lacks(remote, f"the limit {', '.join(lacking)}", error) from None
        log.warning("This user may not change the queue %s as the code says: %s.", remote.name, text)
    else:
        log.info("Changed the queue %s: %s.", remote.name, text)
        remote.forget()


def _set_schedules(remote: RemoteQueue, declared: Mapping[str, Schedule]) -> None:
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
            raise _lacks(remote, f"the schedule {name!r}", error) from None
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


def _lacks(remote: RemoteQueue, what: str, refusal: RequestFailed) -> RequestFailed:
    return RequestFailed(
        f"The queue {remote.name} lacks {what}, which the code declares and this user may not set. "
        f"Declare it in a definitions file, or give the user the permission. {refusal}",
        refusal.status,
        refusal.code,
    )


def _is_same(schedule: Schedule, old: Any) -> bool:
    return same_value(schedule.every or "", old["every"] or "") and all(
        value == old.get(member) for member, value in schedule._asdict().items() if member != "every"
    )
