# SPDX-License-Identifier: Apache-2.0
"""The request to stop a worker, and the signals that make it."""

import contextlib
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any

from .._durations import Duration, seconds

SHUTDOWN_TIMEOUT = "30s"
_SIGNALS = (signal.SIGTERM, signal.SIGINT)

_replaced_handlers: dict[int, Any] = {}
_forking = threading.local()


class Shutdown:
    """Records the request to stop a worker, and how long its running jobs may then take to finish."""

    def __init__(self, requested: threading.Event | None, timeout: Duration) -> None:
        self.requested = requested or threading.Event()
        self.seconds = seconds(timeout)

    def on_signal(self, number: int) -> None:
        """Requests the shutdown. A second Ctrl-C stops waiting for running jobs."""
        if not self.requested.is_set():
            self.requested.set()
        elif number == signal.SIGINT:
            self.seconds = 0


@contextlib.contextmanager
def handling_signals(handle: Callable[[int], None]) -> Iterator[None]:
    """Takes over SIGTERM and Ctrl-C in this process, but not in those that a handler forks."""
    for number in _SIGNALS:
        _replaced_handlers[number] = signal.signal(number, lambda received, _: handle(received))
    try:
        yield
    finally:
        _restore_handlers()


def _restore_handlers() -> None:
    while _replaced_handlers:
        signal.signal(*_replaced_handlers.popitem())


if sys.platform != "win32":
    # A multiprocessing.Pool ends its processes with SIGTERM, and then waits for them. The signals are blocked during
    # the fork, because one that came before the handlers are restored would be lost.
    def _before_fork() -> None:
        _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS if _replaced_handlers else ())

    def _after_fork() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)

    def _after_fork_in_child() -> None:
        _restore_handlers()
        _after_fork()

    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_after_fork_in_child)
