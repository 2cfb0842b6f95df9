#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures Keptlog beside Kafka, each through its own Java client: bench/run.sh --kafka [--only read,work] [--side keptlog]

Each row starts new servers and clients, all with a heap of 1 GB. It measures their first 15 s, lets them warm up, and then takes the median of short
turns, in which the two alternate. A topic has one partition whose sends are synced, unless the row says otherwise; with more, each message has one of
10,000 keys. --only one and --only many choose these two kinds of rows. The table is also written to target/bench-kafka.md.
The side that waits is paused, with its client. Takes two minutes a row, and needs target/keptlog.jar, Maven, 30 GB of disk
and an otherwise idle machine.
"""
import argparse
import contextlib
import os
import pathlib
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
import typing
import zipfile

import run

TARGET = run.HERE.parent / "target"
LOADS = run.HERE / "loads"
# A compiler thread that ends takes its processor time with it.
STEADY_COMPILERS = "-XX:-UseDynamicNumberOfCompilerThreads"
BUFFERS = ["send.buffer.bytes=-1", "receive.buffer.bytes=-1"]
BATCHES = [*BUFFERS, "batch.size=1000000", "linger.ms=5"]
AT_ONCE = [*BUFFERS, "linger.ms=0"]
WIDE_BATCHES = [*BUFFERS, "batch.size=131072", "linger.ms=5"]
WIDE_AT_ONCE = [*AT_ONCE, "max.in.flight.requests.per.connection=1"]
PAGES = [*BUFFERS, "max.poll.records=20000", "max.partition.fetch.bytes=4194304"]


class Row(typing.NamedTuple):
    title: str
    load: str
    kafka_settings: list[str]
    partitions: int = 1
    synced: bool = True


# On one partition, Kafka's settings are the fastest of those that were tried with --kafka-setting.
ROWS = {
    "read": Row("a reader, 256 B", "read", PAGES),
    "work": Row("16 workers with the default settings", "work", []),
    "stream": Row("one thread that streams 256 B", "stream", BATCHES),
    "wait": Row("one thread that waits for each 1 KB", "wait", AT_ONCE),
    "wait64": Row("64 threads that wait for each 1 KB", "wait64", [*WIDE_AT_ONCE, "batch.size=131072"]),
    "latency": Row("from a send to its handler", "latency", AT_ONCE),
    "wait64-32": Row("32 partitions: 64 threads that wait for each 1 KB, not synced", "wait64", WIDE_AT_ONCE, 32, False),
    "stream-32": Row("32 partitions: one thread that streams 256 B, not synced", "stream", WIDE_BATCHES, 32, False),
    "stream-32-synced": Row("32 partitions: one thread that streams 256 B", "stream", WIDE_BATCHES, 32),
    "wait64-32-synced": Row("32 partitions: 64 threads that wait for each 1 KB", "wait64", WIDE_AT_ONCE, 32),
    "once64-32": Row("32 partitions: 64 threads that wait, not synced; Keptlog with idempotency keys", "once64", WIDE_AT_ONCE, 32, False),
    "read-32": Row("32 partitions: a reader, 256 B", "read", PAGES, 32, False),
    "work-32": Row("32 partitions: 16 workers", "work", [], 32, False),
    "wait64-1000": Row("1,000 partitions: 64 threads that wait for each 1 KB, not synced", "wait64", WIDE_AT_ONCE, 1000, False),
    "work-1000": Row("1,000 partitions: 16 workers", "work", [], 1000, False),
}
TABLE_HEAD = (
    ("| messages a second, or milliseconds (processor time of server + client, then without their compilers; the client's threads and connections)"
     " | when | Keptlog | Kafka | Keptlog : Kafka (lowest and highest round) | Keptlog : baseline |"),
    "|---" * 6 + "|")
BROKER = """
process.roles=broker,controller
node.id={node}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
controller.listener.names=CONTROLLER
controller.quorum.voters={voters}
log.dirs={directory}/data
socket.send.buffer.bytes=-1
socket.receive.buffer.bytes=-1
offsets.topic.replication.factor={copies}
offsets.topic.num.partitions=1
share.coordinator.state.topic.replication.factor={copies}
share.coordinator.state.topic.min.isr={majority}
share.coordinator.state.topic.num.partitions=1
group.share.min.heartbeat.interval.ms=500
group.share.heartbeat.interval.ms=500
"""
# Formats the broker's directory, and becomes the broker.
START_KAFKA = """printf %s "$3" > server.properties &&
"$1" -cp "$2" kafka.tools.StorageTool format -t a2VwdGxvZy1iZW5jaG1hcg -c server.properties &&
exec "$1" "-Xmx$4m" "$5" -cp "$2" kafka.Kafka server.properties"""


class Turn(typing.NamedTuple):
    rate: float
    server_us: float
    client_us: float
    # The parts of these two that the JIT compilers took.
    server_compiler_us: float
    client_compiler_us: float
    threads: float
    connections: float
    # The median and p99, or the longest wait.
    first_ms: float = 0
    second_ms: float = 0


# For each round, the turn of each side.
Rounds = list[dict[str, Turn]]


class Server(typing.NamedTuple):
    """One node or a cluster. Clients talk to the brokers."""

    name: str
    brokers: list[run.Process]


def processor_seconds(pid: int, thread_name: str = "") -> float:
    """Of the whole process, or of its threads with this in their name."""
    process, ticks = pathlib.Path(f"/proc/{pid}"), 0
    for file in process.glob("task/*/stat") if thread_name else [process / "stat"]:
        # A thread may end at any time.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name, fields = file.read_text().rsplit(")", 1)
            ticks += sum(map(int, fields.split()[11:13])) if thread_name in name else 0
    return ticks / os.sysconf("SC_CLK_TCK")


class Client:
    """A JVM that runs the loads against one server, and stays between turns."""

    def __init__(self, server: Server, java: list[str], settings: list[str]) -> None:
        self.server = server
        addresses = ",".join(f"127.0.0.1:{broker.port}" for broker in server.brokers)
        self.process = subprocess.Popen(
            [*java, "io.keptlog.bench.loads.Loads", server.name, addresses, *settings], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(server.brokers[0].authorization.removeprefix("Bearer "), file=self.process.stdin, flush=True)

    def threads_and_connections(self) -> tuple[int, int]:
        """Those of the library. A producer keeps both for some seconds after a turn; workers have closed theirs by then."""
        threads = connections = 0
        for entry in pathlib.Path(f"/proc/{self.process.pid}").glob("task/*/comm"):
            # Both may end at any time.
            with contextlib.suppress(OSError):
                threads += entry.read_text().startswith(self.server.name)
        for entry in pathlib.Path(f"/proc/{self.process.pid}/fd").iterdir():
            with contextlib.suppress(OSError):
                connections += os.readlink(entry).startswith("socket:")
        return threads, connections

    def processor_seconds(self) -> list[float]:
        """In the order of a Turn."""
        both = [[broker.process.pid for broker in self.server.brokers], [self.process.pid]]
        return [sum(processor_seconds(pid, threads) for pid in pids) for threads in ("", "Compiler") for pids in both]

    def turn(self, load: str, seconds: int) -> Turn:
        assert self.process.stdout
        before = self.processor_seconds()
        print(load, seconds, file=self.process.stdin, flush=True)
        figures = [float(word) for word in self.process.stdout.readline().split()]
        if not figures:
            raise SystemExit(f"the client of {self.server.name} has failed")
        micros = [(now - then) / figures[0] * 1e6 for now, then in zip(self.processor_seconds(), before)]
        columns = [figures[0] / figures[1], *micros, *self.threads_and_connections(), *figures[2:]]
        return Turn(*columns)

    def close(self) -> None:
        try:
            self.process.communicate(timeout=60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise


def kafka_class_path() -> str:
    return class_path_of("kafka")


def class_path_of(peer: str) -> str:
    """Maven fetches what the pom.xml in that directory names."""
    pom, resolved = run.HERE / peer / "pom.xml", TARGET / f"{peer}-class-path.txt"
    if not resolved.exists() or resolved.stat().st_mtime < pom.stat().st_mtime:
        resolved.unlink(missing_ok=True)
        subprocess.run(["mvn", "-B", "-q", "-f", str(pom), "dependency:build-classpath", f"-Dmdep.outputFile={resolved}"], check=True)
    return resolved.read_text().strip()


def compile_loads(jar: str, peer: str, peer_client: str, directory: str) -> str:
    """Returns their class path, with the client of the jar and that of the peer."""
    with zipfile.ZipFile(jar) as packed:
        packed.extractall(directory, [name for name in packed.namelist() if "/io/keptlog/client/" in name or "/lib/" in name])
    classes = f"{directory}/BOOT-INF/classes"
    class_path = f"{classes}:{peer_client}:{directory}/BOOT-INF/lib/*"
    sources = [*LOADS.glob("*.java"), *(run.HERE / peer).glob("*.java")]
    subprocess.run([run.JAVA + "c", "-proc:none", "-cp", class_path, "-d", classes, *map(str, sources)], check=True)
    pathlib.Path(classes, "logback.xml").write_text('<configuration><root level="OFF"/></configuration>')
    return class_path


def as_packaged(jar: str, directory: str, cluster: bool = False) -> str:
    """Returns the jar as the packages and the image have it: unpacked, and with a trained cache."""
    home = pathlib.Path(directory, "server")
    subprocess.run([run.JAVA, "-Djarmode=tools", "-jar", jar, "extract", "--destination", str(home)], check=True)
    unpacked = str(home / pathlib.Path(jar).name)
    portable = ["-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTAdapterCaching", "-XX:-AOTStubCaching"]
    with zipfile.ZipFile(unpacked) as classes:
        # Its package differs between releases.
        main_class = next(name.removesuffix(".class").replace("/", ".") for name in classes.namelist() if name.endswith("/TrainingRun.class"))
    training = [run.JAVA, f"@{shutil.copy(run.JVM_OPTIONS, home)}", *portable, f"-XX:AOTCacheOutput={home}/keptlog.aot", "-cp", unpacked, main_class, "10"]
    with open(TARGET / "bench-training.log", "wb") as log:
        subprocess.run(training if cluster else [*training, "single"], cwd=home, stdout=log, stderr=log, check=True)
    return unpacked


def start_keptlog(options: argparse.Namespace, heap_mb: int, settings: list[str]) -> run.Keptlog:
    java = [run.JAVA, f"-Xmx{heap_mb}m", STEADY_COMPILERS]
    return run.Keptlog("keptlog", options.jar, settings=settings, java=java, more_options=shlex.split(options.server_options))


def start_kafka(class_path: str, controllers: list[int], node: int, heap_mb: int) -> run.Process:
    """Starts one of as many brokers as there are ports of controllers."""
    settings = BROKER.format(
        port="{port}", directory="{directory}", node=node, controller=controllers[node], copies=len(controllers), majority=len(controllers) // 2 + 1,
        voters=",".join(f"{number}@127.0.0.1:{port}" for number, port in enumerate(controllers)))
    return run.Process("kafka", ["sh", "-c", START_KAFKA, "sh", run.JAVA, class_path, settings, str(heap_mb), STEADY_COMPILERS])


def connect(server: Server, row: Row, options: argparse.Namespace, java: list[str], more_setup: list[str]) -> Client:
    """Also stores the backlog for readers and workers."""
    setup = [f"bench.partitions={row.partitions}", f"bench.synced={row.synced}", f"bench.backlog={options.backlog}", *more_setup]
    if row.load in ("read", "work"):
        with contextlib.closing(Client(server, java, setup + (BATCHES if row.partitions == 1 else WIDE_AT_ONCE))) as filler:
            filler.turn("fill", 0)
    settings = row.kafka_settings + options.kafka_setting if server.name == "kafka" else ["threads=true"] * options.threads
    return Client(server, java, setup + settings)


def paused(clients: list[Client]) -> contextlib.AbstractContextManager[None]:
    """With their servers."""
    return run.paused([client.process.pid for client in clients] + [broker.process.pid for client in clients for broker in client.server.brokers])


def take_turns(clients: dict[str, Client], row: Row, options: argparse.Namespace) -> Rounds:
    def turn(own: Client) -> Turn:
        with paused([client for client in clients.values() if client is not own]):
            # Otherwise a side that syncs would wait while the disk writes what the last side has left in the page cache.
            os.sync()
            return own.turn(row.load, options.seconds)

    return [{side: turn(client) for side, client in clients.items()} for _ in range(options.rounds)]


def start_side(side: str, options: argparse.Namespace, kafka: str) -> run.Process:
    if side == "baseline":
        return start_keptlog(argparse.Namespace(jar=options.baseline, server_options=options.baseline_options), 1024, [])
    return start_keptlog(options, 1024, []) if side == "keptlog" else start_kafka(kafka, [run.free_port()], 0, 1024)


def measure(row: Row, options: argparse.Namespace, kafka: str, commands: dict[str, list[str]]) -> dict[str, Rounds]:
    """The figures of each side that has a command for its client, for the first seconds and when warm."""
    first = {}
    clients: dict[str, Client] = {}
    with contextlib.ExitStack() as stack:
        # Kafka comes last, because its broker would lose its session during the warm-up of another side.
        for side, java in sorted(commands.items(), key=lambda command: command[0] == "kafka"):
            with paused(list(clients.values())):
                node = start_side(side, options, kafka)
                stack.callback(node.close)
                node.await_port()
                if isinstance(node, run.Keptlog):
                    node.log_in()
                clients[side] = stack.enter_context(contextlib.closing(connect(Server(node.name, [node]), row, options, java, [])))
                first[side] = clients[side].turn(row.load, options.first)
                if options.warm_up:
                    clients[side].turn(row.load, options.warm_up)
        return {f"first {options.first} s": [first], "warm": take_turns(clients, row, options)}


def measure_starts(row: Row, options: argparse.Namespace, kafka: str, commands: dict[str, list[str]]) -> dict[str, Rounds]:
    """Joins the rounds of several starts, in which the builds take turns at going first.

    The ratio of two builds differs between starts by as much as a tenth, and more rounds with the same JVMs do not even that out.
    """
    joined: dict[str, Rounds] = {}
    for start in range(options.starts):
        ordered = dict(reversed(commands.items())) if start % 2 else commands
        for when, rounds in measure(row, options, kafka, ordered).items():
            joined.setdefault(when, []).extend(rounds)
            if options.starts > 1:
                print(f"start {start + 1}: {line(row, when, rounds)}", file=sys.stderr, flush=True)
    return joined


def line(row: Row, when: str, rounds: Rounds, peer: str = "kafka") -> str:
    def figures(turn: Turn) -> list[float]:
        return {"latency": [turn.first_ms, turn.second_ms], "pause": [turn.first_ms]}.get(row.load, [turn.rate])

    def cell(turn: Turn | None) -> str:
        if not turn:
            return ""
        shown = ", ".join(f"{figure:,.2f} ms" for figure in figures(turn)) if row.load in ("latency", "pause") else f"{turn.rate:,.0f}"
        return (f"{shown} ({turn.server_us:.2f} + {turn.client_us:.2f} µs, {turn.server_us - turn.server_compiler_us:.2f} + "
                f"{turn.client_us - turn.client_compiler_us:.2f} µs; {turn.threads:.0f}, {turn.connections:.0f})")

    def ratio(side: str) -> str:
        pairs = [zip(figures(turns["keptlog"]), figures(turns[side])) for turns in rounds if {"keptlog", side} <= turns.keys()]
        ratios = [[own / other for own, other in each] for each in pairs]
        return ", ".join(f"{statistics.median(each):.2f} ({min(each):.2f} to {max(each):.2f})" for each in zip(*ratios))

    medians = {side: Turn(*map(statistics.median, zip(*(turns[side] for turns in rounds)))) for side in rounds[0]}
    cells = [row.title, when, cell(medians.get("keptlog")), cell(medians.get(peer)), ratio(peer), ratio("baseline")]
    return "| " + " | ".join(cells) + " |"


def common_options(description: str | None, rows: list[str]) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default=",".join(rows), help="some of the rows " + ", ".join(rows))
    parser.add_argument("--side", choices=["keptlog", "kafka"], help="only this one")
    parser.add_argument("--jar", default=str(TARGET / "keptlog.jar"))
    parser.add_argument("--packaged", action="store_true", help="give Keptlog's server the ahead-of-time cache and the JVM options of its packages")
    parser.add_argument("--warm-up", type=int, default=15, help="seconds of load before the turns")
    parser.add_argument("--seconds", type=int, default=2, help="of each turn")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--backlog", type=int, default=2_000_000, help="messages for readers and workers")
    parser.add_argument("--threads", action="store_true", help="one Keptlog worker with 16 threads, not 16 clients")
    parser.add_argument("--kafka-setting", action="append", default=[], metavar="NAME=VALUE", help="for its producer and consumer")
    parser.add_argument("--server-options", default="", help="for the JVMs of Keptlog's servers")
    parser.add_argument("--client-options", default="", help="for the clients' JVMs, such as a profiler; they must not write to standard output")
    return parser


def sides(options: argparse.Namespace) -> list[str]:
    return [options.side] if options.side else ["keptlog", "kafka"]


def chosen(parser: argparse.ArgumentParser, only: str, rows: list[str]) -> list[str]:
    names = only.split(",")
    if unknown := set(names) - set(rows):
        parser.error(f"no such row: {', '.join(unknown)}")
    return names


def client_command(options: argparse.Namespace, jar: str, kafka: str, directory: str) -> list[str]:
    kafka_client = next(path for path in kafka.split(":") if "/kafka-clients-" in path)
    return [run.JAVA, "-Xmx1g", STEADY_COMPILERS, *shlex.split(options.client_options), "-cp", compile_loads(jar, "kafka", kafka_client, directory)]


def main() -> None:
    parser = common_options(__doc__, list(ROWS))
    parser.add_argument("--first", type=int, default=15, help="seconds of the first figure, before the warm-up")
    parser.add_argument("--starts", type=int, default=1, help="repeats each row so often with new servers and clients, and joins the rounds")
    parser.add_argument("--baseline", metavar="JAR", help="another build, which takes turns too, with its own client")
    parser.add_argument("--baseline-options", default="", help="for the JVM of its server")
    options = parser.parse_args()
    if options.only in ("one", "many"):
        options.only = ",".join(name for name, row in ROWS.items() if (row.partitions == 1) == (options.only == "one"))
    rows = [ROWS[name] for name in chosen(parser, options.only, list(ROWS))]
    kafka = kafka_class_path()
    table = list(TABLE_HEAD)
    print(*table, sep="\n")
    with tempfile.TemporaryDirectory() as directory, tempfile.TemporaryDirectory() as other:
        commands = dict.fromkeys(sides(options), client_command(options, options.jar, kafka, directory))
        if options.baseline:
            commands["baseline"] = client_command(options, options.baseline, kafka, other)
            options.baseline = as_packaged(options.baseline, other) if options.packaged else options.baseline
        if options.packaged:
            options.jar = as_packaged(options.jar, directory)
        for row in rows:
            for when, turns in measure_starts(row, options, kafka, commands).items():
                table.append(line(row, when, turns))
                print(table[-1], flush=True)
    (TARGET / "bench-kafka.md").write_text("\n".join(table) + "\n")


if __name__ == "__main__":
    main()
