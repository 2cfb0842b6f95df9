#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures what workers notice when one of three nodes restarts or is killed, and how long a node with many queues takes to stop.

  bench/restarts.py BUILD [--baseline BUILD] [--only restart,kill,stop,memory]

A build is an unpacked tar.gz or a jar. The first build's Java client is used for both. JAVA_OPTS reaches all servers.

  restart   the longest wait for a handler on twenty queues with 50 jobs a second, while ZooKeeper's leader or a follower stops and starts
  kill      the same while a follower is killed. It stays down, because its start would take the cores from the others
  stop      the time from SIGTERM to the exit of a follower, with 1,000 quiet queues
  memory    what the three nodes keep after a busy past and a quiet minute

Each figure gets a new cluster, and the builds take turns. Queues with a busy past have had 64 senders. For those with none, the senders have
used other queues, so that the nodes are just as warm. What the stopped node has logged about its stop goes to standard error.
With --result-bytes, the workers use plain HTTP, and store a result for each job. That needs 0.8.0 or later.
"""
import argparse
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import re
import signal
import statistics
import sys
import tempfile
import time
import typing

import kafka
import queue_servers
import queues
import run
import zookeeper

GROUPS = ("restart", "kill", "stop", "memory")
SECONDS_BEFORE_SIGNAL = 3
STOP_LINES = ("handed over", "Stop finished")


class Cluster:
    """Three nodes that end with the stack."""

    def __init__(self, stack: contextlib.ExitStack, build: pathlib.Path, options: argparse.Namespace) -> None:
        self.stack, self.java = stack, options.java
        self.home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("BENCH_DIRECTORY"))))
        self.servers = queue_servers.keptlog(stack, self.home, build, queue_servers.NODES, options.setting, options.first_port)
        zookeeper.await_green(self.servers)

    def load(self) -> queues.Load:
        return self.stack.enter_context(contextlib.closing(queues.Load("keptlog", self.servers, self.java, self.home)))

    def node(self, role: str) -> int:
        return [node["zookeeper"] for node in zookeeper.call(self.servers.ports[0], "GET", "/cluster/status")[1]["nodes"]].index(role)

    def stop(self, node: int, how: signal.Signals) -> float:
        """Returns the seconds until the process has ended."""
        began = time.monotonic()
        os.kill(self.servers.pids[node], how)
        # The stack still has to find the process.
        os.waitid(os.P_PID, self.servers.pids[node], os.WEXITED | os.WNOWAIT)
        took = time.monotonic() - began
        for line in self.log(node).read_text().splitlines():
            if any(words in line for words in STOP_LINES):
                print(line, file=sys.stderr, flush=True)
        return took

    def start(self, node: int) -> None:
        self.servers.starts[node]()
        queue_servers.await_text(self.log(node), "Ready")

    def log(self, node: int) -> pathlib.Path:
        return self.home / f"{self.servers.ports[node]}.log"

    def timeouts(self, without: int) -> float:
        """The replies with status 504. A node forgets them when it restarts."""
        metrics = "".join(queues.metrics_of(port) for node, port in enumerate(self.servers.ports) if node != without)
        return sum(map(float, re.findall(r'^http_server_requests_seconds_count\{.*status="504".* (\S+)$', metrics, re.MULTILINE)))


def waits(how: signal.Signals, role: str, has_past: bool, cluster: Cluster, options: argparse.Namespace) -> queues.Figures:
    load = cluster.load()
    jobs, took, *_ = load.ask(queues.QUEUES, queues.SENDERS, options.past)
    if not has_past:
        load.close()
        zookeeper.call(cluster.servers.ports[0], "DELETE", "/streams/s")
        load = cluster.load()
    load.ask(queues.QUEUES, queues.QUEUES, options.calm, queues.FIRST_RATE)
    node = cluster.node(role)
    before = cluster.timeouts(node)
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        answer = thread.submit(load.ask, queues.QUEUES, queues.QUEUES, options.seconds, queues.FIRST_RATE)
        time.sleep(SECONDS_BEFORE_SIGNAL)
        cluster.stop(node, how)
        if how != signal.SIGKILL:
            cluster.start(node)
        *_, longest, outages = answer.result()
    return {"longest wait in s": longest / 1000, "replies with 504": cluster.timeouts(node) - before, "outages of workers": outages,
            "jobs a second under full load": jobs / took}


def quiet_stop(cluster: Cluster, options: argparse.Namespace) -> queues.Figures:
    cluster.load().create_quiet(options.quiet)
    time.sleep(options.calm)
    return {"seconds": cluster.stop(cluster.node("follower"), signal.SIGTERM)}


def memory(cluster: Cluster, options: argparse.Namespace) -> queues.Figures:
    load = cluster.load()
    load.ask(queues.QUEUES, queues.SENDERS, options.past)
    return load.idle()


Row = typing.Callable[[Cluster, argparse.Namespace], queues.Figures]


def rows(options: argparse.Namespace) -> dict[str, Row]:
    """Each title begins with the name of its group."""
    faults = [("restart", signal.SIGTERM, "leader"), ("restart", signal.SIGTERM, "follower"), ("kill", signal.SIGKILL, "follower")]
    found: dict[str, Row] = {f"{name} of a {role}, {'busy' if has_past else 'no'} past": functools.partial(waits, how, role, has_past)
                             for name, how, role in faults for has_past in (True, False)}
    found |= {f"stop with {options.quiet:,} quiet queues": quiet_stop, "memory after a quiet minute": memory}
    return {title: row for title, row in found.items() if title.split()[0] in options.only and options.matching in title}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--baseline", type=pathlib.Path)
    parser.add_argument("--only", default=",".join(GROUPS), help="some of " + ", ".join(GROUPS))
    parser.add_argument("--matching", default="", help="only the rows whose title has this text")
    parser.add_argument("--rounds", type=int, default=3, help="the table has their median")
    parser.add_argument("--past", type=int, default=120, help="seconds of full load")
    parser.add_argument("--calm", type=int, default=30, help="seconds between the preparation and the measurement")
    parser.add_argument("--seconds", type=int, default=90, help="of the load during which the node stops and comes back")
    parser.add_argument("--result-bytes", type=int, default=0, help="of each job's result, at most 60,000")
    parser.add_argument("--quiet", type=int, default=queues.QUIET_QUEUES, help="queues for the stop")
    parser.add_argument("--setting", action="append", default=[], help="for the nodes")
    parser.add_argument("--first-port", type=int, default=14410, help="of the 30 ports between the nodes")
    options = parser.parse_args()
    options.only = kafka.chosen(parser, options.only, list(GROUPS))
    builds = {name: build.resolve() for name, build in (("this build", options.build), ("baseline", options.baseline)) if build}
    measured: dict[str, dict[str, list[float]]] = {name: {} for name in builds}
    kafka.TARGET.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as directory:
        options.java = [run.JAVA, "-Xmx1g", f"-Dresult.bytes={options.result_bytes}", "-cp", queues.client_class_path(builds["this build"], pathlib.Path(directory))]
        for title, row in rows(options).items():
            for number in range(options.rounds):
                for name in sorted(builds, reverse=number % 2 == 1):
                    os.sync()
                    with contextlib.ExitStack() as stack:
                        figures = row(Cluster(stack, builds[name], options), options)
                    print(f"{name}, {title}: {figures}", file=sys.stderr, flush=True)
                    for unit, figure in figures.items():
                        measured[name].setdefault(f"{title}: {unit}", []).append(figure)
    table = queues.table({name: {title: statistics.median(all_rounds) for title, all_rounds in each.items()} for name, each in measured.items()})
    (kafka.TARGET / "bench-restarts.md").write_text(table)
    print(table, end="")


if __name__ == "__main__":
    main()
