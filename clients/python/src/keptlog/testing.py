# SPDX-License-Identifier: Apache-2.0
"""Helpers for the tests of an application. They use a real server. With pytest, take the fixture `keptlog_server`."""

import asyncio
import contextlib
import os
import re
import shlex
import subprocess
import tempfile
import time
import uuid
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import _registry, _worker
from ._client import Client
from ._errors import KeptlogError, RequestFailed
from ._http import Request
from ._queue import Queue
from ._steps import run, run_async

__all__ = ["Server", "dev_server", "isolated"]

_START_SECONDS = 120
_STOP_SECONDS = 30
_RETRY_ROUNDS = 25


@dataclass(frozen=True)
class Server:
    """A server with a stream that belongs to one test."""

    url: str
    stream: str

    def drain(self, *queues: Queue, retries: bool = False) -> None:
        """Runs the due jobs of these queues in the calling thread until none is left, including those that they send.

        A job that waits for its delay is not due. One that has failed or snoozed is due at once if `retries` is set.
        A failure is logged, and shows in the job's status. The jobs in an outbox run too, even if their transaction
        never commits.
        """
        _drain(queues, retries, None)

    async def drain_async(self, *queues: Queue, retries: bool = False) -> None:
        """Like `drain`, but async handlers run on the caller's event loop, so they can use its clients and pools.

        Plain handlers run in another thread.
        """
        await asyncio.to_thread(_drain, queues, retries, asyncio.get_running_loop())


def _drain(queues: Sequence[Queue], retries: bool, loop: asyncio.AbstractEventLoop | None) -> None:
    if not queues:
        raise TypeError("Name the queues to drain, as in drain(photos).")
    for _ in range(_RETRY_ROUNDS):
        _flush_outboxes(queues, loop)
        _worker.drain([queue._for_worker() for queue in queues], loop)
        while _flush_outboxes(queues, loop):
            _worker.drain([queue._for_worker() for queue in queues], loop)
        if not retries or not (waiting := [job for queue in queues for job in _make_retries_due(queue)]):
            return
    raise KeptlogError(f"A job is still retrying after {_RETRY_ROUNDS} tries: {waiting[0].get('reason')}")


def _flush_outboxes(queues: Sequence[Queue], loop: asyncio.AbstractEventLoop | None) -> bool:
    """Returns whether jobs may have reached the server since the last call."""
    has_sent = False
    for outbox in {queue._remote().outbox for queue in queues}:
        if outbox is not None:
            steps = outbox._flush_for_drain()
            has_sent |= asyncio.run_coroutine_threadsafe(run_async(steps), loop).result() if loop else run(steps)
    return has_sent


def _make_retries_due(queue: Queue) -> list[Any]:
    """Returns some of the jobs that were waiting for a retry."""
    remote = queue._remote()
    path = f"{remote.layout().group_path}/jobs"
    jobs: list[Any] = remote.transport.request(Request("GET", f"{path}?state=retrying")).json()["jobs"]
    if jobs:
        remote.transport.request(Request("POST", f"{path}/retry", b'{"state": "retrying"}'))
    return jobs


@contextlib.contextmanager
def dev_server() -> Iterator[str]:
    """Starts `keptlog dev` on a free port, and yields its URL.

    KEPTLOG_TEST_COMMAND replaces the command `keptlog` with a path or a command line. If KEPTLOG_TEST_URL is set, that
    server is used instead.
    """
    if url := os.environ.get("KEPTLOG_TEST_URL"):
        yield url
        return
    line = os.environ.get("KEPTLOG_TEST_COMMAND") or "keptlog"
    command = [*([line] if os.path.isfile(line) else shlex.split(line)), "dev", "--port", "0"]
    with tempfile.TemporaryDirectory() as directory:
        log = Path(directory, "log")
        try:
            with log.open("w") as output:
                server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        except FileNotFoundError:
            advice = "Put it on the PATH, or set KEPTLOG_TEST_COMMAND or KEPTLOG_TEST_URL."
            raise KeptlogError(f"The server's command {command[0]!r} was not found. {advice}") from None
        try:
            deadline = time.monotonic() + _START_SECONDS
            while not (found := re.search(r"KEPTLOG_CLIENT_URL=(\S+)\s", log.read_text(errors="replace"))):
                if server.poll() is not None or time.monotonic() > deadline:
                    raise KeptlogError(f"`keptlog dev` has not started:\n{log.read_text(errors='replace')}")
                time.sleep(0.05)
            yield found[1]
        finally:
            server.terminate()
            try:
                server.wait(_STOP_SECONDS)
            finally:
                server.kill()


@contextlib.contextmanager
def isolated(url: str) -> Iterator[Server]:
    """Makes all queues of this process use a new stream on this server, whatever their client and stream are.

    The KEPTLOG_CLIENT_* variables lead there too, for the programs that the test starts. The stream is deleted at the
    end.
    """
    server = Server(url, f"test-{uuid.uuid4().hex}")
    client = Client(url)
    earlier_redirect, _registry.redirect = _registry.redirect, (client, server.stream)
    # Only a server that the user has named gets the user's credentials.
    kept = _client_variables() if url == os.environ.get("KEPTLOG_TEST_URL") else {}
    earlier_variables = _client_variables()
    _set_client_variables(kept | {"KEPTLOG_CLIENT_URL": url, "KEPTLOG_CLIENT_STREAM": server.stream})
    # The client reads its variables now, before the test can set others.
    transport = client._transport()
    try:
        yield server
    finally:
        _set_client_variables(earlier_variables)
        _registry.redirect = earlier_redirect
        try:
            transport.request(Request("DELETE", f"/streams/{server.stream}"))
        except RequestFailed as error:
            if error.status != 404:
                raise


def _client_variables() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if name.startswith("KEPTLOG_CLIENT_")}


def _set_client_variables(variables: dict[str, str]) -> None:
    for name in _client_variables():
        del os.environ[name]
    os.environ.update(variables)
