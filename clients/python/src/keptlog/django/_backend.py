# SPDX-License-Identifier: Apache-2.0
"""Stores Django's tasks as jobs, whose name is the task's `module_path` and whose object has `args` and `kwargs`."""

import dataclasses
import functools
import inspect
import os
import re
import socket
import sys
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any

from asgiref.sync import async_to_sync, sync_to_async
from django.apps import apps
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.tasks import DEFAULT_TASK_QUEUE_NAME, Task, TaskContext, TaskResult, TaskResultStatus
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.base import TaskError
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued, task_finished, task_started
from django.utils import timezone
from django.utils.functional import Promise
from django.utils.json import normalize_json
from django.utils.module_loading import import_string

from .. import _members
from .._before_send import OutgoingJob, check_hook
from .._client import Client
from .._codec import to_json
from .._errors import JobNotFound, Reject
from .._job import Job
from .._queue import Queue
from .._running import current_job
from .._signature import RESULT_MAX_BYTES, bare_signature
from .._status import JobStatus
from .._stops import Stop
from .._task_options import TIME_LIMIT, ignores_of
from .._worker._outcomes import Misfit, Surplus, of_exception, tracebacks
from ._connections import like_a_request
from ._discovery import import_task_modules

_OPTIONS = ("around", "before_send", "client", "ignores", "imports", "queue_options", "stream", "time_limit")
_STATUSES = {
    "running": TaskResultStatus.RUNNING,
    "done": TaskResultStatus.SUCCESSFUL,
}

# Django creates a backend for each thread, and these should share their connections.
_senders: dict[str, tuple[Any, dict[str, Queue]]] = {}


class _Unstorable(Reject):
    """A task's result cannot be stored. Django is told of a TypeError, as by its own backends."""


