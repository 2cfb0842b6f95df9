# SPDX-License-Identifier: Apache-2.0
"""Tasks for a worker that replaces its processes."""

import logging
import os
import time
from pathlib import Path

import keptlog

queue = keptlog.Queue("leaky", max_deliveries=2)
leaked = []


@queue.task
def note(file: str, name: int) -> int:
    with open(file, "a") as notes:
        notes.write(f"{name}\n")
    logging.getLogger("shop").info("Noted.")
    return os.getpid()


@queue.task
def leak(mebibytes: int) -> int:
    leaked.append(b"x" * (mebibytes << 20))
    return os.getpid()


@queue.task
def wait_for(file: str) -> tuple[int, bool]:
    while not Path(file).exists():
        time.sleep(0.02)
    return os.getpid(), keptlog.current_job().stopping
