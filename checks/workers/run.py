#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays one set of scenarios with the workers of Java, Python and TypeScript, against one server.

    checks/workers/run.py [WORD…]     only the plays whose names, such as java.retry_after_is_cut_to_30_seconds, contain one of these words

Needs a built checkout, "checks/python.sh install", "checks/typescript.sh install" and openssl. TEST_PYTHON names another Python that has Keptlog's
library, and KEPTLOG_TEST_COMMAND another launcher of the server than checks/trained.sh.
"""
import os
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scenarios import SCENARIOS
from stage import PASSWORD, USER, Server, Stage, wait

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
# The server would take this variable for a misspelled setting.
LAUNCHER = shlex.split(os.environ.pop("KEPTLOG_TEST_COMMAND", "")) or [str(TOP / "checks/trained.sh")]
# Most plays wait for a timer. More of them at once would starve each other's workers while they start.
PLAYS_AT_ONCE = 9


def build_workers(home: Path, languages: set[str]) -> dict[str, Callable[[int], list[str]]]:
    """Returns the command of each language's worker, for a shutdown timeout."""
    # The script server.sh finds a Java that is new enough for the server's classes.
    java = subprocess.check_output(["bash", "-c", '. checks/server.sh; echo "$java"'], cwd=TOP, text=True).strip()
    libraries = [jar for jar in (TOP / "target/class-path").read_text().strip().split(":") if Path(jar).name.startswith(("jackson-", "httpcore5"))]
    classes = ":".join([str(home), str(TOP / "target/classes"), *libraries])
    quick = ["-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    subprocess.run([f"{java}c", *(f"-J{option}" for option in quick), "-proc:none", "-cp", classes, "-d", home, HERE / "RulesWorker.java"], check=True)
    if "typescript" in languages:
        subprocess.run(["node", TOP / "clients/typescript/build.js"], check=True)
    python = os.environ.get("TEST_PYTHON") or str(TOP / "target/python/tools/bin/python")
    return {
        "java": lambda _: [java, *quick, "-cp", classes, "RulesWorker"],
        "python": lambda timeout: [python, "-X", f"pycache_prefix={home}/pycache", "-m", "keptlog", "rules_worker:queue", "--concurrency=4", f"--shutdown-timeout={timeout}s"],
        "typescript": lambda _: ["node", "rules-worker.mjs", (TOP / "clients/typescript/dist/esm/index.js").as_uri()],
    }


def play_all(home: Path, port: int) -> bool:
    plays = [(language, scenario) for scenario, languages in SCENARIOS.items() for language in languages
             if any(word in f"{language}.{scenario.__name__}" for word in sys.argv[1:] or [""])]
    commands = build_workers(home, {language for language, _ in plays})
    wait("the server", lambda: "Ready" in (home / "server.log").read_text(), 300)
    server = Server(port)
    token = server.new_token("workers")

    def play(number: int, language: str, scenario: Callable[[Stage], None]) -> bool:
        began, name = time.monotonic(), f"{language}.{scenario.__name__}"
        with Stage(server, commands[language], home / f"play-{number}", token) as stage:
            try:
                scenario(stage)
            except (AssertionError, LookupError, OSError, ValueError, subprocess.SubprocessError):
                log = [line for line in stage.log.read_text(errors="replace").splitlines() if not line.startswith(("@runs", "@told", "\tat "))]
                print(f"FAILED {name}\n{traceback.format_exc(limit=2)}The end of the worker's log:", *log[-15:], sep="\n    ", flush=True)
                return False
        print(f"ok {time.monotonic() - began:3.0f} s  {name}", flush=True)
        return True

    with ThreadPoolExecutor(PLAYS_AT_ONCE) as threads:
        passed = list(threads.map(lambda number: play(number, *plays[number]), range(len(plays))))
    print(f"{sum(passed)} of {len(plays)} plays have passed.")
    return bool(passed) and all(passed)


def main() -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with tempfile.TemporaryDirectory() as home, Path(home, "server.log").open("w") as log:
        settings = ["--server.address=127.0.0.1", f"--server.port={port}", f"--keptlog.data-dir={home}/data", "--keptlog.allow-volatile-disk=true"]
        server = subprocess.Popen([*LAUNCHER, *settings], env=os.environ | {"KEPTLOG_ROOT_USERNAME": USER, "KEPTLOG_ROOT_PASSWORD": PASSWORD},
                                  stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        try:
            sys.exit(0 if play_all(Path(home), port) else 1)
        finally:
            if server.poll() is not None:
                print(f"The server has ended:\n{Path(log.name).read_text()[-3000:]}")
            server.kill()
            server.wait()


if __name__ == "__main__":
    main()
