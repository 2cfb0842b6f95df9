# SPDX-License-Identifier: Apache-2.0
"""A queue with its tasks."""

import contextlib
import inspect
import os
import re
import threading
import uuid
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping, Sequence
from typing import Any, Protocol, Unpack, overload

from . import _admin, _prepared, _registry
from ._admin import JobFilters, JobList, WorkerStatus
from ._before_send import SendHook, check_hook
from ._client import INLINE, Client, variable
from ._counts import Counts, counts
from ._durations import Duration
from ._job import Job
from ._latest import Latest
from ._named import NamedJob
from ._options import QueueOptions, SendOptions, check_names, option_text
from ._prepared import PreparedJob, SentJobs
from ._remote import RemoteQueue
from ._running import RunningJob
from ._schedules import Schedule, ScheduleStatus, list_schedules
from ._signature import encode_plain_arguments
from ._status import JobStatus
from ._steps import run, run_async
from ._task import Task
from ._task_options import TaskOptions
from ._transport import NoServer
from ._wire import State
from ._worker import CONCURRENCY, SHUTDOWN_TIMEOUT, Concurrency, WorkerQueue, Wrapper, work_in_threads
lazy from ._inline import InlineQueue
lazy from ._outbox import Outbox

_DEFAULT_CLIENT = Client()


class _TaskDecorator(Protocol):
    @overload
    def __call__[**P, R](
        self, function: Callable[P, Coroutine[Any, Any, R]], /
    ) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def __call__[**P, R](self, function: Callable[P, R], /) -> Task[P, R, R]: ...


