# SPDX-License-Identifier: Apache-2.0
"""A named function that workers can run."""

import copy
import functools
import uuid
from collections.abc import Callable, Mapping
from typing import Any, Self, Unpack

from . import _admin, _schedules
from ._durations import Duration
from ._errors import RequestFailed
from ._job import Job
from ._named import NamedJob
from ._options import SendOptions, check_names, job_name
from ._prepared import PreparedJob
from ._signature import Signature, check_parameters
from ._steps import Steps, run, run_async
from ._task_options import TaskOptions, ignores_of, limits_of, on_dead_of, retry_on_of, switch_of
lazy from ._queue import Queue


class Task[**P, R, C]:
    """A function that `Queue.task` has declared.

    P stands for its parameters, R for the result of its jobs, and C for what a direct call returns. C differs from R
    only for an `async def`.
    """

    def __init__(self, queue: Queue, function: Callable[P, C], options: TaskOptions) -> None:
        functools.update_wrapper(self, function, updated=())
        self.queue = queue
        self.function = function
        self.name = name = options.get("name") or function.__name__
        self._limits = limits_of(options)
        self._retry_on = retry_on_of(options)
        self._on_dead = on_dead_of(options, name, function)
        self._after_failures = switch_of(options, "after_failures")
        self._ignores = ignores_of(options.get("ignores", ()))
        self._guards_itself = False
        """Whether the function is an adapter of ours, which lets only the user's code in it be interrupted."""
        self._hooks = queue._hooks
        self.time_limit = self._limits.time_limit
        self._options: SendOptions = {}
        self._other_queue: Queue | None = None
        check_parameters(name, function)
        # The annotations may name classes that are defined further down, so they are read at the first use.
        self._signature = functools.cache(lambda: Signature(name, function))

    def __repr__(self) -> str:
        return f"<Task {self.name} of the queue {self.queue.name}>"

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> C:
        """Calls the function here and now, without a job."""
        return self.function(*args, **kwargs)

    def prepare(self, /, *args: P.args, **kwargs: P.kwargs) -> PreparedJob[R]:
        """Checks and encodes a job for `Queue.send_many`, without a request."""
        arguments = self._signature().encode_arguments(args, kwargs)
        return PreparedJob(self._destination()._remote, self.queue, self, arguments, self._options)

    def send(self, /, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        """Stores a job, and returns when the server has confirmed it, or when it is written into a transaction."""
        return run(self.prepare(*args, **kwargs)._send())

    async def send_async(self, /, *args: P.args, **kwargs: P.kwargs) -> Job[R]:
        return await run_async(self.prepare(*args, **kwargs)._send())

    def with_options(self, *, queue: Queue | None = None, **options: Unpack[SendOptions]) -> Self:
        """Returns a copy of the task that sends with these options. `queue` is another queue of the same stream."""
        check_names(options, SendOptions)
        if queue is not None and not hasattr(queue, "_remote"):
            raise TypeError(f"The option queue takes a keptlog.Queue, but it is {queue!r}.")
        task = copy.copy(self)
        task._options = self._options | options
        task._other_queue = queue or self._other_queue
        return task

    def job(self, id: str | uuid.UUID) -> Job[R]:
        """Like `Queue.job`, but a type checker knows the result."""
        transaction = self._options.get("transaction")
        return Job(str(id), self._destination()._remote, self.queue._decode_result, transaction=transaction)

    def named(self, name: str, *, key: str | None = None) -> NamedJob[R]:
        """Returns a handle for the job that was sent with this name and key, without a request."""
        key = self._options.get("key") if key is None else key
        transaction = self._options.get("transaction")
        return NamedJob(self._destination()._remote, self.queue._decode_result, self.name, name, key, transaction)

    def cancel_waiting(self, name: str, *, transaction: object = None) -> int | Any:
        """Skips this task's waiting jobs that were sent with this name, under any key, and returns their number.

        A call that goes through an outbox returns None, because it takes effect later.
        """
        return run(self._cancel_waiting(name, transaction))

    async def cancel_waiting_async(self, name: str, *, transaction: object = None) -> int | Any:
        return await run_async(self._cancel_waiting(name, transaction))

    def schedule(
        self,
        name: str,
        *,
        cron: str | None = None,
        every: Duration | None = None,
        zone: str = "UTC",
        key: str | None = None,
        arguments: Mapping[str, Any] | None = None,
        expires: Duration | None = None,
        unique: bool = False,
    ) -> None:
        """Declares a recurring job. A worker's start sets the schedule on the server, which then makes the jobs."""
        queue = self._destination()
        if queue._workers:
            raise RuntimeError(f"A worker has started, so it is too late to declare {name!r}. Call set_schedule.")
        if name in queue._schedules:
            raise ValueError(f"The queue {queue.name} already has a schedule named {name!r}.")
        queue._schedules[name] = self._schedule(name, cron, every, zone, key, arguments, expires, unique)

    def set_schedule(
        self,
        name: str,
        *,
        cron: str | None = None,
        every: Duration | None = None,
        zone: str = "UTC",
        key: str | None = None,
        arguments: Mapping[str, Any] | None = None,
        expires: Duration | None = None,
        unique: bool = False,
    ) -> None:
        """Creates or changes a schedule on the server now. No worker's start touches it."""
        run(self._set_schedule(name, self._schedule(name, cron, every, zone, key, arguments, expires, unique)))

    async def set_schedule_async(
        self,
        name: str,
        *,
        cron: str | None = None,
        every: Duration | None = None,
        zone: str = "UTC",
        key: str | None = None,
        arguments: Mapping[str, Any] | None = None,
        expires: Duration | None = None,
        unique: bool = False,
    ) -> None:
        schedule = self._schedule(name, cron, every, zone, key, arguments, expires, unique)
        await run_async(self._set_schedule(name, schedule))

    def delete_schedule(self, name: str) -> bool:
        """Deletes a schedule that `set_schedule` has made for this task. Returns False if there is none."""
        return run(_schedules.delete_schedule(self._destination()._remote(), name, self.name))

    async def delete_schedule_async(self, name: str) -> bool:
        return await run_async(_schedules.delete_schedule(self._destination()._remote(), name, self.name))

    def _cancel_waiting(self, name: str, transaction: object) -> Steps[int | None]:
        transaction = self._options.get("transaction") if transaction is None else transaction
        return _admin.cancel_waiting(self._destination()._remote(), self.name, job_name(name), transaction)

    def _destination(self) -> Queue:
        queue = self._other_queue
        if queue is None or queue is self.queue:
            return self.queue
        if queue._stream_name() != self.queue._stream_name():
            raise ValueError(f"The task {self.name} cannot go to the queue {queue.name}, which is in another stream.")
        if queue._tasks.get(self.name, self).function is not self.function:
            raise ValueError(f"The queue {queue.name} has another task named {self.name!r}, which would get the job.")
        return queue

    def _schedule(
        self,
        name: str,
        cron: str | None,
        every: Duration | None,
        zone: str,
        key: str | None,
        arguments: Mapping[str, Any] | None,
        expires: Duration | None,
        unique: bool,
    ) -> _schedules.Schedule:
        options = self._options.copy()
        if key is not None:
            options["key"] = key
        if expires is not None:
            options["expires"] = expires
        # The module may not be complete yet, so this signature is not kept.
        payload = Signature(self.name, self.function).encode_arguments((), arguments or {})
        return _schedules.schedule_of(name, self.name, cron, every, zone, payload, unique, options)

    def _set_schedule(self, name: str, schedule: _schedules.Schedule) -> Steps[None]:
        queue = self._destination()
        if name in queue._schedules:
            # The server learns of the code's schedules only when a worker starts.
            message = f"The code declares a schedule named {name!r} for the queue {queue.name}. Choose another name."
            raise RequestFailed(message, 409, _schedules.NAME_TAKEN)
        return _schedules.set_schedule(queue._remote(), name, schedule)
