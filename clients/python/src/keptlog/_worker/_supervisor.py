# SPDX-License-Identifier: Apache-2.0
"""The first process of the worker command. It runs the user's program in children, and replaces those that die."""

import argparse
import collections
import contextlib
import dataclasses
import functools
import gc
import itertools
import json
import logging
import math
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import types
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any, NoReturn

from .._errors import KeptlogError
from .._job_logs import CommandFormatter
from .._remote import RemoteQueue
from .._schedules import Schedule
from .._task_options import TaskLimits
from .._transport import log
from ._arguments import option_names, thread_count
from ._channel import ALIVE, ANSWER, ASK, LOG, READY, Channel
from ._child import EXIT_SECONDS, SOCKETS_VARIABLE
from ._connections import Connection
from ._consumer import Consumer
from ._file_limit import raise_file_limit
from ._health import Health
from ._queues import ServerView, WorkerQueue
from ._reload import RELOAD_SHUTDOWN_SECONDS, run_with_reloads
from ._seats import Seat
from ._setup import set_up_all
from ._shutdown import Shutdown, handling_signals

_POLL_SECONDS = 0.05
_RESTART_SECONDS = 0.5
_FAILED_STARTS_MAX = 3
# For each of `--processes`, this many are replaced before they have ended.
_RETIRING_MAX = 3
# A child writes several times a second, unless a handler holds the interpreter's lock.
_BLOCKED_SECONDS = 1
_UNHEARD_RECORDS_MAX = 1_000


def python_command(code: str) -> list[str]:
    """Returns a command that runs the code with the flags, the path and the arguments of this interpreter."""
    flags = subprocess._args_from_interpreter_flags()  # type: ignore[attr-defined]
    return [sys.executable, *flags, "-c", f"import sys; sys.path[:], sys.argv[:] = {sys.path!a}, {sys.argv!a}\n{code}"]


def become_supervisor(command: Sequence[str], options: argparse.Namespace) -> NoReturn:
    """Replaces a process that has already loaded the program, so that its ports and its threads are gone."""
    if sys.platform == "win32":
        # There, exec would start a new process, and the caller would take the worker for ended.
        supervise(command, options)
    sys.stdout.flush()
    sys.stderr.flush()
    os.execv(sys.executable, _supervisor_command(command, options))


def _supervisor_command(command: Sequence[str], options: argparse.Namespace, **changes: object) -> list[str]:
    values = {name: getattr(options, name) for name in option_names()} | changes
    call = f"supervise({list(command)!a}, argparse.Namespace(**{values!a}))"
    return python_command(f"import argparse; from keptlog._worker import supervise; {call}")


def supervise(command: Sequence[str], options: argparse.Namespace) -> NoReturn:
    """Works until SIGTERM or Ctrl-C, with the options of `add_arguments`. The command must call `work_as_child`."""
    try:
        if options.reload:
            timeout = min(options.shutdown_timeout, RELOAD_SHUTDOWN_SECONDS)
            run_with_reloads(_supervisor_command(command, options, reload=False, shutdown_timeout=timeout))
        else:
            _Supervisor(command, options).run()
    except KeptlogError as error:
        sys.exit(f"The worker cannot go on. {error}")
    sys.exit(0)