class Queue:
    """A queue on the server, and the tasks that its workers run.

    Creating one makes no request. Its first use creates the queue on the server if it is missing, and a worker's start
    sets the options that are given here. With an `outbox`, its calls can join a transaction of your database.
    """

    def __init__(
        self,
        name: str,
        *,
        stream: str | None = None,
        client: Client | None = None,
        outbox: Outbox | None = None,
        **options: Unpack[QueueOptions],
    ) -> None:
        if not re.fullmatch(r"[A-Za-z0-9_-]{1,80}|[A-Za-z0-9_-]{1,75}\.fifo", name):
            raise ValueError(f"{name!r} cannot name a queue. Use 1 to 80 letters, digits, '-' and '_'.")
        check_names(options, QueueOptions)
        if outbox is not None and not hasattr(outbox, "_start"):
            raise TypeError(f"The option outbox takes a keptlog.sqlalchemy.Outbox, but it is {outbox!r}.")
        self.name = name
        self._outbox = outbox
        self._stream = stream
        self._client = client or _DEFAULT_CLIENT
        self._options = {option: option_text(option, value) for option, value in options.items()}
        self._tasks: dict[str, Task[..., Any, Any]] = {}
        self._hooks: list[Callable[[RunningJob], contextlib.AbstractContextManager[None]]] = []
        self._send_hooks: list[SendHook] = []
        self._wrap: Wrapper | None = None
        self._with_tasks: Callable[[], Queue] | None = None
        """Returns a twin that has the tasks, if a framework keeps them apart from its senders."""
        self._schedules: dict[str, Schedule] = {}
        self._workers: list[object] = []
        """Has an entry for each worker of this process that runs the queue's jobs."""
        self._remotes: Latest[RemoteQueue] = Latest()
        _registry.created(self)
        if outbox is not None:
            outbox._start()

    def __repr__(self) -> str:
        return f"<Queue {self.name}>"

    @overload
    def task[**P, R](self, function: Callable[P, Coroutine[Any, Any, R]], /) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def task[**P, R](self, function: Callable[P, R], /) -> Task[P, R, R]: ...
    @overload
    def task(self, /, **options: Unpack[TaskOptions]) -> _TaskDecorator: ...
    def task(self, function: Callable[..., Any] | None = None, /, **options: Unpack[TaskOptions]) -> Any:
        """Declares a function as a task, as in `@queue.task` or `@queue.task(name="resize", time_limit="5m")`."""
        check_names(options, TaskOptions)

        def declare(function: Callable[..., Any]) -> Task[..., Any, Any]:
            if not callable(function):
                raise TypeError(f"A task must be a function. To name one, write task(name={function!r}).")
            for what, code in (("A task", function), ("on_dead", options.get("on_dead"))):
                if inspect.isgeneratorfunction(code) or inspect.isasyncgenfunction(code):
                    raise TypeError(f"{what} must not yield, because calling a generator does not run its body.")
            _registry.register(self)
            return self._add_task(function, options)

        return declare if function is None else declare(function)

    def around[Hook: Callable[[RunningJob], Iterator[None]]](self, hook: Hook) -> Hook:
        """Declares a generator that runs around each try of this queue's tasks, also in other queues.

        It gets the job, and yields once. The yield raises what the handler has raised. A later hook runs inside the
        earlier ones.
        """
        is_generator: bool = inspect.isgeneratorfunction(hook)
        if not is_generator:
            raise TypeError("A hook must be a plain `def` that yields once. It surrounds async handlers too.")
        self._hooks.append(contextlib.contextmanager(hook))
        return hook

    def before_send[Hook: SendHook](self, hook: Hook) -> Hook:
        """Declares a function that gets each job of this queue's tasks before it is stored, and can change its headers.

        If it raises, so does the send, which then stores nothing.
        """
        check_hook(hook)
        self._send_hooks.append(hook)
        return hook

    def prepare(
        self, task: str, arguments: Mapping[str, Any] | None = None, **options: Unpack[SendOptions]
    ) -> PreparedJob[Any]:
        """Returns a job for `send_many`, for a task whose code this program need not have."""
        check_names(options, SendOptions)
        if not isinstance(arguments, Mapping | None):
            raise TypeError(f"The arguments of {task} must be a mapping, but are a {type(arguments).__name__}.")
        encoded = encode_plain_arguments(task, arguments or {})
        return PreparedJob(self._remote, self, task, encoded, options)

    def send(self, task: str, arguments: Mapping[str, Any] | None = None, **options: Unpack[SendOptions]) -> Job[Any]:
        """Stores a job for a task whose code this program need not have."""
        return run(self.prepare(task, arguments, **options)._send())

    async def send_async(
        self, task: str, arguments: Mapping[str, Any] | None = None, **options: Unpack[SendOptions]
    ) -> Job[Any]:
        return await run_async(self.prepare(task, arguments, **options)._send())

    @overload
    def send_many[R](
        self,
        jobs: Iterable[PreparedJob[R]],
        *,
        last: None = None,
        idempotency_key: str | None = None,
        transaction: object = None,
    ) -> SentJobs[R, None]: ...
    @overload
    def send_many[R, L](
        self,
        jobs: Iterable[PreparedJob[R]],
        *,
        last: PreparedJob[L],
        idempotency_key: str | None = None,
        transaction: object = None,
    ) -> SentJobs[R, Job[L]]: ...
    def send_many[R](
        self,
        jobs: Iterable[PreparedJob[R]],
        *,
        last: PreparedJob[Any] | None = None,
        idempotency_key: str | None = None,
        transaction: object = None,
    ) -> SentJobs[R, Any]:
        """Stores any number of prepared jobs with a few requests.

        With `last`, they are a batch: all are stored or none, and `last` runs when the others have ended. Without it,
        an error lists in `stored` the jobs that were confirmed.
        """
        return run(_prepared.send_many(self._remote, jobs, last, idempotency_key, transaction))

    @overload
    async def send_many_async[R](
        self,
        jobs: Iterable[PreparedJob[R]],
        *,
        last: None = None,
        idempotency_key: str | None = None,
        transaction: object = None,
    ) -> SentJobs[R, None]: ...
    @overload
    async def send_many_async[R, L](
        self,
        jobs: Iterable[PreparedJob[R]],
        *,
        last: PreparedJob[L],
        idempotency_key: str | None = None,
        transaction: object = None,
    ) -> SentJobs[R, Job[L]]: ...
    async def send_many_async[R](
        self,
        jobs: Iterable[PreparedJob[R]],
        *,
        last: PreparedJob[Any] | None = None,
        idempotency_key: str | None = None,
        transaction: object = None,
    ) -> SentJobs[R, Any]:
        return await run_async(_prepared.send_many(self._remote, jobs, last, idempotency_key, transaction))

    def job(self, id: str | uuid.UUID) -> Job[Any]:
        """Returns the job with this id. That makes no request, so an unknown id shows only when you use the job."""
        return Job(str(id), self._remote, self._decode_result)

    def named(self, task: str, name: str, *, key: str | None = None) -> NamedJob[Any]:
        """Like `Task.named`, for a task whose code this program need not have."""
        return NamedJob(self._remote, self._decode_result, task, name, key)

    def jobs(
        self, *, state: State | None = None, task: str | None = None, key: str | None = None, limit: int | None = None
    ) -> Iterator[JobStatus]:
        """Yields the jobs in this state, or all that are open or dead. The list has no results and no failures."""
        return iter(JobList(self._remote(), state, task, key, limit))

    def jobs_async(
        self, *, state: State | None = None, task: str | None = None, key: str | None = None, limit: int | None = None
    ) -> JobList:
        """Like `jobs`, for `async for`. To get a list, await it."""
        return JobList(self._remote(), state, task, key, limit)

    def counts(self) -> Counts:
        """Returns the number of jobs in each state, and the figures of each task."""
        return run(counts(self._remote()))

    async def counts_async(self) -> Counts:
        return await run_async(counts(self._remote()))

    def workers(self) -> list[WorkerStatus]:
        """Returns the queue's workers in all programs, the busiest first."""
        return run(_admin.workers(self._remote()))

    async def workers_async(self) -> list[WorkerStatus]:
        return await run_async(_admin.workers(self._remote()))

    def schedules(self) -> list[ScheduleStatus]:
        """Returns all schedules that the server has for this queue."""
        return run(list_schedules(self._remote()))

    async def schedules_async(self) -> list[ScheduleStatus]:
        return await run_async(list_schedules(self._remote()))

    def pause(self, duration: Duration | None = None) -> None:
        """Stops all workers from getting jobs of this queue. Running jobs finish, and sends are still stored.

        A pause with a `duration` of up to a day ends by itself, and never shortens or lifts another pause.
        """
        run(_admin.pause(self._remote(), duration))

    async def pause_async(self, duration: Duration | None = None) -> None:
        await run_async(_admin.pause(self._remote(), duration))

    def resume(self) -> None:
        """Ends a pause, also one that the queue has begun itself after many dead letters."""
        run(_admin.set_paused(self._remote(), False))

    async def resume_async(self) -> None:
        await run_async(_admin.set_paused(self._remote(), False))

    def retry(self, *, state: State, **filters: Unpack[JobFilters]) -> int:
        """Runs the dead, retrying or scheduled jobs that match now, and returns their number."""
        return run(_admin.change(self._remote(), "retry", state, filters))

    async def retry_async(self, *, state: State, **filters: Unpack[JobFilters]) -> int:
        return await run_async(_admin.change(self._remote(), "retry", state, filters))

    def skip(self, *, state: State, **filters: Unpack[JobFilters]) -> int:
        """Ends the waiting or dead jobs that match without running them, and returns their number."""
        return run(_admin.change(self._remote(), "skip", state, filters))

    async def skip_async(self, *, state: State, **filters: Unpack[JobFilters]) -> int:
        return await run_async(_admin.change(self._remote(), "skip", state, filters))

    def work(
        self,
        *,
        concurrency: Concurrency = CONCURRENCY,
        stop: threading.Event | None = None,
        shutdown_timeout: Duration = SHUTDOWN_TIMEOUT,
        log_jobs: bool = False,
        health_port: int | None = None,
    ) -> None:
        """Runs this queue's jobs, as `keptlog.work` does for several queues."""
        work(
            [self],
            concurrency=concurrency,
            stop=stop,
            shutdown_timeout=shutdown_timeout,
            log_jobs=log_jobs,
            health_port=health_port,
        )

    def _find_task(self, name: str) -> Task[..., Any, Any] | None:
        """Returns the task that a worker of this queue would run, also if another Queue of this name declares it."""
        if self._with_tasks is not None:
            return self._with_tasks()._tasks.get(name)
        return self._tasks.get(name) or _registry.find_task(self, name)

    def _decode_result(self, task: str | None, result: Any) -> Any:
        return self._tasks[task]._signature().decode_result(result) if task in self._tasks else result

    def _add_task(self, function: Callable[..., Any], options: TaskOptions) -> Task[..., Any, Any]:
        task: Task[..., Any, Any] = Task(self, function, options)
        if self._tasks.setdefault(task.name, task) is not task:
            raise ValueError(f"The queue {self.name} already has a task named {task.name!r}.")
        return task

    def _for_worker(self) -> WorkerQueue:
        others, ambiguities = _registry.other_tasks(self)
        return WorkerQueue(self._remote(), self._options, self._schedules, self._tasks, others, ambiguities, self._wrap)

    def _stream_name(self) -> str:
        return self._stream or variable("STREAM") or "tasks"

    def _remote(self) -> RemoteQueue:
        return self._remotes.get((os.getpid(), _registry.redirect), self._connect)

    def _connect(self) -> RemoteQueue:
        client, stream = _registry.redirect or (self._client, self._stream_name())
        kind = InlineQueue if isinstance(transport := client._transport(), NoServer) else RemoteQueue
        return kind(transport, stream, self.name, self._options, self._outbox)


