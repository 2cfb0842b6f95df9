# SPDX-License-Identifier: Apache-2.0
"""Tasks that are hard on their worker."""

import asyncio
import ctypes
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import keptlog

queue = keptlog.Queue("hazards", lease="2s", backoff="10ms", max_deliveries=2)


@queue.task
def quick() -> int:
    return os.getpid()


@queue.task
def hold_lock(seconds: int) -> int:
    # PyDLL does not release the interpreter's lock.
    ctypes.PyDLL(None).sleep(seconds)
    return keptlog.current_job().delivery_count


@queue.task
def wait_for(file: str) -> int:
    while not Path(file).exists():
        time.sleep(0.02)
    return os.getpid()


@queue.task(time_limit=0.3)
def hang() -> None:
    if keptlog.current_job().delivery_count == 1:
        # No exception reaches a thread while it waits for a lock.
        threading.Event().wait(600)


@queue.task(time_limit=0.3)
def oversleep() -> int:
    if keptlog.current_job().delivery_count == 1:
        time.sleep(600)
    return os.getpid()


@queue.task(time_limit=0.3)
async def block_the_loop() -> None:
    if keptlog.current_job().delivery_count == 1:
        time.sleep(600)  # noqa: ASYNC251


@queue.task
async def await_file(file: str) -> None:
    keptlog.current_job().progress("started")
    while not Path(file).exists():
        await asyncio.sleep(0.02)


@queue.task
def neighbour(seconds: float) -> None:
    time.sleep(seconds)


@queue.task
def kill() -> None:
    time.sleep(0.2)
    os.kill(os.getpid(), signal.SIGKILL)


@queue.task(time_limit="1s")
def run_a_program_that_hangs(port: int) -> None:
    """The program keeps a connection to the test open for as long as it lives."""
    script = f"import socket; socket.create_connection(('127.0.0.1', {port})).recv(1)"
    subprocess.Popen([sys.executable, "-c", script])
    threading.Event().wait(600)


if __name__ == "__main__":
    queue.work(concurrency=4)
