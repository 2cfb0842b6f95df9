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
from typing import NamedTuple

NOT_COPIED = {"connection", "content-length", "host", "transfer-encoding"}


class Reply(NamedTuple):
    status: int
    body: bytes = b""
    headers: tuple[tuple[str, str], ...] = ()
    missing_bytes: int = 0


def page(status: int, *headers: tuple[str, str]) -> Reply:
    """Returns a proxy's own reply."""
    return Reply(status, b"<html>Maintenance</html>", (("Content-Type", "text/html"), *headers))


def refusal(status: int, code: str, reason: str) -> Reply:
    """Returns an error in Keptlog's form."""
    return Reply(status, json.dumps({"id": 0, "code": code, "reason": reason, "field": None}).encode(), (("Content-Type", "application/json"),))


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

    def forward(self) -> Reply:
        headers = {name: value for name, value in self.headers.items() if name.lower() not in NOT_COPIED}
        return exchange(self.server.target, self.command, self.path, self.body, headers)

    def acknowledges(self) -> bool:
        return self.path.endswith("/ack") or "&ack=" in self.path or "?ack=" in self.path


class Proxy(ThreadingHTTPServer):
    """Its `fault` returns the reply to a request, or None to forward it."""

    request_queue_size = 128

    def __init__(self, target: int, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.target = target
        self.fault: Callable[[Request], Reply | None] = lambda _: None
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address) -> None:
        # Workers abandon their waits, refuse certificates and get killed, and the server ends before the last wait.
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)

    def __exit__(self, *_) -> None:
        self.shutdown()
        self.server_close()
