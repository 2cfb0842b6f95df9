# SPDX-License-Identifier: Apache-2.0
"""The programs for checks/task_kills.py. This one is the sender, and the worker is `python -m keptlog kills:queue`."""

import sys
import time
from concurrent.futures import ThreadPoolExecutor

import keptlog

queue = keptlog.Queue("kills", lease="2s", backoff="100ms", backoff_max="1s", max_deliveries=100)


@queue.task
def square(n: int) -> int:
    if n % 100 == 0:
        time.sleep(0.05)
    if n % 500 == 1 and keptlog.current_job().delivery_count == 1:
        raise RuntimeError("The first delivery fails.")
    return n * n


if __name__ == "__main__":
    with ThreadPoolExecutor(32) as threads:
        sends = {int(line): threads.submit(square.send, int(line)) for line in sys.stdin}
        jobs = {n: send.result() for n, send in sends.items()}
    with ThreadPoolExecutor(4) as threads:
        for (n, job), result in zip(jobs.items(), threads.map(keptlog.Job.result, jobs.values()), strict=True):
            print(n, job.id, result)
