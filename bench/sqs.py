#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the SQS protocol: bench/run.sh --sqs [--only elasticmq|nodes|backlog|large|sns] [--jar JAR]

One load generator signs every request and drives the servers in turns. A turn sends messages of 256 bytes to a standard queue, and then receives and
deletes them, first singly and then in batches of ten. The figures are medians, and a ratio is the median of the rounds' ratios.

elasticmq   Keptlog, which syncs every send and delete, beside ElasticMQ in memory and with its persistence, each with a heap of 1 GB. That persistence
            is an H2 database with its default settings, which does not sync before it answers. ElasticMQ checks no signatures.
            The servers that wait for their turn are paused. Takes four minutes.
nodes       Three nodes with the default quorums beside a single node. All requests go to one of the three, and each turn has a new queue, so about two
            thirds of them are forwarded. The processor time is that of this node alone. Takes four minutes.
backlog     Workers drain backlogs of 5,000, 40,000 and 400,000 messages in batches of ten, from one queue on three nodes. Takes three minutes a round.
large       A server whose queue has a million messages, 100,000 of them in flight, beside a server whose queue is empty. Both run as the image does,
            each in 512 MiB. A turn deletes as many messages as it sent. Takes three minutes, and needs root and version 1 of control groups.
sns         SendMessage beside Publish to one queue and to ten, on one server. Each sends single messages, and the rates count the stored copies.
            Takes two minutes.

