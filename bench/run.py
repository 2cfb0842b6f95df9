#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures produce and poll over HTTP, side by side in one run, and prints a table of requests a second and their ratios.

    bench/run.sh [--seconds 3] [--rounds 5] [--only PATTERN] [--jar JAR] [--baseline OTHER.jar] [--netty]
                 [--durable-streams BINARY] [--iggy BINARY] [--redis]
    bench/run.sh --short --durable-streams BINARY
    bench/run.sh --start [--jar JAR]

The first column is target/keptlog.jar. Beside it run a plain servlet in the same Tomcat, which is the most that this machine and this web server can
do, and what the options name: another build, Electric's server (cargo install durable-streams), Apache Iggy, and Redis.
A second table shows varied JSON logs with each stored_compression: their bytes on disk, and the rate that a disk of 125 MB/s would allow.
A third shows the Java client beside wrk; --only 'Java client' measures nothing else.
The tables are also written to target/bench.md. --short measures the main rows, in about a quarter of an hour.
With --start, it measures the time until the server is ready, and its first seconds under load. A keptlog.aot beside a jar is used as its cache,
with the jvm.options there.
Needs wrk, a JDK 25 and an otherwise idle machine. The load generator takes a part of that machine, so only the ratios mean something.
"""
import argparse
import base64
import collections.abc
import contextlib
import csv
import glob
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import statistics
import string
import subprocess
import tempfile
import time
import urllib.request
import zipfile

import json_logs


def find_java() -> str:
    """The java of a JDK 25 or later, from the places where bin/keptlog looks. Without one, that on the path."""
    on_path = shutil.which("java")
    homes = [os.environ.get("JAVA_HOME"), on_path and str(pathlib.Path(on_path).resolve().parent.parent)]
    for pattern in ("/usr/lib/jvm/*", "~/.jdks/*", "~/.sdkman/candidates/java/*", "/Library/Java/JavaVirtualMachines/*/Contents/Home"):
        homes += sorted(glob.glob(os.path.expanduser(pattern)))
    for home in map(pathlib.Path, filter(None, homes)):
        if (home / "bin/javac").exists() and (home / "release").exists():
            version = re.search(r'(?m)^JAVA_VERSION="(\d+)', (home / "release").read_text())
            if version and int(version[1]) >= 25:
                return str(home / "bin/java")
    return "java"


HERE = pathlib.Path(__file__).resolve().parent
JAVA = find_java()
JVM_OPTIONS = HERE.parent / "src/packaging/jvm.options"
WARM_UP_SECONDS = 30
WARM_UP_MORE_MAX = 30
MESSAGE_BYTES = 256
LOG_BATCHES = 300
LOG_LINES = 100
SLOW_DISK_BYTES_PER_SECOND = 125e6


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def payloads(count, size):
    letters = random.Random(42)
    return ["".join(letters.choices(string.ascii_lowercase, k=size)) for _ in range(count)]


@contextlib.contextmanager
def paused(pids: list[int]) -> collections.abc.Iterator[None]:
    """For the sides that wait for their turn, which would otherwise go on compiling and cleaning up."""
    with contextlib.ExitStack() as stack:
        for pid in pids:
            stack.callback(os.kill, pid, signal.SIGCONT)
            os.kill(pid, signal.SIGSTOP)
        yield


class Process:
    """A server on a free port, with a directory of its own; stopped when closed."""

    authorization = ""
    durabilities = ("replicated", "persisted")

    def __init__(self, name, command, environment=None):
        self.name = name
        self.port = free_port()
        self.started = time.monotonic()
        self.directory = tempfile.mkdtemp(dir=os.environ.get("BENCH_DIRECTORY"))
        self.log = open(os.path.join(self.directory, "log"), "wb")
        self.process = subprocess.Popen(
            [part.format(port=self.port, directory=self.directory) for part in command],
            env={**os.environ, **{name: value.format(port=self.port) for name, value in (environment or {}).items()}},
            cwd=self.directory, stdin=subprocess.PIPE, stdout=self.log, stderr=self.log)
        self.url = f"http://127.0.0.1:{self.port}"

    def await_port(self):
        deadline = time.monotonic() + 300
        while True:
            try:
                socket.create_connection(("127.0.0.1", self.port), 1).close()
                return
            except OSError:
                if time.monotonic() > deadline or self.process.poll() is not None:
                    raise SystemExit(f"{self.name} did not start:\n{pathlib.Path(self.log.name).read_text()[-2000:]}")
                time.sleep(0.02)

    def call(self, method, path, body=None, headers=None):
        request = urllib.request.Request(
            self.url + path, method=method, data=body, headers={"Authorization": self.authorization, **(headers or {})})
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

    def written_bytes(self) -> int:
        """What the disk has written for the whole machine. The counter of a process is too high, because it counts whole large pages."""
        os.sync()
        device = os.stat(self.directory).st_dev
        counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        if not counters.exists():
            raise SystemExit(f"{self.directory} is not on a block device; name another directory in BENCH_DIRECTORY")
        return int(counters.read_text().split()[6]) * 512

    def close(self):
        self.process.terminate()
        try:
            self.process.wait(15)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()
        shutil.rmtree(self.directory, ignore_errors=True)


class IggyApi(Process):
    """A server with Iggy's HTTP API."""

    topics = 0

    def log_in(self):
        """With a token, as Iggy's clients do."""
        login = json.loads(self.json("/users/login", {"username": "root", "password": "root-pass-1"}))
        self.authorization = "Bearer " + login["access_token"]["token"]

    def topic(self, durability, **more):
        """The messages of a new topic, so that each row starts with an empty log."""
        if not self.topics:
            self.log_in()
            self.json("/streams", {"name": "bench"})
        else:
            self.call("DELETE", f"/streams/bench/topics/t{self.topics}")
        self.topics += 1
        name = f"t{self.topics}"
        self.json("/streams/bench/topics", {
            "name": name, "partitions_count": 1, "compression_algorithm": "none", "message_expiry": 0, "max_topic_size": 0,
            "options": self.options(durability) | more})
        return f"/streams/bench/topics/{name}/messages"

    def options(self, durability):
        return {"durability": durability}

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


