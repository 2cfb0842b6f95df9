# SPDX-License-Identifier: Apache-2.0
"""The queues of this process. A job may be sent to any queue of its task's stream."""

import gc
import threading
import weakref
from typing import Any, Protocol

from ._client import Client
from ._remote import RemoteQueue


class KnownQueue(Protocol):
    """What this module and the outboxes need from a `Queue`."""

    name: str
    _options: dict[str, str]
    _tasks: dict[str, Any]

    @property
    def _outbox(self) -> object: ...

    def _stream_name(self) -> str: ...

    def _remote(self) -> RemoteQueue: ...


redirect: tuple[Client, str] | None = None
"""The client and the stream that all queues use during a test."""

_queues: weakref.WeakKeyDictionary[KnownQueue, None] = weakref.WeakKeyDictionary()
"""Those that have tasks, oldest first."""
_all: weakref.WeakKeyDictionary[KnownQueue, None] = weakref.WeakKeyDictionary()
_lock = threading.Lock()


def created(queue: KnownQueue) -> None:
    with _lock:
        _all[queue] = None


def all_queues() -> list[KnownQueue]:
    with _lock:
        return list(_all)


def register(queue: KnownQueue) -> None:
    with _lock:
        _queues[queue] = None


def other_tasks(queue: KnownQueue) -> tuple[dict[str, Any], dict[str, str]]:
    """Returns the tasks of the stream's other queues by name, and a sentence for each name that several have.

    An ambiguous name is an error for a queue without tasks, whose jobs can only be those of others. Any other queue
    may never get such a job, so its worker starts.
    """
    tasks, ambiguities = _search(queue)
    if ambiguities and not queue._tasks:
        # A queue that an earlier test has dropped lives on in the cycle with its tasks.
        del tasks
        gc.collect()
        tasks, ambiguities = _search(queue)
        if ambiguities:
            raise ValueError(f"{min(ambiguities.values())} Rename one, or give {queue.name} a task of its own.")
    return tasks, ambiguities


def find_task(queue: KnownQueue, name: str) -> Any:
    """Returns the task from the newest other object for this queue, else from the stream's other queues, else None."""
    with _lock:
        twins = [one for one in _queues if one.name == queue.name and one._stream_name() == queue._stream_name()]
    return next((one._tasks[name] for one in reversed(twins) if name in one._tasks), _search(queue)[0].get(name))


def _search(queue: KnownQueue) -> tuple[dict[str, Any], dict[str, str]]:
    with _lock:
        others = [one for one in _queues if one.name != queue.name and one._stream_name() == queue._stream_name()]
    # A module that is imported twice has two objects for its queue, of which the later one counts.
    found: dict[str, dict[str, Any]] = {}
    for other in others:
        for name, task in other._tasks.copy().items():
            if name not in queue._tasks:
                found.setdefault(name, {})[other.name] = task
    tasks = {name: task for name, owners in found.items() if len(owners) == 1 for task in owners.values()}
    sentence = "The task {!r} is ambiguous in the queue {}, because the queues {} have one of that name."
    ambiguous = {name: " and ".join(owners) for name, owners in found.items() if len(owners) > 1}
    return tasks, {name: sentence.format(name, queue.name, owners) for name, owners in ambiguous.items()}
