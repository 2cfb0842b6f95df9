# SPDX-License-Identifier: Apache-2.0
"""Does around a job what Django does around a request."""

import inspect
import threading
from collections.abc import Callable
from typing import Any

from asgiref.sync import sync_to_async
from django.core.cache import caches
from django.db import close_old_connections, connections, reset_queries

from .. import _registry
from .._running import current_job

_thread = threading.local()


def like_a_request(function: Callable[..., Any]) -> Callable[..., Any]:
    def call(**arguments: Any) -> Any:
        _share_caches()
        _tidy_connections()
        try:
            return function(**arguments)
        finally:
            _tidy_connections()

    async def call_async(**arguments: Any) -> Any:
        _share_caches()
        # The queries of async code run in the thread of sync_to_async, which has the connections.
        await sync_to_async(_tidy_connections)()
        try:
            return await function(**arguments)
        finally:
            await sync_to_async(_tidy_connections)()

    return call_async if inspect.iscoroutinefunction(function) else call


def _share_caches() -> None:
    """Gives the job its thread's cache backends. Django keeps them in the context, of which each job has its own."""
    if getattr(_thread, "settings", None) is not caches.settings:
        _thread.settings, _thread.backends = caches.settings, {alias: caches[alias] for alias in caches}
    for alias, backend in _thread.backends.items():
        caches[alias] = backend


def _tidy_connections() -> None:
    """Like Django's test client, this does nothing in a test."""
    if not _registry.redirect:
        reset_queries()
        if current_job()._stop.has_raised:
            # The exception may have hit the driver in the middle of a query, so the next job must not inherit it.
            connections.close_all()
        close_old_connections()