class Keptlog(IggyApi):
    def __init__(self, name, jar, heap_mb=1024, settings=(), java=(), more_options=()):
        """`java` is the command up to the JVM's settings, in place of one that only sets the heap."""
        jar = pathlib.Path(jar).resolve()
        cache = jar.with_name("keptlog.aot")
        options = [f"-XX:AOTCache={cache}", f"@{jar.with_name(JVM_OPTIONS.name)}"] if cache.exists() else []
        java = java or [JAVA, f"-Xmx{heap_mb}m"]
        super().__init__(
            name, [*java, *options, *more_options, "-jar", str(jar), "--server.port={port}", "--keptlog.data-dir={directory}/data", *settings],
            {"KEPTLOG_ROOT_USERNAME": "root", "KEPTLOG_ROOT_PASSWORD": "root-pass-1"})

    def logs(self, batches: list[list[str]], compression: str) -> "Load":
        path = self.topic("persisted", stored_compression=compression).replace("/messages", "/events")
        return Load(self, "POST", path, ["\n".join(lines) for lines in batches], "application/x-ndjson")

    def stored_bytes(self) -> float:
        """Of the newest topic's frames, to three digits or more. The files also have space that is allocated ahead."""
        number, unit = json.loads(self.call("GET", f"/streams/bench/topics/t{self.topics}"))["size"].split()
        return float(number) * 1000 ** ["B", "KB", "MB", "GB"].index(unit.upper())


class Iggy(IggyApi):
    def __init__(self, binary):
        super().__init__("Iggy", [os.path.abspath(binary)], {
            "IGGY_ROOT_USERNAME": "root", "IGGY_ROOT_PASSWORD": "root-pass-1", "IGGY_HTTP_ADDRESS": "127.0.0.1:{port}",
            "IGGY_TCP_ADDRESS": f"127.0.0.1:{free_port()}", "IGGY_QUIC_ENABLED": "false", "IGGY_WEBSOCKET_ENABLED": "false"})

    def options(self, durability):
        if b"enforce_fsync" not in self.call("GET", "/options/topic"):
            return super().options(durability)
        # Before the release of 0.9.
        return {"enforce_fsync": "true", "messages_required_to_save": "1"} if durability == "persisted" else {}

    def poll(self, count, raw):
        return None if raw else super().poll(count, raw)


