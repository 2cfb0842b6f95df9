#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures a Keptlog cluster beside a Kafka cluster, each through its own Java client: bench/cluster.sh --kafka [--only wait64,work]

Kafka has three brokers, three replicas, acks=all and min.insync.replicas=2. Keptlog has three nodes, with the quorums 3/3/2 or
those of --quorums. Both get the same memory, and topics of 32 partitions with 10,000 keys. Each has the machine alone, one after the other,
because a cluster goes on working between its turns. The table is also written to
target/bench-kafka-cluster.md. Takes ten minutes, and needs target/keptlog.jar, Maven, 10 GB of memory, 30 GB of disk and an otherwise idle machine.

They do not promise the same. Two bookies sync a message before its receipt, while Kafka's replicas have it only in memory, except in the
synced rows.
All rows use the same servers, in the order of --only. On two cores, the first row still measures their warm-up.
"""
import argparse
import contextlib
import os
import pathlib
import secrets
import tempfile
import threading

import kafka
import run

NODES = 3
NODE_MB = 1280
FIRST_PORT = 13100
PORTS_OF_A_NODE = 10
KILL_AFTER_SECONDS = 2
ROWS = {
    "wait64": kafka.Row("64 threads that wait for each 1 KB", "wait64", kafka.WIDE_AT_ONCE, 32, False),
    "stream": kafka.Row("one thread that streams 256 B", "stream", kafka.WIDE_BATCHES, 32, False),
    "wait64-synced": kafka.Row("64 threads that wait for each 1 KB, synced in Kafka too", "wait64", kafka.WIDE_AT_ONCE, 32),
    "stream-synced": kafka.Row("one thread that streams 256 B, synced in Kafka too", "stream", kafka.WIDE_BATCHES, 32),
    "work": kafka.Row("16 workers with the default settings", "work", [], 32, False),
    "pause": kafka.Row("the longest wait for a receipt after kill -9 of a broker", "pause", kafka.WIDE_AT_ONCE, 32, False),
}


def start_keptlog(stack: contextlib.ExitStack, options: argparse.Namespace) -> kafka.Server:
    names = [f"127.0.0.1:{options.first_port + PORTS_OF_A_NODE * number}" for number in range(NODES)]
    shared = dict(zip(("ensemble-size", "write-quorum", "ack-quorum"), options.quorums.split("/")), nodes=",".join(names), secret=secrets.token_hex(32))
    settings = [f"--keptlog.cluster.{name}={value}" for name, value in shared.items()]
    nodes = [stack.enter_context(contextlib.closing(kafka.start_keptlog(options, NODE_MB, [*settings, f"--keptlog.cluster.node={name}"]))) for name in names]
    for node in nodes:
        node.await_port()
    nodes[0].log_in()
    return kafka.Server("keptlog", list(nodes))


def start_kafka(stack: contextlib.ExitStack, class_path: str) -> kafka.Server:
    controllers = [run.free_port() for _ in range(NODES)]
    brokers = [stack.enter_context(contextlib.closing(kafka.start_kafka(class_path, controllers, node, NODE_MB))) for node in range(NODES)]
    for broker in brokers:
        broker.await_port()
    return kafka.Server("kafka", brokers)


def pause(client: kafka.Client) -> kafka.Turn:
    """Kills the broker that Keptlog's client talks to. A turn does not end while a send waits."""
    killer = threading.Timer(KILL_AFTER_SECONDS, client.server.brokers[0].process.kill)
    killer.start()
    try:
        return client.turn("pause", 3 * KILL_AFTER_SECONDS)
    finally:
        killer.cancel()


def measure(name: str, server: kafka.Server, options: argparse.Namespace, java: list[str]) -> list[kafka.Turn]:
    row = ROWS[name]
    with contextlib.closing(kafka.connect(server, row, options, java, [f"bench.topic={name}", f"bench.copies={NODES}"])) as client:
        client.turn(row.load, options.warm_up)
        if name == "pause":
            return [pause(client)]
        os.sync()
        return [client.turn(row.load, options.seconds) for _ in range(options.rounds)]


def main() -> None:
    parser = kafka.common_options(__doc__, list(ROWS))
    parser.add_argument("--quorums", choices=["3/3/2", "2/2/2"], default="3/3/2", help="Keptlog's ensemble, write quorum and ack quorum")
    parser.add_argument("--first-port", type=int, default=FIRST_PORT, help=f"of the {NODES * PORTS_OF_A_NODE} ports between Keptlog's nodes")
    parser.set_defaults(warm_up=30, backlog=1_000_000)
    options = parser.parse_args()
    names = kafka.chosen(parser, options.only, list(ROWS))
    options.jar = str(pathlib.Path(options.jar).resolve())
    class_path = kafka.kafka_class_path()
    table = list(kafka.TABLE_HEAD)
    # The pause comes last, because it leaves a broker dead.
    names = sorted(dict.fromkeys(names), key=lambda name: name == "pause")
    turns: dict[str, dict[str, list[kafka.Turn]]] = {name: {} for name in names}
    with tempfile.TemporaryDirectory() as directory:
        java = kafka.client_command(options, options.jar, class_path, directory)
        if options.packaged:
            options.jar = kafka.as_packaged(options.jar, directory, cluster=True)
        for side in kafka.sides(options):
            with contextlib.ExitStack() as stack:
                server = start_keptlog(stack, options) if side == "keptlog" else start_kafka(stack, class_path)
                for name in names:
                    turns[name][side] = measure(name, server, options, java)
    for name, sides in turns.items():
        table.append(kafka.line(ROWS[name], "warm", [dict(zip(sides, each, strict=True)) for each in zip(*sides.values(), strict=True)]))
    print(*table, sep="\n")
    (kafka.TARGET / "bench-kafka-cluster.md").write_text("\n".join(table) + "\n")


if __name__ == "__main__":
    main()
