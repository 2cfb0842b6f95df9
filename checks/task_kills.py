#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Kills the workers of a task library and the server at random while jobs run, and checks that each job is done with its own result.

    checks/task_kills.py --sender COMMAND --worker COMMAND [--nodes 3] [--jobs 10000]

Both programs get the KEPTLOG_CLIENT_* variables. They declare the queue "kills" with a lease of 2 s, a back-off from 100 ms to 1 s and
100 deliveries, and its task "square", which takes {"n": 7} and returns 49. The task sleeps for 50 ms if n % 100 is 0, and fails in its first
delivery if n % 500 is 1.

- The worker runs until SIGTERM, and then exits with 0.
- The sender sends a job for each number on its standard input. At the end of the input, it prints "NUMBER JOB_ID RESULT" for each job.

KEPTLOG_TEST_COMMAND names the server's launcher, which is bin/keptlog by default. TEST_SEED repeats the choice of the kills.
"""
import argparse
import base64
import contextlib
import http.client
import json
import os
import random
import shlex
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

# The server would take this variable for a misspelled setting.
LAUNCHER = shlex.split(os.environ.pop("KEPTLOG_TEST_COMMAND", "")) or [str(Path(__file__).resolve().parent.parent / "bin/keptlog")]
USER, PASSWORD, STREAM = "root", "root-pass-1", "checks"
WORKERS, ROUNDS, SERVER_KILLS = 2, 10, 2
# A node listens on some ports behind the one in its name.
PORTS_PER_NODE = 10
PATIENCE_SECONDS = 300


class Program:
    """A process group that can be killed and started again."""

    def __init__(self, command: list[str], variables: dict[str, str], log: Path, **pipes) -> None:
        self.command, self.variables, self.log, self.pipes = command, variables, log, pipes
        self.start()

    def start(self) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, env=os.environ | self.variables, text=True, start_new_session=True,
                                            **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log} | self.pipes)

    def kill(self) -> None:
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


def free_ports(count: int) -> range:
    """Returns ports below the ephemeral range, so that no connection takes one while its server is down."""
    for first in random.SystemRandom().sample(range(10_000, 30_000), 100):
        with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
            for port in range(first, first + count):
                sockets.enter_context(socket.create_server(("127.0.0.1", port)))
            return range(first, first + count)
    raise SystemExit(f"There are no {count} free ports in a row.")


def balance(ports: range) -> dict[str, int]:
    """Returns what has become of the queue's jobs, or nothing while no server can count them."""
    login = {"Authorization": "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()}
    for port in ports:
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as server:
            server.request("GET", f"/streams/{STREAM}/topics/kills/consumer-groups/kills", headers=login)
            group = json.load(server.getresponse())
            if group.get("complete"):
                return group["balance"]
    return {}


def check(options: argparse.Namespace, draw: random.Random, home: Path, programs: list[Program]) -> None:
    def start(name: str, command: list[str], variables: dict[str, str], **pipes) -> Program:
        programs.append(Program(command, variables, home / f"{name}.log", **pipes))
        return programs[-1]

    def wait(what: str, holds: Callable[[], bool]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not holds():
            for program in programs:
                assert not program.process.poll(), f"{program.log.stem} has exited with {program.process.returncode}."
            assert time.monotonic() < deadline, f"Waited in vain for {what}. The balance is {balance(ports)}."
            time.sleep(0.05)

    reserved = free_ports(options.nodes * (1 + PORTS_PER_NODE))
    ports, names = reserved[:options.nodes], [f"127.0.0.1:{port}" for port in reserved[options.nodes::PORTS_PER_NODE]]
    servers = []
    for port, name in zip(ports, names, strict=True):
        settings = ["--server.address=127.0.0.1", f"--server.port={port}", f"--keptlog.data-dir={home}/{port}", "--keptlog.allow-volatile-disk=true"]
        if options.nodes > 1:
            settings += [f"--keptlog.cluster.nodes={','.join(names)}", f"--keptlog.cluster.node={name}",
                         "--keptlog.cluster.secret=the-secret-of-a-cluster-under-test"]
        java = f"-Xmx512m -XX:TieredStopAtLevel=1 -Dio.keptlog.test.password-iterations=10 {os.environ.get('JAVA_OPTS', '')}"
        servers.append(start(f"server-{port}", [*LAUNCHER, *settings], {"KEPTLOG_ROOT_USERNAME": USER, "KEPTLOG_ROOT_PASSWORD": PASSWORD, "JAVA_OPTS": java}))

    def await_servers() -> None:
        wait("the servers", lambda: all("Ready" in server.log.read_text() for server in servers))

    await_servers()
    client = {"KEPTLOG_CLIENT_URL": ",".join(f"http://127.0.0.1:{port}" for port in ports), "KEPTLOG_CLIENT_USERNAME": USER,
              "KEPTLOG_CLIENT_PASSWORD": PASSWORD, "KEPTLOG_CLIENT_STREAM": STREAM}
    workers = [start(f"worker-{number}", shlex.split(options.worker), client) for number in range(WORKERS)]
    with (home / "results").open("w") as results:
        sender = start("sender", shlex.split(options.sender), client, stdin=subprocess.PIPE, stdout=results)

    # Each round feeds the sender some jobs, and kills when a random part of them is done. So the kills fall into the work on any machine.
    server_rounds = draw.sample(range(ROUNDS), SERVER_KILLS)
    for number in range(ROUNDS):
        jobs = range(options.jobs * number // ROUNDS, options.jobs * (number + 1) // ROUNDS)
        sender.process.stdin.write("".join(f"{n}\n" for n in jobs))
        sender.process.stdin.flush()
        done = draw.choice(jobs[:len(jobs) // 2 + 1])
        wait(f"{done} jobs to be done", lambda done=done: balance(ports).get("done", -1) >= done)
        worker = draw.choice(workers)
        worker.kill()
        worker.start()
        if number in server_rounds:
            server = draw.choice(servers)
            server.kill()
            server.log.rename(home / f"{server.log.stem}-until-round-{number}.log")
            server.start()
            await_servers()

    sender.process.stdin.close()
    wait("the results", lambda: sender.process.poll() == 0)
    rows = [line.split() for line in (home / "results").read_text().splitlines()]
    assert sorted(int(n) for n, _, _ in rows) == list(range(options.jobs)), "The sender has not printed each number once."
    assert len({job for _, job, _ in rows}) == options.jobs, "Two jobs have the same id."
    wrong = [row for row in rows if row[2] != str(int(row[0]) ** 2)]
    assert not wrong, f"{len(wrong)} jobs have a wrong result, such as {wrong[:5]}."
    wait("each job to be stored once, and done", lambda: [balance(ports).get(member) for member in ("given", "done")] == [options.jobs] * 2)
    for worker in workers:
        worker.process.terminate()
    for worker in workers:
        # A worker that has only just started may not handle the signal yet.
        assert worker.process.wait(60) in (0, -signal.SIGTERM), f"{worker.log.stem} has exited with {worker.process.returncode} at SIGTERM."
    print(f"All {options.jobs} jobs are done with their own results, after {ROUNDS} kills of workers and {SERVER_KILLS} of a server.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sender", required=True)
    parser.add_argument("--worker", required=True)
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--jobs", type=int, default=10_000)
    options = parser.parse_args()
    seed = int(os.environ.get("TEST_SEED") or random.randrange(1 << 32))
    print(f"TEST_SEED={seed}", flush=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    programs: list[Program] = []
    with tempfile.TemporaryDirectory() as home:
        try:
            check(options, random.Random(seed), Path(home), programs)
        except BaseException:
            for log in sorted(Path(home).glob("*.log")):
                print(f"== The end of {log.name}:\n{log.read_text()[-3000:]}")
            raise
        finally:
            for program in programs:
                program.kill()


if __name__ == "__main__":
    main()
