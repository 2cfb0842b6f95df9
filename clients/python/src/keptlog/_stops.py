# SPDX-License-Identifier: Apache-2.0
"""Stops a handler: with a flag, by cancelling its coroutine, or with an exception in its thread.

Python raises such an exception wherever the thread happens to be. So the thread is exposed to it only while it runs the
handler's own code, and it changes that state under the lock that the raising thread holds. A job gets one exception at
most, so the code that deals with it cannot be hit by another. If Python discards it in a finalizer, it comes again.
"""

import asyncio
import contextlib
import inspect
import math
import signal
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from typing import Any
lazy import ctypes

from ._errors import Interrupted

GRACE_SECONDS = 2
"""A plain handler has this long to stop by itself before it is interrupted."""

type Interrupter = Callable[[Callable[[], bool]], None]
"""Raises Interrupted in one thread, if the given function agrees at that moment."""

_this_thread = threading.local()


class Stop:
    """The request that one job's handler should stop, and whether the handler can have noticed it.

    The worker's control thread calls `request` and `enforce`.
    """

    is_requested = False
    has_raised = False
    _can_raise = True
    _was_seen = False
    _has_missed = False
    """Whether the exception has arrived only after the handler had returned."""
    _raise_at = math.inf
    _is_exposed = False
    _coroutine: asyncio.Task[Any] | None = None
    _cancels_at_once = True

    def __init__(self, interrupter: Interrupter) -> None:
        self._interrupter = interrupter
        # The exception may keep the handler's thread from releasing the lock, so `enforce` never waits for it.
        self._lock = threading.RLock()

    @property
    def is_noticed(self) -> bool:
        return self._was_seen or (self.has_raised and not self._has_missed)

    def look(self) -> bool:
        """Tells the user's code whether it should stop, and remembers if it has learnt that it should."""
        if is_requested := self.is_requested:
            self._was_seen = True
        return is_requested

    def request(self, interrupts: bool) -> None:
        self.is_requested = True
        if interrupts:
            self._raise_at = min(self._raise_at, time.monotonic() + GRACE_SECONDS)
        self.enforce()

    def enforce(self) -> None:
        """Cancels or interrupts the handler if its time has come. Call it several times a second."""
        if self.is_requested and self._can_raise and self._lock.acquire(blocking=False):
            try:
                is_due = time.monotonic() >= self._raise_at
                if self._coroutine is not None and (is_due or self._cancels_at_once):
                    self._coroutine.get_loop().call_soon_threadsafe(self._cancel)
                elif is_due:
                    self._interrupter(self._may_raise)
            finally:
                self._lock.release()

    def guard(self, function: Callable[..., Any], cancels_at_once: bool = True) -> Callable[..., Any]:
        """Returns the user's function in a form that can be stopped. A plain one must run in the handler's thread."""
        if inspect.iscoroutinefunction(function):

            async def call_async(*args: Any, **kwargs: Any) -> Any:
                return await self._await(function(*args, **kwargs), cancels_at_once)

            return call_async

        def call(*args: Any, **kwargs: Any) -> Any:
            _this_thread.stop, has_returned = self, False
            try:
                try:
                    self._expose()
                    result = function(*args, **kwargs)
                    has_returned = True
                finally:
                    self._shield()
            except Interrupted:
                if not has_returned:
                    raise
                self._has_missed = True
            # A plain decorator may hide an async handler.
            return self._await(result, cancels_at_once) if hasattr(type(result), "__await__") else result

        return call

    async def _await(self, awaitable: Awaitable[Any], cancels_at_once: bool) -> Any:
        with self._lock:
            self._coroutine, self._cancels_at_once = asyncio.current_task(), cancels_at_once
        try:
            return await awaitable
        finally:
            with self._lock:
                self._coroutine = None

    def _cancel(self) -> None:
        """Runs on the coroutine's loop, so the handler has either returned or waits at an `await`."""
        if self._coroutine is not None and self._can_raise:
            self.has_raised, self._can_raise = True, False
            self._coroutine.cancel()

    def _may_raise(self) -> bool:
        if not self._can_raise or not self._is_exposed:
            return False
        if not isinstance(sys.unraisablehook, _UnraisableHook):
            sys.unraisablehook = _UnraisableHook(sys.unraisablehook)
        self.has_raised, self._can_raise = True, False
        return True

    def _expose(self) -> None:
        with self._lock:
            self._is_exposed = True
            if self.is_requested and time.monotonic() >= self._raise_at and self._may_raise():
                raise Interrupted

    def _shield(self) -> None:
        """Either raises Interrupted, or ensures that it does not come until the next `_expose`."""
        with self._lock:
            self._is_exposed = False
        if self.has_raised:
            _set_pending_exception(threading.get_ident(), None)


class _UnraisableHook:
    """Wraps the program's `sys.unraisablehook`, so that an interruption comes again if Python has discarded it.

    Python discards an exception that leaves a finalizer, such as `__del__`, which can run at any line of a handler.
    """

    def __init__(self, wrapped: Callable[[sys.UnraisableHookArgs], object]) -> None:
        self._wrapped = wrapped

    def __call__(self, unraisable: sys.UnraisableHookArgs) -> None:
        try:
            self._wrapped(unraisable)
        finally:
            if unraisable.exc_type is Interrupted and (stop := getattr(_this_thread, "stop", None)):
                # The finalizer may have had work to do, so the job is not done even if the handler returns.
                stop._was_seen = True
                # This must be the last step, because Python would also discard an exception that arrived in this hook.
                stop._can_raise = True


@contextlib.contextmanager
def shielded() -> Iterator[None]:
    """Delays a handler's interruption while the library changes state that other jobs share."""
    stop: Stop | None = getattr(_this_thread, "stop", None)
    if stop is None or not stop._is_exposed:
        yield
        return
    try:
        stop._shield()
        yield
    finally:
        stop._expose()


def interrupter_of_this_thread() -> Interrupter:
    if (monkey := sys.modules.get("gevent.monkey")) and monkey.is_module_patched("threading"):
        gevent = sys.modules["gevent"]
        greenlet, loop = gevent.getcurrent(), gevent.get_hub().loop
        return lambda may_raise: loop.run_callback(lambda: may_raise() and greenlet.throw(Interrupted))
    thread = threading.get_ident()

    def interrupt(may_raise: Callable[[], bool]) -> None:
        if may_raise() and _set_pending_exception(thread, Interrupted):
            _wake(thread)

    return interrupt


def _set_pending_exception(thread: int, kind: type[BaseException] | None) -> bool:
    """Has the thread raise this when it next runs Python code, and says whether it exists. None withdraws that."""
    exception = ctypes.py_object(kind) if kind else None
    return bool(ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), exception))


def _wake(thread: int) -> None:
    """Ends the thread's sleep, or its wait for a socket or a process, so that it raises its exception now.

    That takes a signal with a handler. SIGURG is ignored by default, and we leave it to a program that uses it. The
    handler is a harmless C function, because only the main thread could install one that is written in Python.
    """
    if sys.platform != "win32":
        nothing = ctypes.cast(ctypes.CDLL(None).getpid, ctypes.c_void_p)
        handler_of = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.c_int)(("PyOS_getsig", ctypes.pythonapi))
        if handler_of(signal.SIGURG) in (None, nothing.value):
            ctypes.pythonapi.PyOS_setsig(signal.SIGURG, nothing)
            signal.pthread_kill(thread, signal.SIGURG)
