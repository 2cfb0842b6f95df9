#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures a Keptlog cluster beside a Pulsar cluster, each through its own Java client: bench/cluster.sh --pulsar [--only wait64,work]

Keptlog has three nodes. Pulsar has three brokers with a bookie each, and one ZooKeeper. Both have the quorums 3/3/2, so two bookies sync a message
before its receipt. Each has the machine alone, one after the other. Where Pulsar's producer may batch or not, both are tried, and the faster counts.
The table is also written to target/bench-pulsar.md. Takes ten minutes, and needs target/keptlog.jar, Maven, 12 GB of memory, 30 GB of disk and an
otherwise idle machine.

The workers do not do the same. Keptlog's wait until an acknowledgement is replicated, and Pulsar's do not wait for theirs.
All rows use the same servers, in the order of --only. On two cores, the first row still measures their warm-up.
"""
import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import tempfile
import time

import kafka
import kafka_cluster
import run

NODES = kafka_cluster.NODES
START_SECONDS = 300
ROWS = {
    "wait64": kafka.Row("32 partitions: 64 threads that wait for each 1 KB", "wait64", [], 32),
    "wait64-1": kafka.Row("one partition: 64 threads that wait for each 1 KB", "wait64", []),
    "wait-1": kafka.Row("one partition: one thread that waits for each 1 KB", "wait", []),
    "stream": kafka.Row("32 partitions: one thread that streams 256 B", "stream", [], 32),
    "work": kafka.Row("32 partitions: 16 workers", "work", [], 32),
}
# Whether Pulsar's producer batches, for each load.
BATCHES = {"wait64": (False, True), "wait": (False,), "stream": (True,), "work": (True,)}
OPENED = [f"java.base/{name}" for name in ("java.io", "java.lang", "java.nio", "java.util.zip", "jdk.internal.misc", "jdk.internal.platform", "sun.net", "sun.nio.ch")]
OPENED += ["java.management/sun.management", "jdk.management/com.sun.management.internal"]
# The options of Pulsar's own launcher.
JAVA = [run.JAVA, *(f"--add-opens={name}=ALL-UNNAMED" for name in OPENED), "--enable-native-access=ALL-UNNAMED", kafka.STEADY_COMPILERS,
        "-Dio.netty.tryReflectionSetAccessible=true", "-Dio.netty.leakDetection.level=disabled", "-Djava.net.preferIPv4Stack=true",
        "-Dorg.apache.bookkeeper.conf.readsystemproperties=false",
        "-Dbookkeeper.metadata.bookie.drivers=org.apache.pulsar.metadata.bookkeeper.PulsarMetadataBookieDriver",
        "-Dbookkeeper.metadata.client.drivers=org.apache.pulsar.metadata.bookkeeper.PulsarMetadataClientDriver",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", f"-Dlog4j2.configurationFile={run.HERE}/pulsar/log4j2.xml"]
ZOOKEEPER = """
dataDir=data
clientPort={port}
clientPortAddress=127.0.0.1
admin.enableServer=false
"""
# The partitions are spread evenly once, and then stay where they are.
BROKER = """
clusterName=bench
metadataStoreUrl={metadata}
bindAddress=127.0.0.1
advertisedAddress=127.0.0.1
webServicePort={port}
brokerServicePort={service}
managedLedgerDefaultEnsembleSize=3
managedLedgerDefaultWriteQuorum=3
managedLedgerDefaultAckQuorum=2
loadBalancerSheddingEnabled=false
loadBalancerAutoBundleSplitEnabled=false
loadBalancerOverrideBrokerNicSpeedGbps=10
loadBalancerLoadPlacementStrategy=org.apache.pulsar.broker.loadbalance.impl.RoundRobinBrokerSelector
"""
# These are the values that Pulsar ships, except that the journal does not hold a lone write back for a millisecond.
BOOKIE = """
metadataServiceUri=metadata-store:{metadata}
bookiePort={bookie}
advertisedAddress=127.0.0.1
listeningInterface=lo
allowLoopback=true
journalDirectory=journal
ledgerDirectories=ledgers
ledgerStorageClass=org.apache.bookkeeper.bookie.storage.ldb.DbLedgerStorage
journalSyncData=true
journalMaxGroupWaitMSec=1
journalFlushWhenQueueEmpty=true
journalAlignmentSize=4096
journalFormatVersionToWrite=5
fileInfoFormatVersionToWrite=0
numAddWorkerThreads=0
flushInterval=60000
flushEntrylogBytes=33554432
readBufferSizeBytes=4096
gcWaitTime=900000
nettyMaxFrameSizeBytes=5253120
diskUsageThreshold=0.99
diskUsageWarnThreshold=0.98
autoRecoveryDaemonEnabled=false
"""
# Writes its first two arguments into the files 1.conf and 2.conf, and becomes the command in the others.
WITH_FILES = ["sh", "-c", 'printf %s "$1" > 1.conf && printf %s "$2" > 2.conf && shift 2 && exec "$@"', "sh"]


def pulsar_class_path() -> str:
    """Leaves out a second binding of the log, and the jar with ZooKeeper's own tests."""
    return ":".join(path for path in kafka.class_path_of("pulsar").split(":") if "/log4j-slf4j" not in path and not path.endswith("-tests.jar"))