class Redis(Process):
    """Redis streams, which sync every write. Not HTTP, so the load comes from redis-benchmark."""

    durabilities = ("persisted",)

    def __init__(self):
        super().__init__("Redis, not HTTP", [
            "redis-server", "--port", "{port}", "--bind", "127.0.0.1", "--save", "", "--appendonly", "yes", "--appendfsync", "always",
            "--auto-aof-rewrite-percentage", "0"])

    def produce(self, count, size, _durability):
        return RedisLoad(self, size) if count == 1 else None

    def poll(self, _count, _raw):
        return None


class Plain(Process):
    """A servlet that only reads the body and returns bytes, in the same Tomcat, or a handler that does the same on Netty.
    In the rows for `persisted`, the servlet also writes the body to a file and waits for an fsync."""

    def __init__(self, jar, title="plain servlet", source="PlainServlet.java"):
        libraries = tempfile.mkdtemp()
        with zipfile.ZipFile(jar) as packed:
            for name in packed.namelist():
                if re.search(r"/(netty|tomcat-embed-core|tomcat-annotations-api|jakarta\.annotation-api)-[^/]*\.jar$", name):
                    pathlib.Path(libraries, name.rsplit("/", 1)[1]).write_bytes(packed.read(name))
        self.libraries = libraries
        if source != "PlainServlet.java":
            self.durabilities = ("replicated",)
        carriers = max(4, 2 * os.cpu_count())
        super().__init__(title, [
            JAVA, "-Xmx1g", f"-Djdk.virtualThreadScheduler.parallelism={carriers}", "-cp", libraries + "/*",
            str(HERE / source), "{port}", "{directory}"])

    def close(self):
        super().close()
        shutil.rmtree(self.libraries)

    def produce(self, count, size, durability):
        return Load(self, "POST", "/synced?230" if durability == "persisted" else "/?230", Keptlog.batch(count, size), "application/json")

    def poll(self, reply_bytes):
        return Load(self, "GET", f"/?{reply_bytes}")


class DurableStreams(Process):
    """Electric's server (cargo install durable-streams), which syncs every append before it answers."""

    durabilities = ("persisted",)

    def __init__(self, binary):
        super().__init__("durable-streams", [os.path.abspath(binary), "--port", "{port}", "--data-dir", "{directory}/data"])
        self.streams = 0

    def stream(self, content_type):
        if self.streams:
            self.call("DELETE", f"/v1/stream/s{self.streams}")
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

    def logs(self, batches: list[list[str]]) -> "Load":
        return Load(self, "POST", self.stream("application/json"), [f"[{','.join(lines)}]" for lines in batches], "application/json")

    def stored_bytes(self) -> float:
        """Of the newest stream's file, without the write-ahead log."""
        return max(file.stat().st_size for file in pathlib.Path(self.directory, "data", "streams").rglob(f"*s{self.streams}*") if file.is_file())

    def poll(self, count, _raw):
        path = self.stream("application/json")
        self.call("POST", path, json.dumps([{"payload": p} for p in payloads(count, MESSAGE_BYTES)]).encode(),
                  {"Content-Type": "application/json"})
        return Load(self, "GET", path + "?offset=-1")


