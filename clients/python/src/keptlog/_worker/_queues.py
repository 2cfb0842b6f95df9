# SPDX-License-Identifier: Apache-2.0
"""What a worker knows of its queues."""

import contextlib
import dataclasses
import itertools
import os
import socket
import threading
from collections.abc import Iterator, Mapping, Sequence
from typing import Any
from urllib.parse import quote

from .._http import Reply, Request
from .._remote import RemoteQueue
from .._schedules import Schedule
from .._transport import REQUEST_SECONDS, product

_worker_numbers = itertools.count(1)
_in_use: list["WorkerQueue"] = []
_in_use_lock = threading.Lock()


@dataclasses.dataclass(frozen=True, eq=False)
class WorkerQueue:
    remote: RemoteQueue
    options: Mapping[str, str]
    schedules: Mapping[str, Schedule]
    tasks: Mapping[str, Any]
    """The tasks by name. A consumer reads only their `time_limit`, which is all that a supervisor has of them."""
    number: int = 0
    """The queue's place among those of the worker."""
    headers: Mapping[str, str] = dataclasses.field(default_factory=dict)

    def post(self, path: str, body: bytes = b"", timeout: float = REQUEST_SECONDS) -> Reply:
        request = Request("POST", self.remote.layout(timeout).group_path + path, body, self.headers)
        return self.remote.transport.request(request, timeout)


def for_new_worker(queues: Sequence[WorkerQueue]) -> list[WorkerQueue]:
    """Numbers the queues, and gives them the User-Agent by which the server tells workers apart."""
    name = f"{product()} ({quote(socket.gethostname())}; pid {os.getpid()}; worker {next(_worker_numbers)})"
    headers = {"Content-Type": "application/json", "User-Agent": name}
    return [dataclasses.replace(queue, number=number, headers=headers) for number, queue in enumerate(queues)]


@contextlib.contextmanager
def working_on(queues: Sequence[WorkerQueue]) -> Iterator[None]:
    """Refuses two objects for one queue in this process, because each would put off the jobs of the other."""
    if not queues:
        raise ValueError("A worker needs at least one queue.")
    with _in_use_lock:
        for index, queue in enumerate(queues):
            rivals = [*queues[:index], *(other for other in _in_use if other.tasks.keys() != queue.tasks.keys())]
            if any(other.remote.address == queue.remote.address for other in rivals):
                raise ValueError(
                    f"This process would work on the queue {queue.remote.name} twice. "
                    "Create one Queue of that name, and import it wherever you declare its tasks."
                )
        _in_use.extend(queues)
    try:
        yield
    finally:
        with _in_use_lock:
            for queue in queues:
                _in_use.remove(queue)
