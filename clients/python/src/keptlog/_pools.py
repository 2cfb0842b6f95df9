# SPDX-License-Identifier: Apache-2.0
"""Pools of urllib3 that have the library's own connections.

Applications change how urllib3 connects, for example to keep their users' webhooks from private addresses. The server
usually has such an address, so these classes open their sockets themselves.
"""

import http.client
import socket
import ssl
import time
from typing import Any

import urllib3
from urllib3.connection import HTTPConnection, HTTPSConnection

PIECE_BYTES = 128 << 10
# Firewalls and load balancers forget an idle connection without closing it, and a request on it would get no reply.
_IDLE_SECONDS = 15
_IDLE_CONNECTIONS_MAX = 1_024


def new_pool(host: str, port: int, tls: ssl.SSLContext | None) -> urllib3.HTTPConnectionPool:
    options: dict[str, Any] = {"maxsize": _IDLE_CONNECTIONS_MAX, "retries": False, "blocksize": PIECE_BYTES}
    return _TlsPool(host, port, ssl_context=tls, **options) if tls else _Pool(host, port, **options)


class _Response(http.client.HTTPResponse):
    def _read_status(self) -> tuple[str, int, str]:
        """Reports each interim reply, such as 103, as 100, which is the only one that http.client skips."""
        version, status, reason = super()._read_status()  # type: ignore[misc]
        return version, 100 if 102 <= status < 200 else status, reason


class _Connection(HTTPConnection):
    response_class = _Response
    _answered_at = 0.0
    _unsent: list[bytes] | None = None

    def connect(self) -> None:
        try:
            self.sock = socket.create_connection((self._dns_host, self.port), self.timeout)
        except OSError as error:
            # The pool would take a plain reset for an early reply, and read from a socket that does not exist.
            raise urllib3.exceptions.NewConnectionError(self, str(error)) from error
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def request(self, method: str, url: str, body: Any = None, *args: Any, **options: Any) -> None:
        """Sends a body of bytes in one write with its head. A second write would wake the server a second time."""
        pieces: list[bytes] = []
        self._unsent = pieces if isinstance(body, bytes) else None
        try:
            super().request(method, url, body, *args, **options)
        finally:
            self._unsent = None
        if pieces:
            self.send(b"".join(pieces))

    def send(self, data: Any) -> None:
        if self._unsent is None:
            super().send(data)
        else:
            self._unsent.append(data)

    def getresponse(self) -> urllib3.HTTPResponse:  # type: ignore[override]
        response = super().getresponse()
        self._answered_at = time.monotonic()
        return response

    @property
    def is_connected(self) -> bool:
        """The pool asks this before it uses a connection again, and otherwise reconnects."""
        return time.monotonic() - self._answered_at < _IDLE_SECONDS and super().is_connected


class _TlsConnection(_Connection, HTTPSConnection):
    ssl_context: ssl.SSLContext

    def connect(self) -> None:
        """Lets the context alone decide what is trusted. urllib3 would change it, and add a check of the host name."""
        super().connect()
        self.sock = self.ssl_context.wrap_socket(self.sock, server_hostname=self.host)
        self.is_verified = True


class _Pool(urllib3.HTTPConnectionPool):
    ConnectionCls = _Connection


class _TlsPool(urllib3.HTTPSConnectionPool):
    ConnectionCls = _TlsConnection  # type: ignore[assignment]
