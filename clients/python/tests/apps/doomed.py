# SPDX-License-Identifier: Apache-2.0
"""Tasks that kill their process, and their neighbours."""

import os
import signal
import time
from pathlib import Path

import keptlog

queue = keptlog.Queue("doomed", lease="1s", backoff="10ms")
once = keptlog.Queue("once", lease="1s", max_deliveries=1)


def note(line: str) -> None:
    with Path(os.environ["TEST_HOME"], "notes").open("a") as notes:
        print(line, file=notes)


@queue.task
def quick() -> None:
    """Makes the worker prefetch."""


@queue.task(max_deliveries=1, on_dead=lambda name: note(f"dead {name}: {keptlog.current_job().reason}"))
def kill(name: str) -> None:
    note(f"ran {name}")
    os.kill(os.getpid(), signal.SIGKILL)


@queue.task(max_deliveries=2)
def neighbour() -> None:
    """Runs until its process dies, and succeeds in its second try."""
    if keptlog.current_job().delivery_count == 1:
        time.sleep(60)


@once.task
def crash() -> None:
    os.kill(os.getpid(), signal.SIGKILL)


@once.task
def mail() -> None:
    note("mailed")
    keptlog.current_job().progress("half")
    time.sleep(60)


@queue.task(on_dead=lambda: note("hook") or crash())
def decline() -> None:
    note("declined")
    raise keptlog.Reject("declined")


if __name__ == "__main__":
    queue.work(concurrency=1)
