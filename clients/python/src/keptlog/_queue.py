# SPDX-License-Identifier: Apache-2.0
"""A queue with its tasks."""

import contextlib
import inspect
import os
import re
import threading
import uuid
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from typing import Any, ClassVar, ParamSpec, Protocol, TypeVar, Unpack, overload

from ._async import in_thread
from ._client import Client, variable
from ._durations import Duration
from ._job import Job
from ._latest import Latest
from ._options import QueueOptions, SendOptions, check_names, option_text
from ._remote import RemoteQueue
from ._running import RunningJob
from ._schedules import Schedule
from ._signature import encode_plain_arguments
from ._task import Task
from ._task_options import TaskOptions
from ._worker import CONCURRENCY, SHUTDOWN_TIMEOUT, WorkerQueue, work_in_threads

P = ParamSpec("P")
R = TypeVar("R")
Hook = TypeVar("Hook", bound=Callable[[RunningJob], Iterator[None]])

_DEFAULT_CLIENT = Client()


class _TaskDecorator(Protocol):
    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, R]], /) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Task[P, R, R]: ...


class Queue:
    """A queue on the server, and the tasks that its workers run.

    Creating one makes no request. Its first use creates the queue on the server if it is missing, and a worker's start
    sets the options that are given here.
    """

    _redirect: ClassVar[tuple[Client, str] | None] = None
    """The client and the stream that all queues use during a test."""

    def __init__(
        self, name: str, *, stream: str | None = None, client: Client | None = None, **options: Unpack[QueueOptions]
    ) -> None:
        if not re.fullmatch(r"[A-Za-z0-9_-]{1,80}|[A-Za-z0-9_-]{1,75}\.fifo", name):
            raise ValueError(f"{name!r} cannot name a queue. Use 1 to 80 letters, digits, '-' and '_'.")
        check_names(options, QueueOptions)
        self.name = name
        self._stream = stream
        self._client = client or _DEFAULT_CLIENT
        self._options = {option: option_text(option, value) for option, value in options.items()}
        self._tasks: dict[str, Task[..., Any, Any]] = {}
        self._hooks: list[Callable[[RunningJob], contextlib.AbstractContextManager[None]]] = []
        self._schedules: dict[str, Schedule] = {}
        self._workers: list[object] = []
        """Has an entry for each worker of this process that runs the queue's jobs."""
        self._remotes: Latest[RemoteQueue] = Latest()

    def __repr__(self) -> str:
        return f"<Queue {self.name}>"

    @overload
    def task(self, function: Callable[P, Coroutine[Any, Any, R]], /) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def task(self, function: Callable[P, R], /) -> Task[P, R, R]: ...
    @overload
    def task(self, /, **options: Unpack[TaskOptions]) -> _TaskDecorator: ...
    def task(self, function: Callable[..., Any] | None = None, /, **options: Unpack[TaskOptions]) -> Any:
        """Declares a function as a task, as in `@queue.task` or `@queue.task(name="resize", time_limit="5m")`."""
        check_names(options, TaskOptions)

        def declare(function: Callable[..., Any]) -> Task[..., Any, Any]:
            if not callable(function):
                raise TypeError(f"A task must be a function. To name one, write task(name={function!r}).")
            task: Task[..., Any, Any] = Task(self, function, options)
            if self._tasks.setdefault(task.name, task) is not task:
                raise ValueError(f"The queue {self.name} already has a task named {task.name!r}.")
            return task

        return declare if function is None else declare(function)

    def around(self, hook: Hook) -> Hook:
        """Declares a generator that runs around each try of this queue's tasks, also in other queues.

        It gets the job, and yields once. The yield raises what the handler has raised. A later hook runs inside the
        earlier ones.
        """
        is_generator: bool = inspect.isgeneratorfunction(hook)
        if not is_generator:
            raise TypeError("A hook must be a plain `def` that yields once. It surrounds async handlers too.")
        self._hooks.append(contextlib.contextmanager(hook))
        return hook

    def send(self, task: str, arguments: Mapping[str, Any] | None = None, **options: Unpack[SendOptions]) -> Job[Any]:
        """Stores a job for a task whose code this program need not have."""
        check_names(options, SendOptions)
        if not isinstance(arguments, Mapping | None):
            raise TypeError(f"The arguments of {task} must be a mapping, but are a {type(arguments).__name__}.")
        return self._send(task, encode_plain_arguments(task, arguments or {}), options)

    async def send_async(
        self, task: str, arguments: Mapping[str, Any] | None = None, **options: Unpack[SendOptions]
    ) -> Job[Any]:
        return await in_thread(lambda: self.send(task, arguments, **options))

    def job(self, id: str | uuid.UUID) -> Job[Any]:
        """Returns the job with this id. That makes no request, so an unknown id shows only when you use the job."""
        return Job(str(id), self._remote, self._decode_result)

    def work(
        self,
        *,
        concurrency: int = CONCURRENCY,
        stop: threading.Event | None = None,
        shutdown_timeout: Duration = SHUTDOWN_TIMEOUT,
    ) -> None:
        """Runs this queue's jobs, as `keptlog.work` does for several queues."""
        work([self], concurrency=concurrency, stop=stop, shutdown_timeout=shutdown_timeout)

    def _send(self, task: str, arguments: bytes, options: SendOptions) -> Job[Any]:
        receipt = self._remote().send(task, arguments, options)
        return Job(receipt.id, self._remote, self._decode_result, (receipt.partition, receipt.offset))

    def _decode_result(self, task: str | None, result: Any) -> Any:
        return self._tasks[task]._signature().decode_result(result) if task in self._tasks else result

    def _for_worker(self) -> WorkerQueue:
        return WorkerQueue(self._remote(), self._options, self._schedules, self._tasks)

    def _remote(self) -> RemoteQueue:
        return self._remotes.get((os.getpid(), Queue._redirect), self._connect)

    def _connect(self) -> RemoteQueue:
        client, stream = Queue._redirect or (self._client, self._stream or variable("STREAM") or "tasks")
        return RemoteQueue(client._transport(), stream, self.name, self._options)


def work(
    queues: Sequence[Queue],
    *,
    concurrency: int = CONCURRENCY,
    stop: threading.Event | None = None,
    shutdown_timeout: Duration = SHUTDOWN_TIMEOUT,
) -> None:
    """Runs jobs in threads of this process, and takes each from the first queue that has one.

    It returns after `stop` is set. Without `stop`, a worker in the main thread returns after SIGTERM or Ctrl-C. Running
    jobs get `shutdown_timeout` to finish, and the rest go back to their queue without counting.
    """
    with worker_started(queues):
        work_in_threads([queue._for_worker() for queue in queues], concurrency, stop, shutdown_timeout)


@contextlib.contextmanager
def worker_started(queues: Sequence[Queue]) -> Iterator[None]:
    """Makes `Task.schedule` raise meanwhile, because only a worker's start reads the declared schedules."""
    worker = object()
    for queue in queues:
        queue._workers.append(worker)
    try:
        yield
    finally:
        for queue in queues:
            queue._workers.remove(worker)
