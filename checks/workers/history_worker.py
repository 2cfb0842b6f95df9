# SPDX-License-Identifier: Apache-2.0
"""The Python worker of history.py, which describes its tasks."""

import itertools
import json
import os
import time
from collections.abc import Callable
from typing import Any

import keptlog

jobs = keptlog.Queue("jobs")
single = keptlog.Queue("single")

LEDGER = os.open(os.environ["LEDGER"], os.O_WRONLY | os.O_APPEND)
WORKER = int(os.environ["WORKER"])
numbers = itertools.count(1)


def write(what: str, **members: Any) -> None:
    os.write(LEDGER, json.dumps({"at": time.time(), "what": what} | members).encode() + b"\n")


def recorded(prefix: str, body: Callable[[], str], **members: Any) -> tuple[str, str]:
    """Writes the beginning and the end of a run, and returns its name and how it has ended."""
    run = f"{WORKER}.{os.getpid()}.{next(numbers)}"
    try:
        write(f"{prefix}begins", run=run, worker=WORKER, **members)
        how = body()
        write(f"{prefix}ends", run=run, how=how)
    except BaseException:
        # The worker has raised in this thread.
        write(f"{prefix}ends", run=run, how="stopped")
        raise
    return run, how


def wait(action: str, gate: str, seconds: float) -> str:
    job, deadline = keptlog.current_job(), time.monotonic() + seconds
    while not os.path.exists(gate) and time.monotonic() < deadline:
        if action != "deaf" and job.cancelled:
            return "stopped"
        if action == "save" and job.stopping:
            return "snoozed"
        time.sleep(0.05)
    return "returned"


def act(action: str, gate: str, seconds: float) -> str:
    match action:
        case "call" | "snooze" if not os.path.exists(gate):
            return "failed" if action == "call" else "snoozed"
        case "reject":
            return "rejected"
    return wait(action, "" if action == "call" else gate, seconds)


def handle(label: str, action: str, gate: str, seconds: float) -> Any:
    job = keptlog.current_job()
    members = {"job": label, "try": job.delivery_count}
    if job.scheduled_for:
        members |= {"id": str(job.id), "schedule": label, "time": int(job.scheduled_for.timestamp())}
    run, how = recorded("", lambda: act(action, gate, seconds), **members)
    match how:
        case "failed":
            raise ConnectionError("The provider is down.")
        case "rejected":
            raise keptlog.Reject("The handler rejects the job.")
        case "snoozed":
            raise keptlog.Snooze("300ms")
    return object() if action == "odd" else run


def on_dead(label: str, action: str, gate: str, seconds: float) -> None:
    recorded("hook-", lambda: wait("work", gate, 3_600 if action == "reject" else 0), job=label)


def declare(name: str, queue: str, tries: int, limit: float = 3_600, hook: bool = False, **options: Any) -> Any:
    declaration = {"jobs": jobs, "single": single}[queue].task
    return declaration(name=name, max_deliveries=tries, time_limit=limit, on_dead=on_dead if hook else None, **options)(handle)


tasks = {task["name"]: declare(**task) for task in json.loads(os.environ["TASKS"])}


def schedule(task: str, name: str, label: str) -> None:
    tasks[task].schedule(name, every="1s", arguments={"label": label, "action": "work", "gate": "", "seconds": 0})


RELEASE = int(os.environ["RELEASE"])
schedule("tock", f"tock-{RELEASE}", "tock")
for release in range(1, RELEASE + 1):
    schedule("tick", f"tick-{release}", f"tick-{release}")