class _Supervisor:
    """The main thread starts and reaps the children. Each child has a thread that runs its consumer."""

    def __init__(self, command: Sequence[str], options: argparse.Namespace) -> None:
        threads = thread_count(options.concurrency)
        raise_file_limit(threads, options.processes, _RETIRING_MAX * options.processes)
        self._start_child = functools.partial(_Child, command, threads, dict(os.environ), os.getcwd())
        self._options = options
        self._shutdown = Shutdown(None, options.shutdown_timeout)
        self._health = Health(is_loaded=False)
        limits = options.max_jobs_per_process or math.inf, options.max_memory_per_process or math.inf
        self._seats = [Seat(number, *limits) for number in range(1, options.processes + 1)]
        self._children: dict[_Child, threading.Thread] = {}
        self._suspects: collections.deque[str] = collections.deque(maxlen=100 + threads * options.processes)
        self._setting_up = threading.Lock()
        self._is_set_up = False
        self._views: dict[object, ServerView] = {}
        self._failure: BaseException | None = None
        self._failed_starts = 0
        self._start_at = 0.0
        self._awaited: set[_Child] = set()
        """The retiring children that must end before the next start."""

    def run(self) -> None:
        # Each claim makes thousands of objects without a cycle, and by default every 700 of them start a collection.
        gc.set_threshold(20_000)
        child_log = _ChildLog(lambda: list(self._children))
        log.addHandler(child_log)
        log.setLevel(self._options.log_level)
        log.propagate = False
        with handling_signals(self._shutdown.on_signal), self._health.answering(self._options.health_port):
            try:
                while not self._shutdown.requested.is_set():
                    self._start_children()
                    time.sleep(_POLL_SECONDS)
                    self._reap()
                    child_log.flush()
            finally:
                self._shutdown.requested.set()
                if self._is_set_up:
                    log.info("Stopping. Running jobs get %g s to finish.", self._shutdown.seconds)
                while self._children:
                    time.sleep(_POLL_SECONDS)
                    self._reap()
        if self._failure is not None:
            raise self._failure

    def _start_children(self) -> None:
        if time.monotonic() < self._start_at or not self._awaited.isdisjoint(self._children):
            return
        retiring = {child for child in self._children if child.is_retiring}
        wanted = self._options.processes + min(len(retiring), _RETIRING_MAX * self._options.processes)
        filled = {child.seat for child in self._children if child not in retiring}
        for seat in [seat for seat in self._seats if seat not in filled][: max(0, wanted - len(self._children))]:
            child = self._start_child(seat, retiring)
            self._children[child] = threading.Thread(target=self._serve, args=(child,), name="keptlog-consumer")
            self._children[child].start()

    def _serve(self, child: _Child) -> None:
        try:
            if queues := child.await_queues(self._shutdown.requested):
                child.predecessors, self._health.is_loaded = set(), True
                # Only the first child's queues are set up, so the others need what the server has answered then.
                views = [self._views.setdefault(queue.remote.address, queue.server) for queue in queues]
                queues = [dataclasses.replace(queue, server=view) for queue, view in zip(queues, views, strict=True)]
                self._set_up(queues)
                consumer = Consumer(
                    queues,
                    self._options.concurrency,
                    child.channels,
                    self._shutdown,
                    process=child,
                    seat=child.seat,
                    suspects=self._suspects,
                )
                self._health.run(consumer)
        except BaseException as error:  # noqa: BLE001 - The method run raises it once all children have ended.
            self._failure = self._failure or error
            self._shutdown.requested.set()
        finally:
            child.end()
            for channel in child.channels:
                channel.close()

    def _set_up(self, queues: Sequence[WorkerQueue]) -> None:
        with self._setting_up:
            if not self._is_set_up:
                set_up_all(queues, self._shutdown.requested)
                self._is_set_up = True
                for queue in queues:
                    tasks = ", ".join(queue.tasks or queue.other_tasks) or "none"
                    log.info("Working on the queue %s, with these tasks: %s", queue.remote.name, tasks)

    def _reap(self) -> None:
        for child in [child for child, thread in self._children.items() if not thread.is_alive()]:
            del self._children[child]
            if not self._shutdown.requested.is_set() and not child.is_retiring:
                self._after_death(child)
        if sys.platform == "linux":
            # Process 1 of a container inherits the programs that handlers have left behind.
            own = {child.pid for child in self._children}
            peek = os.WEXITED | os.WNOHANG | os.WNOWAIT
            with contextlib.suppress(ChildProcessError):
                while (ended := os.waitid(os.P_ALL, 0, peek)) and ended.si_pid not in own:
                    os.waitpid(ended.si_pid, 0)

    def _after_death(self, child: _Child) -> None:
        self._start_at = time.monotonic() + _RESTART_SECONDS
        if child.is_ready:
            self._failed_starts = 0
            log.warning("%s Starting another.", child.exit_text())
        elif child.predecessors:
            # The process that this one replaces may still have a port or a lock that the program needs.
            self._awaited = child.predecessors
            log.warning("The new process cannot start, so it is started again when the old one has ended.")
        else:
            self._failed_starts += 1
            if not self._is_set_up or self._failed_starts >= _FAILED_STARTS_MAX:
                self._failure = KeptlogError(f"Its program cannot start. {child.exit_text()}")
                self._shutdown.requested.set()