class Load:
    """One request that wrk repeats. A list of bodies is sent in turns."""

    def __init__(self, server, method, path, body="", content_type=None, accept="application/json"):
        self.server = server
        self.url = server.url + path
        headers = {"Authorization": server.authorization, "Accept": accept}
        if content_type:
            headers["Content-Type"] = content_type
        self.script = os.path.join(server.directory, f"load{time.monotonic_ns()}.lua")
        lines = [f'wrk.method="{method}"', *(f'wrk.headers["{n}"]="{v}"' for n, v in headers.items()), f"wrk.body=[==[{body}]==]"]
        if isinstance(body, list):
            lines[-1] = "\n".join([
                "local all, turn = {" + ",".join(f"[==[{one}]==]" for one in body) + "}, 0",
                "function init() for i, body in ipairs(all) do all[i] = wrk.format(nil, nil, nil, body) end end",
                "function request() turn = turn % #all + 1 return all[turn] end"])
        self.requests = 0
        pathlib.Path(self.script).write_text("\n".join(lines if body else lines[:-1]))

    def run(self, connections, seconds):
        before = self.server.processor_seconds()
        out = subprocess.run(
            ["wrk", "-t1", f"-c{connections}", f"-d{seconds}", "--latency", "--timeout", "10", "-s", self.script, self.url],
            capture_output=True, text=True, check=True).stdout
        if "Non-2xx" in out or "Socket errors" in out:
            print(f"  {self.server.name}:", *re.findall(r"\d+ requests|Non-2xx.*|Socket errors.*", out))
        sent = int(re.search(r"(\d+) requests in", out).group(1))
        requests = sent - sum(map(int, re.findall(r"Non-2xx.*: (\d+)", out)))
        self.requests += requests
        number, unit = re.search(r"99%\s+([\d.]+)(us|ms|s)", out).groups()
        return Result(
            float(re.search(r"Requests/sec:\s+([\d.]+)", out).group(1)) * requests / max(1, sent),
            float(number) * {"us": 0.001, "ms": 1, "s": 1000}[unit],
            (self.server.processor_seconds() - before) / max(1, requests) * 1e6)


class RedisLoad:
    def __init__(self, server, size):
        self.server = server
        self.payload = payloads(1, size)[0]
        # redis-benchmark takes a number of requests, not a time.
        self.rate = 2_000

    def run(self, connections, seconds):
        requests = int(self.rate * seconds)
        before = self.server.processor_seconds()
        out = subprocess.run(
            f"redis-benchmark -p {self.server.port} -c {connections} -n {requests} --csv XADD s * v {self.payload}".split(),
            capture_output=True, text=True, check=True).stdout
        row = next(csv.DictReader(out.splitlines()))
        self.rate = float(row["rps"])
        return Result(self.rate, float(row["p99_latency_ms"]), (self.server.processor_seconds() - before) / requests * 1e6)


