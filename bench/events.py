#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures what the events route and Idempotency-Key cost: bench/run.sh --events [--rounds 15] [--keys 1000000] [--jar JAR]

One payload of 1 KB from 64 connections, through …/messages, …/events, and …/events with a new key each time. Then the start after
SIGKILL with so many keys, beside the same directory once the keys' window has passed. Needs wrk and an otherwise idle machine.
"""
import argparse
import contextlib
import json
import pathlib
import re
import statistics
import subprocess
import time

import run

CONNECTIONS = 64
STARTS = 2


def keyed(server: run.Keptlog, path: str, body: str) -> run.Load:
    load = run.Load(server, "POST", path, body, "text/plain")
    with pathlib.Path(load.script).open("a") as script:
        script.write("""
            local head, tail, turn
            function init()
                wrk.headers["Idempotency-Key"] = "KEY"
                head, tail = wrk.format():match("(.-)KEY(.*)")
                head, turn = head .. io.open("/proc/sys/kernel/random/uuid"):read(), 0
            end
            function request() turn = turn + 1 return head .. turn .. tail end""")
    return load


def gauge(server: run.Keptlog, name: str) -> float:
    return float(re.findall(rf"(?m)^{name}\S* (\S+)$", server.call("GET", "/actuator/prometheus").decode())[0])


def restart(server: run.Keptlog) -> float:
    """Seconds from SIGKILL until the server answers."""
    server.process.kill()
    server.process.wait()
    started = time.monotonic()
    server.process = subprocess.Popen(server.process.args, cwd=server.directory, stdout=server.log, stderr=server.log)
    server.await_port()
    server.call("GET", "/ping")
    return time.monotonic() - started


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--jar", default=run.HERE.parent / "target" / "keptlog.jar")
    options = parser.parse_args()
    with contextlib.closing(run.Keptlog("Keptlog", options.jar)) as server:
        server.await_port()
        messages = server.topic("replicated")
        topic = messages.removesuffix("/messages")
        body = run.payloads(1, 1024)[0]
        loads = {
            "…/messages": run.Load(server, "POST", messages, server.batch(1, 1024), "application/json"),
            "…/events": run.Load(server, "POST", topic + "/events", body, "text/plain"),
            "…/events with an Idempotency-Key": keyed(server, topic + "/events", body)}
        print("| 1 × 1 KB, replicated | requests/s | processor µs a request |\n|---|---|---|")
        for name, result in run.measure(loads, CONNECTIONS, 1, options.rounds, 12, 10).items():
            print(f"| {name} | {result.rate:.0f} | {result.cpu_us:.1f} |", flush=True)
        while gauge(server, "keptlog_idempotency_keys") < options.keys:
            loads["…/events with an Idempotency-Key"].run(CONNECTIONS, 2)
        print(f"{gauge(server, 'keptlog_idempotency_keys'):.0f} keys take {gauge(server, 'keptlog_idempotency_memory_bytes') / 1e6:.0f} MB")
        for what in ("with these keys", "after their window"):
            print(f"start {what}: {statistics.median(restart(server) for _ in range(STARTS)):.1f} s")
            change = {"name": topic.rsplit("/", 1)[1], "options": {"idempotency_window": "1s"}}
            server.call("PUT", topic, json.dumps(change).encode(), {"Content-Type": "application/json"})


if __name__ == "__main__":
    main()
