# SPDX-License-Identifier: Apache-2.0
"""HTTP/1.1 connections to one server.

httptools parses the replies. A general client would take more processor time for a request than the server needs to
store a job: docs/reference/performance.md has the measurement.
"""

import asyncio
import collections
import json
import socket
import ssl
import time
import weakref
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import httptools

from ._errors import RequestFailed

_CONNECT_SECONDS = 5
# This is less than the time after which the server and common load balancers close an idle connection.
_IDLE_SECONDS = 15
# A connection that was used this recently is reused without a check, which saves a busy sender system calls.
_TRUSTED_IDLE_SECONDS = 0.1
_IDLE_CONNECTIONS_MAX = 64
_READ_BYTES = 65_536


class Request(NamedTuple):
    method: str
    path: str
    body: bytes = b""
    headers: Mapping[str, str] = {"Content-Type": "application/json"}


class Reply(NamedTuple):
    status: int
    headers: dict[bytes, bytes]
    """The names are in lower case. The values of a repeated header are joined with line feeds."""
    body: bytes

    def json(self) -> Any:
        """Raises a transient RequestFailed if the body is not JSON, so that the caller tries again."""
        try:
            return json.loads(self.body.decode())
        except ValueError as error:
            raise RequestFailed("The server's reply is not JSON. A proxy may have cut it off.") from error


class _ReplyReader:
    """Collects one reply. httptools calls the methods whose names begin with `on_`."""

    def __init__(self) -> None:
        self._headers: dict[bytes, bytes] = {}
        self._chunks: list[bytes] = []
        self._has_head = False
        self._complete = False
        self.keep_alive = False
        self.on_body = self._chunks.append
        self._parser = httptools.HttpResponseParser(self)

    def on_header(self, name: bytes, value: bytes) -> None:
        name = name.lower()
        self._headers[name] = self._headers[name] + b"\n" + value if name in self._headers else value

    def on_headers_complete(self) -> None:
        self._has_head = self._parser.get_status_code() >= 200

    def on_message_complete(self) -> None:
        self._complete = self._has_head
        self.keep_alive = self._parser.should_keep_alive()

    def feed(self, data: bytes) -> Reply | None:
        """Returns the reply once it is complete. Empty data means that the server has closed the connection."""
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            raise ConnectionError(f"the reply is not HTTP: {error}") from error
        if not data:
            # A reply that states no length ends with its connection.
            if not self._has_head or self._headers.keys() & {b"content-length", b"transfer-encoding"}:
                raise ConnectionError("the server has closed the connection")
        elif not self._complete:
            return None
        status = self._parser.get_status_code()
        # The parser refers to this object, and that cycle would keep the body until the next garbage collection.
        del self._parser
        return Reply(status, self._headers, b"".join(self._chunks))


class Endpoint:
    """A server's address with its idle connections. It is thread-safe, and a failed exchange raises OSError."""

    def __init__(self, url: str, load_tls: Callable[[], ssl.SSLContext]) -> None:
        parts = urlsplit(url)
        if "@" in url:
            raise ValueError("The server's URL must not contain credentials. Give them in their own variables.")
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.query or " " in url:
            raise ValueError(f"{url!r} is not a server's URL, such as http://127.0.0.1:3000.")
        self.url = url
        self._host = parts.hostname
        self._port = parts.port or (443 if parts.scheme == "https" else 80)
        self._authority = parts.netloc
        self._prefix = parts.path.rstrip("/")
        self._load_tls = load_tls
        self._tls = load_tls() if parts.scheme == "https" else None
        self._idle: collections.deque[tuple[socket.socket, float]] = collections.deque()
        weakref.finalize(self, _close_all, self._idle)

    def exchange(self, request: Request, headers: Mapping[str, str], timeout: float) -> Reply:
        connection = self._take_idle() or self._connect(min(timeout, _CONNECT_SECONDS))
        reader = _ReplyReader()
        try:
            if connection.gettimeout() != timeout:
                connection.settimeout(timeout)
            connection.sendall(self._encode(request, headers))
            while (reply := reader.feed(connection.recv(_READ_BYTES))) is None:
                pass
        except BaseException:
            connection.close()
            # If the server has restarted, the other connections are dead too, and each would cost a retry.
            _close_all(self._idle)
            raise
        if reader.keep_alive and len(self._idle) < _IDLE_CONNECTIONS_MAX:
            self._idle.append((connection, time.monotonic()))
        else:
            connection.close()
        return reply

    async def exchange_async(self, request: Request, headers: Mapping[str, str], timeout: float) -> Reply:
        """Makes a request that may wait for long, on a connection of its own and without a thread."""
        async with asyncio.timeout(timeout):
            incoming, outgoing = await asyncio.open_connection(self._host, self._port, ssl=self._tls)
            try:
                outgoing.write(self._encode(request, headers))
                reader = _ReplyReader()
                while (reply := reader.feed(await incoming.read(_READ_BYTES))) is None:
                    pass
                return reply
            finally:
                outgoing.transport.abort()

    def _encode(self, request: Request, headers: Mapping[str, str]) -> bytes:
        return (
            f"{request.method} {self._prefix}{request.path} HTTP/1.1\r\nHost: {self._authority}\r\n"
            f"Content-Length: {len(request.body)}\r\n{header_lines({**headers, **request.headers})}\r\n"
        ).encode() + request.body

    def _take_idle(self) -> socket.socket | None:
        while True:
            try:
                connection, since = self._idle.pop()
            except IndexError:
                return None
            idle = time.monotonic() - since
            if idle < _TRUSTED_IDLE_SECONDS or (idle < _IDLE_SECONDS and _is_still_open(connection)):
                return connection
            connection.close()

    def _connect(self, timeout: float) -> socket.socket:
        try:
            return self._open(timeout)
        except ssl.SSLCertVerificationError:
            # The server may have a new authority, which the file of trusted certificates has gained since it was read.
            self._tls = self._load_tls()
            return self._open(timeout)

    def _open(self, timeout: float) -> socket.socket:
        connection = socket.create_connection((self._host, self._port), timeout)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return self._tls.wrap_socket(connection, server_hostname=self._host) if self._tls else connection


def header_lines(headers: Mapping[str, str]) -> str:
    lines = "".join([f"{name}: {value}\r\n" for name, value in headers.items()])
    if not lines.count("\n") == lines.count("\r") == len(headers):
        raise ValueError("The value of a header must not contain a line break.")
    return lines


def _is_still_open(connection: socket.socket) -> bool:
    """Checks an idle connection without waiting. Anything to read on it means that the other end is closing it."""
    connection.setblocking(False)
    try:
        connection.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False


def _close_all(idle: collections.deque[tuple[socket.socket, float]]) -> None:
    while True:
        try:
            idle.pop()[0].close()
        except IndexError:
            return
