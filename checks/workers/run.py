#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays one set of scenarios with the workers of Java, Python and TypeScript, and one with their transports, against one server.

    checks/workers/run.py [WORD…]     only the plays whose names, such as java.scenarios.retry_after_is_cut_to_30_seconds, contain one of these words

Needs openssl, and what rig.py names.
"""
import contextlib
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig import build_worker, starting_server
from scenarios import SCENARIOS
from stage import Server, Stage
from transport import TRANSPORT_SCENARIOS, Client, Sender

# Most plays wait for a timer. More of them at once would starve each other's workers while they start.
PLAYS_AT_ONCE = 9


def name_of(language: str, scenario: Callable[..., None]) -> str:
    return f"{language}.{scenario.__module__}.{scenario.__name__}"


def play_all(home: Path, ready: Callable[[], Server], stack: contextlib.ExitStack) -> bool:
    plays = [(language, scenario) for scenario, languages in (SCENARIOS | TRANSPORT_SCENARIOS).items() for language in languages
             if any(word in name_of(language, scenario) for word in sys.argv[1:] or [""])]
    commands = {language: build_worker(language, "rules", home) for language in {language for language, one in plays if one in SCENARIOS}}
    senders = {language: stack.enter_context(contextlib.closing(Sender(build_worker(language, "transport", home), home / f"{language}.log")))
               for language in {language for language, one in plays if one in TRANSPORT_SCENARIOS}}
    server = ready()
    token = server.new_token("workers")

    def play(number: int, language: str, scenario: Callable[..., None]) -> bool:
        began, name = time.monotonic(), name_of(language, scenario)
        with Stage(server, language, commands.get(language, []), home / f"play-{number}", token) as stage:
            try:
                scenario(stage if scenario in SCENARIOS else Client(stage, senders[language]))
            except (AssertionError, LookupError, OSError, ValueError, subprocess.SubprocessError):
                log = [line for line in stage.log.read_text(errors="replace").splitlines() if not line.startswith(("@runs", "@told", "\tat "))]
                print(f"FAILED {name}\n{traceback.format_exc(limit=4)}The end of the worker's log:", *log[-15:], sep="\n    ", flush=True)
                return False
        print(f"ok {time.monotonic() - began:3.0f} s  {name}", flush=True)
        return True

    with ThreadPoolExecutor(PLAYS_AT_ONCE) as threads:
        passed = list(threads.map(lambda number: play(number, *plays[number]), range(len(plays))))
    print(f"{sum(passed)} of {len(plays)} plays have passed.")
    return bool(passed) and all(passed)


def main() -> None:
    with starting_server() as (home, ready), contextlib.ExitStack() as stack:
        sys.exit(0 if play_all(home, ready, stack) else 1)


if __name__ == "__main__":
    main()
