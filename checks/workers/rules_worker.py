# SPDX-License-Identifier: Apache-2.0
"""The Python worker of scenarios.py, which describes its task."""

import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import keptlog

queue = keptlog.Queue("rules")


def say(line: str) -> None:
    os.write(1, f"@{line}\n".encode())


def work(name: str, lingers: bool, ticks: Iterator[int]) -> None:
    job = keptlog.current_job()
    for _ in ticks:
        say(f"runs {name} {job.delivery_count}")
        time.sleep(0.1)
        if job.cancelled:
            say(f"told {name}")
            if not lingers:
                break


def on_dead(name: str, action: str, value: Any) -> None:
    say(f"hook {name}")
    while os.environ["HOOK"] == "waits" and not keptlog.current_job().cancelled:
        time.sleep(0.1)


@queue.task(
    time_limit=int(os.environ["TIME_LIMIT"]),
    on_dead=on_dead if "HOOK" in os.environ else None,
    after_failures="AFTER_FAILURES" in os.environ,
)
def act(name: str, action: str, value: Any) -> Any:
    job = keptlog.current_job()
    say(f"began {name} {job.delivery_count}")
    match action:
        case "throw":
            raise RuntimeError(value)
        case "reject":
            raise keptlog.Reject(value)
        case "snooze":
            raise keptlog.Snooze("1h")
        case "no-json":
            job.progress(object())
            return object() if value else None
        case "work" | "linger":
            job.progress(name)
            ticks = iter(range(10 * value if job.delivery_count == 1 else 3))
            try:
                work(name, action == "linger", ticks)
            except keptlog.Interrupted:
                if action == "linger":
                    work(name, True, ticks)
        case "deaf":
            while not os.path.exists(value):
                time.sleep(0.1)
        case "save":
            while not job.stopping:
                time.sleep(0.1)
            raise keptlog.Snooze(0)
        case "send":
            queues = {one: keptlog.Queue(one) for one in value}
            with ThreadPoolExecutor(len(value)) as threads:
                list(threads.map(lambda one: queues[one].send("other", {}), value))
        case "await":
            return queue.job(value).result()
    return value
