# SPDX-License-Identifier: Apache-2.0
"""Brings a queue's options and schedules on the server in line with the code, when a worker starts."""

import json
import threading
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from .._errors import RequestFailed
from .._http import Request
from .._options import same_value
from .._remote import RemoteQueue
from .._task import Schedule
from .._transport import Backoff, log

if TYPE_CHECKING:
    from .._queue import Queue


def set_up_all(queues: Sequence["Queue"], stop: threading.Event) -> None:
    """Waits for a server that is away, until `stop` is set."""
    names = [queue.name for queue in queues]
    if not names or len(set(map(id, queues))) < len(queues):
        raise ValueError(f"A worker needs at least one queue, and each only once, but it has {names}.")
    backoff = Backoff()
    for queue in queues:
        while not stop.is_set():
            try:
                set_up(queue)
                break
            except RequestFailed as error:
                if not error.transient:
                    raise
                queue._remote().transport.warn(f"Trying again. {error}")
                time.sleep(backoff.after(error))


def set_up(queue: "Queue") -> None:
    remote = queue._remote()
    remote.forget()
    set_options(queue)
    if remote.layout().options["max_deliveries"] == "0":
        log.warning("The queue %s has no max_deliveries, so a job that always fails is retried for ever.", queue.name)
    try:
        _set_schedules(remote, queue._schedules)
    except RequestFailed as error:
        if error.status != 403:
            raise
        if queue._schedules:
            log.warning("This user may not set the schedules of the queue %s. %s", queue.name, error)


def set_options(queue: "Queue") -> None:
    remote = queue._remote()
    layout = remote.layout()
    present = layout.options
    changes = {name: value for name, value in queue._options.items() if not same_value(value, present.get(name, ""))}
    if not changes:
        return
    text = ", ".join(f"{name} from {present.get(name) or 'none'} to {value}" for name, value in changes.items())
    try:
        remote.transport.request(Request("PUT", layout.group_path, json.dumps({"options": changes}).encode()))
    except RequestFailed as error:
        if error.status != 403:
            raise
        log.warning("This user may not change the queue %s as the code says: %s.", queue.name, text)
    else:
        log.info("Changed the queue %s: %s.", queue.name, text)
        remote.forget()


def _set_schedules(remote: RemoteQueue, schedules: dict[str, Schedule]) -> None:
    path = f"{remote.layout().topic_path}/schedules"
    present = {schedule["name"]: schedule for schedule in remote.transport.request(Request("GET", path)).json()}
    for name, schedule in schedules.items():
        old = present.pop(name, None)
        # Setting a schedule again also takes it over from a user who may no longer send.
        if old is None or old.get("problem") or not _is_same(schedule, old):
            settings = {member: value for member, value in schedule._asdict().items() if value is not None}
            if schedule.every is not None and schedule.zone == "UTC":
                del settings["zone"]
            body = json.dumps(settings | {"paused": bool(old and old["paused"])}).encode()
            remote.transport.request(Request("PUT", f"{path}/{quote(name, safe='')}", body))
            log.info("Set the schedule %r of the queue %s.", name, remote.name)
    for name, old in present.items():
        if old.get("task"):
            message = "The queue %s has the schedule %r, which the code does not declare. It runs until you delete it."
            log.warning(message, remote.name, name)


def _is_same(schedule: Schedule, old: Any) -> bool:
    return same_value(schedule.every or "", old["every"] or "") and all(
        value == old.get(member) for member, value in schedule._asdict().items() if member != "every"
    )
