# SPDX-License-Identifier: Apache-2.0
"""One side of `bench/tasks.py python`: keptlog, celery or dramatiq. Each worker is one process with threads for handlers.

Celery acknowledges late, as the other two do, and both peers store their results in Redis.
"""
import contextlib
import itertools
import math
import os
import select
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

THREADS = 16
# With its name, this makes 100 bytes of JSON.
TEXT = "x" * 89
LARGE_TEXT = "x" * 100_000
# Each has about 100 bytes of JSON.
ROWS: list[dict[str, object]] = [
    {"id": number, "name": f"customer-{number}", "price": number / 8, "paid": number % 2 == 0, "note": "x" * 28} for number in range(1_000)]
# A worker imports this module too, and gets its part from these variables.
SIDE = os.environ.get("BENCH_SIDE") or sys.argv[1]
QUEUE, LOAD = os.environ.get("BENCH_QUEUE", "python"), os.environ.get("BENCH_LOAD")
BACKLOG, SECONDS = int(os.environ.get("BENCH_BACKLOG", "0")), float(os.environ.get("BENCH_SECONDS", "0"))
DECLARED = int(os.environ.get("BENCH_DECLARED", "0"))

starts, ends, queue_numbers = itertools.count(1), itertools.count(1), itertools.count()
first_job: list[float] = []


def handle(text: str) -> int:
    """Prints the number of tries and the seconds that they took, when the backlog is gone or the time is up."""
    if next(starts) == 1:
        first_job.append(time.monotonic())
    if LOAD in ("wait", "few"):
        time.sleep(0.05 if LOAD == "wait" else 0.02)
    count, now = next(ends), time.monotonic()
    if len(first_job) == 1 and BACKLOG and (count >= BACKLOG or now - first_job[0] > SECONDS):
        first_job.append(now)
        os.write(1, f"tries {count} {now - first_job[0]}\n".encode())
    if LOAD == "fail" or text == "fail":
        raise ConnectionError("The job has failed.")
    return len(text)


def report(rows: list[dict[str, object]]) -> list[dict[str, object]]:
    handle(TEXT)
    return ROWS[:400]


class Keptlog:
    def __init__(self, name: str) -> None:
        import keptlog

        self.name, self.app = name, keptlog.Queue(name)
        self.task: Any = self.app.task(name="handle")(handle)
        self.send, self.result = self.task.send, keptlog.Job.result
        self.send_rows = self.app.task(name="report")(report).send
        for number in range(DECLARED if LOAD == "schedules" else 0):
            self.task.schedule(f"schedule-{number}", cron="0 3 1 1 *", arguments={"text": TEXT})
        for number in range(DECLARED if LOAD == "figures" else 0):
            self.app.task(name=f"task-{number}")(handle)

    def command(self, threads: int) -> list[str]:
        return ["keptlog", "tasks_python:app", f"--concurrency={threads}", "--log-level=WARNING"]

    def send_many(self, count: int) -> Any:
        return self.app.send_many([self.task.prepare(TEXT) for _ in range(count)])

    def results(self, sent: Any) -> list[int]:
        return list(sent.results())

    def retries(self, count: int) -> float:
        def send(text: str) -> Any:
            return self.app.send_many([self.task.with_options(replace=f"name-{number}", backoff="5m").prepare(text) for number in range(count)])

        send("fail")
        with worker(self):
            while self.app.counts().retrying < count:
                time.sleep(0.01)
            return timed(lambda: self.results(send(TEXT)))

    def schedules(self, count: int) -> float:
        job, began = self.send(TEXT), time.monotonic()
        with worker(self, "schedules", declared=count):
            self.result(job)
            elapsed = time.monotonic() - began
            assert len(self.app.schedules()) == count
        return 1000 * elapsed

    def figures(self, count: int) -> float:
        with worker(self, "figures", declared=count):
            self.results(self.app.send_many([self.app.prepare(f"task-{number}", {"text": TEXT}) for number in range(count)]))
        return statistics.median(timed(self.app.counts) for _ in range(21))


class Peer:
    """Neither peer has a bulk send, or waits for many results at once."""

    send: Callable[[str], Any]
    send_rows: Callable[[list[dict[str, object]]], Any]
    result: Callable[[Any], int]

    def send_many(self, count: int) -> Any:
        return [self.send(TEXT) for _ in range(count)]

    def results(self, sent: Any) -> list[int]:
        return [self.result(job) for job in sent]


