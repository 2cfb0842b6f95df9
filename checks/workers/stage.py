# SPDX-License-Identifier: Apache-2.0
"""What a scenario works with: a stream of its own, a proxy, and a worker in one language."""
import contextlib
import json
import os
import signal
import ssl
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from proxy import Proxy, exchange

USER, PASSWORD = "root", "root-pass-1"
PATIENCE_SECONDS = 60


def wait(what: str, find: Callable[[], Any], seconds: float = PATIENCE_SECONDS) -> Any:
    deadline = time.monotonic() + seconds
    while not (found := find()):
        assert time.monotonic() < deadline, f"Waited in vain for {what}."
        time.sleep(0.2)
    return found


def start_worker(command: list[str], variables: dict[str, str], log: Path, stdin: int = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
    """Starts a process in a group of its own. An empty variable is left out."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("KEPTLOG_")}
    with log.open("a") as output:
        return subprocess.Popen(command, env=inherited | {name: value for name, value in variables.items() if value},
                                cwd=Path(__file__).parent, stdin=stdin, stdout=output, stderr=output, start_new_session=True)


class Server:
    def __init__(self, port: int) -> None:
        self.port, self.token = port, ""
        self.token = self.call("POST", "/users/login", {"username": USER, "password": PASSWORD})["access_token"]["token"]

    def call(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        headers = {"Content-Type": "application/json"} | (headers or {}) | ({"Authorization": f"Bearer {self.token}"} if self.token else {})
        reply = exchange(self.port, method, path, b"" if body is None else json.dumps(body).encode(), headers)
        assert reply.status < 300, f"{method} {path} answers {reply.status}: {reply.body}"
        return json.loads(reply.body or "null")

    def new_token(self, name: str) -> str:
        return self.call("POST", "/personal-access-tokens", {"name": name, "expiry": 3_600_000_000})["token"]


class Job:
    def __init__(self, server: Server, name: str, id: str, path: str) -> None:
        self.server, self.name, self.id, self.path = server, name, id, path

    def status(self) -> dict[str, Any]:
        return self.server.call("GET", self.path)

    def cancel(self) -> None:
        self.server.call("POST", f"{self.path}/cancel")

    def becomes(self, state: str, reason: str = "", **members: Any) -> dict[str, Any]:
        """Waits until the job has this state or has ended, and then checks its state, a part of its reason, and these members."""
        status = wait(f"{self.name} to be {state}", lambda: (now := self.status())["state"] in (state, "done", "dead", "skipped") and now)
        fits = reason in status.get("reason", "") and all(status.get(name) == value for name, value in members.items())
        assert status["state"] == state and fits, f"{self.name} should be {state} with {reason!r} and {members}, but is {str(status | {'data': None})[:2_000]}"
        return status


class Stage(contextlib.ExitStack):
    def __init__(self, server: Server, language: str, command: list[str], home: Path, token: str) -> None:
        """The name of the new directory `home` is also that of the stream."""
        super().__init__()
        self.server, self.language, self.command, self.home, self.stream = server, language, command, home, home.name
        self.log, self.token_file = home / "log", home / "token"
        home.mkdir()
        self.log.touch()
        self.token_file.write_text(token + "\n")
        self.proxy = self.new_proxy()
        server.call("POST", "/streams", {"name": self.stream})

    def new_proxy(self, tls: ssl.SSLContext | None = None) -> Proxy:
        return self.enter_context(Proxy(self.server.port, tls))

    def queue(self, name: str = "rules", **options: str) -> None:
        self.server.call("POST", f"/streams/{self.stream}/queues", {"name": name, "options": {"max_deliveries": "2", "backoff": "100ms"} | options})

    def send(self, name: str, action: str = "return", value: Any = 1, query: str = "task=act", limits: Any = None, **more: Any) -> Job:
        """`limits` is the JSON of the send's own limits."""
        headers = {} if limits is None else {"Keptlog-Header-keptlog-limits": json.dumps(limits)}
        topic = f"/streams/{self.stream}/topics/rules"
        stored = self.server.call("POST", f"{topic}/events?{query}", {"name": name, "action": action, "value": value} | more, headers)["confirmations"][0]
        return Job(self.server, name, stored["message_id"], f"{topic}/consumer-groups/rules/jobs/{stored['partition_id']}/{stored['base_offset']}")

    def send_batch(self, *jobs: tuple[str, str]) -> list[Job]:
        """Sends jobs with these names and actions, of which the last is the last job of the others."""
        topic = f"/streams/{self.stream}/topics/rules"
        events = [{"task": "act", "data": {"name": name, "action": action, "value": name}} for name, action in jobs]
        headers = {"Content-Type": "application/vnd.keptlog.events+json", "Idempotency-Key": jobs[-1][0]}
        first = self.server.call("POST", f"{topic}/events?last=true", {"events": events}, headers)["confirmations"][0]["base_offset"]
        return [Job(self.server, name, "", f"{topic}/consumer-groups/rules/jobs/0/{first + n}") for n, (name, _) in enumerate(jobs)]

    def record_outcomes(self) -> list[str]:
        """Returns a list that gets the word of each outcome that the worker sends from now on."""
        words: list[str] = []
        self.proxy.fault = lambda request: words.extend(one["outcome"] for one in request.listed("outcomes"))
        return words

    def stop(self) -> None:
        self.worker.terminate()
        # The JVM reports the signal in its exit code.
        assert self.worker.wait(PATIENCE_SECONDS) in (0, 128 + signal.SIGTERM), self.worker.returncode

    def start(self, time_limit: int = 3_600, shutdown_timeout: int = 30, **variables: str) -> None:
        """Starts a worker. An empty variable is left out."""
        own = {"KEPTLOG_CLIENT_URL": self.proxy.url, "KEPTLOG_CLIENT_STREAM": self.stream, "KEPTLOG_CLIENT_TOKEN_FILE": str(self.token_file),
               "TIME_LIMIT": str(time_limit), "SHUTDOWN_TIMEOUT": str(shutdown_timeout)} | variables
        arguments = ["rules_worker:queue", "--concurrency=4", f"--shutdown-timeout={shutdown_timeout}s"] if self.language == "python" else []
        self.worker = start_worker([*self.command, *arguments], own, self.log)
        self.callback(self.kill)

    def kill(self) -> None:
        if self.worker.returncode is None:
            os.killpg(self.worker.pid, signal.SIGKILL)
            self.worker.wait()

    def said(self) -> list[str]:
        """Returns the lines that the handlers have printed."""
        return [line[1:] for line in self.log.read_text(errors="replace").splitlines() if line.startswith("@")]

    def says(self, line: str) -> None:
        wait(f"the handler's line {line!r}", lambda: line in self.said())

    def logs(self, text: str) -> None:
        wait(f"{text!r} in the log", lambda: text in self.log.read_text(errors="replace"))
