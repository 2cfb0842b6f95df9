# SPDX-License-Identifier: Apache-2.0
"""Requests to one server."""

import io
import re
import ssl
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import urllib3

from . import _json
from ._errors import RequestFailed
from ._pools import PIECE_BYTES, new_pool
from ._tracing import no_new_trace

NOT_JSON = "The server's reply is not JSON. A proxy may have cut it off."
_CONNECT_SECONDS = 5
# With TLS 1.3, the client learns only from its first read that the server has refused the handshake.
_HANDSHAKE_REFUSED = re.compile(r"ALERT_(\w*CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED|HANDSHAKE_FAILURE|PROTOCOL_VERSION)")


class Request(NamedTuple):
    method: str
    path: str
    body: bytes = b""
    headers: Mapping[str, str] = {"Content-Type": "application/json"}
    is_read: bool = False
    """Marks a POST that is answered at once and is harmless to repeat, as every GET is."""


class Reply(NamedTuple):
    status: int
    headers: dict[bytes, bytes]
    """The names are in lower case. The values of a repeated header are joined with line feeds."""
    body: bytes

    def json(self) -> Any:
        """Raises a transient RequestFailed if the body is not JSON, so that the caller tries again."""
        try:
            return _json.parse(self.body.decode())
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
        with no_new_trace():
            try:
                return self._exchange(request, headers, timeout)
            except ssl.SSLError as error:
                if not is_tls_mismatch(error):
                    raise
                # The files may have gained the server's new authority, or a renewed certificate for the client.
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
                request.body if len(request.body) <= PIECE_BYTES else io.BytesIO(request.body),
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
        return new_pool(self._host, self._port, self._tls)


def is_tls_mismatch(error: OSError) -> bool:
    """Says whether one side has refused the other's handshake, or the port speaks no TLS. No request has arrived."""
    return isinstance(error, ssl.SSLCertVerificationError) or (
        isinstance(error, ssl.SSLError)
        and ("WRONG_VERSION_NUMBER" in str(error) or _HANDSHAKE_REFUSED.search(str(error)) is not None)
    )


def header_lines(headers: Mapping[str, str]) -> str:
    lines = "".join([f"{name}: {value}\r\n" for name, value in headers.items()])
    if not lines.count("\n") == lines.count("\r") == len(headers):
        raise ValueError("The value of a header must not contain a line break.")
    return lines


def _reply(status: int, headers: Iterable[tuple[str, str]], read_body: Callable[[], bytes]) -> Reply:
    if status < 200:
        raise ConnectionError("it has switched to another protocol")
    joined: dict[bytes, bytes] = {}
    for name, value in headers:
        key, text = name.lower().encode("latin-1"), value.encode("latin-1")
        joined[key] = joined[key] + b"\n" + text if key in joined else text
    return Reply(status, joined, read_body())


def _cause_of(error: urllib3.exceptions.HTTPError) -> OSError:
    causes = (cause for cause in (*error.args, error.__cause__) if isinstance(cause, OSError))
    return next(causes, ConnectionError(error))
