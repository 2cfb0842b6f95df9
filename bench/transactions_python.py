# SPDX-License-Identifier: Apache-2.0
"""One side of `bench/transactions.py python`, which describes its lines. The argument is "keptlog", or "woken" for Procrastinate.

Both sides send from threads through SQLAlchemy and psycopg. The worker is a second process, which gets the further argument "work". Its handlers
write their starts into a file, with a clock that all processes share.
"""
import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import sqlalchemy

THREADS = 16
TEXT = "x" * 80
PATIENCE_SECONDS = 300
INSERT = sqlalchemy.text("INSERT INTO orders VALUES (:n, :text)")
IS_WORKER = sys.argv[2:] == ["work"]

# The driver reads the PG* variables. The further connections are for Keptlog's relay.
engine = sqlalchemy.create_engine("postgresql+psycopg://", pool_size=THREADS + 4)


def handle(n: int, text: str) -> None:
    os.write(sys.stdout.fileno(), f"{n} {time.monotonic()}\n".encode())


class Keptlog:
    def __init__(self) -> None:
        import keptlog.sqlalchemy

        outbox = keptlog.sqlalchemy.Outbox(engine)
        if not IS_WORKER:
            outbox.create_table()
        self.queue = keptlog.Queue("orders", outbox=outbox)
        self.task: Any = self.queue.task(name="handle")(handle)

    def send(self, connection: sqlalchemy.Connection, n: int) -> None:
        self.task.with_options(transaction=connection).send(n, TEXT)

    def work(self) -> None:
        self.queue.work(concurrency=THREADS)


class Procrastinate:
    """Its handler is async, which spares it a thread. It keeps finished jobs, as it does by default."""

    def __init__(self) -> None:
        import procrastinate

        async def handle_async(n: int, text: str) -> None:
            handle(n, text)

        connector = procrastinate.PsycopgConnector(min_size=THREADS) if IS_WORKER else procrastinate.SyncPsycopgConnector()
        self.app = procrastinate.App(connector=connector)
        self.task = self.app.task(name="handle")(handle_async)
        if not IS_WORKER:
            self.app.open().schema_manager.apply_schema()

    def send(self, connection: sqlalchemy.Connection, n: int) -> None:
        self.task.configure(connection=connection.connection.driver_connection).defer(n=n, text=TEXT)

    def work(self) -> None:
        self.app.run_worker(concurrency=THREADS)


def run(side: Keptlog | Procrastinate, log: Path, count: int, pause_seconds: float) -> str:
    def transact(n: int) -> float:
        if (early := began + n * pause_seconds - time.monotonic()) > 0:
            time.sleep(early)
        with engine.begin() as connection:
            connection.execute(INSERT, {"n": n, "text": TEXT})
            side.send(connection, n)
            return time.monotonic()

    log.write_text("")
    began = time.monotonic()
    with ThreadPoolExecutor(THREADS) as threads:
        commits = list(threads.map(transact, range(count)))
    starts: dict[int, float] = {}
    with log.open() as lines:
        unfinished = ""
        while len(starts) < count:
            if time.monotonic() > began + PATIENCE_SECONDS:
                raise SystemExit(f"Only {len(starts)} of {count} jobs have run.")
            time.sleep(0.05)
            *finished, unfinished = (unfinished + lines.read()).split("\n")
            for n, start in map(str.split, finished):
                starts.setdefault(int(n), float(start))
    delays = sorted(starts[n] - commit for n, commit in enumerate(commits))
    return " ".join(str(1000 * seconds) for seconds in (max(starts.values()) - began, delays[count // 2], delays[count * 95 // 100]))


def main() -> None:
    side = Keptlog() if sys.argv[1] == "keptlog" else Procrastinate()
    if IS_WORKER:
        side.work()
        return
    # Only a file that is opened for appending can be emptied under the worker.
    with tempfile.NamedTemporaryFile() as file, open(file.name, "a") as log:
        for command, *numbers in map(str.split, sys.stdin):
            answer = "0"
            if command == "work":
                worker = subprocess.Popen([sys.executable, *sys.argv, "work"], stdin=subprocess.DEVNULL, stdout=log)
            elif command == "rest":
                worker.terminate()
                worker.wait(PATIENCE_SECONDS)
            else:
                answer = run(side, Path(log.name), int(numbers[0]), int(numbers[1]) / 1000)
            print(answer, flush=True)


if __name__ == "__main__":
    main()
