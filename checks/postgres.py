#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Starts a PostgreSQL of its own for a test. Run as a program, it prints the PG* variables as a line of JSON, and stops when its input ends.

Needs PostgreSQL's programs.
"""
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple, Self

USER = "shop"
PATIENCE_SECONDS = 300


class Database(NamedTuple):
    programs: Path
    port: int
    pid: int
    name: str = "postgres"

    def variables(self) -> dict[str, str]:
        return {"PGHOST": "127.0.0.1", "PGPORT": str(self.port), "PGUSER": USER, "PGDATABASE": self.name}

    def rows(self, statement: str) -> list[list[str]]:
        command = [self.programs / "psql", "-XqAt", "-c", statement]
        text = subprocess.check_output(command, env=os.environ | self.variables(), text=True, timeout=PATIENCE_SECONDS)
        return [line.split("|") for line in text.splitlines()]

    def create(self, name: str) -> Self:
        self.rows(f"create database {name}")
        return self._replace(name=name)


@contextlib.contextmanager
def postgres(synced_in: Path | None = None) -> Iterator[Database]:
    """A test's server does not sync. A benchmark's does, has more memory, and keeps its data below the directory `synced_in`."""
    settings = ["-c", "fsync=on", "-c", "synchronous_commit=on", "-c", "shared_buffers=512MB", "-c", "max_wal_size=4GB"] if synced_in else ["-F"]
    found = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if found is None:
        sys.exit("PostgreSQL's initdb is missing. On Debian: apt-get install postgresql")
    programs = Path(found).resolve().parent
    # PostgreSQL refuses to run as root.
    user = "nobody" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory(dir=synced_in) as data, tempfile.NamedTemporaryFile("a") as log:
        if user:
            shutil.chown(data, user)
        subprocess.run([programs / "initdb", "--no-sync", "--auth=trust", f"--username={USER}", "--locale=C", "--encoding=UTF8", data],
                       cwd=data, user=user, stdout=subprocess.DEVNULL, timeout=PATIENCE_SECONDS, check=True)
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        server = subprocess.Popen([programs / "postgres", "-D", data, "-h", "127.0.0.1", "-p", str(port), "-k", "", "-N", "200", *settings],
                                  cwd=data, user=user, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            deadline = time.monotonic() + PATIENCE_SECONDS
            while "ready to accept connections" not in (said := Path(log.name).read_text()):
                if server.poll() is not None or time.monotonic() > deadline:
                    sys.exit(f"PostgreSQL has not started:\n{said}")
                time.sleep(0.05)
            yield Database(programs, port, server.pid)
        finally:
            # SIGKILL would leave its shared memory behind.
            server.send_signal(signal.SIGQUIT)
            server.wait(PATIENCE_SECONDS)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with postgres() as database:
        print(json.dumps(database.variables()), flush=True)
        sys.stdin.read()
