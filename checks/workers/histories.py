#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays seeded histories with the real workers of Java, Python and TypeScript against one server, and judges their ledgers.

Each round has one history for each language, and takes about half a minute. Needs what rig.py names.
"""
import argparse
import collections
import itertools
import os
import shutil
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import acts
from history import History
from judge import Case, Finding, judge
from rig import LANGUAGES, TOP, build_worker, starting_server

SHOWN_FINDINGS = 5
STATUS_MEMBERS = ("state", "reason", "skip_reason", "delivery_count", "result", "result_error", "followed", "error")


def describe(case: Case, findings: list[Finding]) -> list[str]:
    """Counts the findings of each sentence, and tells the story of the first that each has."""
    lines = []
    for sentence, count in collections.Counter(one.sentence for one in findings).most_common(SHOWN_FINDINGS):
        first = next(one for one in findings if one.sentence == sentence)
        lines += [f"{count} times broken: {sentence}", f"    {': '.join([*first.jobs[:1], first.problem])}"]
        lines += [f"    {line}" for line in case.ledger.story(*first.jobs)]
        for label in first.jobs:
            lines.append(f"    {label} ends as { ({name: value for name, value in case.statuses[label].items() if name in STATUS_MEMBERS}) }")
    return lines


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("languages", nargs="*", choices=LANGUAGES, help="all by default")
    parser.add_argument("--seed", type=int, default=int(os.environ.get("TEST_SEED", "0")), help="that of the first round; TEST_SEED or 0 by default")
    parser.add_argument("--seconds", type=int, default=0, help="begins further rounds, each with the next seed, until this time is over")
    arguments = parser.parse_args()
    languages = arguments.languages or LANGUAGES
    if not unittest.main("test_judge", argv=["test_judge", "-q"], exit=False).result.wasSuccessful():
        sys.exit(1)

    with starting_server() as (home, ready), ThreadPoolExecutor() as threads:
        commands = {language: build_worker(language, "history", home) for language in languages}
        server = ready()

        def play(language: str, seed: int) -> bool:
            began, name = time.monotonic(), f"{language}-{seed}"
            with History(server, language, commands[language], home / name, server.new_token(name), seed) as history:
                try:
                    case = history.play(acts.shuffled(history.random))
                    problems = describe(case, judge(case))
                except AssertionError as error:
                    problems = [str(error), *history.log.read_text(errors="replace").splitlines()[-15:]]
            server.call("DELETE", f"/personal-access-tokens/{name}")
            if problems:
                kept = shutil.copytree(history.home, TOP / "target/worker-histories" / name, dirs_exist_ok=True, ignore=shutil.ignore_patterns("gate-*"))
                print(f"FAILED {name}. Its ledger and log are in {kept}. To repeat it: checks/workers/histories.py --seed {seed} {language}",
                      *problems, sep="\n  ", flush=True)
                return False
            ends = collections.Counter(status.get("skip_reason", status["state"]) for status in case.statuses.values())
            runs = sum(len(job.runs) for job in case.ledger.jobs.values())
            print(f"ok {time.monotonic() - began:3.0f} s  {name}: {runs} runs;", ", ".join(f"{n} {end}" for end, n in ends.most_common()), flush=True)
            server.call("DELETE", f"/streams/{name}")
            return True

        passed: list[bool] = []
        deadline = time.monotonic() + arguments.seconds
        for seed in itertools.count(arguments.seed):
            passed += threads.map(play, languages, itertools.repeat(seed))
            if time.monotonic() > deadline:
                break
    print(f"{sum(passed)} of {len(passed)} histories have passed.")
    sys.exit(0 if all(passed) else 1)


if __name__ == "__main__":
    main()