class Celery(Peer):
    def __init__(self, name: str) -> None:
        import celery

        self.name, self.app = name, celery.Celery(broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
        self.app.conf.update(task_acks_late=True, broker_pool_limit=THREADS, task_default_queue=name)
        self.send, self.result = self.app.task(name="handle")(handle).delay, celery.result.AsyncResult.get
        self.send_rows = self.app.task(name="report")(report).delay

    def command(self, threads: int) -> list[str]:
        return ["celery", "-q", "-A", "tasks_python:app", "worker", "--pool=threads", f"--concurrency={threads}", "--loglevel=ERROR",
                "--without-mingle", "--without-gossip", "--without-heartbeat"]


class Dramatiq(Peer):
    def __init__(self, name: str) -> None:
        import dramatiq.brokers.redis
        import dramatiq.results.backends

        self.name, self.app = name, dramatiq.brokers.redis.RedisBroker(url=os.environ["REDIS_URL"])
        backend = dramatiq.results.backends.RedisBackend(url=os.environ["REDIS_URL"])
        self.app.add_middleware(dramatiq.results.Results(backend=backend))
        dramatiq.set_broker(self.app)
        self.send = dramatiq.actor(handle, actor_name="handle", queue_name=name, store_results=True).send
        self.send_rows = dramatiq.actor(report, actor_name="report", queue_name=name, store_results=True).send
        self.result = lambda message: message.get_result(backend=backend, block=True, timeout=60_000)

    def command(self, threads: int) -> list[str]:
        return ["dramatiq", "tasks_python", "--processes=1", f"--threads={threads}", "--skip-logging"]


Queue = Keptlog | Celery | Dramatiq
make_queue: Callable[[str], Queue] = Keptlog if SIDE == "keptlog" else Celery if SIDE == "celery" else Dramatiq
shared = make_queue(QUEUE)
app = shared.app


@contextlib.contextmanager
def worker(queue: Queue, load: str = "", backlog: int = 0, seconds: float = 600, threads: int = THREADS,
           declared: int = 0) -> Iterator[subprocess.Popen[bytes]]:
    variables = {"BENCH_SIDE": SIDE, "BENCH_QUEUE": queue.name, "BENCH_LOAD": load, "BENCH_BACKLOG": str(backlog), "BENCH_SECONDS": str(seconds),
                 "BENCH_DECLARED": str(declared), "C_FORCE_ROOT": "1", "PYTHONWARNINGS": "ignore"}
    process = subprocess.Popen([sys.executable, "-m", *queue.command(threads)], cwd=os.path.dirname(__file__), env=os.environ | variables,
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


def tries_of(process: subprocess.Popen[bytes]) -> tuple[int, float]:
    """Returns what `handle` has printed."""
    assert process.stdout
    while select.select([process.stdout], [], [], 120)[0] and (line := process.stdout.readline()):
        if line.startswith(b"tries "):
            return int(line.split()[1]), float(line.split()[2])
    raise SystemExit(f"The worker of {SIDE} has not reported its tries.")


def timed(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return 1000 * (time.monotonic() - began)


def time_of(load: str, count: int) -> float:
    queue = make_queue(f"python-{next(queue_numbers)}")
    if load in ("retries", "schedules", "figures"):
        return float(getattr(queue, load)(count)) if isinstance(queue, Keptlog) else math.nan
    # The first send connects, and creates Keptlog's queue.
    first = queue.send(TEXT)
    if load == "bulk":
        return timed(lambda: queue.send_many(count))
    if load == "large":
        return timed(lambda: [queue.send(LARGE_TEXT) for _ in range(count)])
    if load == "objects":
        return timed(lambda: [queue.send_rows(ROWS) for _ in range(count)])
    if load == "results":
        with worker(queue):
            queue.result(first)
            return timed(lambda: queue.results(queue.send_many(count)))
    if load == "reports":
        for _ in range(count - 1):
            queue.send_rows([])
    else:
        queue.send_many(count - 1)
    with worker(queue, load, count, threads={"wait": 200, "few": 8}.get(load, THREADS)) as process:
        return 1000 * tries_of(process)[1]


def send_until(end: float) -> int:
    count = 0
    while time.monotonic() < end:
        shared.send(TEXT)
        count += 1
    return count


def drain(backlog: int, seconds: float) -> float:
    # Keptlog always finishes its backlog, because nothing flushes its queue.
    with worker(shared, backlog=backlog, seconds=600 if SIDE == "keptlog" else seconds) as process:
        count, elapsed = tries_of(process)
        return count / elapsed


def latency(seconds: float) -> float:
    def trip() -> None:
        assert shared.result(shared.send(TEXT)) == len(TEXT)

    with worker(shared):
        trip()
        trips, end = [], time.monotonic() + seconds
        while time.monotonic() < end:
            trips.append(timed(trip))
    return statistics.median(trips)


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    backlog = 0
    for line in sys.stdin:
        load, amount = line.split()[0], float(line.split()[1])
        if load == "drain":
            figure, backlog = drain(backlog, amount), 0
        elif load == "latency":
            figure = latency(amount)
        elif load in ("one", "many"):
            shared.send(TEXT)
            senders, began = 1 if load == "one" else THREADS, time.monotonic()
            with ThreadPoolExecutor(senders) as threads:
                count = sum(threads.map(send_until, [began + amount] * senders))
            figure, backlog = count / (time.monotonic() - began), backlog + count + 1
        else:
            figure = time_of(load, int(amount))
        print(figure, flush=True)


if __name__ == "__main__":
    main()
