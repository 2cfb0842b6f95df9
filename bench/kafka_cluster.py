#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures a Keptlog cluster beside a Kafka cluster, each through its own Java client: bench/cluster.sh --kafka [--only wait64,pause]

Kafka has three brokers, three replicas, acks=all and min.insync.replicas=2. Keptlog has three brokers, three bookies and ZooKeeper, with the quorums
3/3/2. Both get the same memory, and topics of 32 partitions with 10,000 keys. The two take turns. The table is also written to
target/bench-kafka-cluster.md. Takes ten minutes, and needs target/keptlog.jar, Maven, 10 GB of memory, 30 GB of disk and an otherwise idle machine.

They do not promise the same. Two bookies sync a message before its receipt, while Kafka's replicas have it only in memory; --no-journal-sync makes
the bookies do the same. In the last row, Kafka loses a broker with its replicas, and Keptlog a broker whose bookie stays.
"""
import argparse
import contextlib
import pathlib
import tempfile
import threading
import time

import kafka
import run

NODES = 3
# Kafka's broker gets the memory of a node as its heap. Keptlog divides it: the bookie's part is half heap and half direct memory.
NODE_MB, BOOKIE_MB, ZOOKEEPER_MB = 1280, 448, 192
BROKER_MB = NODE_MB - BOOKIE_MB - ZOOKEEPER_MB // NODES
KILL_AFTER_SECONDS = 2
ROWS = {
    "wait64": kafka.Row("64 threads that wait for each 1 KB", "wait64", kafka.WIDE_AT_ONCE, 32, False),
    "stream": kafka.Row("one thread that streams 256 B", "stream", kafka.WIDE_BATCHES, 32, False),
    "work": kafka.Row("16 workers with the default settings", "work", [], 32, False),
    "pause": kafka.Row("the longest wait for a receipt after kill -9 of a broker", "pause", kafka.WIDE_AT_ONCE, 32, False),
}


def ready(process: run.Process) -> run.Process:
    """Waits for ZooKeeper or a bookie, whose port is open before it can serve."""
    deadline = time.monotonic() + 180
    while b"\nready " not in b"\n" + pathlib.Path(process.log.name).read_bytes():
        if time.monotonic() > deadline or process.process.poll() is not None:
            raise SystemExit(f"{process.name} did not start:\n{pathlib.Path(process.log.name).read_text()[-2000:]}")
        time.sleep(0.1)
    return process


def start_keptlog(stack: contextlib.ExitStack, options: argparse.Namespace) -> kafka.Server:
    def start(name: str, jvm: list[str], *arguments: str) -> run.Process:
        return stack.enter_context(contextlib.closing(run.Process(name, [run.JAVA, *jvm, "-jar", options.jar, *arguments])))

    zookeeper = ready(start("ZooKeeper", [f"-Xmx{ZOOKEEPER_MB}m"], "dev-zookeeper", "--dir={directory}/data", "--port={port}"))
    bookies = [
        start("a bookie", [f"-Xmx{BOOKIE_MB // 2}m", f"-XX:MaxDirectMemorySize={BOOKIE_MB // 2}m"], "dev-bookie", "--dir={directory}/data",
              "--port={port}", f"--zookeeper-port={zookeeper.port}", f"--journal-sync={str(not options.no_journal_sync).lower()}")
        for _ in range(NODES)]
    for bookie in bookies:
        ready(bookie)
    brokers = []
    for number in range(NODES):
        # One after the other, because the first one creates the first user.
        settings = [f"--keptlog.cluster.metadata-uri=zk:127.0.0.1:{zookeeper.port}", f"--keptlog.cluster.broker-name=broker-{number}"]
        brokers.append(stack.enter_context(contextlib.closing(run.Keptlog("keptlog", options.jar, BROKER_MB, settings))))
        brokers[-1].await_port()
    brokers[0].log_in()
    return kafka.Server("keptlog", list(brokers), [zookeeper, *bookies])


def start_kafka(stack: contextlib.ExitStack, class_path: str) -> kafka.Server:
    controllers = [run.free_port() for _ in range(NODES)]
    brokers = [stack.enter_context(contextlib.closing(kafka.start_kafka(class_path, controllers, node, NODE_MB))) for node in range(NODES)]
    for broker in brokers:
        broker.await_port()
    return kafka.Server("kafka", brokers, [])


def pause(client: kafka.Client) -> kafka.Turn:
    """Kills the broker that Keptlog's client talks to. A turn does not end while a send waits."""
    killer = threading.Timer(KILL_AFTER_SECONDS, client.server.brokers[0].process.kill)
    killer.start()
    try:
        return client.turn("pause", 3 * KILL_AFTER_SECONDS)
    finally:
        killer.cancel()


def measure(name: str, servers: list[kafka.Server], options: argparse.Namespace, java: list[str]) -> dict[str, kafka.Turn]:
    row = ROWS[name]
    setup = [f"bench.topic={name}", f"bench.copies={NODES}"]
    with contextlib.ExitStack() as stack:
        clients = {server.name: stack.enter_context(contextlib.closing(kafka.connect(server, row, options, java, setup))) for server in servers}
        for client in clients.values():
            client.turn(row.load, options.warm_up)
        if name == "pause":
            return {side: pause(client) for side, client in clients.items()}
        return kafka.take_turns(clients, row, options)


def main() -> None:
    parser = kafka.common_options(__doc__, list(ROWS))
    parser.add_argument("--no-journal-sync", action="store_true", help="the bookies confirm a message without an fsync, as Kafka's replicas do")
    parser.set_defaults(warm_up=30, backlog=1_000_000)
    options = parser.parse_args()
    names = kafka.chosen(parser, options.only, list(ROWS))
    options.jar = str(pathlib.Path(options.jar).resolve())
    class_path = kafka.kafka_class_path()
    table = list(kafka.TABLE_HEAD)
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        java = kafka.client_command(options, class_path, directory)
        if options.packaged:
            options.jar = kafka.as_packaged(options.jar, directory, cluster=True)
        servers = [start_keptlog(stack, options) if side == "keptlog" else start_kafka(stack, class_path) for side in kafka.sides(options)]
        print(*table, sep="\n")
        # The rows keep their order, because the last one leaves a broker dead.
        for name in (name for name in ROWS if name in names):
            table.append(kafka.line(ROWS[name], "warm", measure(name, servers, options, java)))
            print(table[-1], flush=True)
    (kafka.TARGET / "bench-kafka-cluster.md").write_text("\n".join(table) + "\n")


if __name__ == "__main__":
    main()
