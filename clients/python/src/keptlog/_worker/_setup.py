# SPDX-License-Identifier: Apache-2.0
"""Declares a queue's options, tasks and schedules. The server compares them with its own, and says what it has done."""

import json
import logging
import threading
from collections.abc import Sequence
from typing import Literal

from .._durations import seconds
from .._errors import KeptlogError, RequestFailed
from .._http import Request
from .._transport import Backoff, log
from .._wire import Declared
from ._queues import WorkerQueue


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
                stop.wait(backoff.after(error))


def set_up(queue: WorkerQueue, mode: Literal["start", "once"] = "start") -> None:
    """Creates a missing queue, and declares it. The mode "once" leaves the schedules alone, and drops nothing."""
    queue.remote.forget()
    _declare(queue, mode, {})
    # A queue with tasks of its own may never get the jobs of others, so its worker starts, and puts such a job off.
    for task_name in () if queue.tasks else queue.other_tasks:
        if conflict := queue.hook_conflict(task_name, int(queue.server.options["max_deliveries"])):
            raise KeptlogError(f"{conflict} Raise that limit.")


def keep_declaring(queue: WorkerQueue, user_agent: str, stop: threading.Event) -> None:
    """Repeats the declaration until `stop` is set, because the server drops what no live worker declares."""
    while not stop.is_set():
        try:
            _declare(queue, "repeat", {"User-Agent": user_agent})
        except RequestFailed as error:
            # The worker's claims report an outage, refused credentials and a deleted queue.
            if not error.transient and error.status not in (401, 403, 404):
                queue.remote.transport.warn(f"The queue {queue.remote.name} could not be declared again. {error}")
        stop.wait(queue.server.repeat_after)


def _declare(queue: WorkerQueue, mode: str, headers: dict[str, str]) -> None:
    limits = {name: task._limits for name, task in queue.tasks.items()}
    tasks = {name: {"max_deliveries": one.max_deliveries, "on_dead": one.has_on_dead} for name, one in limits.items()}
    schedules = {} if mode == "once" else {name: one.settings() for name, one in queue.schedules.items()}
    body = json.dumps({"mode": mode, "options": queue.options, "tasks": tasks, "schedules": schedules}).encode()
    path = f"{queue.remote.layout().group_path}/declare"
    request = Request("POST", path, body, {"Content-Type": "application/json", **headers})
    reply: Declared = queue.remote.transport.request(request).json()
    for change in reply["changes"]:
        log.log(logging.INFO if change["to"] == "running" else logging.WARNING, "%s", change["text"])
    for warning in reply["warnings"]:
        log.warning("%s", warning)
    server = queue.server
    server.options, server.task_defaults = reply["options"], reply["task_defaults"]
    server.repeat_after = seconds(reply["repeat_after"])
