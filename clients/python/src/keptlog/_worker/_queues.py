# SPDX-License-Identifier: Apache-2.0
"""What a worker knows of its queues."""

import contextlib
import dataclasses
import threading
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from .. import _send_limits
from .._remote import RemoteQueue
from .._schedules import Schedule
from .._task_options import TaskLimits
from .._wire import WireEvent

type Wrapper = Callable[[Callable[..., Any]], Callable[..., Any]]

_UNKNOWN_TASK = TaskLimits()
_in_use: list[WorkerQueue] = []
_in_use_lock = threading.Lock()


@dataclasses.dataclass
class ServerView:
    """What the server has answered about a queue. All processes of the worker command share it."""

    options: Mapping[str, str] = dataclasses.field(default_factory=dict)
    task_defaults: Mapping[str, str] = dataclasses.field(default_factory=dict)
    """What the queue does not enforce, so that the worker must."""
    repeat_after: float = 15
    has_accepted_work: bool = False
    """Whether a call for jobs has succeeded. From then on, a refusal no longer counts as one at the start."""


@dataclasses.dataclass(frozen=True, eq=False)
class WorkerQueue:
    remote: RemoteQueue
    options: Mapping[str, str]
    schedules: Mapping[str, Schedule]
    tasks: Mapping[str, Any]
    """The queue's tasks by name. A consumer reads only their `_limits`, which is all that a supervisor has of them."""
    other_tasks: Mapping[str, Any]
    """The tasks of the program's other queues, whose jobs may be sent to this one."""
    ambiguities: Mapping[str, str] = dataclasses.field(default_factory=dict)
    """Maps the name of a task that several other queues declare to the message that reports the conflict."""
    wrap: Wrapper | None = None
    """A framework's decorator for each call of the user's code."""
    server: ServerView = dataclasses.field(default_factory=ServerView)

    def task(self, name: str) -> Any:
        return self.tasks.get(name) or self.other_tasks.get(name)

    def decode_result(self, name: str | None, result: Any) -> Any:
        return task._signature().decode_result(result) if (task := self.task(name or "")) else result

    def why_unknown(self, name: str) -> str:
        return self.ambiguities.get(name) or f"The worker does not know the task {name!r}."

    def limits_of(self, event: WireEvent) -> TaskLimits:
        task = self.task(task_of(event) or "")
        return (task._limits if task else _UNKNOWN_TASK).for_job(event, self.server.task_defaults)

    def hook_conflict(self, name: str, queue_limit: float) -> str | None:
        """Says why a task of another queue cannot run here, if this queue leaves no delivery for its `on_dead`."""
        if queue_limit == 1 and (task := self.other_tasks.get(name)) and task._limits.has_on_dead:
            return (
                f"The task {name!r} of another queue needs a second delivery for its on_dead, "
                f"but the queue {self.remote.name} has max_deliveries=1."
            )
        return None

    def has_single_try(self, events: Sequence[WireEvent], queue_limit: float) -> bool:
        """Says whether one of these jobs has only one try, which the server cannot know."""
        kinds = {(task_of(event), str(event["headers"].get(_send_limits.HEADER))): event for event in events}
        return any(one.counts_tries and one.last_try(queue_limit) == 1 for one in map(self.limits_of, kinds.values()))


def task_of(event: WireEvent) -> str | None:
    name = event["headers"].get("keptlog-task")
    return name if isinstance(name, str) else None


def describe(event: WireEvent) -> str:
    return f"task={task_of(event)!r} id={uuid.UUID(int=int(event['id']))}"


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
