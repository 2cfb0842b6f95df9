# SPDX-License-Identifier: Apache-2.0
"""The supervisor's connections to the server, which outlast the processes of the program."""

import functools
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from .._client import Client
from .._transport import REQUEST_SECONDS, Transport

_SECRET_SECONDS = 0.25


class Connection:
    """The transport of one queue, which each process of a seat takes over from the one before it.

    A new transport would log in again, go back to a node that is away, and take a proxy's 404 for a wrong URL.
    """

    def __init__(self) -> None:
        self._settings: object = None
        self._secrets: dict[str, _Secret] = {}
        self._transport: Transport | None = None

    def take_over(self, described: Any, variables: object, ask: Callable[[str], Future[str]]) -> Transport:
        """Returns the transport for a queue that a new process has described. `ask` calls a function of its client."""
        settings = (described["client"], described["functions"], variables)
        if self._transport is None or settings != self._settings:
            self._settings, self._secrets = settings, {name: _Secret() for name in described["functions"]}
            self._transport = Client(**described["client"] | self._secrets)._transport()
        for name, secret in self._secrets.items():
            secret.come_from(functools.partial(ask, name))
        return self._transport


class _Secret:
    """Stands in for a function of a child. While that child is blocked or dead, it returns the last value."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._question: Future[str] | None = None
        self._last: str | None = None

    def come_from(self, ask: Callable[[], Future[str]]) -> None:
        with self._lock:
            self._ask, self._question = ask, None

    def __call__(self) -> str:
        with self._lock:
            current = self._question = self._question or self._ask()
        try:
            self._last = current.result(REQUEST_SECONDS if self._last is None else _SECRET_SECONDS)
        except TimeoutError:
            if self._last is None:
                raise
        finally:
            with self._lock:
                if self._question is current and current.done():
                    self._question = None
        return self._last