class _Child:
    """One process of the user's program, and the supervisor's ends of its channels. Thread-safe."""

    def __init__(
        self,
        command: Sequence[str],
        threads: int,
        variables: dict[str, str],
        directory: str,
        seat: Seat,
        predecessors: set[_Child],
    ) -> None:
        self.seat = seat
        self.predecessors = predecessors
        """The retiring children beside which this one starts."""
        self.is_retiring = False
        self._description: Future[Any] = Future()
        self._heard_at = self._alive_at = -math.inf
        self._ids = itertools.count()
        self._questions: dict[int, Future[Any]] = {}
        self._has_ended = False
        ours, theirs = zip(*(socket.socketpair() for _ in range(1 + threads)), strict=True)
        self.channels = [Channel(end) for end in ours]
        self.control = self.channels[0]
        numbers = [end.fileno() for end in theirs]
        inherit: dict[str, Any]
        if sys.platform == "win32":
            for end in theirs:
                end.set_inheritable(True)
            inherit = {"startupinfo": subprocess.STARTUPINFO(lpAttributeList={"handle_list": numbers})}
        else:
            # In a process group of their own, the handlers' programs get no Ctrl-C, and can be ended with the child.
            inherit = {"pass_fds": numbers, "start_new_session": True}
        variables = variables | {SOCKETS_VARIABLE: ",".join(map(str, numbers))}
        self._process = subprocess.Popen(command, env=variables, cwd=directory, **inherit)
        self.pid = self._process.pid
        for end in theirs:
            end.close()
        threading.Thread(target=self._listen, name="keptlog-control", daemon=True).start()

    @property
    def is_ready(self) -> bool:
        return self._description.done()

    def silent_seconds(self) -> float:
        """Returns the time since the child's last message. It is infinite before the first and after the last."""
        return time.monotonic() - self._heard_at

    def is_blocked(self, seconds: float) -> bool:
        """Says whether no handler has been able to go on for so long."""
        return time.monotonic() - self._alive_at > max(seconds, _BLOCKED_SECONDS)

    def await_queues(self, stop: threading.Event) -> list[WorkerQueue]:
        """Returns the program's queues, or none if it ends before it is ready, or if `stop` is set."""
        while not self.is_ready:
            if self.exit_text(_POLL_SECONDS) or stop.is_set():
                self._process.terminate()
                return []
        description = self._description.result()
        os.environ.update(description["variables"])
        os.chdir(description["directory"])
        log.setLevel(description["log_level"])
        return [self._queue(*numbered, description["variables"]) for numbered in enumerate(description["queues"])]

    def exit_text(self, wait: float = 0) -> str | None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            if wait:
                self._process.wait(wait)
        if (code := self._process.poll()) is None:
            return None
        return f"The worker's process has ended with {f'signal {-code}' if code < 0 else f'exit code {code}'}."

    def end(self) -> None:
        if self._has_ended:
            return
        self._has_ended = True
        self.control.hang_up()
        # A child that exits by itself runs the user's exit handlers, which may flush logs and traces.
        if self.exit_text(EXIT_SECONDS) is None:
            self._process.kill()
            self.exit_text(EXIT_SECONDS)
        # A program that a handler has started must not go on while its job runs again.
        if sys.platform != "win32":
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(self.pid, signal.SIGKILL)

    def _listen(self) -> None:
        with contextlib.suppress(EOFError):
            while True:
                for kind, value in self.control.read():
                    self._heard_at = time.monotonic()
                    if kind in (READY, ALIVE) and value:
                        self._alive_at = self._heard_at
                    if kind == READY:
                        self._description.set_result(json.loads(value))
                    elif kind == ANSWER:
                        question, answer = self._questions.pop(value[0]), value[1]
                        (question.set_exception if isinstance(answer, Exception) else question.set_result)(answer)
        self._heard_at = -math.inf

    def _queue(self, number: int, described: Any, variables: object) -> WorkerQueue:
        """Rebuilds a queue. A function cannot leave the child, so the child is asked to call it."""

        def tasks(limits_by_name: dict[str, Any]) -> dict[str, Any]:
            return {name: types.SimpleNamespace(_limits=TaskLimits(*limits)) for name, limits in limits_by_name.items()}

        connection = self.seat.connections.setdefault(number, Connection())
        transport = connection.take_over(described, variables, functools.partial(self._ask, number))
        return WorkerQueue(
            RemoteQueue(transport, described["stream"], described["name"], described["options"]),
            described["options"],
            {name: Schedule(*members) for name, members in described["schedules"].items()},
            tasks(described["tasks"]),
            tasks(described["other_tasks"]),
        )

    def _ask(self, queue_number: int, setting: str) -> Future[Any]:
        id = next(self._ids)
        question = self._questions[id] = Future()
        self.control.write((ASK, (id, queue_number, setting)))
        return question


class _ChildLog(logging.Handler):
    """Passes the supervisor's records to the logging of a child, and prints them if no child can take them.

    That is so after the only child has crashed. The next child then gets the errors, for a tracker such as Sentry.
    """

    def __init__(self, children: Callable[[], Sequence[_Child]]) -> None:
        super().__init__()
        self._children = children
        self._unheard: collections.deque[logging.LogRecord] = collections.deque(maxlen=_UNHEARD_RECORDS_MAX)
        self._printer = logging.StreamHandler()
        self._printer.setFormatter(CommandFormatter())

    def emit(self, record: logging.LogRecord) -> None:
        if not self._pass_on(record, is_printed=False):
            self._printer.emit(record)
            if record.levelno >= logging.ERROR:
                self._unheard.append(record)

    def flush(self) -> None:
        self.acquire()
        try:
            while self._unheard and self._pass_on(self._unheard[0], is_printed=True):
                self._unheard.popleft()
        finally:
            self.release()

    def _pass_on(self, record: logging.LogRecord, is_printed: bool) -> bool:
        message = (LOG, (record.levelno, record.getMessage(), is_printed))
        return any(
            child.silent_seconds() < _BLOCKED_SECONDS and not child.exit_text() and child.control.write(message)
            for child in self._children()
        )