def await_ready(broker: run.Process) -> None:
    broker.await_port()
    deadline = time.monotonic() + START_SECONDS
    while True:
        try:
            broker.call("GET", "/admin/v2/brokers/ready")
            return
        except OSError as error:
            if time.monotonic() > deadline:
                raise SystemExit(f"A broker of Pulsar is not ready: {error}") from error
            time.sleep(0.5)


def start_pulsar(stack: contextlib.ExitStack, class_path: str, services: list[int]) -> kafka.Server:
    """Starts a broker for each port of the binary protocol."""
    def start(files: tuple[str, str], *arguments: str) -> run.Process:
        return stack.enter_context(contextlib.closing(run.Process("pulsar", [*WITH_FILES, *files, *JAVA, "-cp", class_path, *arguments])))

    zookeeper = start((ZOOKEEPER, ""), "-Xmx256m", "org.apache.zookeeper.server.ZooKeeperServerMain", "./1.conf")
    zookeeper.await_port()
    metadata = f"zk:127.0.0.1:{zookeeper.port}"
    subprocess.run([*JAVA, "-cp", class_path, "org.apache.pulsar.PulsarClusterMetadataSetup", "--cluster", "bench", "--metadata-store", metadata,
                    "--configuration-metadata-store", metadata, "--web-service-url", f"http://127.0.0.1:{run.free_port()}",
                    "--broker-service-url", f"pulsar://127.0.0.1:{services[0]}", "--default-namespace-bundle-number", "64"],
                   check=True, stdout=zookeeper.log, stderr=zookeeper.log, timeout=START_SECONDS)
    brokers = [
        start((BROKER.format(metadata=metadata, port="{port}", service=service), BOOKIE.format(metadata=metadata, bookie=run.free_port())),
              "-Xmx2g", "-XX:MaxDirectMemorySize=4g", "org.apache.pulsar.PulsarBrokerStarter", "--broker-conf", "1.conf", "--run-bookie", "--bookie-conf", "2.conf")
        for service in services]
    for broker in brokers:
        await_ready(broker)
    return kafka.Server("pulsar", brokers)


def measure(name: str, server: kafka.Server, options: argparse.Namespace, java: list[str], settings: list[str]) -> list[kafka.Turn]:
    row = ROWS[name]
    setup = [f"bench.topic={name}", f"bench.partitions={row.partitions}", f"bench.copies={NODES}", f"bench.backlog={options.backlog}"]
    with contextlib.closing(kafka.Client(server, java, setup + settings)) as client:
        if row.load == "work":
            client.turn("fill", 0)
        client.turn(row.load, options.warm_up)
        os.sync()
        return [client.turn(row.load, options.seconds) for _ in range(options.rounds)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default=",".join(ROWS), help="some of the rows " + ", ".join(ROWS))
    parser.add_argument("--jar", default=str(kafka.TARGET / "keptlog.jar"))
    parser.add_argument("--packaged", action="store_true", help="give Keptlog's server the ahead-of-time cache and the JVM options of its packages")
    parser.add_argument("--warm-up", type=int, default=20, help="seconds of load before the turns of each row")
    parser.add_argument("--seconds", type=int, default=4, help="of each turn")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--backlog", type=int, default=1_000_000, help="messages for the workers")
    parser.add_argument("--server-options", default="", help="for the JVMs of Keptlog's servers")
    parser.add_argument("--first-port", type=int, default=kafka_cluster.FIRST_PORT, help="of the ports between Keptlog's nodes")
    parser.set_defaults(quorums="3/3/2")
    options = parser.parse_args()
    names = kafka.chosen(parser, options.only, list(ROWS))
    options.jar = str(pathlib.Path(options.jar).resolve())
    class_path = pulsar_class_path()
    with tempfile.TemporaryDirectory() as directory:
        # Both systems bring their own versions of some libraries, so each client gets only its own.
        classes, *_, own = kafka.compile_loads(options.jar, "pulsar", class_path, directory).split(":")
        if options.packaged:
            options.jar = kafka.as_packaged(options.jar, directory, cluster=True)
        with contextlib.ExitStack() as stack:
            server = kafka_cluster.start_keptlog(stack, options)
            java = [run.JAVA, "-Xmx1g", kafka.STEADY_COMPILERS, "-cp", f"{classes}:{own}"]
            ours = {name: measure(name, server, options, java, ["threads=true"]) for name in names}
        with contextlib.ExitStack() as stack:
            services = [run.free_port() for _ in range(NODES)]
            server = start_pulsar(stack, class_path, services)
            java = [*JAVA, "-Xmx1g", "-cp", f"{classes}:{class_path}"]
            theirs = {
                name: max((measure(name, server, options, java, [f"service=127.0.0.1:{services[0]}", f"batches={batches}"]) for batches in BATCHES[ROWS[name].load]),
                          key=lambda turns: statistics.median(turn.rate for turn in turns))
                for name in names}
    table = [head.replace("Kafka", "Pulsar") for head in kafka.TABLE_HEAD]
    for name in names:
        rounds = [{"keptlog": our, "pulsar": their} for our, their in zip(ours[name], theirs[name], strict=True)]
        table.append(kafka.line(ROWS[name], "warm", rounds, "pulsar"))
    print(*table, sep="\n")
    (kafka.TARGET / "bench-pulsar.md").write_text("\n".join(table) + "\n")


if __name__ == "__main__":
    main()