The tables are also written to target/bench-sqs-PART.md. Needs Go, Maven and an otherwise idle machine.
"""
import argparse
import collections.abc
import contextlib
import json
import os
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile
import typing
import urllib.parse
import xml.etree.ElementTree

import claims
import container
import kafka
import kafka_cluster
import run

BATCHES = (1, 10)
SHORT_BACKLOG = 5_000
FILL_WARM_UP_SECONDS = 15
ROWS = ("single sends", "receive one, delete it", "sends in batches of ten", "receive ten, delete them in a batch")


class Turn(typing.NamedTuple):
    messages: int
    rate: float
    server_us: float
    generator_us: float
    # The share of the server's processor time that its JIT compilers took. It is small when the server is warm.
    compiling: float
    refused: int


class ElasticMq(run.Process):
    """The names of the settings are those of its reference.conf."""

    def __init__(self, class_path: str, persistent: bool) -> None:
        settings = ["rest-sqs.bind-hostname=127.0.0.1", "rest-sqs.bind-port={port}", "node-address.host=127.0.0.1", "node-address.port={port}"]
        if persistent:
            settings += ["messages-storage.enabled=true", "messages-storage.uri=jdbc:h2:{directory}/messages"]
        super().__init__(
            "ElasticMQ with persistence" if persistent else "ElasticMQ in memory",
            [run.JAVA, "-Xmx1g", *(f"-D{setting}" for setting in settings), "-cp", class_path, "org.elasticmq.server.Main"])


class Client:
    """Runs the load generator against one queue of one server."""

    def __init__(self, server: run.Process, workers: str, options: argparse.Namespace) -> None:
        self.server, self.options = server, options
        server.await_port()
        key = "made:up"
        if isinstance(server, run.Keptlog):
            server.log_in()
            server.json("/streams", {"name": "bench"})
            key = "{access_key_id}:{secret_access_key}".format(**json.loads(server.json("/access-keys", {"stream": "bench", "name": "bench"})))
        self.command = [workers, f"-address=127.0.0.1:{server.port}", f"-authorization={key}", f"-workers={options.connections}",
                        f"-invocation-ids={not options.no_invocation_ids}"]
        self.queues = 0
        self.queue = ""

    def generate(self, *arguments: str) -> str:
        # One thread, as wrk has in the other benchmarks.
        result = subprocess.run([*self.command, *arguments], env={**os.environ, "GOMAXPROCS": "1"}, stdout=subprocess.PIPE, text=True, check=False)
        if result.returncode:
            raise SystemExit(f"The load on {self.server.name} has failed. The server's log ends with:\n"
                             + pathlib.Path(self.server.log.name).read_text()[-2000:])
        return result.stdout

    def call(self, action: str, **members: object) -> str:
        return self.generate("-protocol=sqs-call", action, json.dumps(members))

    def call_sns(self, action: str, parameters: dict[str, str]) -> str:
        return self.generate("-protocol=sns-call", action, urllib.parse.urlencode({"Action": action, **parameters}))

    def create_topic(self, queues: int, raw: bool) -> str:
        """Subscribes new queues to it, and returns its ARN."""
        created = xml.etree.ElementTree.fromstring(self.call_sns("CreateTopic", {"Name": f"t{self.queues}"}))
        topic = created.findtext(".//{*}TopicArn", "")
        for _ in range(queues):
            self.create_queue()
            self.call_sns("Subscribe", {"TopicArn": topic, "Protocol": "sqs", "Endpoint": self.attribute(self.queue, "QueueArn"),
                                        "Attributes.entry.1.key": "RawMessageDelivery", "Attributes.entry.1.value": str(raw)})
        return topic

    def attribute(self, queue: str, name: str) -> str:
        return str(json.loads(self.call("GetQueueAttributes", QueueUrl=queue, AttributeNames=[name]))["Attributes"][name])

    def create_queue(self) -> None:
        self.queues += 1
        self.queue = json.loads(self.call("CreateQueue", QueueName=f"q{self.queues}"))["QueueUrl"]

    def counters(self) -> tuple[float, float, float]:
        generator = resource.getrusage(resource.RUSAGE_CHILDREN)
        return self.server.processor_seconds(), generator.ru_utime + generator.ru_stime, self.server.compiler_seconds()

    def load(self, kind: str, batch: int, messages: int = sys.maxsize // 2, seconds: float | None = None, topic: str = "") -> Turn:
        """Ends after so many messages, or after the seconds if that is sooner. With the ARN of a topic, it publishes to that."""
        before = self.counters()
        done, took, refused = map(float, self.generate(
            f"-protocol={'sns' if topic else 'sqs'}-{kind}", f"-name={topic or self.queue}", f"-batch={batch}", f"-jobs={messages}",
            *([f"-duration={seconds}s"] if seconds else [])).split())
        server, generator, compilers = (now - then for now, then in zip(self.counters(), before, strict=True))
        if not done or (done != messages and not seconds):
            raise SystemExit(f"{self.server.name} has done only {done:.0f} messages of the load '{kind}'.")
        # A compiler's thread takes its time with it when it ends.
        compiling = max(0, compilers) / server if server else 0
        return Turn(int(done), done / took, server / done * 1e6, generator / done * 1e6, compiling, int(refused))

    def turns_on_new_queue(self, batch: int) -> list[Turn]:
        self.create_queue()
        sent = self.load("send", batch, seconds=self.options.seconds)
        worked = self.load("work", batch, sent.messages, self.options.seconds)
        self.call("DeleteQueue", QueueUrl=self.queue)
        return [sent, worked]

    def turns_that_keep_length(self, batch: int) -> list[Turn]:
        # Receiving and deleting them all takes about twice as long as sending them.
        sent = self.load("send", batch, seconds=self.options.seconds / 2)
        return [sent, self.load("work", batch, sent.messages)]


def measure(clients: list[Client], turns: collections.abc.Callable[[Client, int], list[Turn]], options: argparse.Namespace) -> list[str]:
    """One table, whose ratios compare the first client's server with each."""
    results: dict[Client, list[list[Turn]]] = {client: [] for client in clients}
    for number in range(options.warm_up + options.rounds):
        print(f"round {number + 1} of {options.warm_up + options.rounds}" + (", to warm up" if number < options.warm_up else ""), file=sys.stderr)
        for client in clients[::1 if number % 2 else -1]:
            rows = [turn for batch in BATCHES for turn in turns(client, batch)]
            if number >= options.warm_up:
                results[client].append(rows)
    table = [(f"| {options.connections} connections | server | messages/s | processor µs a message, server + generator | share of the JIT compilers "
              f"| requests refused | rate, {clients[0].server.name} : this (least to most) |"), "|---" * 7 + "|"]
    for row, title in enumerate(ROWS):
        for client, rounds in results.items():
            own = [rows[row] for rows in rounds]
            median = Turn(*map(statistics.median, zip(*own, strict=True)))
            ratios = [first[row].rate / turn.rate for first, turn in zip(results[clients[0]], own, strict=True)]
            ratio = "" if client is clients[0] else f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
            table.append(f"| {title} | {client.server.name} | {median.rate:,.0f} | {median.server_us:.0f} + {median.generator_us:.0f} "
                         f"| {median.compiling:.0%} | {sum(turn.refused for turn in own)} | {ratio} |")
    return table


