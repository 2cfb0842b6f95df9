# SPDX-License-Identifier: Apache-2.0
"""One side of `bench/tasks.py python`: keptlog, celery or dramatiq. Each worker is one process with 16 threads for handlers.

Celery acknowledges late, as the other two do, and both peers store their results in Redis.
"""
import contextlib
import itertools
import os
import select
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

THREADS = 16
# With its name, this makes 100 bytes of JSON.
TEXT = "x" * 89
# A worker imports this module too, and gets the side from the variable.
SIDE = os.environ.get("BENCH_SIDE") or sys.argv[1]
BACKLOG, SECONDS = int(os.environ.get("BENCH_BACKLOG", "0")), float(os.environ.get("BENCH_SECONDS", "0"))

counts = itertools.count(1)
first_job: list[float] = []


def handle(text: str) -> int:
    """Prints the worker's rate when the backlog is gone or the time is up."""
    count, now = next(counts), time.monotonic()
    if count == 1:
        first_job.append(now)
    elif len(first_job) == 1 and BACKLOG and (count == BACKLOG or now - first_job[0] > SECONDS):
        first_job.append(now)
        os.write(1, f"rate {(count - 1) / (now - first_job[0])}\n".encode())
    return len(text)


if SIDE == "keptlog":
    import keptlog

    queue = keptlog.Queue("bench")
    task: Any = queue.task(name="handle")(handle)
    send, result = task.send, keptlog.Job.result
    WORKER = ["keptlog", "tasks_python:queue", f"--concurrency={THREADS}", "--log-level=WARNING"]
elif SIDE == "celery":
    import celery

    app = celery.Celery(broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
    app.conf.update(task_acks_late=True, broker_pool_limit=THREADS)
    task = app.task(name="handle")(handle)
    send, result = task.delay, celery.result.AsyncResult.get
    WORKER = ["celery", "-q", "-A", "tasks_python:app", "worker", "--pool=threads", f"--concurrency={THREADS}", "--loglevel=ERROR",
              "--without-mingle", "--without-gossip", "--without-heartbeat"]
else:
    import dramatiq.brokers.redis
    import dramatiq.results.backends

    broker = dramatiq.brokers.redis.RedisBroker(url=os.environ["REDIS_URL"])
    broker.add_middleware(dramatiq.results.Results(backend=dramatiq.results.backends.RedisBackend(url=os.environ["REDIS_URL"])))
    dramatiq.set_broker(broker)
    task = dramatiq.actor(handle, actor_name="handle", store_results=True)
    send, result = task.send, lambda message: message.get_result(block=True, timeout=60_000)
    WORKER = ["dramatiq", "tasks_python", "--processes=1", f"--threads={THREADS}", "--skip-logging"]


@contextlib.contextmanager
def worker(backlog: int, seconds: float) -> Iterator[subprocess.Popen[bytes]]:
    variables = {"BENCH_SIDE": SIDE, "BENCH_BACKLOG": str(backlog), "BENCH_SECONDS": str(seconds), "C_FORCE_ROOT": "1", "PYTHONWARNINGS": "ignore"}
    process = subprocess.Popen([sys.executable, "-m", *WORKER], cwd=os.path.dirname(__file__), env=os.environ | variables,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, bufsize=0, start_new_session=True)
    try:
        yield process
    finally:
        if SIDE == "keptlog":
            # A killed worker would leave a waiting claim behind, which takes a job of the next backlog.
            process.terminate()
            process.wait(60)
        else:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            import redis

            redis.Redis.from_url(os.environ["REDIS_URL"]).flushdb()


def send_until(end: float) -> int:
    count = 0
    while time.monotonic() < end:
        send(TEXT)
        count += 1
    return count


def drain(backlog: int, seconds: float) -> float:
    # Keptlog always finishes its backlog, because nothing flushes its queue.
    with worker(backlog, 600 if SIDE == "keptlog" else seconds) as process:
        assert process.stdout
        while select.select([process.stdout], [], [], 120)[0] and (line := process.stdout.readline()):
            if line.startswith(b"rate "):
                return float(line.split()[1])
    raise SystemExit(f"The worker of {SIDE} has not reported its rate.")


def latency(seconds: float) -> float:
    with worker(0, 0):
        result(send(TEXT))
        times, end = [], time.monotonic() + seconds
        while (began := time.monotonic()) < end:
            assert result(send(TEXT)) == len(TEXT)
            times.append(time.monotonic() - began)
    return 1000 * statistics.median(times)


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    # The first send connects, and creates Keptlog's queue.
    send(TEXT)
    backlog = 1
    for line in sys.stdin:
        load, seconds = line.split()[0], float(line.split()[1])
        if load == "drain":
            figure, backlog = drain(backlog, seconds), 0
        elif load == "latency":
            figure = latency(seconds)
        else:
            senders, began = 1 if load == "one" else THREADS, time.monotonic()
            with ThreadPoolExecutor(senders) as threads:
                count = sum(threads.map(send_until, [began + seconds] * senders))
            figure, backlog = count / (time.monotonic() - began), backlog + count
        print(figure, flush=True)


if __name__ == "__main__":
    main()
