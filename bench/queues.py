#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures whole jobs on three nodes, beside RabbitMQ's quorum queues and NATS JetStream: bench/cluster.sh --queues [--sides keptlog,rabbitmq]

Jobs have 1 KB, and a sender waits until two nodes have synced its job. Each queue has a worker. New servers first get 50 jobs a second on twenty queues,
and then 64 senders for a minute. The warm loads are 64 senders on one queue and on twenty (the median of three rounds), 200 jobs a second on twenty
queues, and workers that only wait. Last, one caller creates 1,000 queues with a job each. Each side has the machine alone, one after the other.
The side keptlog-1 is a single server. Flushes, context switches and TCP segments are those of the whole machine, so they include the client's.

The table is also written to target/bench-queues.md. Takes eight minutes for a side of Keptlog and four for the others, and needs the tar.gz
(mvn -Pdist package), Maven, micromamba for RabbitMQ, Go for NATS, and an otherwise idle machine.
"""
import argparse
import base64
import collections.abc
import contextlib
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import time
import urllib.request
import zipfile

import kafka
import queue_servers
import run

SIDES = ("keptlog", "keptlog-1", "rabbitmq", "nats")
SENDERS = 64
QUEUES = 20
QUIET_QUEUES = 1000
FIRST_RATE = 50
WARM_UP_RATE = 100
LOW_RATE = 200
WARM_UP_OF_PEERS = 10
IDLE_SECONDS = 10
FLUSHES = 15

# By the title of a row.
Figures = dict[str, float]


def client_class_path(package: pathlib.Path, directory: pathlib.Path) -> str:
    """Unpacks the client of an unpacked tar.gz or a jar into the directory. Its class path lacks the server's libraries."""
    is_jar = package.is_file()
    with zipfile.ZipFile(package if is_jar else package / "app/keptlog.jar") as jar:
        jar.extractall(directory, [name for name in jar.namelist() if "io/keptlog/client/" in name or name.startswith("BOOT-INF/lib/")])
    classes, lib = (directory / "BOOT-INF/classes", directory / "BOOT-INF/lib") if is_jar else (directory, package / "app/lib")
    libraries = [file for pattern in ("jackson-*-3.*", "jackson-annotations*", "httpcore5-[0-9]*") for file in lib.glob(pattern)]
    return ":".join(map(str, [classes, *libraries, kafka.class_path_of("queues")]))


def metrics_of(port: int) -> str:
    login = {"Authorization": "Basic " + base64.b64encode(b"root:root-pass-1").decode()}
    with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{port}/actuator/prometheus", headers=login), timeout=60) as reply:
        return str(reply.read().decode())


def http_requests(port: int) -> float:
    metrics = metrics_of(port)
    # Each call in a shared request counts as a request too.
    counted, shared = (sum(map(float, re.findall(rf"^{name}\b.* (\S+)$", metrics, re.MULTILINE)))
                       for name in ("http_server_requests_seconds_count", "keptlog_shared_calls_total"))
    return counted - shared