@contextlib.contextmanager
def inline() -> Iterator[None]:
    """Makes each send in this process run its job at once, in all threads and without a server.

    The send runs the handler once, with its hooks and through JSON, and raises what the handler raises.
    """
    earlier, _registry.redirect = _registry.redirect, (Client(INLINE), f"inline-{uuid.uuid4().hex}")
    try:
        yield
    finally:
        _registry.redirect = earlier


def work(
    queues: Sequence[Queue],
    *,
    concurrency: Concurrency = CONCURRENCY,
    stop: threading.Event | None = None,
    shutdown_timeout: Duration = SHUTDOWN_TIMEOUT,
    log_jobs: bool = False,
    health_port: int | None = None,
) -> None:
    """Runs jobs in threads of this process, and takes each from the first queue that has one.

    A `concurrency` such as {"urgent": 2, "bulk": 20} gives each queue threads of its own.

    It returns after `stop` is set. Without `stop`, a worker in the main thread returns after SIGTERM or Ctrl-C. Running
    jobs get `shutdown_timeout` to finish, and the rest go back to their queue without counting, unless
    they are in their last try.

    With `log_jobs`, it logs the end of each try at the level INFO. With `health_port`, it answers /health.
    """
    with worker_started(queues):
        declared = [queue._for_worker() for queue in queues]
        work_in_threads(declared, concurrency, stop, shutdown_timeout, log_jobs, health_port)


@contextlib.contextmanager
def worker_started(queues: Sequence[Queue]) -> Iterator[None]:
    """Makes `Task.schedule` raise meanwhile, because only a worker's start reads the declared schedules."""
    worker = object()
    for queue in queues:
        queue._workers.append(worker)
        if outbox := queue._outbox or RemoteQueue.default_outbox:
            outbox._start()
    try:
        yield
    finally:
        for queue in queues:
            queue._workers.remove(worker)
