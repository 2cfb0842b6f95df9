#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures a task library beside its peers on Redis: bench/tasks.py LANGUAGE [--seconds 1] [--rounds 3] [--warm-up 40]

Every job has 100 bytes and a small result. Keptlog syncs all of it, and each peer runs on a Redis with "appendfsync always" and on one with
"everysec". The first table has one round on servers that have just started. Keptlog then gets a warm-up for its JIT compiler, and the second
table has the medians of the further rounds, in which the sides take turns. A ratio compares Keptlog with the best peer of the same round.

Each side is a program that gets its name as an argument, and a peer also gets REDIS_URL. It reads lines of the form "LOAD SECONDS", and answers
each with one number:

    one        the jobs a second of one sender
    many       the jobs a second of many senders at once
    drain      the jobs a second of one worker process, on the backlog that the two earlier loads have left
    latency    the median milliseconds from a send to its result

Needs target/keptlog.jar, redis-server on the PATH, and an otherwise idle machine. KEPTLOG_TEST_COMMAND names another launcher than bin/keptlog.
"""
import argparse
import contextlib
import os
import shlex
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

TOP = Path(__file__).resolve().parent.parent
# The server would take this variable for a misspelled setting.
LAUNCHER = shlex.split(os.environ.pop("KEPTLOG_TEST_COMMAND", "")) or [str(TOP / "bin/keptlog")]
LOADS = {"one": "one sender, jobs a second", "many": "{senders} senders, jobs a second", "drain": "one worker process drains a backlog, jobs a second",
         "latency": "from a send to its result, ms"}
SYNCS = ("always", "everysec")
START_SECONDS = 120

# The results of one measured program in one round, by the name of the load.
Turn = dict[str, float]


class Language(NamedTuple):
    # Installs what the measured programs need, and returns the command that starts one.
    install: Callable[[], list[str]]
    peers: tuple[str, ...]
    senders: int
    # For each load, the ratio that Keptlog should reach against the best peer on "always".
    aims: tuple[str, str, str, str]


def install_python() -> list[str]:
    python = TOP / "target/bench-python/bin/python"
    if not python.exists():
        subprocess.run([sys.executable, "-m", "venv", python.parent.parent], check=True)
    subprocess.run([python, "-m", "pip", "install", "-q", "--disable-pip-version-check", "-e", TOP / "clients/python",
                    "celery[redis]==5.7.0", "dramatiq[redis]==2.2.1"], check=True)
    return [str(python), str(TOP / "bench/tasks_python.py")]


def install_typescript() -> list[str]:
    home, library = TOP / "target/bench-typescript", TOP / "clients/typescript"
    home.mkdir(exist_ok=True)
    subprocess.run([TOP / "checks/typescript.sh", "install"], check=True)
    subprocess.run(["node", library / "build.js"], check=True)
    subprocess.run(["npm", "install", "--prefix", home, "--ignore-scripts", "--no-audit", "--no-fund", "--silent", library, "bullmq@6.9.0", "ioredis@6.2.0"], check=True)
    # The program finds these packages only if it lies beside them.
    return ["node", str(shutil.copy(TOP / "bench/tasks_typescript.mjs", home))]


LANGUAGES = {
    "python": Language(install_python, ("Celery", "Dramatiq"), 16, ("1.0", "1.5", "10", "at most 0.4")),
    "typescript": Language(install_typescript, ("BullMQ",), 64, ("1.0", "1.2", "5", "at most 1.5")),
}


def spawn(stack: contextlib.ExitStack, command: list[str], variables: dict[str, str], **options: Any) -> subprocess.Popen[str]:
    process = subprocess.Popen(command, env=os.environ | variables, text=True, start_new_session=True, **options)
    stack.callback(end, process)
    return process


def end(process: subprocess.Popen[str]) -> None:
    """Asks a process to stop, gives it 10 s to stop its own children, and then kills its whole process group."""
    process.terminate()
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(10)
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def serve(stack: contextlib.ExitStack, home: Path, command: list[str], variables: dict[str, str]) -> int:
    """Starts a server in a new directory, and returns the port that has replaced PORT in its command."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    home.mkdir()
    log = home / "log"
    with log.open("w") as output:
        server = spawn(stack, [word.replace("PORT", str(port)) for word in command], variables, cwd=home, stdout=output, stderr=output)
    deadline = time.monotonic() + START_SECONDS
    while "Ready" not in log.read_text():
        if server.poll() is not None or time.monotonic() > deadline:
            raise SystemExit(f"A server has not started. Its log ends with:\n{log.read_text()[-2000:]}")
        time.sleep(0.1)
    return port


