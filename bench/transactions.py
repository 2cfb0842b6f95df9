#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures jobs that commit with a transaction, beside queues in the same PostgreSQL: bench/transactions.py [LANGUAGE …] [--size 1] [--rounds 3]

16 senders run transactions that insert an order and send a job, while one worker runs those jobs. They first do so as fast as they can, and then
begin 100 transactions a second between them. PostgreSQL and Keptlog both sync. A peer that can either poll or be woken by a commit runs in both ways.

Each language gets new servers. "Cold" is the first round. All sides then get a warm-up, and "warm" has the medians of the further rounds, in which
they take turns. A ratio compares Keptlog with the peer's better way in the same row and round.

Each side is a program that answers each line of its input with numbers. "work" starts its worker, and "rest" stops it. "run JOBS PAUSE" runs so many
transactions, which begin PAUSE ms apart. Its answer has three times in milliseconds: until the last handler has started, and the median and the 95th
percentile from the call that commits to the handler.

Needs target/keptlog.jar, PostgreSQL's programs, Linux, and an otherwise idle machine. KEPTLOG_TEST_COMMAND names another launcher than bin/keptlog.
"""
import argparse
import contextlib
import os
import signal
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import tasks
from tasks import Load, Round

SENDERS = 16
CALM_PAUSE_MS = 10
CALM_JOBS = 200
SETTLE_SECONDS = 0.25
PATIENCE_SECONDS = 60

RATE = Load("rate", "full load: whole jobs a second", 0, "1.5", is_rate=True)
DELAY = Load("delay", "full load: from a commit to the handler, median ms", 0)
DATABASE = Load("database", "full load: the database's processor time for a job, µs", 0)
SERVERS = Load("servers", "full load: the same with that of Keptlog's server, µs", 0)
CALM_DELAY = Load("calm-delay", "100 a second: from a commit to the handler, median ms", 0, "20 ms")
CALM_TAIL = Load("calm-tail", "100 a second: the same, 95th percentile", 0)
CALM_DATABASE = Load("calm-database", "100 a second: the database's processor time for a job, µs", 0)


class Store(NamedTuple):
    """Where a side keeps its jobs in the database."""

    table: str
    # The condition for a row that the side still has to update or delete.
    unfinished: str = "true"


class Language(NamedTuple):
    install: Callable[[], list[str]]
    peer: str
    ways: tuple[str, ...]
    store: Store
    jobs: int


OUTBOX = Store("keptlog_outbox")
LANGUAGES = {
    "java": Language(lambda: tasks.install_java("TransactionLoads"), "db-scheduler", ("woken", "polling"), Store("scheduled_tasks"), 10_000),
    "python": Language(lambda: tasks.install_python("transactions_python.py", ("procrastinate==3.12.0", "psycopg[binary]==3.3.11", "sqlalchemy==2.1.11")),
                       "Procrastinate", ("woken",), Store("procrastinate_jobs", "status in ('todo', 'doing')"), 2_000),
    "typescript": Language(lambda: tasks.install_typescript("transactions_typescript.mjs", ("pg-boss@12.45.0", "pg@8.23.1")),
                           "pg-boss", ("woken", "polling"), Store("pgboss.job", "name = 'orders' and state < 'completed'"), 5_000),
}


def processor_seconds(root: int) -> float:
    """Of a process and its children, including those that have ended."""
    ticks = 0
    for file in Path("/proc").glob("[0-9]*/stat"):
        # A process may end at any time.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = file.read_text().rsplit(")", 1)[1].split()
            if root in (int(file.parent.name), int(fields[1])):
                ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


class Run(NamedTuple):
    rate: float
    median_ms: float
    tail_ms: float
    database_us: float
    server_us: float


class Shop(NamedTuple):
    """One side, with a database of its own on the shared PostgreSQL."""

    program: tasks.Side
    database: Any
    store: Store
    # The process ids of PostgreSQL, and of Keptlog's server if this side uses it.
    servers: tuple[int, ...]

    def processor_seconds(self) -> list[float]:
        return [processor_seconds(server) for server in self.servers]

    def settled_processor_seconds(self) -> list[float]:
        """Waits until the side has stored all outcomes. The query that confirms this is not counted."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline:
            time.sleep(SETTLE_SECONDS)
            seconds = self.processor_seconds()
            if not self.database.rows(f"select 1 from {self.store.table} where {self.store.unfinished} limit 1"):
                return seconds
        raise SystemExit(f"{self.store.table} still has unfinished jobs after {PATIENCE_SECONDS} s.")

    def run(self, jobs: int, pause_ms: int) -> Run:
        before = self.processor_seconds()
        elapsed_ms, median_ms, tail_ms = self.program.ask(f"run {jobs} {pause_ms}")
        database_us, *server_us = (1e6 * (now - then) / jobs for now, then in zip(self.settled_processor_seconds(), before))
        # Without this, autovacuum would clean up after one side during the turn of the next.
        [[orders]] = self.database.rows(f"set client_min_messages = warning; select count(*) from orders; truncate orders, {self.store.table} cascade")
        if int(orders) != jobs:
            raise SystemExit(f"{jobs} transactions have left {orders} orders.")
        return Run(1000 * jobs / elapsed_ms, median_ms, tail_ms, database_us, sum(server_us))

    @contextlib.contextmanager
    def working(self) -> Iterator[None]:
        """A worker runs only during its side's turn, so that its polls cost the other sides nothing."""
        self.program.ask("work")
        # These jobs open the senders' connections, and show that the worker is ready.
        self.run(SENDERS, 0)
        yield
        self.program.ask("rest")

    def turn(self, jobs: int, calm_jobs: int) -> dict[Load, float]:
        with self.working():
            full, calm = self.run(jobs, 0), self.run(calm_jobs, CALM_PAUSE_MS)
        return {RATE: full.rate, DELAY: full.median_ms, DATABASE: full.database_us, SERVERS: full.database_us + full.server_us,
                CALM_DELAY: calm.median_ms, CALM_TAIL: calm.tail_ms, CALM_DATABASE: calm.database_us}


