#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures produce and poll over HTTP, side by side in one run, and prints a table of requests a second and their ratios.

    bench/run.sh [--seconds 3] [--rounds 5] [--only PATTERN] [--jar JAR] [--baseline OTHER.jar] [--durable-streams BINARY] [--netty]
    bench/run.sh --start [--jar JAR]

The first column is target/keptlog.jar. Beside it run a plain servlet in the same Tomcat, which is the most that this machine and this web server can
do, and what the options name: another build, and Electric's server (cargo install durable-streams). The table is also written to target/bench.md.
With --start, it measures the time until the server is ready, and its first seconds under load. A keptlog.aot beside a jar is used as its cache.
Needs wrk, a JDK 25 and an otherwise idle machine. The load generator takes a part of that machine, so only the ratios mean something.
"""
import argparse
import base64
import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import socket
import statistics
import string
import subprocess
import tempfile
import time
import urllib.request
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
JAVA = shutil.which("java", path=os.environ.get("JAVA_HOME", "/usr/lib/jvm/temurin-25-jdk-amd64") + "/bin") or "java"
AUTHORIZATION = "Basic " + base64.b64encode(b"root:root-pass-1").decode()
WARM_UP_SECONDS = 30
WARM_UP_MORE_MAX = 30
MESSAGE_BYTES = 256


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def payloads(count, size):
    letters = random.Random(42)
    return ["".join(letters.choices(string.ascii_lowercase, k=size)) for _ in range(count)]


class Process:
    """A server on a free port, with a directory of its own; stopped when closed."""

    def __init__(self, name, command, environment=None):
        self.name = name
        self.port = free_port()
        self.started = time.monotonic()
        self.directory = tempfile.mkdtemp(dir=os.environ.get("BENCH_DIRECTORY"))
        self.log = open(os.path.join(self.directory, "log"), "wb")
        self.process = subprocess.Popen(
            [part.format(port=self.port, directory=self.directory) for part in command],
            env={**os.environ, **(environment or {})}, stdout=self.log, stderr=self.log)
        self.url = f"http://127.0.0.1:{self.port}"

    def await_port(self):
        deadline = time.monotonic() + 90
        while True:
            try:
                socket.create_connection(("127.0.0.1", self.port), 1).close()
                return
            except OSError:
                if time.monotonic() > deadline or self.process.poll() is not None:
                    raise SystemExit(f"{self.name} did not start: {self.log.name}")
                time.sleep(0.1)

    def call(self, method, path, body=None, headers=None):
        request = urllib.request.Request(
            self.url + path, method=method, data=body, headers={"Authorization": AUTHORIZATION, **(headers or {})})
        with urllib.request.urlopen(request, timeout=30) as reply:
            return reply.read()

    def compiler_seconds(self):
        seconds = 0
        for thread in pathlib.Path(f"/proc/{self.process.pid}/task").iterdir():
            # A thread may end at any time.
            with contextlib.suppress(OSError):
                if "Compiler" in (thread / "comm").read_text():
                    seconds += self.processor_seconds(f"task/{thread.name}/stat")
        return seconds

    def processor_seconds(self, file="stat"):
        fields = pathlib.Path(f"/proc/{self.process.pid}/{file}").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def close(self):
        self.process.terminate()
        try:
            self.process.wait(15)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()
        shutil.rmtree(self.directory, ignore_errors=True)


class Keptlog(Process):
    def __init__(self, name, jar, options=()):
        cache = pathlib.Path(jar).with_name("keptlog.aot")
        options = [*options, f"-XX:AOTCache={cache}"] if cache.exists() else options
        super().__init__(
            name, [JAVA, "-Xmx1g", *options, "-jar", str(jar), "--server.port={port}", "--keptlog.data-dir={directory}/data"],
            {"KEPTLOG_ROOT_USERNAME": "root", "KEPTLOG_ROOT_PASSWORD": "root-pass-1"})
        self.topics = {}

    def topic(self, durability):
        """The messages of a new topic, so that each row starts with an empty log."""
        if not self.topics:
            self.json("/streams", {"name": "bench"})
        name = f"t{len(self.topics)}"
        self.topics[name] = durability
        self.json("/streams/bench/topics", {
            "name": name, "partitions_count": 1, "compression_algorithm": "none", "message_expiry": 0, "max_topic_size": 0,
            "durability": durability})
        return f"/streams/bench/topics/{name}/messages"

    def json(self, path, value):
        return self.call("POST", path, json.dumps(value).encode(), {"Content-Type": "application/json"})

    def produce(self, count, size, durability):
        return Load(self, "POST", self.topic(durability), self.batch(count, size), "application/json")

    @staticmethod
    def batch(count, size):
        return json.dumps({
            "partitioning": {"kind": "partition_id", "value": "AAAAAA=="},
            "messages": [{"payload": base64.b64encode(p.encode()).decode()} for p in payloads(count, size)]})

    def poll(self, count, raw):
        path = self.topic("replicated")
        self.call("POST", path, self.batch(1000, MESSAGE_BYTES).encode(), {"Content-Type": "application/json"})
        accept = "application/octet-stream" if raw else "application/json"
        query = f"{path}?partition_id=0&kind=offset&value=0&count={count}"
        load = Load(self, "GET", query, accept=accept)
        load.reply_bytes = len(self.call("GET", query, headers={"Accept": accept}))
        return load


class Plain(Process):
    """A servlet that only reads the body and returns bytes, in the same Tomcat, or a handler that does the same on Netty."""

    def __init__(self, jar, title="plain servlet", source="PlainServlet.java"):
        libraries = tempfile.mkdtemp()
        with zipfile.ZipFile(jar) as packed:
            for name in packed.namelist():
                if re.search(r"/(netty|tomcat-embed-core|tomcat-annotations-api|jakarta\.annotation-api)-[^/]*\.jar$", name):
                    pathlib.Path(libraries, name.rsplit("/", 1)[1]).write_bytes(packed.read(name))
        self.libraries = libraries
        carriers = max(4, 2 * os.cpu_count())
        super().__init__(title, [
            JAVA, "-Xmx1g", f"-Djdk.virtualThreadScheduler.parallelism={carriers}", "-cp", libraries + "/*",
            str(HERE / source), "{port}", "{directory}"])

    def close(self):
        super().close()
        shutil.rmtree(self.libraries)

    def produce(self, count, size, _durability):
        return Load(self, "POST", "/?230", Keptlog.batch(count, size), "application/json")

    def poll(self, reply_bytes):
        return Load(self, "GET", f"/?{reply_bytes}")


class DurableStreams(Process):
    """Electric's server (cargo install durable-streams), which syncs every append before it answers."""

    def __init__(self, binary):
        super().__init__("durable-streams", [binary, "--port", "{port}", "--data-dir", "{directory}/data"])
        self.streams = 0

    def stream(self, content_type):
        self.streams += 1
        path = f"/v1/stream/s{self.streams}"
        self.call("PUT", path, b"", {"Content-Type": content_type})
        return path

    def produce(self, count, size, _durability):
        """One message is sent as bytes. Several are an array of JSON values, which it stores one by one."""
        if count == 1:
            return Load(self, "POST", self.stream("application/octet-stream"), payloads(1, size)[0], "application/octet-stream")
        body = json.dumps([{"payload": p} for p in payloads(count, size)])
        return Load(self, "POST", self.stream("application/json"), body, "application/json")

    def poll(self, count, _raw):
        path = self.stream("application/json")
        self.call("POST", path, json.dumps([{"payload": p} for p in payloads(count, MESSAGE_BYTES)]).encode(),
                  {"Content-Type": "application/json"})
        return Load(self, "GET", path + "?offset=-1")


