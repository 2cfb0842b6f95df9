#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Commits and rolls back transactions that send jobs, while senders, workers and the server are killed. Each committed job must run, and no other.

The languages share one server and one PostgreSQL. Each has its own stream with the queue "orders", and its own database with the table
orders(n, job_id). Its programs get the KEPTLOG_CLIENT_* and PG* variables.

- A sender has an outbox, and creates its table. It reads lines "N KIND", and runs up to four transactions at once. Each sends the task "record"
  with {"n": N}, and inserts N and the job's id into orders. The kind "commit" commits, and "rollback" rolls back. "savepoint" first sends {"n": -N}
  under a savepoint that it rolls back, and then goes on as "commit". After each transaction, the sender prints "@ended N". It exits when its input ends.
- A worker prints "@ran N JOB_ID" for each job.

Needs PostgreSQL's programs, Maven for Java's driver, and what rig.py names. TEST_SEED repeats the choice of the transactions and the kills.
"""
import argparse
import contextlib
import itertools
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from rig import HERE, LAUNCHER, TOP, build_worker, typescript_library
from stage import PASSWORD, USER, Server, wait

sys.path.append(str(HERE.parent))
from postgres import Database, postgres
from task_kills import Program, free_ports

LANGUAGES = ("java", "python", "typescript")
JDBC_DRIVER = "org.postgresql:postgresql:42.7.15"
KINDS = {"commit": 5, "rollback": 3, "savepoint": 2}
SENDERS, WORKERS = 2, 2
TRANSACTIONS_PER_ROUND = 200
ROUNDS_PER_SERVER_KILL = 3
PATIENCE_SECONDS = 120


def commands_of(language: str, home: Path) -> tuple[list[str], list[str]]:
    """Builds a language's programs in `home`, and returns the commands of its sender and its worker. Both run in this directory."""
    if language == "java":
        subprocess.run(["mvn", "-q", "-B", "-N", "-f", TOP / "clients", "dependency:copy", f"-Dartifact={JDBC_DRIVER}", f"-DoutputDirectory={home}"], check=True)
        program = build_worker("java", "transaction", home, *home.glob("postgresql-*.jar"))
        return [*program, "send"], [*program, "work"]
    if language == "python":
        worker = build_worker("python", "transaction", home)
        return [*worker[:-1], "transaction_worker"], [*worker, "transaction_worker:orders"]
    program = ["node", "transaction-worker.mjs", typescript_library(), (TOP / "clients/typescript/package.json").as_uri()]
    return [*program, "send"], [*program, "work"]


