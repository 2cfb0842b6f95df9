# SPDX-License-Identifier: Apache-2.0
"""Brings a queue's options and schedules on the server in line with the code, when a worker starts."""

import json
import logging
import threading
from collections.abc import Sequence

from .._errors import KeptlogError, RequestFailed
from .._http import Request
from .._options import same_value
from .._schedules import declare_schedules
from .._transport import Backoff, log
from ._queues import WorkerQueue

_LIMITS = {"max_deliveries", "rate_limit", "max_in_flight", "rate_limit_per_key", "max_in_flight_per_key"}
_NO_LIMIT = {"", "0", "none", "off", "unlimited"}


def set_up_all(queues: Sequence[WorkerQueue], stop: threading.Event) -> None:
    """Waits for a server that is away, until `stop` is set."""
    backoff = Backoff()
    for queue in queues:
        while not stop.is_set():
            try:
                set_up(queue)
                check_task_limits(queue)
                break
            except RequestFailed as error:
                if not error.transient:
                    raise
                queue.remote.transport.warn(f"Trying again. {error}")
                stop.wait(backoff.after(error))


def set_up(queue: WorkerQueue) -> None:
    remote = queue.remote
    remote.forget()
    set_options(queue)
    present = remote.layout().options
    for name in sorted(_LIMITS - queue.options.keys()):
        if present.get(name, "") not in _NO_LIMIT:
            # Each new queue has a max_deliveries, whereas the other limits are somebody's intervention.
            level = logging.INFO if name == "max_deliveries" else logging.WARNING
            log.log(level, "The queue %s has %s=%s, which the code does not name.", remote.name, name, present[name])
    if present["max_deliveries"] == "0" and not all(task._limits.max_deliveries for task in queue.tasks.values()):
        log.warning("The queue %s has no max_deliveries, so a job that always fails is retried for ever.", remote.name)
    declare_schedules(remote, queue.schedules)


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
            raise remote.lacks(f"the limit {', '.join(lacking)}", error) from None
        log.warning("This user may not change the queue %s as the code says: %s.", remote.name, text)
    else:
        log.warning("Changed the queue %s as the code says: %s.", remote.name, text)
        remote.forget()


def check_task_limits(queue: WorkerQueue) -> None:
    """Refuses a task whose jobs the server would make dead letters before the worker has given them up."""
    name, allowed = queue.remote.name, int(queue.remote.layout().options["max_deliveries"])
    for task_name, task in queue.tasks.items():
        limits = task._limits
        needed = (limits.max_deliveries or 1) + limits.has_on_dead
        if 0 < allowed < needed:
            purpose = ", of which the last is for its on_dead" if limits.has_on_dead else ""
            raise KeptlogError(
                f"The task {task_name!r} needs {needed} deliveries{purpose}, but the queue {name} has "
                f"max_deliveries={allowed}. Raise the queue's limit, or lower the task's."
            )
    # A queue with tasks of its own may never get the jobs of others, so its worker starts, and puts such a job off.
    for task_name in () if queue.tasks else queue.other_tasks:
        if conflict := queue.hook_conflict(task_name, allowed):
            raise KeptlogError(f"{conflict} Raise that limit.")