class Load:
    """Jobs.java, which stays between the rounds."""

    def __init__(self, side: str, servers: queue_servers.Servers, java: list[str], home: pathlib.Path) -> None:
        self.side, self.servers = side, servers
        device = home.stat().st_dev
        self.disk = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        self.process = subprocess.Popen([*java, str(run.HERE / "queues/Jobs.java"), side, ",".join(f"127.0.0.1:{port}" for port in servers.ports)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def processor_seconds(self, threads: str = "") -> float:
        return sum(kafka.processor_seconds(pid, threads) for pid in self.servers.pids)

    def counters(self) -> Figures:
        names, values = (line.split() for line in pathlib.Path("/proc/net/snmp").read_text().splitlines() if line.startswith("Tcp:"))
        counters = {
            "µs of the servers": self.processor_seconds() * 1e6,
            "µs of the client": kafka.processor_seconds(self.process.pid) * 1e6,
            "context switches": float(re.findall(r"ctxt (\d+)", pathlib.Path("/proc/stat").read_text())[0]),
            "TCP segments": float(values[names.index("OutSegs")])}
        if self.disk.exists():
            counters["flushes of the disk"] = float(self.disk.read_text().split()[FLUSHES])
        if self.side.startswith("keptlog"):
            counters["µs of the servers' compilers"] = self.processor_seconds("Compiler") * 1e6
            counters["HTTP requests"] = sum(map(http_requests, self.servers.ports))
        return counters

    def ask(self, queues: int, threads: int, seconds: int, rate: int = 0) -> list[float]:
        return self.answer_to(queues, threads, seconds, rate)

    def create_quiet(self, queues: int) -> Figures:
        return {"seconds": self.answer_to("quiet", queues)[0]}

    def answer_to(self, *words: object) -> list[float]:
        assert self.process.stdout
        print(*words, file=self.process.stdin, flush=True)
        if not (answer := self.process.stdout.readline()):
            raise SystemExit(f"The load on {self.side} has failed.")
        return [float(figure) for figure in answer.split()]

    def round(self, queues: int, threads: int, seconds: int, rate: int = 0) -> Figures:
        before = self.counters()
        jobs, took, median, p99, *_ = self.ask(queues, threads, seconds, rate)
        result = {"median ms to the handler": median, "p99 ms to the handler": p99} if rate else {"jobs a second": jobs / took}
        return result | {f"{name} for a job": (now - before[name]) / jobs for name, now in self.counters().items()}

    def first_jobs(self) -> Figures:
        """The queues and their workers are ten seconds old by then."""
        self.ask(QUEUES, 1, 0)
        # The first reading hashes a password, which is no cost of the jobs.
        self.counters()
        time.sleep(IDLE_SECONDS)
        return self.round(QUEUES, QUEUES, 15, FIRST_RATE)

    def busy(self, queues: int, warm_up: int) -> Figures:
        if queues > 1:
            # A full load starves the compilers, so they get a light one to catch up.
            self.ask(queues, queues, 3 * warm_up, WARM_UP_RATE)
        self.ask(queues, SENDERS, warm_up // 2)
        return sorted((self.round(queues, SENDERS, 5) for _ in range(3)), key=lambda each: each["jobs a second"])[1]

    def idle(self) -> Figures:
        """Measures the end of a quiet minute."""
        time.sleep(60 - IDLE_SECONDS)
        before = self.processor_seconds()
        time.sleep(IDLE_SECONDS)
        taken = self.processor_seconds() - before
        memory = sum(int(re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) for pid in self.servers.pids)
        return {"percent of a core": taken / IDLE_SECONDS * 100, "MiB in memory": memory / 1024}

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


LOADS: dict[str, tuple[str, collections.abc.Callable[[Load, int], Figures]]] = {
    "first": (f"first 15 s at {FIRST_RATE} jobs a second", lambda load, _: load.first_jobs()),
    "minute": ("first busy minute", lambda load, _: load.round(QUEUES, SENDERS, 60)),
    "one": ("one queue", lambda load, warm_up: load.busy(1, warm_up)),
    "many": (f"{QUEUES} queues", lambda load, warm_up: load.busy(QUEUES, warm_up)),
    "slow": (f"{LOW_RATE} jobs a second", lambda load, _: load.round(QUEUES, QUEUES, 15, LOW_RATE)),
    "idle": ("workers wait", lambda load, _: load.idle()),
    "create": (f"creating {QUIET_QUEUES:,} queues", lambda load, _: load.create_quiet(QUIET_QUEUES)),
}


def measure(side: str, package: pathlib.Path, java: list[str], options: argparse.Namespace) -> Figures:
    with tempfile.TemporaryDirectory(dir=os.environ.get("BENCH_DIRECTORY")) as directory, contextlib.ExitStack() as stack:
        home = pathlib.Path(directory)
        if side.startswith("keptlog"):
            count, warm_up = 1 if side == "keptlog-1" else queue_servers.NODES, options.warm_up
            servers = queue_servers.keptlog(stack, home, package, count, options.setting, options.first_port)
        else:
            servers, warm_up = {"rabbitmq": queue_servers.rabbitmq, "nats": queue_servers.nats}[side](stack, home), WARM_UP_OF_PEERS
        print(f"Measuring {side}, with the processes", *servers.pids, file=sys.stderr, flush=True)
        load = stack.enter_context(contextlib.closing(Load(side, servers, java, home)))
        loads = {title: run_load(load, warm_up) for name, (title, run_load) in LOADS.items() if name in options.only}
    return {f"{name}: {title}": figure for name, figures in loads.items() for title, figure in figures.items()}


def table(results: dict[str, Figures]) -> str:
    def cell(figure: float | None) -> str:
        return "" if figure is None else f"{figure:,.0f}" if figure >= 100 else f"{figure:.3g}"

    own, peer = results.get("keptlog", {}), results.get("rabbitmq", {})
    ratios = {title: own[title] / figure for title, figure in peer.items() if title in own and figure}
    columns = results | ({"keptlog : rabbitmq": ratios} if ratios else {})
    titles = dict.fromkeys(title for figures in results.values() for title in figures)
    rows = [["", *columns], ["---"] * (1 + len(columns)), *([title, *(cell(each.get(title)) for each in columns.values())] for title in titles)]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sides", default=",".join(SIDES), help="some of " + ", ".join(SIDES))
    parser.add_argument("--only", default=",".join(LOADS), help="some of " + ", ".join(LOADS) + "; slow and idle need a load before them")
    parser.add_argument("--package", default=max(kafka.TARGET.glob("keptlog-*.tar.gz"), key=os.path.getmtime, default=None), help="the tar.gz")
    parser.add_argument("--warm-up", type=int, default=50, help="seconds of full load for Keptlog before the warm rows; it gets three times as many of light load")
    parser.add_argument("--setting", action="append", default=[], help="for Keptlog's servers, whose JVMs also read JAVA_OPTS")
    parser.add_argument("--client-options", default="", help="for the client's JVM, such as a profiler; they must not write to standard output")
    parser.add_argument("--first-port", type=int, default=14410, help="of the 30 ports between Keptlog's nodes")
    options = parser.parse_args()
    sides = kafka.chosen(parser, options.sides, list(SIDES))
    options.only = kafka.chosen(parser, options.only, list(LOADS))
    if not options.package:
        parser.error("there is no tar.gz in target; build it with: mvn -Pdist package")
    kafka.TARGET.mkdir(exist_ok=True)
    results = {}
    with tempfile.TemporaryDirectory() as directory:
        package = pathlib.Path(directory)
        subprocess.run(["tar", "xf", options.package, "-C", package, "--strip-components=1"], check=True)
        java = [run.JAVA, "-Xmx1g", *shlex.split(options.client_options), "-cp", client_class_path(package, package / "client")]
        for side in sides:
            # Otherwise this side would wait while the disk writes what the last one has left in the page cache.
            os.sync()
            results[side] = measure(side, package, java, options)
            (kafka.TARGET / "bench-queues.md").write_text(table(results))
    print(table(results), end="")


if __name__ == "__main__":
    main()
