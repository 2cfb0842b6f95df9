# SPDX-License-Identifier: Apache-2.0
"""The Python half of the tests of values in python.test.ts. It runs TypeScript's jobs until its input ends."""

import json
import os
import random
import sys
import threading
from datetime import datetime
from pathlib import Path
from typing import Any

import keptlog
from pydantic import BaseModel

sys.path.insert(0, str(Path(__file__).parents[3] / "python" / "tests"))
from test_values import VIENNA, exactly, generate

ours, theirs = keptlog.Queue("python"), keptlog.Queue("typescript")


class Meeting(BaseModel):
    at: datetime
    minutes: int = 30


class NewMeeting(Meeting):
    dry_run: bool = False


@ours.task
def echo(value: Any) -> Any:
    return {"value": value}


@ours.task
def book(meeting: Meeting, room: str = "") -> Meeting:
    return Meeting(at=meeting.at.astimezone(VIENNA.tzinfo))


def task_of(name, hint, result):
    def function(value): ...

    function.__annotations__ = {"value": hint, "return": result}
    return keptlog.Queue("typescript").task(name=name)(function)


def send_generated_values():
    """TypeScript returns each value, which must equal the sent one apart from its marks."""
    first, sent = int(os.environ.get("TEST_SEED", "0")), []
    for seed in range(first, first + int(os.environ.get("TEST_CASES", "150"))):
        hint, value, must_arrive = generate(random.Random(seed), 3)
        try:
            prepared = task_of("echo", hint, hint).prepare(value)
        except TypeError:
            assert not must_arrive, f"seed {seed}"
            continue
        sent.append((seed, value, prepared._event.data, prepared))
    compared = 0
    jobs = theirs.send_many(prepared for *_, prepared in sent).jobs
    for (seed, value, payload, _), job in zip(sent, jobs, strict=True):
        try:
            result = job.result(timeout=60)
        except keptlog.JobFailed as failure:
            assert "JavaScript would round" in failure.reason, f"seed {seed}: {failure}"
            continue
        returned = job.status().result
        assert returned == json.loads(payload)["value"], f"seed {seed}"
        # JavaScript writes 1.0 as 1, and sorts the names that are numbers.
        if json.dumps({"value": returned}) == json.dumps(json.loads(payload)):
            assert exactly(result, marks=False) == exactly(value, marks=False), f"seed {seed}: {result!r}"
            compared += 1
    assert compared > len(sent) / 2


stop = threading.Event()
worker = threading.Thread(target=ours.work, kwargs={"stop": stop}, daemon=True)
worker.start()

send_generated_values()
assert task_of("book", Meeting, str).send(Meeting(at=VIENNA)).result(timeout=60) == "2026-10-24T07:00:00.000Z 30"
newer = task_of("book", NewMeeting, str).send(NewMeeting(at=VIENNA, dry_run=True))
print(f"Python has sent its values. The newer job is {newer.id}.", flush=True)

sys.stdin.read()
stop.set()
worker.join()