class Shop:
    """The senders and the workers of one language, and what they have printed."""

    def __init__(self, language: str, server: Server, database: Database, draw: random.Random) -> None:
        self.language, self.server, self.database, self.draw = language, server, database, draw
        self.senders: list[Program] = []
        self.workers: list[Program] = []
        self.kinds: dict[int, str] = {}
        self.open: dict[Program, set[int]] = {}
        """The transactions that each sender has got, and has not reported yet."""
        self.ended: set[int] = set()
        self.ran: list[tuple[int, str]] = []
        self.read_bytes = 0
        database.rows("create table orders (n int primary key, job_id text)")
        server.call("POST", "/streams", {"name": language})
        server.call("POST", f"/streams/{language}/queues", {"name": "orders", "options": {"lease": "2s", "max_deliveries": "100"}})

    def start(self, sender: list[str], worker: list[str], log: Path, stack: contextlib.ExitStack) -> None:
        self.log = log
        variables = self.database.variables() | {"KEPTLOG_CLIENT_URL": f"http://127.0.0.1:{self.server.port}", "KEPTLOG_CLIENT_STREAM": self.language,
                                                 "KEPTLOG_CLIENT_TOKEN": self.server.new_token(self.language)}
        for programs, command, count, stdin in (self.senders, sender, SENDERS, subprocess.PIPE), (self.workers, worker, WORKERS, subprocess.DEVNULL):
            for _ in range(count):
                programs.append(Program(command, variables, log, cwd=HERE, stdin=stdin))
                stack.callback(programs[-1].kill)
        self.open = {sender: set() for sender in self.senders}

    def feed(self, total: int) -> None:
        """Gives the senders new transactions, so that `total` will have ended. One that a kill has cut off is not repeated."""
        missing = total - self.count_ended() - sum(map(len, self.open.values()))
        for sender in itertools.islice(itertools.cycle(self.senders), max(0, missing)):
            n = len(self.kinds) + 1
            (self.kinds[n],) = self.draw.choices(list(KINDS), KINDS.values())
            self.open[sender].add(n)
            print(n, self.kinds[n], file=sender.process.stdin, flush=True)

    def count_ended(self) -> int:
        self.read_log()
        return len(self.ended)

    def read_log(self) -> None:
        for program in (*self.senders, *self.workers):
            assert not program.process.poll(), f"A program in {self.language} has exited with {program.process.returncode}."
        with self.log.open("rb") as log:
            log.seek(self.read_bytes)
            lines, line_feed, _ = log.read().rpartition(b"\n")
        self.read_bytes += len(lines + line_feed)
        for line in lines.decode(errors="replace").splitlines():
            match line.split():
                case [*_, "@ended", n]:
                    self.ended.add(int(n))
                case [*_, "@ran", n, job]:
                    self.ran.append((int(n), job))
        for numbers in self.open.values():
            numbers -= self.ended

    def restart(self, *programs: Program) -> None:
        for program in programs:
            program.kill()
            program.start()
            self.open.get(program, set()).clear()

    def count_unsent(self) -> int:
        return int(self.database.rows("select count(*) from keptlog_outbox")[0][0])

    def balance(self) -> dict[str, int]:
        return self.server.call("GET", f"/streams/{self.language}/topics/orders/consumer-groups/orders")["balance"]

    def judge(self) -> str:
        """The table of orders says what has committed, also where a sender was killed before it could tell."""
        wait(f"an empty outbox in {self.language}", lambda: self.count_unsent() == 0, PATIENCE_SECONDS)
        for sender in self.senders:
            sender.process.stdin.close()
        for sender in self.senders:
            assert sender.process.wait(PATIENCE_SECONDS) == 0, f"A sender in {self.language} has exited with {sender.process.returncode}."
        wait(f"the jobs in {self.language}", lambda: (now := self.balance())["done"] == now["given"], PATIENCE_SECONDS)
        self.read_log()
        orders = {(int(n), job) for n, job in self.database.rows("select n, job_id from orders")}
        committed, meant = {n for n, _ in orders}, {n for n, kind in self.kinds.items() if kind != "rollback"}
        for problem, found in {"have committed, but their jobs have not run with the stored id": orders - set(self.ran),
                               "have a job that has run, but was not committed": set(self.ran) - orders,
                               "were reported as committed, but have no order": (self.ended & meant) - committed,
                               "were to roll back, but have an order": committed - meant}.items():
            assert not found, f"In {self.language}, {len(found)} transactions {problem}, such as {sorted(found)[:5]}."
        assert (stored := self.balance()["given"]) == len(orders), f"In {self.language}, {len(orders)} commits have stored {stored} jobs."
        return (f"{self.language}: {len(self.ended)} transactions have ended, and {len(self.kinds) - len(self.ended)} were lost with a killed sender. "
                f"All {len(orders)} committed jobs were stored once, and ran {len(self.ran)} times. No other job ran.")


