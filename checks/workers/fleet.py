# SPDX-License-Identifier: Apache-2.0
"""A worker's process in a history, with a proxy of its own.

A history's leases last an hour, so that no slow machine can lose one. When a worker's process has ended, its proxy lets the leases that it has
left run out after a second.
"""
import os
import random
import re
import signal
import subprocess
import threading
from pathlib import Path

from proxy import Proxy, Reply, Request, exchange, page
from stage import PATIENCE_SECONDS, Server, start_worker

CLAIM_ID = re.compile(rb'"claim_id": ?"([^"]+)"')
REPEATED_SHARE = 0.05


class WorkerProcess:
    def __init__(self, server: Server, command: list[str], variables: dict[str, str], log: Path, seed: int) -> None:
        self.server, self.random = server, random.Random(seed)
        self.lock = threading.Lock()
        self.claims: set[str] = set()
        self.has_ended = False
        self.proxy = Proxy(server.port)
        self.proxy.fault = self.forward
        self.process = start_worker(command, variables | {"KEPTLOG_CLIENT_URL": self.proxy.url}, log)

    def forward(self, request: Request) -> Reply:
        # The client then sends each call alone, so the path names the group of each claim.
        if request.path == "/calls":
            return page(400)
        group = re.split(r"/(?:work|claims)\b", request.path)[0]
        # A proxy that retries on errors can send a call twice, and pass on only the second reply.
        repeats = request.is_work() and self.random.random() < REPEATED_SHARE
        replies = [request.forward() for _ in range(1 + repeats)]
        with self.lock:
            self.claims |= {f"{group}/claims/{id.decode()}" for reply in replies for id in CLAIM_ID.findall(reply.body)}
            has_ended = self.has_ended
        if has_ended:
            # This request has outlived its worker, and may have claimed jobs or extended leases.
            self.end_leases()
        return replies[-1]

    def end_leases(self) -> None:
        headers = {"Authorization": f"Bearer {self.server.token}"}
        with self.lock:
            for claim in list(self.claims):
                if 400 <= exchange(self.server.port, "POST", f"{claim}/extend", b'{"lease": "1s"}', headers).status < 500:
                    self.claims.remove(claim)

    def await_exit(self) -> None:
        try:
            self.process.wait(PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"A worker has not ended within {PATIENCE_SECONDS} s.") from None

    def leave(self) -> None:
        """Call this after the process has ended."""
        with self.lock:
            self.has_ended = True
        self.end_leases()

    def kill(self) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def close(self) -> None:
        self.kill()
        self.proxy.__exit__()