class Load:
    """One request that wrk repeats."""

    def __init__(self, server, method, path, body="", content_type=None, accept="application/json"):
        self.server = server
        self.url = server.url + path
        headers = {"Authorization": AUTHORIZATION, "Accept": accept}
        if content_type:
            headers["Content-Type"] = content_type
        self.script = os.path.join(server.directory, f"load{time.monotonic_ns()}.lua")
        lines = [f'wrk.method="{method}"', *(f'wrk.headers["{n}"]="{v}"' for n, v in headers.items()), f"wrk.body=[==[{body}]==]"]
        pathlib.Path(self.script).write_text("\n".join(lines if body else lines[:-1]))

    def run(self, connections, seconds):
        before = self.server.processor_seconds()
        out = subprocess.run(
            ["wrk", "-t1", f"-c{connections}", f"-d{seconds}", "--latency", "--timeout", "10", "-s", self.script, self.url],
            capture_output=True, text=True, check=True).stdout
        if "Non-2xx" in out or "Socket errors" in out:
            print(f"  {self.server.name}: {out[out.index('requests in'):]}")
        requests = int(re.search(r"(\d+) requests in", out).group(1))
        number, unit = re.search(r"99%\s+([\d.]+)(us|ms|s)", out).groups()
        return Result(
            float(re.search(r"Requests/sec:\s+([\d.]+)", out).group(1)),
            float(number) * {"us": 0.001, "ms": 1, "s": 1000}[unit],
            (self.server.processor_seconds() - before) / max(1, requests) * 1e6)


class Result:
    def __init__(self, rate, p99_ms, cpu_us):
        self.rate, self.p99_ms, self.cpu_us = rate, p99_ms, cpu_us

    @staticmethod
    def median(results):
        return Result(*(statistics.median(getattr(r, name) for r in results) for name in ("rate", "p99_ms", "cpu_us")))