def start_shops(stack: contextlib.ExitStack, home: Path, language: Language) -> dict[str, Shop]:
    command = language.install()
    postgres = tasks.start_postgres(stack)
    keptlog, variables = tasks.start_keptlog(stack, home)
    shops = {}
    for way in ("keptlog", *language.ways):
        database = postgres.create(way)
        database.rows("create table orders (n int primary key, note text)")
        program = tasks.Side(stack, [*command, way], variables | database.variables(), home / f"side-{way}.log")
        if way == "keptlog":
            shops["Keptlog"] = Shop(program, database, OUTBOX, (postgres.pid, keptlog))
        else:
            shops[f"{language.peer}, {way}"] = Shop(program, database, language.store, (postgres.pid,))
    return shops


def measure(name: str, options: argparse.Namespace) -> None:
    def play() -> Round:
        # The peers go first, so that the later work of Keptlog's JIT compiler does not slow them down.
        figures = {title: shops[title].turn(jobs, calm_jobs) for title in reversed(shops)}
        return {title: figures[title] for title in shops}

    language = LANGUAGES[name]
    jobs, calm_jobs = (max(SENDERS, round(options.size * count)) for count in (language.jobs, CALM_JOBS))
    with tempfile.TemporaryDirectory(dir=tasks.TOP / "target") as home, contextlib.ExitStack() as stack:
        shops = start_shops(stack, Path(home), language)
        tasks.report(f"Cold, {name}, {jobs:,} jobs at full load:", [play()])
        for shop in shops.values() if options.warm_up else ():
            with shop.working():
                warm = time.monotonic() + options.warm_up
                while time.monotonic() < warm:
                    shop.run(jobs, 0)
        if rounds := [play() for _ in range(options.rounds)]:
            tasks.report(f"Warm, {name}, {jobs:,} jobs at full load:", rounds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("languages", nargs="*", choices=LANGUAGES, help="all three unless you name some")
    parser.add_argument("--size", type=float, default=1, help="a factor for the numbers of jobs")
    parser.add_argument("--rounds", type=int, default=3, help="after the warm-up")
    parser.add_argument("--warm-up", type=float, default=15, help="in seconds, for each side")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    for name in options.languages or LANGUAGES:
        measure(name, options)
    print(f"The machine's load average is {os.getloadavg()[0]:.1f}.")


if __name__ == "__main__":
    main()