def beside_elasticmq(workers: str, options: argparse.Namespace) -> list[str]:
    class_path = kafka.class_path_of("elasticmq")
    with contextlib.ExitStack() as stack:
        servers: list[run.Process] = [stack.enter_context(contextlib.closing(run.Keptlog("Keptlog", options.jar)))]
        servers += [stack.enter_context(contextlib.closing(ElasticMq(class_path, persistent))) for persistent in (False, True)]

        def alone(client: Client, batch: int) -> list[Turn]:
            with run.paused([server.process.pid for server in servers if server is not client.server]):
                return client.turns_on_new_queue(batch)

        return measure([Client(server, workers, options) for server in servers], alone, options)


def packaged(stack: contextlib.ExitStack, options: argparse.Namespace, cluster: bool) -> str:
    jar: str = os.path.abspath(options.jar)
    return jar if options.no_cache else kafka.as_packaged(jar, stack.enter_context(tempfile.TemporaryDirectory()), cluster)


def start_nodes(stack: contextlib.ExitStack, jar: str) -> run.Process:
    """Returns the one that gets the requests."""
    cluster = argparse.Namespace(jar=jar, server_options="", quorums="3/3/2", first_port=kafka_cluster.FIRST_PORT)
    node = kafka_cluster.start_keptlog(stack, cluster).brokers[0]
    node.name = "three nodes"
    return node


def on_three_nodes(workers: str, options: argparse.Namespace) -> list[str]:
    with contextlib.ExitStack() as stack:
        jar = packaged(stack, options, cluster=True)
        servers = [start_nodes(stack, jar), stack.enter_context(contextlib.closing(run.Keptlog("one node", jar)))]
        return measure([Client(server, workers, options) for server in servers], Client.turns_on_new_queue, options)


def backlogs(workers: str, options: argparse.Namespace) -> list[str]:
    """Short backlogs come before and after each long one, because the nodes still get faster."""
    with contextlib.ExitStack() as stack:
        client = Client(start_nodes(stack, packaged(stack, options, cluster=True)), workers, options)
        client.create_queue()

        def drain(messages: int) -> float:
            client.load("send", 10, messages)
            return client.load("work", 10, messages).rate

        def drain_short() -> float:
            return statistics.median(drain(SHORT_BACKLOG) for _ in range(3))

        for _ in range(options.warm_up):
            drain(options.backlogs[0])
        table = [f"| backlog | messages/s | from {SHORT_BACKLOG:,} | ratio |", "|---" * 4 + "|"]
        after = drain_short()
        for messages in options.backlogs * options.rounds:
            before, rate, after = after, drain(messages), drain_short()
            short = (before + after) / 2
            table.append(f"| {messages:,} | {rate:,.0f} | {short:,.0f} | {rate / short:.2f} |")
        return table


