# SPDX-License-Identifier: Apache-2.0
"""The Python worker of scenarios.py, which describes its task."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import keptlog

queue = keptlog.Queue("rules")


def say(line: str) -> None:
    os.write(1, f"@{line}\n".encode())


@queue.task(time_limit=int(os.environ["TIME_LIMIT"]))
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
            for _ in range(10 * value if job.delivery_count == 1 else 3):
                say(f"runs {name} {job.delivery_count}")
                time.sleep(0.1)
                if job.cancelled:
                    say(f"told {name}")
                    if action == "work":
                        break
        case "send":
            queues = {one: keptlog.Queue(one) for one in value}
            with ThreadPoolExecutor(len(value)) as threads:
                list(threads.map(lambda one: queues[one].send("other", {}), value))
        case "await":
            queue.job(value).result()
    return value
