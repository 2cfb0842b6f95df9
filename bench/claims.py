#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures groups that share work: bench/run.sh --claims [--rounds 3] [--jar JAR]

16 workers take jobs of 256 bytes from one partition and acknowledge them, with `persisted` acknowledgements. Beside that: a poll
and an offset store of the same messages, Redis Streams (appendfsync always) and NATS JetStream, if redis-server and nats-server are
on the path. Then a backlog ten times as long, and a thousand waiting workers. Needs Go and an otherwise idle machine.
"""
import argparse
import contextlib
import json
import pathlib
import re
import shutil
import socket
import statistics
import subprocess
import tempfile
import time

import run

JOBS = {1: 20_000, 100: 200_000}
WARM_UP_ROUNDS = 4


class Nats(run.Process):
    def __init__(self, directory: str) -> None:
        version = subprocess.run(["nats-server", "-v"], capture_output=True, text=True, check=True).stdout
        major, minor = map(int, re.findall(r"\d+", version)[:2])
        syncs = (major, minor) >= (2, 10)
        settings = pathlib.Path(directory, "nats.conf")
        settings.write_text("jetstream { sync_interval: always }\n" if syncs else "")
        super().__init__(
            f"NATS {major}.{minor} JetStream" + ("" if syncs else ", not synced"),
            ["nats-server", "-c", str(settings), "-js", "-sd", "{directory}", "-a", "127.0.0.1", "-p", "{port}"])


class Bench:
    def __init__(self, workers: str) -> None:
        self.workers = workers
        self.streams = 0

    def work(self, server: run.Process, protocol: str, name: str, batch: int, jobs: int, workers: int = 16) -> tuple[float, float]:
        """Jobs a second, and the server's processor microseconds for each."""
        before = server.processor_seconds()
        done, seconds = subprocess.run(
            [self.workers, f"-protocol={protocol}", f"-address=127.0.0.1:{server.port}", f"-name={name}", f"-batch={batch}",
             f"-jobs={jobs}", f"-workers={workers}", f"-authorization={server.authorization}"],
            stdout=subprocess.PIPE, text=True, check=True).stdout.split()
        if int(done) != jobs and protocol != "nats-fill":
            raise SystemExit(f"{server.name} handed out {done} of {jobs} jobs")
        return jobs / float(seconds), (server.processor_seconds() - before) / jobs * 1e6

    def fill(self, server: run.Process, jobs: int) -> str:
        """Stores the jobs in a new topic or stream with the group g, and returns its name."""
        self.streams += 1
        name = f"s{self.streams}"
        if isinstance(server, Nats):
            self.work(server, "nats-fill", name, 1, jobs, workers=1)
        elif isinstance(server, run.Keptlog):
            name = server.topic("persisted").removesuffix("/messages")
            server.json(name + "/consumer-groups", {"name": "g"})
            batch = server.batch(1000, run.MESSAGE_BYTES).encode()
            for _ in range(jobs // 1000):
                server.call("POST", name + "/messages", batch, {"Content-Type": "application/json"})
        else:
            commands = f"FLUSHALL\r\nXGROUP CREATE {name} g 0 MKSTREAM\r\n" + f"XADD {name} * v {'x' * run.MESSAGE_BYTES}\r\n" * jobs
            subprocess.run(["redis-cli", "-p", str(server.port), "--pipe"], input=commands.encode(), stdout=subprocess.DEVNULL, check=True)
        return name

    def once(self, server: run.Process, protocol: str, batch: int, jobs: int) -> tuple[float, float]:
        return self.work(server, protocol, self.fill(server, jobs), batch, jobs)


class SyncedKeptlog(run.Keptlog):
    def options(self, durability: str) -> dict[str, str]:
        return {"durability": durability, "consumer_offset_durability": durability}


def idle_cost(server: run.Keptlog, topic: str, workers: int) -> float:
    """The share of one core that the server takes while so many workers wait."""
    with contextlib.ExitStack() as sockets:
        for _ in range(workers):
            worker = sockets.enter_context(socket.create_connection(("127.0.0.1", server.port), 10))
            worker.sendall((
                f"POST {topic}/consumer-groups/g/claims?wait=50s HTTP/1.1\r\nHost: h\r\n"
                f"Authorization: {server.authorization}\r\nContent-Length: 0\r\n\r\n").encode())
        deadline = time.monotonic() + 20
        while not re.search(rf"(?m)^keptlog_live_readers\S* {workers}\.0$", server.call("GET", "/actuator/prometheus").decode()):
            if time.monotonic() > deadline:
                raise SystemExit(f"{workers} workers do not wait")
            time.sleep(0.2)
        shares = []
        for _ in range(5):
            before = server.processor_seconds()
            time.sleep(1)
            shares.append(server.processor_seconds() - before)
        return float(statistics.median(shares))


def build_workers(directory: str) -> str:
    go = shutil.which("go") or "/usr/local/go/bin/go"
    subprocess.run([go, "build", "-o", directory, "."], cwd=run.HERE / "workers", check=True)
    return directory + "/workers"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--jar", default=run.HERE.parent / "target" / "keptlog.jar")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        bench = Bench(build_workers(directory))
        keptlog = stack.enter_context(contextlib.closing(SyncedKeptlog("Keptlog", options.jar)))
        rows: list[tuple[str, run.Process, str]] = [
            ("acknowledge and claim in one request", keptlog, "claims-combined"),
            ("claim, then acknowledge", keptlog, "claims"),
            ("poll and store the offset", keptlog, "polls")]
        if shutil.which("redis-server"):
            redis = stack.enter_context(contextlib.closing(run.Redis()))
            rows += [("Redis Streams", redis, "redis"), ("Redis Streams, both commands in one write", redis, "redis-pipelined")]
        if shutil.which("nats-server"):
            nats = stack.enter_context(contextlib.closing(Nats(directory)))
            rows.append((nats.name, nats, "nats"))
        for _, server, _ in rows:
            server.await_port()
        for _ in range(WARM_UP_ROUNDS):
            for batch, jobs in JOBS.items():
                for _, server, protocol in rows[:3]:
                    bench.once(server, protocol, batch, jobs)
        print("| jobs at a time | | jobs/s | processor µs a job |\n|---|---|---|---|")
        for batch, jobs in JOBS.items():
            rounds = [[bench.once(server, protocol, batch, jobs) for _, server, protocol in rows] for _ in range(options.rounds)]
            for (title, _, _), results in zip(rows, zip(*rounds, strict=True), strict=True):
                rate, cost = (statistics.median(column) for column in zip(*results, strict=True))
                print(f"| {batch} | {title} | {rate:.0f} | {cost:.1f} |", flush=True)
        rate, cost = bench.once(keptlog, "claims-combined", 100, 10 * JOBS[100])
        print(f"| 100 | acknowledge and claim in one request, ten times the backlog | {rate:.0f} | {cost:.1f} |")
        topic = bench.fill(keptlog, 0)
        print("share of a core by waiting workers:", json.dumps({workers: round(idle_cost(keptlog, topic, workers), 2) for workers in (0, 1000)}))


if __name__ == "__main__":
    main()