class KeptlogBackend(BaseTaskBackend):
    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = False

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self._queue_names: list[str] = list(params.get("QUEUES", [DEFAULT_TASK_QUEUE_NAME]))
        if not self._queue_names:
            raise ImproperlyConfigured("QUEUES must list the queues, because workers need their names.")
        for name in self.options:
            if name not in _OPTIONS:
                raise ImproperlyConfigured(f"There is no option {name!r}. The options are {', '.join(_OPTIONS)}.")
        for name in self.options.get("queue_options", {}):
            if name not in self.queues:
                raise ImproperlyConfigured(f"queue_options names the queue {name!r}, which is not in QUEUES.")
        for path, names in self.options.get("ignores", {}).items():
            if any(len(name) > 1 for name in ignores_of(names)):
                raise ImproperlyConfigured(f"ignores can name only keyword arguments of {path}, but has {names!r}.")
        if alias not in _senders or _senders[alias][0] != params:
            _senders[alias] = (params, self._new_queues())
        self._senders = _senders[alias][1]

    def enqueue[**P, R](self, task: Task[P, R], args: Any, kwargs: Any) -> TaskResult[P, R]:
        result = self._store(task, args, kwargs)
        task_enqueued.send(type(self), task_result=result)
        return result

    async def aenqueue[**P, R](self, task: Task[P, R], args: Any, kwargs: Any) -> TaskResult[P, R]:
        # The base class would make all sends take turns in one thread. Only a task that runs inline needs that thread,
        # which has the caller's connections.
        is_inline = task.queue_name in self._senders and self._senders[task.queue_name]._remote().is_inline
        result = await sync_to_async(self._store, thread_sensitive=is_inline)(task, args, kwargs)
        await task_enqueued.asend(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> TaskResult[..., Any]:
        for name, queue in self._senders.items():
            try:
                status = queue.job(result_id).status()
            except JobNotFound:
                continue
            if status.state == "done" and status.result_gone:
                cause = status.result_error or "It has expired or was dropped."
                raise TaskResultDoesNotExist(f"The job {result_id} is done, but its result is gone. {cause}")
            task = self._declared_tasks(status.task).get(status.task or "")
            if status.state == "done" and status.arguments is None:
                # A result can outlast the message that has its job's arguments.
                status = dataclasses.replace(status, arguments={})
            if task is None or not isinstance(status.arguments, dict):
                raise TaskResultDoesNotExist(f"The job {result_id} is not a call of a task that this project declares.")
            return self._result_from(task.using(queue_name=name, backend=self.alias), status)
        raise TaskResultDoesNotExist(result_id)

    def worker_queues(self, *names: str) -> list[Queue]:
        """Returns these queues or all, with the project's tasks, for `keptlog.work` or the `drain` of a test."""
        queues = self._new_queues()
        for name, queue in queues.items():
            queue._wrap = like_a_request
            for path in self.options.get("around", ()):
                queue.around(import_string(path))
            time_limit = self.options.get("time_limit", TIME_LIMIT)
            for path, task in self._declared_tasks().items():
                handler = self._handler(task.using(queue_name=name, backend=self.alias))
                queue._add_task(handler, {"name": path, "time_limit": time_limit})._guards_itself = True
        return [queues[name] for name in dict.fromkeys(names or self._queue_names)]

    def _new_queues(self) -> dict[str, Queue]:
        client, stream = Client(**self.options.get("client", {})), self.options.get("stream")
        options = self.options.get("queue_options", {})
        queues = {
            name: Queue(name, client=client, stream=stream, **options.get(name, {})) for name in self._queue_names
        }
        for name, queue in queues.items():
            queue._with_tasks = functools.partial(self._worker_queue, name)
            for path in self.options.get("before_send", ()):
                queue.before_send(functools.partial(_call_send_hook, path))
        return queues

    def _worker_queue(self, name: str) -> Queue:
        return self.worker_queues(name)[0]

    def _discovered(self, wanted: str | None) -> dict[str, Task[..., Any]]:
        """A sender leaves the lazy imports alone if it finds the `wanted` task without them."""
        places = tuple(self.options.get("imports", ())), tuple(app.name for app in apps.get_app_configs())
        if wanted is not None and wanted in (found := _discover(*places, eagerly=False)):
            return found
        return _discover(*places, eagerly=True)

    def _declared_tasks(self, wanted: str | None = None) -> dict[str, Task[..., Any]]:
        # A task with a priority belongs to another backend.
        return {path: task for path, task in self._discovered(wanted).items() if not task.priority}

    def _store[**P, R](self, task: Task[P, R], args: Any, kwargs: Any) -> TaskResult[P, R]:
        self.validate_task(task)
        if task.module_path not in self._discovered(task.module_path):
            # The last search may have run while a module of tasks was only half imported.
            _discover.cache_clear()
            if task.module_path not in self._discovered(task.module_path):
                raise InvalidTask(
                    f"No worker would find the task {task.module_path}. Move it into the module or package `tasks` "
                    "of an installed app, or add its module to the backend's option `imports`."
                )
        arguments = {"args": _normalized(args), "kwargs": _normalized(kwargs)}
        at = task.run_after
        if at is not None and timezone.is_naive(at):
            at = timezone.make_aware(at)
        job = self._senders[task.queue_name].send(task.module_path, arguments, at=at)
        if job._remote().is_inline:
            return self._result_from(task, job.status())
        return self._new_result(task, job.id, arguments, TaskResultStatus.READY, enqueued_at=_enqueued_at(job))

    def _handler(self, task: Task[..., Any]) -> Callable[..., Any]:
        # A decorator may supply or take arguments, so only its own signature says which ones fit.
        signature = bare_signature(task.func, follow_wrapped=False)
        takes_any = any(one.kind is one.VAR_KEYWORD for one in signature.parameters.values())
        ignored = set(self.options.get("ignores", {}).get(task.module_path, ())) - signature.parameters.keys()

        def handle(args: list[Any] | None = None, kwargs: dict[str, Any] | None = None) -> Any:
            kwargs = {name: value for name, value in (kwargs or {}).items() if name not in ignored}
            if not takes_any and (surplus := [(name,) for name in kwargs if name not in signature.parameters]):
                raise Surplus(_members.explanation(task.module_path, surplus))
            try:
                signature.bind(*[None] * task.takes_context, *args or [], **kwargs)
            except TypeError as error:
                raise Misfit(f"The arguments do not fit the task {task.module_path}: {error}") from None
            return self._run(task, {"args": args or [], "kwargs": kwargs})

        return handle

    def _run(self, task: Task[..., Any], arguments: dict[str, Any]) -> Any:
        job = current_job()
        now = timezone.now()
        result = self._new_result(
            task,
            job.id,
            arguments,
            TaskResultStatus.RUNNING,
            enqueued_at=_local(job.sent_at),
            started_at=now,
            last_attempted_at=now,
            worker_ids=_worker_ids(job.delivery_count, f"{socket.gethostname()}:{os.getpid()}"),
        )
        task_started.send(type(self), task_result=result)
        failed_try = TaskResultStatus.FAILED if job.last_delivery else TaskResultStatus.READY
        try:
            context = [TaskContext(task_result=result)] if task.takes_context else []
            value = _checked(_guarded(task, job._stop)(*context, *result.args, **result.kwargs))
        except BaseException as error:
            release = of_exception(error, tracebacks(error)[0])
            if release["outcome"] != "return":
                kind = TypeError if isinstance(error, _Unstorable) else type(error)
                path = f"{kind.__module__}.{kind.__qualname__}"
                result.errors.append(TaskError(exception_class_path=path, traceback=release["detail"]))
            # The worker ignores what a task raises after it was told to stop.
            if job._stop.is_requested or release["outcome"] == "retry":
                self._finish(result, failed_try)
            else:
                is_dead = release["outcome"] == "reject"
                self._finish(result, TaskResultStatus.FAILED if is_dead else TaskResultStatus.READY)
            raise
        object.__setattr__(result, "_return_value", value)
        self._finish(result, failed_try if job._stop.is_noticed else TaskResultStatus.SUCCESSFUL)
        return value

    def _finish(self, result: TaskResult[..., Any], status: TaskResultStatus) -> None:
        object.__setattr__(result, "status", status)
        if result.is_finished:
            object.__setattr__(result, "finished_at", timezone.now())
        # A receiver that fails must not make a finished task run again. Django logs its error.
        task_finished.send_robust(type(self), task_result=result)

    def _result_from[**P, R](self, task: Task[P, R], job: JobStatus) -> TaskResult[P, R]:
        status = _STATUSES.get(job.state, TaskResultStatus.FAILED if job.ended else TaskResultStatus.READY)
        failures = job.failures[::-1]
        errors = [TaskError(exception_class_path=_class_in(one.reason), traceback=one.detail) for one in failures]
        if status == TaskResultStatus.FAILED and not errors:
            reason = job.reason or f"The job is {job.state}."
            errors = [TaskError(exception_class_path=_class_in(reason), traceback=reason)]
        # The server keeps the start of a try only while it runs, so the end of a try stands in for it afterwards.
        times = [time for time in (*(one.time for one in failures), job.started_at, job.ended_at) if time]
        last_time = _local(times[-1]) if times else None
        result = self._new_result(
            task,
            job.id,
            job.arguments,
            status,
            enqueued_at=_local(job.sent_at),
            started_at=_local(times[0]) if times and job.delivery_count else None,
            last_attempted_at=last_time if job.delivery_count else None,
            finished_at=last_time if job.ended else None,
            errors=errors,
            worker_ids=_worker_ids(max(job.delivery_count, job.state == "done"), job.worker or ""),
        )
        object.__setattr__(result, "_return_value", job.result)
        return result

    def _new_result[**P, R](
        self, task: Task[P, R], id: str, arguments: dict[str, Any], status: TaskResultStatus, **members: Any
    ) -> TaskResult[P, R]:
        unset: dict[str, Any] = dict.fromkeys(("started_at", "last_attempted_at", "finished_at"))
        unset |= {"errors": [], "worker_ids": []}
        return TaskResult(
            task=task,
            id=id,
            status=status,
            args=arguments.get("args", []),
            kwargs=arguments.get("kwargs", {}),
            backend=self.alias,
            **unset | members,
        )


@functools.cache
def _discover(imports: tuple[str, ...], app_names: tuple[str, ...], eagerly: bool) -> dict[str, Task[..., Any]]:
    """Returns the tasks in the apps' `tasks` modules, in `imports`, and in the submodules of both."""
    modules = import_task_modules(imports, eagerly)
    # isinstance would evaluate lazy objects, such as the settings.
    members = (member for module in modules for member in vars(module).values() if issubclass(type(member), Task))
    return {task.module_path: task for task in members}


def _call_send_hook(path: str, job: OutgoingJob) -> None:
    """Imports the hook only now, because Django creates the backend while it imports the first module of tasks."""
    check_hook(hook := import_string(path))
    hook(job)


def _enqueued_at(job: Job[Any]) -> datetime | None:
    """Returns the server's time for a new job. A receipt lacks it only while a cluster is being upgraded."""
    time = job._receipt and job._receipt.time
    return _local(datetime.fromisoformat(time)) if time else timezone.now()


def _guarded(task: Task[..., Any], stop: Stop) -> Callable[..., Any]:
    """An async task runs in another thread and would outlive an exception in this one, so it is cancelled instead."""
    if inspect.iscoroutinefunction(task.func):
        return async_to_sync(stop.guard(task.acall, cancels_at_once=False))
    return stop.guard(task.call)


def _normalized(value: Any) -> Any:
    """Works like Django's own conversion, but also takes lazy texts, which it translates in the sender's language."""
    if isinstance(value, Mapping):
        return {_normalized(key): _normalized(member) for key, member in value.items()}
    if isinstance(value, list | tuple):
        return [_normalized(item) for item in value]
    return str(value) if isinstance(value, Promise) else normalize_json(value)


def _checked(value: Any) -> Any:
    """Returns a task's result as JSON's types. A result that cannot be stored makes a dead letter at once."""
    try:
        value = _normalized(value)
        to_json(value, "It", RESULT_MAX_BYTES)
    except (TypeError, ValueError) as error:
        raise _Unstorable(f"TypeError: The result cannot be stored. {error}") from error
    return value


def _class_in(reason: str | None) -> str:
    """Returns the exception class that a failure's reason names.

    Django imports that name on demand, and anybody who may poll can write a reason. So the name counts only if this
    process has loaded the class already.
    """
    found = re.match(r"(?:([\w.]+)\.)?(\w+)(?::|$)", reason or "")
    module = (found[1] or "builtins") if found else ""
    kind = getattr(sys.modules.get(module), "__dict__", {}).get(found[2]) if found else None
    if found and isinstance(kind, type) and issubclass(kind, BaseException):
        return f"{module}.{found[2]}"
    return "builtins.Exception"


def _worker_ids(attempts: int, latest: str) -> list[str]:
    """Django counts the attempts by their workers, of which the server knows at most the latest."""
    return [*[""] * (attempts - 1), latest] if attempts else []


def _local(time: datetime | None) -> datetime | None:
    return time if time is None or settings.USE_TZ else timezone.make_naive(time)
