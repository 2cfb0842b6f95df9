# SPDX-License-Identifier: Apache-2.0
"""What the tests share: waiting, plain requests, workers, and a proxy that records and loses requests."""

import contextlib
import http.client
import http.server
import json
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from urllib.parse import urlsplit

import keptlog

APPS = Path(__file__).parent / "apps"
TOP = Path(__file__).parents[3]
PATIENCE = 60


def eventually(condition):
    """Returns the condition's first true value."""
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        assert time.monotonic() < deadline, "The condition has not come true."
        time.sleep(0.03)
    return value


def in_state(job, state):
    return eventually(lambda: (status := job.status()).state == state and status)


def exchange(url, method, path, body, headers):
    with contextlib.closing(http.client.HTTPConnection(urlsplit(url).netloc, timeout=PATIENCE)) as connection:
        connection.request(method, path, body, headers)
        reply = connection.getresponse()
        return reply, reply.read()


class Api:
    """Plain requests as root, which do not pass through the library."""

    def __init__(self, server):
        self.url, self.stream = server.url, server.stream

    def call(self, method, path, body=None, **headers):
        """A path that does not begin with a slash lies below the test's stream."""
        path = path if path.startswith("/") else f"/streams/{self.stream}/{path}"
        body = body if isinstance(body, bytes | None) else json.dumps(body)
        reply, content = exchange(self.url, method, path, body, {"Content-Type": "application/json"} | headers)
        assert reply.status < 300, content
        return json.loads(content) if content else None

    def group(self, queue):
        return self.call("GET", f"topics/{queue}/consumer-groups/{queue}")

    def options(self, queue):
        return {name: option["value"] for name, option in self.group(queue)["options"].items()}

    def create_queue(self, name, **options):
        """Creates a queue with the server's defaults, as a definitions file or SQS does."""
        definitions = {"streams": {self.stream: {"queues": {name: options}}}}
        self.call("POST", "/definitions", {"text": json.dumps(definitions)})

    def create_user(self, name, *permissions, **secrets):
        """Returns the name of a user who has these permissions on the stream, and the password "a-long-password"."""
        username = f"{name}-{self.stream[-8:]}"
        granted = {"streams": {self.stream: dict.fromkeys(permissions, True)}}
        user = {"password": "${password}", "permissions": granted}
        user["personal_access_tokens"] = {token: {"secret": f"${{{token}}}"} for token in secrets}
        variables = {"password": "a-long-password"} | secrets
        self.call("POST", "/definitions", {"text": json.dumps({"users": {username: user}}), "variables": variables})
        return username


@contextlib.contextmanager
def working(*queues, **options):
    """Runs a worker in this process. Its failure fails the test."""
    stop, failures = threading.Event(), []

    def work():
        try:
            keptlog.work(queues, stop=stop, **{"concurrency": 2, "shutdown_timeout": 5} | options)
        except BaseException as error:  # noqa: BLE001 - The test's thread raises it.
            failures.append(error)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join(PATIENCE)
        if failures:
            raise failures[0]
    assert not thread.is_alive()


@contextlib.contextmanager
def program(*arguments, cwd=APPS, **options):
    """Runs Python in a process group of its own, which is killed at the end."""
    process = subprocess.Popen([sys.executable, *arguments], cwd=cwd, start_new_session=True, **options)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


class Proxy(http.server.ThreadingHTTPServer):
    """Passes requests on. `rule` gets each one, and can return a status, raw bytes, "refuse" or "lose the reply"."""

    request_queue_size = 128

    def __init__(self, target, tls=None):
        super().__init__(("127.0.0.1", 0), _Forwarder)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.target = target
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.requests = []
        self.rule = lambda request: None
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def paths(self, part=""):
        return [request.path for request in self.requests if part in request.path]

    def close(self):
        self.shutdown()
        self.server_close()


class _Seen:
    def __init__(self, path, headers, body, connection):
        self.path, self.headers, self.body, self.connection = path, headers, body, connection
        self.port = connection.getpeername()[1]


class _Forwarder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        request = _Seen(self.path, self.headers, body, self.connection)
        self.server.requests.append(request)
        verdict = self.server.rule(request)
        self.close_connection = True
        with contextlib.suppress(ConnectionError):
            if isinstance(verdict, int):
                self.send_error(verdict)
            elif isinstance(verdict, bytes):
                self.wfile.write(verdict)
            elif verdict != "refuse":
                reply, content = exchange(self.server.target, self.command, self.path, body, dict(self.headers))
                if verdict != "lose the reply":
                    self.send_response_only(reply.status)
                    for name, value in reply.getheaders():
                        if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                            self.send_header(name, value)
                    self.send_header("Content-Length", str(len(content)))
                    self.end_headers()
                    self.wfile.write(content)
                    self.close_connection = False

    do_GET = do_POST = do_PUT = do_DELETE = forward

    def log_message(self, *arguments):
        """The test's output has no use for an access log."""
