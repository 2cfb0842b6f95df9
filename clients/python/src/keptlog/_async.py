# SPDX-License-Identifier: Apache-2.0
"""Runs blocking calls for coroutines."""

import asyncio
import contextvars
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

from ._latest import Latest

T = TypeVar("T")

# This many sends can share one request.
_THREADS = 64

_executors: Latest[ThreadPoolExecutor] = Latest()
_queued_at: contextvars.ContextVar[float] = contextvars.ContextVar("keptlog.queued_at")


async def in_thread(call: Callable[[], T]) -> T:
    """Runs the call with the caller's context variables, which include the current trace.

    The library has its own threads, because in an outage its calls would fill the event loop's executor.
    """
    executor = _executors.get(os.getpid(), lambda: ThreadPoolExecutor(_THREADS, "keptlog-async"))
    context = contextvars.copy_context()
    context.run(_queued_at.set, time.monotonic())
    return await asyncio.get_running_loop().run_in_executor(executor, context.run, call)


def called_at() -> float:
    """Returns when the user has made the current call, so that its wait for a thread counts towards its timeout."""
    return _queued_at.get(None) or time.monotonic()