def start_sides(stack: contextlib.ExitStack, home: Path, language: Language) -> dict[str, subprocess.Popen[str]]:
    command = language.install()
    port = serve(stack, home / "keptlog", [*LAUNCHER, "--server.address=127.0.0.1", "--server.port=PORT"],
                 {"KEPTLOG_ROOT_USERNAME": "root", "KEPTLOG_ROOT_PASSWORD": "root-pass-1"})
    sides = {"Keptlog": {"KEPTLOG_CLIENT_URL": f"http://127.0.0.1:{port}", "KEPTLOG_CLIENT_USERNAME": "root", "KEPTLOG_CLIENT_PASSWORD": "root-pass-1"}}
    for sync in SYNCS:
        port = serve(stack, home / sync, ["redis-server", "--bind", "127.0.0.1", "--port", "PORT", "--save", "", "--appendonly", "yes", "--appendfsync", sync], {})
        for database, peer in enumerate(language.peers):
            sides[f"{peer} `{sync}`"] = {"REDIS_URL": f"redis://127.0.0.1:{port}/{database}"}
    return {title: spawn(stack, [*command, title.split()[0].lower()], variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            for title, variables in sides.items()}


def turn(side: subprocess.Popen[str], seconds: float) -> Turn:
    assert side.stdin and side.stdout
    figures = {}
    for load in LOADS:
        print(load, seconds, file=side.stdin, flush=True)
        if not (answer := side.stdout.readline()):
            raise SystemExit(f"{side.args!r} has ended during the load '{load}'.")
        figures[load] = float(answer)
    return figures


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def report(title: str, rounds: list[dict[str, Turn]], language: Language) -> None:
    sides = sorted(rounds[0], key=lambda side: side != "Keptlog")
    rows = [["load", *sides, *(f"ratio to `{sync}`" for sync in SYNCS), "aim"]]
    rows.append(["---"] * len(rows[0]))
    for (load, text), aim in zip(LOADS.items(), language.aims, strict=True):
        row = [text.format(senders=language.senders), *(number(statistics.median(turns[side][load] for turns in rounds)) for side in sides)]
        best = min if load == "latency" else max
        for sync in SYNCS:
            ratios = [turns["Keptlog"][load] / best(turns[side][load] for side in sides if sync in side) for turns in rounds]
            row.append(number(statistics.median(ratios)) + (f" ({number(min(ratios))} to {number(max(ratios))})" if len(ratios) > 1 else ""))
        rows.append([*row, aim])
    print(title, "", *(f"| {' | '.join(row)} |" for row in rows), "", sep="\n", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("language", choices=LANGUAGES)
    parser.add_argument("--seconds", type=float, default=1, help="for each load")
    parser.add_argument("--rounds", type=int, default=3, help="after the warm-up")
    parser.add_argument("--warm-up", type=float, default=40, help="in seconds")
    options = parser.parse_args()
    language = LANGUAGES[options.language]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # The data lies below target, because /tmp may be in memory, where a sync costs nothing.
    (TOP / "target").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=TOP / "target") as home, contextlib.ExitStack() as stack:
        sides = start_sides(stack, Path(home), language)
        # The peers go first, so that the JIT compiler's later work does not slow them down.
        cold = {title: turn(sides[title], options.seconds) for title in reversed(sides)}
        report("Cold:", [{title: cold[title] for title in sides}], language)
        warm = time.monotonic() + options.warm_up
        while time.monotonic() < warm:
            turn(sides["Keptlog"], 2 * options.seconds)
        rounds = [{title: turn(side, options.seconds) for title, side in sides.items()} for _ in range(options.rounds)]
        if rounds:
            report("Warm:", rounds, language)
    print(f"The machine's load average is {os.getloadavg()[0]:.1f}.")


if __name__ == "__main__":
    main()