def measure(loads, connections, seconds, rounds, warm_up):
    """The medians of several rounds, in which the loads take turns."""
    for load in loads.values():
        load.run(connections, 2 if isinstance(load.server, DurableStreams) else warm_up)
        # On few cores, the compilers may need longer.
        for _ in range(WARM_UP_MORE_MAX):
            before = load.server.compiler_seconds()
            load.run(connections, 2)
            if load.server.compiler_seconds() - before < 0.05:
                break
    results = {name: [] for name in loads}
    for turn in range(rounds):
        for name in list(loads)[::1 if turn % 2 else -1]:
            results[name].append(loads[name].run(connections, seconds))
    return {name: Result.median(all_of_it) for name, all_of_it in results.items()}


ROWS = [("produce", 1, "replicated", 64), ("produce", 1, "persisted", 64), ("produce", 1, "replicated", 1), ("produce", 1, "persisted", 1),
        ("produce", 100, "replicated", 16), ("produce", 100, "persisted", 16), ("produce", 1000, "replicated", 16),
        ("produce", 1000, "persisted", 16), ("poll", 1, "json", 64), ("poll", 1000, "json", 16), ("poll", 1000, "raw", 16)]


def loads_of(row, servers):
    kind, count, form, _ = row
    loads = {}
    for server in servers:
        if kind == "produce":
            # Its acknowledgements are always synced.
            if form == "persisted" or not isinstance(server, DurableStreams):
                loads[server.name] = server.produce(count, 1024 if count == 1 else MESSAGE_BYTES, form)
        elif isinstance(server, Plain):
            loads[server.name] = server.poll(next(iter(loads.values())).reply_bytes)
        else:
            loads[server.name] = server.poll(count, form == "raw")
    return loads


def measure_start(jar, rounds):
    seconds = []
    for turn in range(rounds):
        with contextlib.closing(Keptlog("Keptlog", jar)) as server:
            server.await_port()
            server.call("GET", "/ping", headers={"Authorization": ""})
            seconds.append(time.monotonic() - server.started)
            if turn == rounds - 1:
                load = server.produce(1, 1024, "replicated")
                first, _, later = (load.run(64, length).rate for length in (10, WARM_UP_SECONDS, 10))
    print(f"first answer after {statistics.median(seconds):.1f} s, with an empty data directory")
    print(f"first 10 s: {first:.0f} requests/s, later: {later:.0f}, ratio {first / later:.2f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=3, help="of each measurement")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", default="", help="only rows whose name matches this")
    parser.add_argument("--jar", default=HERE.parent / "target" / "keptlog.jar")
    parser.add_argument("--baseline", help="another build to compare with")
    parser.add_argument("--durable-streams", help="its binary, durable-streams-server")
    parser.add_argument("--netty", action="store_true", help="also a plain Netty handler")
    parser.add_argument("--start", action="store_true", help="only the start and the first seconds")
    options = parser.parse_args()
    if options.start:
        measure_start(options.jar, options.rounds)
        return
    table = ["| what | server | requests/s | p99 ms | processor µs a request | Keptlog : this |", "|---|---|---|---|---|---|"]
    print("\n".join(table))
    with contextlib.ExitStack() as stack:
        servers = [Keptlog("Keptlog", options.jar)]
        stack.callback(servers[0].close)
        for make in (options.baseline and (lambda: Keptlog("baseline", options.baseline)), lambda: Plain(options.jar),
                     options.netty and (lambda: Plain(options.jar, "plain Netty", "PlainNetty.java")),
                     options.durable_streams and (lambda: DurableStreams(options.durable_streams))):
            if make:
                servers.append(make())
                stack.callback(servers[-1].close)
        for server in servers:
            server.await_port()
        warm = set()
        for row in ROWS:
            name = f"{row[0]} {row[1]} × {1024 if row[:2] == ('produce', 1) else MESSAGE_BYTES} B, {row[2]}, {row[3]} connections"
            if not re.search(options.only, name):
                continue
            # The JVM compiles each kind of request anew.
            path = (row[0], row[1] > 1)
            results = measure(loads_of(row, servers), row[3], options.seconds, options.rounds, 5 if path in warm else WARM_UP_SECONDS)
            warm.add(path)
            for server, r in results.items():
                ratio = results["Keptlog"].rate / r.rate
                table.append(f"| {name} | {server} | {r.rate:.0f} | {r.p99_ms:.1f} | {r.cpu_us:.0f} | {ratio:.2f} |")
                print(table[-1], flush=True)
    target = HERE.parent / "target"
    target.mkdir(exist_ok=True)
    (target / "bench.md").write_text("\n".join(table) + "\n")


if __name__ == "__main__":
    main()