def large_queue(workers: str, options: argparse.Namespace) -> list[str]:
    with contextlib.ExitStack() as stack:
        jar = packaged(stack, options, cluster=False)
        containers = {name: stack.enter_context(contextlib.closing(container.Container(name))) for name in ("large", "empty")}
        servers = [stack.enter_context(contextlib.closing(run.Keptlog(f"{name} queue", jar, java=each.java("ENTRYPOINT"))))
                   for name, each in containers.items()]

        def memory() -> list[str]:
            return [f"- The server of the {name} queue: {each.summary()}." for name, each in containers.items()]

        try:
            large, empty = (Client(server, workers, options) for server in servers)
            # Filling the large queue warms its server up, so the other server fills a queue too, which is then deleted.
            empty.create_queue()
            sent = empty.load("send", 10, options.messages, FILL_WARM_UP_SECONDS)
            empty.load("hold", 10, sent.messages // 10)
            empty.call("DeleteQueue", QueueUrl=empty.queue)
            empty.create_queue()
            large.create_queue()
            filled = large.load("send", 10, options.messages)
            held = large.load("hold", 10, options.messages // 10)
            table = measure([large, empty], Client.turns_that_keep_length, options)
            for each, server in zip(containers.values(), servers, strict=True):
                each.check_health(jar, server.port)
            names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
            counts = json.loads(large.call("GetQueueAttributes", QueueUrl=large.queue, AttributeNames=names))["Attributes"]
        except (SystemExit, subprocess.SubprocessError):
            print(*memory(), sep="\n", file=sys.stderr)
            raise
        visible, in_flight = (int(counts[name]) for name in names)
        return [*table, "", f"- {filled.messages:,} messages were sent at {filled.rate:,.0f}/s, and {held.messages:,} received at {held.rate:,.0f}/s.",
                f"- At the end, the large queue reports {visible:,} visible messages and {in_flight:,} in flight.", *memory()]


class Fanout(typing.NamedTuple):
    title: str
    copies: int
    topic: str
    last_queue: str


def publish_beside_send(workers: str, options: argparse.Namespace) -> list[str]:
    with contextlib.closing(run.Keptlog("Keptlog", options.jar)) as server:
        client = Client(server, workers, options)
        publishes = [Fanout(f"Publish to {name}, {'raw' if raw else 'in envelopes'}", copies, client.create_topic(copies, raw), client.queue)
                     for name, copies in (("one queue", 1), ("ten queues", 10)) for raw in (True, False)]
        client.create_queue()
        send = Fanout("SendMessage", 1, "", client.queue)
        results: dict[Fanout, list[Turn]] = {load: [] for load in [send, *publishes]}
        for number in range(options.warm_up + options.rounds):
            for load in list(results)[::1 if number % 2 else -1]:
                results[load].append(client.load("send", 1, seconds=options.seconds, topic=load.topic))
        for load, turns in results.items():
            if int(client.attribute(load.last_queue, "ApproximateNumberOfMessages")) != sum(turn.messages for turn in turns):
                raise SystemExit(f"The queue of '{load.title}' does not have exactly the confirmed messages.")
    table = [(f"| {options.connections} connections | stored copies/s | processor µs a request, server + generator | share of the JIT compilers "
              "| rate, this : SendMessage (least to most) |"), "|---" * 5 + "|"]
    for load, turns in results.items():
        median = Turn(*map(statistics.median, zip(*turns[options.warm_up:], strict=True)))
        ratios = [load.copies * turn.rate / sent.rate for turn, sent in zip(turns, results[send], strict=True)][options.warm_up:]
        ratio = "" if load is send else f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
        table.append(f"| {load.title} | {load.copies * median.rate:,.0f} | {median.server_us:.0f} + {median.generator_us:.0f} "
                     f"| {median.compiling:.0%} | {ratio} |")
    return table


def main() -> None:
    parts = {"elasticmq": beside_elasticmq, "nodes": on_three_nodes, "backlog": backlogs, "large": large_queue, "sns": publish_beside_send}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=list(parts))
    parser.add_argument("--jar", default=str(kafka.TARGET / "keptlog.jar"))
    parser.add_argument("--seconds", type=float, default=2, help="of each row in a turn")
    parser.add_argument("--warm-up", type=int, default=4, help="rounds that are not counted")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--connections", type=int, default=64)
    parser.add_argument("--messages", type=int, default=1_000_000, help="in the large queue; a tenth of them are in flight")
    parser.add_argument("--backlogs", type=int, nargs="+", default=[40_000, 400_000], help="the long ones")
    parser.add_argument("--no-cache", action="store_true", help="do not train the image's ahead-of-time cache for the nodes and the large queue")
    parser.add_argument("--no-invocation-ids", action="store_true", help="leave out the header by which Keptlog recognises an SDK's retry")
    options = parser.parse_args()
    kafka.TARGET.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as directory:
        workers = claims.build_workers(directory)
        for part in [options.only] if options.only else parts:
            report = "\n".join(parts[part](workers, options)) + "\n"
            print(report, flush=True)
            (kafka.TARGET / f"bench-sqs-{part}.md").write_text(report)


if __name__ == "__main__":
    main()