def play_round(shops: list[Shop], first: int, total: int, kill_server: Callable[[], None] | None) -> None:
    """Kills a sender and a worker of each shop when a random part of the round has ended. So the kills fall into the work on any machine."""
    marks = {shop: shop.draw.randint(first + 1, (first + total) // 2) for shop in shops}
    for shop in shops:
        shop.feed(total)
    deadline = time.monotonic() + PATIENCE_SECONDS
    while marks:
        assert time.monotonic() < deadline, f"The transactions do not end in {[shop.language for shop in marks]}."
        for shop in [shop for shop, mark in marks.items() if shop.count_ended() >= mark]:
            if kill_server:
                kill_server()
            shop.restart(shop.draw.choice(shop.senders), shop.draw.choice(shop.workers))
            shop.feed(total)
            del marks[shop]
        time.sleep(0.002)
    await_ends(shops, total)


def await_ends(shops: list[Shop], total: int) -> None:
    for shop in shops:
        wait(f"{total} transactions in {shop.language}", lambda shop=shop: shop.count_ended() >= total, PATIENCE_SECONDS)


def check(languages: list[str], transactions: int, seed: int, home: Path, stack: contextlib.ExitStack) -> None:
    (port,) = free_ports(1)
    settings = ["--server.address=127.0.0.1", f"--server.port={port}", f"--keptlog.data-dir={home}/data", "--keptlog.allow-volatile-disk=true"]
    java = f"-Xmx512m -XX:TieredStopAtLevel=1 -Dio.keptlog.test.password-iterations=10 {os.environ.get('JAVA_OPTS', '')}"
    process = Program([*LAUNCHER, *settings], {"KEPTLOG_ROOT_USERNAME": USER, "KEPTLOG_ROOT_PASSWORD": PASSWORD, "JAVA_OPTS": java}, home / "server.log")
    stack.callback(process.kill)
    databases = stack.enter_context(postgres())
    commands = {language: commands_of(language, home) for language in languages}

    def await_server(starts: int) -> Server:
        wait("the server", lambda: process.process.poll() is not None or process.log.read_text().count("Ready") >= starts, 300)
        return Server(port)

    server = await_server(1)
    shops = [Shop(language, server, databases.create(language), random.Random(f"{seed} {language}")) for language in languages]
    for shop in shops:
        shop.start(*commands[shop.language], home / f"{shop.language}.log", stack)

    rounds = max(2, transactions // TRANSACTIONS_PER_ROUND)
    # An ordinary round comes last, so that new rows meet those that the killed senders have left.
    outages = sorted(random.Random(seed).sample(range(rounds - 1), max(1, rounds // ROUNDS_PER_SERVER_KILL)))
    for number in range(rounds):
        first, total = transactions * number // rounds, transactions * (number + 1) // rounds
        if number not in outages:
            play_round(shops, first, total, None)
            continue
        # The last quarter of the round commits while the server is away, and then no sender is left that knows of those rows.
        play_round(shops, first, total - (total - first) // 4, process.kill)
        for shop in shops:
            shop.feed(total)
        await_ends(shops, total)
        for shop in shops:
            assert shop.count_unsent() > 0, f"The outbox in {shop.language} is empty, although the server is away."
            shop.restart(*shop.senders)
        process.start()
        server.token = await_server(2 + outages.index(number)).token
    print(*(shop.judge() for shop in shops), sep="\n")
    print(f"Each language had {rounds + SENDERS * len(outages)} kills of senders, {rounds} of workers and {len(outages)} of the server.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("languages", nargs="*", choices=LANGUAGES, help="all by default")
    parser.add_argument("--transactions", type=int, default=2_000, help="for each language, from 100 up; 2,000 by default")
    options = parser.parse_args()
    if options.transactions < 100:
        parser.error("--transactions must be at least 100.")
    seed = int(os.environ.get("TEST_SEED") or random.randrange(1 << 32))
    print(f"TEST_SEED={seed}", flush=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory() as home, contextlib.ExitStack() as stack:
        try:
            check(options.languages or LANGUAGES, options.transactions, seed, Path(home), stack)
        except BaseException:
            for log in sorted(Path(home).glob("*.log")):
                lines = [line for line in log.read_text(errors="replace").splitlines() if not line.startswith(("@ended", "@ran"))]
                print(f"== The end of {log.name}:", *lines[-30:], sep="\n")
            raise


if __name__ == "__main__":
    main()
