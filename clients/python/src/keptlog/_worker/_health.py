# SPDX-License-Identifier: Apache-2.0
"""The liveness probe of a worker. It fails only if a restart would help, and so never for an outage of the server."""

import contextlib
import json
import math
import socket
import threading
import time
from collections.abc import Iterator
from typing import Any
lazy import http.server
lazy import socketserver

from .._errors import KeptlogError
from .._transport import log
from ._consumer import Consumer

# A process that replaces another may take this long to load the program.
_REPLACEMENT_SECONDS = 600
_REQUEST_SECONDS = 5
_POLL_SECONDS = 0.1


class Health:
    """Thread-safe. It takes no lock, so that it can answer for a consumer that never releases its own."""

    def __init__(self, is_loaded: bool) -> None:
        self.is_loaded = is_loaded
        self._consumers: set[Consumer] = set()
        self._last_ended_at = math.inf

    def run(self, consumer: Consumer) -> None:
        """Runs the consumer, and watches it meanwhile."""
        self._consumers.add(consumer)
        try:
            consumer.run()
        finally:
            self._last_ended_at = time.monotonic()
            self._consumers.remove(consumer)

    def report(self) -> dict[str, object]:
        if consumers := list(self._consumers):
            is_stuck = any(consumer.is_stuck() for consumer in consumers)
            is_connected = all(consumer.is_connected() for consumer in consumers)
        else:
            is_stuck = time.monotonic() - self._last_ended_at > _REPLACEMENT_SECONDS
            is_connected = self._last_ended_at < math.inf
        return {"status": "stuck" if is_stuck else "ok" if self.is_loaded else "starting", "connected": is_connected}

    @contextlib.contextmanager
    def answering(self, port: int | None) -> Iterator[None]:
        """Answers /health on all interfaces meanwhile, unless the port is None."""
        if port is None:
            yield
            return
        with _server(self, port) as server:
            threading.Thread(target=server.serve_forever, args=(_POLL_SECONDS,), name="keptlog-health").start()
            try:
                yield
            finally:
                server.shutdown()


def _server(health: Health, port: int) -> socketserver.BaseServer:
    class Handler(http.server.BaseHTTPRequestHandler):
        timeout = _REQUEST_SECONDS

        def do_GET(self) -> None:
            if self.path.partition("?")[0] != "/health":
                self.send_error(404, explain="A worker answers only /health")
                return
            report = health.report()
            body = json.dumps(report, separators=(",", ":")).encode()
            self.send_response(200 if report["status"] == "ok" else 503)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body if self.command == "GET" else b"")

        do_HEAD = do_GET

        def log_message(self, format: str, *args: Any) -> None:
            """A line for each probe would flood the log."""

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads = True

        def handle_error(self, request: Any, client_address: Any) -> None:
            log.debug("A probe's connection has failed.", exc_info=True)

    try:
        has_ipv6 = socket.has_dualstack_ipv6()
        family = socket.AF_INET6 if has_ipv6 else socket.AF_INET
        listener = socket.create_server(("", port), family=family, dualstack_ipv6=has_ipv6)
    except (OSError, OverflowError) as error:
        raise KeptlogError(f"The health port {port} cannot be opened: {error}") from None
    server = Server(("", port), Handler, bind_and_activate=False)
    server.socket.close()
    server.socket = listener
    return server