class ClientLoad:
    """The Java client of a server's jar, in a JVM that stays warm between rounds. Its rate is in messages."""

    def __init__(self, server: Keptlog, jar: str, path: str, size: int, threads: int, waits: bool) -> None:
        self.server, self.threads = server, threads
        unpacked = pathlib.Path(server.directory, "client")
        with zipfile.ZipFile(jar) as packed:
            packed.extractall(unpacked, [name for name in packed.namelist() if re.search(r"/io/keptlog/client/|/lib/(httpcore5|jackson|jspecify)", name)])
        _, _, stream, _, topic, _ = path.split("/")
        self.process = subprocess.Popen(
            [JAVA, "-Xmx1g", "-cp", f"{unpacked}/BOOT-INF/classes:{unpacked}/BOOT-INF/lib/*", str(HERE / "ClientLoad.java"),
             server.url, stream, topic, str(size), "wait" if waits else "no-wait"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(server.authorization.split()[1], file=self.process.stdin, flush=True)

    def warm_up(self) -> None:
        """The JDK compiles its HTTP client after many requests. Few threads send them soonest, because their batches are small."""
        threads, self.threads = self.threads, min(2, self.threads)
        self.run(0, WARM_UP_SECONDS)
        self.threads = threads

    def run(self, _connections: int, seconds: int) -> "Result":
        assert self.process.stdout
        before = self.server.processor_seconds()
        print(self.threads, seconds, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line:
            raise SystemExit("The Java client has failed.")
        messages, took = map(float, line.split())
        return Result(messages / took, 0, (self.server.processor_seconds() - before) / max(1, messages) * 1e6)

    def close(self) -> None:
        self.process.terminate()
        self.process.communicate()


class Result:
    def __init__(self, rate, p99_ms, cpu_us):
        self.rate, self.p99_ms, self.cpu_us = rate, p99_ms, cpu_us

    @staticmethod
    def median(results):
        return Result(*(statistics.median(getattr(r, name) for r in results) for name in ("rate", "p99_ms", "cpu_us")))


def measure(loads, connections, seconds, rounds, warm_up, more_max=WARM_UP_MORE_MAX):
    """The medians of several rounds, in which the loads take turns."""
    for load in loads.values():
        load.run(connections, warm_up if isinstance(load.server, (Keptlog, Plain)) else 2)
        # On few cores, the compilers may need longer.
        for _ in range(more_max):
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
SHORT_ROWS = [ROWS[i] for i in (0, 1, 5, 7, 8, 10)]


def loads_of(row, servers):
    kind, count, form, _ = row
    loads = {}
    for server in servers:
        if kind == "produce":
            if form in server.durabilities:
                loads[server.name] = server.produce(count, 1024 if count == 1 else MESSAGE_BYTES, form)
        elif isinstance(server, Plain):
            loads[server.name] = server.poll(next(iter(loads.values())).reply_bytes)
        else:
            loads[server.name] = server.poll(count, form == "raw")
    return {name: load for name, load in loads.items() if load}


def measure_logs(keptlog: Keptlog, peer: DurableStreams | None, seconds: int, rounds: int, more_max: int) -> list[str]:
    """One table. The rate on a slow disk is calculated: the measured rate, or less if that disk could not write so many bytes."""
    batches = json_logs.batches(LOG_BATCHES, LOG_LINES)
    line_bytes = statistics.mean(len(line) for lines in batches for line in lines)
    rows = []
    for compression in ("zstd", "lz4", "none", *([""] if peer else [])):
        server = peer if peer and not compression else keptlog
        load = keptlog.logs(batches, compression) if compression or not peer else peer.logs(batches)
        written = server.written_bytes()
        result = measure({"": load}, 16, seconds, rounds, 8 if compression == "zstd" else 2, more_max)[""]
        lines = load.requests * LOG_LINES
        written_each = (server.written_bytes() - written) / lines
        rate = result.rate * LOG_LINES
        rows.append((f"{server.name} {compression}".strip(), rate, result.cpu_us, server.stored_bytes() / lines, written_each,
                     min(rate, SLOW_DISK_BYTES_PER_SECOND / written_each)))
    last = rows[-1]
    return [f"| {LOG_LINES} JSON logs of {line_bytes:.0f} B, persisted, 16 connections | logs/s | processor µs a request | stored B a log | : {last[0]} "
            f"| written B a log | logs/s at 125 MB/s, calculated | : {last[0]} |", "|---" * 8 + "|",
            *(f"| {name} | {rate:.0f} | {cpu:.0f} | {stored:.0f} | {stored / last[3]:.2f} | {written:.0f} | {slow:.0f} | {slow / last[5]:.2f} |"
              for name, rate, cpu, stored, written, slow in rows)]


def measure_client(keptlog: Keptlog, peer: DurableStreams | None, jar: str, seconds: int, rounds: int, warm_up: int, more_max: int) -> list[str]:
    """One table of the Java client beside wrk, which sends the requests that it is given."""
    table = ["| persisted | sender | messages/s | server's processor µs a message | rate, Java client : this |", "|---" * 5 + "|"]
    for count, size, threads, connections in ((1, 1024, 64, 64), (1000, MESSAGE_BYTES, 1, 16)):
        waits = count == 1
        path = keptlog.topic("persisted")
        with contextlib.closing(ClientLoad(keptlog, jar, path, size, threads, waits)) as client:
            client.warm_up()
            by_hand = f"wrk, {connections} connections, " + ("does not batch" if waits else f"batches of {count}")
            loads: dict[str, ClientLoad | Load] = {
                "Java client, batches by itself": client,
                f"{by_hand}, to Keptlog": Load(keptlog, "POST", path, keptlog.batch(count, size), "application/json")}
            if peer and waits:
                loads[f"{by_hand}, to {peer.name}"] = peer.produce(count, size, "persisted")
            results = measure(loads, connections, seconds, rounds, warm_up, more_max)
        what = f"{size} B, " + (f"{threads} threads that wait for each receipt" if waits else "one thread that does not wait")
        own = next(iter(results.values())).rate
        for name, result in results.items():
            each = 1 if loads[name] is client else count
            table.append(f"| {what} | {name} | {result.rate * each:.0f} | {result.cpu_us / each:.1f} | {own / (result.rate * each):.2f} |")
    return table


def measure_start(jar, rounds):
    seconds = []
    for turn in range(rounds):
        with contextlib.closing(Keptlog("Keptlog", jar)) as server:
            server.await_port()
            server.call("GET", "/ping")
            seconds.append(time.monotonic() - server.started)
            if turn == rounds - 1:
                load = server.produce(1, 1024, "replicated")
                first, _, later = (load.run(64, length).rate for length in (5, WARM_UP_SECONDS, 10))
    print(f"first answer after {statistics.median(seconds):.1f} s, with an empty data directory")
    print(f"first 5 s: {first:.0f} requests/s, later: {later:.0f}, ratio {first / later:.2f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=3, help="of each measurement")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", default="", help="only rows whose name matches this")
    parser.add_argument("--jar", default=HERE.parent / "target" / "keptlog.jar")
    parser.add_argument("--baseline", help="another build to compare with")
    parser.add_argument("--durable-streams", help="its binary, durable-streams-server")
    parser.add_argument("--iggy", help="its binary, iggy-server")
    parser.add_argument("--redis", action="store_true", help="also redis-server, from the path")
    parser.add_argument("--netty", action="store_true", help="also a plain Netty handler")
    parser.add_argument("--start", action="store_true", help="only the start and the first seconds")
    parser.add_argument("--short", action="store_true", help="fewer rows, in 15 rounds of 1 s after a shorter warm-up")
    options = parser.parse_args()
    if options.short:
        options.seconds, options.rounds = 1, 15
    first_warm_up, later_warm_up, more_max = (20, 4, 10) if options.short else (WARM_UP_SECONDS, 5, WARM_UP_MORE_MAX)
    if options.start:
        measure_start(options.jar, options.rounds)
        return
    table = ["| what | server | requests/s | p99 ms | processor µs a request | rate, Keptlog : this | processor, Keptlog : this |", "|---" * 7 + "|"]
    print("\n".join(table))
    with contextlib.ExitStack() as stack:
        servers = [Keptlog("Keptlog", options.jar)]
        stack.callback(servers[0].close)
        for make in (options.baseline and (lambda: Keptlog("baseline", options.baseline)), lambda: Plain(options.jar),
                     options.netty and (lambda: Plain(options.jar, "plain Netty", "PlainNetty.java")),
                     options.iggy and (lambda: Iggy(options.iggy)), options.redis and Redis,
                     options.durable_streams and (lambda: DurableStreams(options.durable_streams))):
            if make:
                servers.append(make())
                stack.callback(servers[-1].close)
        for server in servers:
            server.await_port()
        servers[0].log_in()
        # All servers get requests of the same size.
        Plain.authorization = DurableStreams.authorization = servers[0].authorization
        warm = set()
        for row in SHORT_ROWS if options.short else ROWS:
            name = f"{row[0]} {row[1]} × {1024 if row[:2] == ('produce', 1) else MESSAGE_BYTES} B, {row[2]}, {row[3]} connections"
            if not re.search(options.only, name):
                continue
            # The JVM compiles each kind of request anew.
            path = (row[0], row[1] > 1)
            results = measure(loads_of(row, servers), row[3], options.seconds, options.rounds,
                              later_warm_up if path in warm else first_warm_up, more_max)
            warm.add(path)
            for server, r in results.items():
                ratio = results["Keptlog"].rate / r.rate
                cost = results["Keptlog"].cpu_us / r.cpu_us
                table.append(f"| {name} | {server} | {r.rate:.0f} | {r.p99_ms:.1f} | {r.cpu_us:.0f} | {ratio:.2f} | {cost:.2f} |")
                print(table[-1], flush=True)
        if re.search(options.only, "JSON logs"):
            logs = measure_logs(servers[0], servers[-1] if options.durable_streams else None, options.seconds, options.rounds, more_max)
            print("", *logs, sep="\n")
            table += ["", *logs]
        if re.search(options.only, "Java client"):
            client = measure_client(servers[0], servers[-1] if options.durable_streams else None, options.jar, options.seconds, options.rounds,
                                    first_warm_up, more_max)
            print("", *client, sep="\n")
            table += ["", *client]
    target = HERE.parent / "target"
    target.mkdir(exist_ok=True)
    (target / "bench.md").write_text("\n".join(table) + "\n")


if __name__ == "__main__":
    main()
