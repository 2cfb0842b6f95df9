# SPDX-License-Identifier: Apache-2.0
"""A named function that workers can run."""

import copy
import functools
import uuid
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Self, TypeVar, Unpack

from ._async import in_thread
from ._durations import Duration, to_wire
from ._job import Job
from ._options import SendOptions, check_names
from ._schedules import Schedule
from ._signature import Signature
from ._task_options import TaskOptions, limits_of, on_dead_of, retry_on_of

if TYPE_CHECKING:
    from ._queue import Queue

P = ParamSpec("P")
R = TypeVar("R")
C = TypeVar("C")


class Task(Generic[P, R, C]):
    """A function that `Queue.task` has declared.

    P stands for its parameters, R for the result of its jobs, and C for what a direct call returns. C differs from R
    only for an `async def`.
    """

    def __init__(self, queue: "Queue", function: Callable[P, C], options: TaskOptions) -> None:
        functools.update_wrapper(self, function, updated=())
        self.queue = queue
        self.function = function
        self.name = name = options.get("name") or function.__name__
        self._limits = limits_of(options)
        self._retry_on = retry_on_of(options)
        self._on_dead = on_dead_of(options, name, function)
        self._hooks = queue._hooks
        self.time_limit = self._limits.time_limit
        self._options: SendOptions = {}
        # This refuses unsuitable parameters at once. The annotations may name classes that are defined further down,
        # so the signature that counts is read at the first use.
        Signature(name, function)
        self._signature = functools.cache(lambda: Signature(name, function))

    def __repr__(self) -> str:
        return f"<Task {self.name} of the queue {self.queue.name}>"

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> C:
        """Calls the function here and now, without a job."""
        return self.function(*args, **kwargs)

    def send(self, /, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        """Stores a job, and returns when the server has confirmed it."""
        return self.queue._send(self.name, self._signature().encode_arguments(args, kwargs), self._options)

    async def send_async(self, /, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        arguments = self._signature().encode_arguments(args, kwargs)
        return await in_thread(lambda: self.queue._send(self.name, arguments, self._options))

    def with_options(self, **options: Unpack[SendOptions]) -> Self:
        """Returns a copy of the task that sends with these options."""
        check_names(options, SendOptions)
        task = copy.copy(self)
        task._options = self._options | options
        return task

    def job(self, id: str | uuid.UUID) -> Job[R]:
        """Like `Queue.job`, but a type checker knows the result."""
        return self.queue.job(id)

    def schedule(
        self,
        name: str,
        *,
        cron: str | None = None,
        every: Duration | None = None,
        zone: str = "UTC",
        key: str | None = None,
        arguments: Mapping[str, Any] | None = None,
    ) -> None:
        """Declares a recurring job. A worker's start sets the schedule on the server, which then makes the jobs."""
        if self.queue._workers:
            raise RuntimeError(f"A worker has started, so it is too late to declare {name!r}. Call set_schedule.")
        if (cron is None) == (every is None):
            raise ValueError(f"The schedule {name!r} needs either cron or every.")
        if name in self.queue._schedules:
            raise ValueError(f"The queue {self.queue.name} already has a schedule named {name!r}.")
        payload = Signature(self.name, self.function).encode_arguments((), arguments or {}).decode()
        interval = None if every is None else to_wire(every)
        self.queue._schedules[name] = Schedule(self.name, cron, interval, zone, key, payload)
