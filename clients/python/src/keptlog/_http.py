# SPDX-License-Identifier: Apache-2.0
"""Requests to one server."""

import io
import json
import ssl
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import urllib3

from ._errors import RequestFailed

NOT_JSON = "The server's reply is not JSON. A proxy may have cut it off."
_CONNECT_SECONDS = 5
_IDLE_CONNECTIONS_MAX = 1_024
_PIECE_BYTES = 128 << 10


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
            raise RequestFailed(NOT_JSON) from error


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
        self._prefix = parts.path.rstrip("/")
        self._load_tls = load_tls
        self._tls = load_tls() if parts.scheme == "https" else None
        self._pool = self._new_pool()

    def exchange(self, request: Request, headers: Mapping[str, str], timeout: float) -> Reply:
        try:
            return self._exchange(request, headers, timeout)
        except ssl.SSLCertVerificationError:
            # The server may have a new authority, which the file of trusted certificates has gained since it was read.
            self._tls = self._load_tls()
            self._pool = self._new_pool()
            return self._exchange(request, headers, timeout)

    def _exchange(self, request: Request, headers: Mapping[str, str], timeout: float) -> Reply:
        all_headers = {**headers, **request.headers, "Content-Length": str(len(request.body))}
        try:
            # urllib3 sends a file in pieces, each within the time for connecting, so a slow link can take a large body.
            response = self._pool.urlopen(
                request.method,
                self._prefix + request.path,
                request.body if len(request.body) <= _PIECE_BYTES else io.BytesIO(request.body),
                all_headers,
                redirect=False,
                timeout=urllib3.Timeout(connect=min(timeout, _CONNECT_SECONDS), read=timeout),
                preload_content=False,
            )
            with response:
                return _reply(response.status, response.headers.items(), response.read)
        except urllib3.exceptions.HTTPError as error:
            # If the server has restarted, the other connections are dead too, and each would cost a retry.
            self._pool = self._new_pool()
            raise _cause_of(error) from error

    def _new_pool(self) -> urllib3.HTTPConnectionPool:
        options: dict[str, Any] = {"maxsize": _IDLE_CONNECTIONS_MAX, "retries": False, "blocksize": _PIECE_BYTES}
        if self._tls:
            return urllib3.HTTPSConnectionPool(self._host, self._port, ssl_context=self._tls, **options)
        return urllib3.HTTPConnectionPool(self._host, self._port, **options)


def header_lines(headers: Mapping[str, str]) -> str:
    lines = "".join([f"{name}: {value}\r\n" for name, value in headers.items()])
    if not lines.count("\n") == lines.count("\r") == len(headers):
        raise ValueError("The value of a header must not contain a line break.")
    return lines


def _reply(status: int, headers: Iterable[tuple[str, str]], read_body: Callable[[], bytes]) -> Reply:
    if status < 200:
        # http.client takes an interim reply for the last one, so the next request would get this one's real reply.
        raise ConnectionError(f"the server has sent the interim reply {status}")
    joined: dict[bytes, bytes] = {}
    for name, value in headers:
        key, text = name.lower().encode("latin-1"), value.encode("latin-1")
        joined[key] = joined[key] + b"\n" + text if key in joined else text
    return Reply(status, joined, read_body())


def _cause_of(error: urllib3.exceptions.HTTPError) -> OSError:
    causes = (cause for cause in (*error.args, error.__cause__) if isinstance(cause, OSError))
    return next(causes, ConnectionError(error))
