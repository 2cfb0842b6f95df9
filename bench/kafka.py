#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures Keptlog beside Kafka, each through its own Java client: bench/run.sh --kafka [--only read,work] [--side keptlog]

Each row starts new servers and clients, all with a heap of 1 GB, on one partition whose sends are synced. It measures their first 15 s, lets them
warm up, and then takes the median of short turns, in which the two alternate. The table is also written to target/bench-kafka.md.
Takes a quarter of an hour, and needs target/keptlog.jar, Maven, 30 GB of disk and an otherwise idle machine.
"""
import argparse
import contextlib
import os
import pathlib
import shlex
import statistics
import subprocess
import tempfile
import typing
import zipfile

import run

TARGET = run.HERE.parent / "target"
LOADS = run.HERE.parent / "src/test/java/io/keptlog/bench/kafka"
BUFFERS = ["send.buffer.bytes=-1", "receive.buffer.bytes=-1"]
BATCHES = [*BUFFERS, "batch.size=1000000", "linger.ms=5"]
AT_ONCE = [*BUFFERS, "linger.ms=0"]
# The title of each row, and Kafka's settings for it: the fastest of those that were tried with --kafka-setting.
ROWS = {
    "read": ("a reader, 256 B", [*BUFFERS, "max.poll.records=20000", "max.partition.fetch.bytes=4194304"]),
    "work": ("16 workers with the default settings", []),
    "stream": ("one thread that streams 256 B", BATCHES),
    "wait": ("one thread that waits for each 1 KB", AT_ONCE),
    "wait64": ("64 threads that wait for each 1 KB", [*AT_ONCE, "batch.size=131072", "max.in.flight.requests.per.connection=1"]),
    "latency": ("from a send to its handler", AT_ONCE),
}
BROKER = """
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:{controller}
log.dirs={directory}/data
socket.send.buffer.bytes=-1
socket.receive.buffer.bytes=-1
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
group.share.min.heartbeat.interval.ms=500
group.share.heartbeat.interval.ms=500
"""
# Formats the broker's directory, and becomes the broker.
START_KAFKA = """printf %s "$3" > server.properties &&
"$1" -cp "$2" kafka.tools.StorageTool format -t a2VwdGxvZy1iZW5jaG1hcg -c server.properties &&
exec "$1" -Xmx1g -cp "$2" kafka.Kafka server.properties"""


class Turn(typing.NamedTuple):
    rate: float
    server_us: float
    client_us: float
    median_ms: float = 0
    p99_ms: float = 0


class Client:
    """A JVM that runs the loads against one server, and stays between turns."""

    def __init__(self, server: run.Process, java: list[str], settings: list[str]) -> None:
        self.server = server
        self.process = subprocess.Popen(
            [*java, "io.keptlog.bench.kafka.Loads", server.name, f"127.0.0.1:{server.port}", *settings],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(server.authorization.removeprefix("Bearer "), file=self.process.stdin, flush=True)

    def processor_seconds(self) -> tuple[float, float]:
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return self.server.processor_seconds(), (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def turn(self, load: str, seconds: int) -> Turn:
        assert self.process.stdout
        before = self.processor_seconds()
        print(load, seconds, file=self.process.stdin, flush=True)
        figures = [float(word) for word in self.process.stdout.readline().split()]
        if not figures:
            raise SystemExit(f"the client of {self.server.name} has failed")
        server_us, client_us = ((now - then) / figures[0] * 1e6 for now, then in zip(self.processor_seconds(), before))
        return Turn(figures[0] / figures[1], server_us, client_us, *figures[2:])

    def close(self) -> None:
        try:
            self.process.communicate(timeout=60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise


def kafka_class_path() -> str:
    pom, resolved = run.HERE / "kafka" / "pom.xml", TARGET / "kafka-class-path.txt"
    if not resolved.exists() or resolved.stat().st_mtime < pom.stat().st_mtime:
        resolved.unlink(missing_ok=True)
        subprocess.run(["mvn", "-B", "-q", "-f", str(pom), "dependency:build-classpath", f"-Dmdep.outputFile={resolved}"], check=True)
    return resolved.read_text().strip()


def compile_loads(jar: str, kafka: str, directory: str) -> str:
    """Returns their class path, with the client of the jar."""
    with zipfile.ZipFile(jar) as packed:
        packed.extractall(directory, [name for name in packed.namelist() if "/io/keptlog/client/" in name or "/lib/" in name])
    kafka_client = next(path for path in kafka.split(":") if "/kafka-clients-" in path)
    classes = f"{directory}/BOOT-INF/classes"
    class_path = f"{classes}:{kafka_client}:{directory}/BOOT-INF/lib/*"
    subprocess.run([run.JAVA + "c", "-proc:none", "-cp", class_path, "-d", classes, *map(str, LOADS.glob("*.java"))], check=True)
    pathlib.Path(classes, "logback.xml").write_text('<configuration><root level="OFF"/></configuration>')
    return class_path


def as_packaged(jar: str, directory: str) -> str:
    """Returns the jar as the packages and the image have it: unpacked, and with a trained cache."""
    home = pathlib.Path(directory, "server")
    subprocess.run([run.JAVA, "-Djarmode=tools", "-jar", jar, "extract", "--destination", str(home)], check=True)
    unpacked = str(home / pathlib.Path(jar).name)
    portable = ["-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTAdapterCaching", "-XX:-AOTStubCaching"]
    training = [run.JAVA, *portable, f"-XX:AOTCacheOutput={home}/keptlog.aot", "-cp", unpacked, "io.keptlog.TrainingRun", "10", "single"]
    with open(TARGET / "bench-training.log", "wb") as log:
        subprocess.run(training, cwd=home, stdout=log, stderr=log, check=True)
    return unpacked


def start(side: str, jar: str, kafka: str) -> run.Process:
    if side == "keptlog":
        return run.Keptlog(side, jar)
    settings = BROKER.replace("{controller}", str(run.free_port()))
    return run.Process(side, ["sh", "-c", START_KAFKA, "sh", run.JAVA, kafka, settings])


def measure(load: str, options: argparse.Namespace, kafka: str, java: list[str]) -> dict[str, dict[str, Turn]]:
    """The figures of each side, for the first seconds and when warm."""
    first, clients = {}, {}
    with contextlib.ExitStack() as stack:
        for side in [options.side] if options.side else ["keptlog", "kafka"]:
            server = stack.enter_context(contextlib.closing(start(side, options.jar, kafka)))
            server.await_port()
            if isinstance(server, run.Keptlog):
                server.log_in()
            if load in ("read", "work"):
                with contextlib.closing(Client(server, java, BATCHES)) as filler:
                    filler.turn("fill", 0)
            settings = ROWS[load][1] + options.kafka_setting if side == "kafka" else ["threads=true"] * options.threads
            clients[side] = stack.enter_context(contextlib.closing(Client(server, java, settings)))
            first[side] = clients[side].turn(load, options.first)
            if options.warm_up:
                clients[side].turn(load, options.warm_up)
        turns = [{side: client.turn(load, options.seconds) for side, client in clients.items()} for _ in range(options.rounds)]
    warm = {side: Turn(*map(statistics.median, zip(*(each[side] for each in turns)))) for side in clients}
    return {f"first {options.first} s": first, "warm": warm}


def line(load: str, when: str, sides: dict[str, Turn]) -> str:
    def figures(turn: Turn) -> list[float]:
        return [turn.median_ms, turn.p99_ms] if load == "latency" else [turn.rate]

    def cell(turn: Turn | None) -> str:
        if not turn:
            return ""
        shown = f"{turn.median_ms:.2f} ms, {turn.p99_ms:.2f} ms" if load == "latency" else f"{turn.rate:,.0f}"
        return f"{shown} ({turn.server_us:.2f} + {turn.client_us:.2f} µs)"

    ratios = [own / other for own, other in zip(*map(figures, sides.values()))] if len(sides) == 2 else []
    cells = [ROWS[load][0], when, cell(sides.get("keptlog")), cell(sides.get("kafka")), ", ".join(f"{ratio:.2f}" for ratio in ratios)]
    return "| " + " | ".join(cells) + " |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default=",".join(ROWS), help="some of the rows %(default)s")
    parser.add_argument("--side", choices=["keptlog", "kafka"], help="only this one")
    parser.add_argument("--jar", default=str(TARGET / "keptlog.jar"))
    parser.add_argument("--packaged", action="store_true", help="give Keptlog's server the ahead-of-time cache of its packages")
    parser.add_argument("--first", type=int, default=15, help="seconds of the first figure")
    parser.add_argument("--warm-up", type=int, default=15, help="seconds between that and the turns")
    parser.add_argument("--seconds", type=int, default=2, help="of each turn")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--threads", action="store_true", help="one Keptlog worker with 16 threads, not 16 clients")
    parser.add_argument("--kafka-setting", action="append", default=[], metavar="NAME=VALUE", help="for its producer and consumer")
    parser.add_argument("--client-options", default="", help="for the clients' JVMs, such as a profiler; they must not write to standard output")
    options = parser.parse_args()
    loads = options.only.split(",")
    if unknown := set(loads) - set(ROWS):
        parser.error(f"no such row: {', '.join(unknown)}")
    kafka = kafka_class_path()
    table = ["| messages a second, or median and p99 (processor time of server + client) | when | Keptlog | Kafka | Keptlog : Kafka |", "|---" * 5 + "|"]
    print(*table, sep="\n")
    with tempfile.TemporaryDirectory() as directory:
        java = [run.JAVA, "-Xmx1g", *shlex.split(options.client_options), "-cp", compile_loads(options.jar, kafka, directory)]
        if options.packaged:
            options.jar = as_packaged(options.jar, directory)
        for load in loads:
            for when, sides in measure(load, options, kafka, java).items():
                table.append(line(load, when, sides))
                print(table[-1], flush=True)
    (TARGET / "bench-kafka.md").write_text("\n".join(table) + "\n")


if __name__ == "__main__":
    main()
