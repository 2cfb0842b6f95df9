# SPDX-License-Identifier: Apache-2.0
"""A proxy between a worker and the server, through which a scenario spoils requests."""
import contextlib
import http.client
import json
import ssl
import sys
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple
from urllib.parse import parse_qs, urlsplit

NOT_COPIED = {"connection", "content-length", "host", "transfer-encoding"}


class Reply(NamedTuple):
    status: int
    body: bytes = b""
    headers: tuple[tuple[str, str], ...] = ()
    missing_bytes: int = 0


def page(status: int, *headers: tuple[str, str]) -> Reply:
    """Returns a proxy's own reply."""
    return Reply(status, b"<html>Maintenance</html>", (("Content-Type", "text/html"), *headers))


def exchange(port: int, method: str, path: str, body: bytes, headers: dict[str, str]) -> Reply:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=90)) as server:
        server.request(method, path, body, headers)
        reply = server.getresponse()
        return Reply(reply.status, reply.read(), tuple(header for header in reply.getheaders() if header[0].lower() not in NOT_COPIED))


class Request(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self) -> None:
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        reply = self.server.fault(self) or self.forward()
        self.send_response_only(reply.status)
        for header in reply.headers:
            self.send_header(*header)
        if reply.status != 204:
            self.send_header("Content-Length", str(len(reply.body) + reply.missing_bytes))
        self.end_headers()
        self.wfile.write(reply.body)
        self.close_connection |= reply.missing_bytes > 0

    do_GET = do_PUT = do_POST

    def forward(self, path: str | None = None, body: bytes | None = None) -> Reply:
        """Sends this request to the server, or another one with the same credentials."""
        headers = {name: value for name, value in self.headers.items() if name.lower() not in NOT_COPIED}
        return exchange(self.server.target, self.command, path or self.path, self.body if body is None else body, headers)

    def is_work(self) -> bool:
        return urlsplit(self.path).path.endswith("/work")

    def listed(self, member: str) -> list[Any]:
        """Returns a list in the body of a worker's call."""
        return (json.loads(self.body).get(member) or []) if self.is_work() and self.body else []

    def claims(self) -> bool:
        return self.is_work() and parse_qs(urlsplit(self.path).query).get("slots", ["0"]) != ["0"]

    def acknowledges(self) -> bool:
        return any(one["outcome"] == "done" for one in self.listed("outcomes"))

    def extends(self) -> set[str]:
        """Returns the ids of the claims that this request extends."""
        return {*self.listed("extend"), *(one["claim_id"] for one in self.listed("progress"))}


class Proxy(ThreadingHTTPServer):
    """Its `fault` returns the reply to a request, or None to forward it."""

    request_queue_size = 128

    def __init__(self, target: int, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.target = target
        self.connections = 0
        self.fault: Callable[[Request], Reply | None] = lambda _: None
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def process_request(self, request, client_address) -> None:
        self.connections += 1
        super().process_request(request, client_address)

    def handle_error(self, request, client_address) -> None:
        # Workers abandon their waits, refuse certificates and get killed, and the server ends before the last wait.
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)

    def __exit__(self, *_) -> None:
        self.shutdown()
        self.server_close()
