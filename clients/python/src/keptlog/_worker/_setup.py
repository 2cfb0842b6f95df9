# SPDX-License-Identifier: Apache-2.0
"""Brings a queue's options and schedules on the server in line with the code, when a worker starts."""

import json
import threading
import time
from collections.abc import Sequence

from .._errors import RequestFailed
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
        log.info("Changed the queue %s: %s.", remote.name, text)
        remote.forget()
