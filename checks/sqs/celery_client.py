# SPDX-License-Identifier: Apache-2.0
"""A sender, and a Celery worker with the pool that the argument names. checks/sqs.py describes what they read and print."""
import os
import subprocess
import sys
import time

from celery import Celery
from kombu.exceptions import OperationalError

POOL = os.environ.setdefault("POOL", sys.argv[-1])
app = Celery(broker="sqs://", task_acks_late=True, task_default_queue=f"celery-{POOL}",
             broker_transport_options={"visibility_timeout": 5, "wait_time_seconds": 2, "polling_interval": 0.1})


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


@app.task(name="work")
def work(job: int) -> None:
    say(f"began {job}")
    while os.path.exists("hold"):
        time.sleep(0.05)
    say(f"done {job}")


if __name__ == "__main__":
    subprocess.Popen([sys.executable, "-m", "celery", "-A", "celery_client", "worker", f"--pool={POOL}", "--concurrency=4"],
                     stdin=subprocess.DEVNULL, env=os.environ | {"PYTHONPATH": os.path.dirname(__file__)})
    for number in map(int, sys.stdin):
        try:
            work.apply_async([number], retry=False)
            say(f"sent {number}")
        except OperationalError as e:
            say(f"failed {number} {e!r}")
