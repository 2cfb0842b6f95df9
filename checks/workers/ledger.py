# SPDX-License-Identifier: Apache-2.0
"""Reads the ledger of a history, a file with one JSON object in each line.

All processes append to that file, each line with one write, so the order of the lines is the order of the events. Each line has the time
`at` in seconds, and says in `what` which event it records. A job is known by the label that its sender has given it.

    a worker writes   with
    begins            job, run, worker, try, and for the job of a schedule also id, schedule and time
    ends              run, and how, which is returned, failed, rejected, snoozed or stopped. A later line of the same run corrects an earlier one
    hook-begins       job, run, worker
    hook-ends         run, and how, which is returned or stopped

    the user writes   with
    task              name, queue, tries, and where they apply, limit, hook and after_failures
    sends, sent       job, before and after its send. "sends" has the task, the action, and the options of the send
    cancels           job, before a call that cancels it or the last job of its batch
    cancelled         job, and the state and the mark cancelled that it has after that call
    retries           job, before a dead letter is retried
    resets, reset     queue, before and after a reset
    stops, kills      worker, before SIGTERM or SIGKILL
    exits             worker, when its process has ended
"""
import json
import math
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

SHUTDOWN_SECONDS = 2


class Line(NamedTuple):
    """When something has happened. Lines compare by their order in the ledger."""

    number: float
    at: float


NEVER = Line(math.inf, math.inf)


@dataclass(frozen=True)
class Task:
    name: str
    queue: str
    tries: int
    limit: float = math.inf
    hook: bool = False
    after_failures: bool = False


@dataclass
class Worker:
    stops: Line = NEVER
    kills: Line = NEVER
    exits: Line = NEVER


@dataclass
class Run:
    """One call of a handler or a hook. `how` is empty if its end is missing."""

    name: str
    worker: Worker
    begins: Line
    attempt: int
    ends: Line = NEVER
    how: str = ""


@dataclass
class Job:
    label: str
    task: Task
    sends: Line
    options: dict[str, Any]
    sent: Line = NEVER
    runs: list[Run] = field(default_factory=list)
    hooks: list[Run] = field(default_factory=list)
    is_cancelled: bool = False
    cancellations: list[tuple[Line, dict[str, Any]]] = field(default_factory=list)
    retries: int = 0
    # The resets of its queue that had not ended when its send began.
    resets: int = 0

    @property
    def name(self) -> tuple[str, str | None, str] | None:
        name = self.options.get("unique") or self.options.get("replace")
        return name and (self.task.name, self.options.get("key"), name)


class Ledger:
    def __init__(self, entries: list[dict[str, Any]]) -> None:
        self.entries = entries
        self.tasks: dict[str, Task] = {}
        self.workers: dict[int, Worker] = {}
        self.jobs: dict[str, Job] = {}
        # For each schedule and time, the ids of the jobs that have begun.
        self.times: dict[str, dict[int, set[str]]] = {}
        runs: dict[str, Run] = {}
        for number, entry in enumerate(entries):
            line, job = Line(number, entry["at"]), self.jobs.get(entry.get("job", ""))
            match entry:
                case {"what": "task"}:
                    self.tasks[entry["name"]] = Task(**{name: value for name, value in entry.items() if name not in ("what", "at")})
                case {"what": "sends"}:
                    self.jobs[entry["job"]] = Job(entry["job"], self.tasks[entry["task"]], line, entry)
                case {"what": "sent"}:
                    job.sent = line
                case {"what": "begins", "schedule": schedule}:
                    self.times.setdefault(schedule, {}).setdefault(entry["time"], set()).add(entry["id"])
                case {"what": "begins" | "hook-begins" as what}:
                    runs[entry["run"]] = run = Run(entry["run"], self.worker(entry), line, entry.get("try", 0))
                    (job.runs if what == "begins" else job.hooks).append(run)
                case {"what": "ends" | "hook-ends"}:
                    if run := runs.get(entry["run"]):
                        run.ends, run.how = line, entry["how"]
                case {"what": "cancels"}:
                    job.is_cancelled = True
                case {"what": "cancelled"}:
                    job.cancellations.append((line, entry))
                case {"what": "retries"}:
                    job.retries += 1
                case {"what": "resets"}:
                    pass
                case {"what": "reset"}:
                    for one in self.jobs.values():
                        one.resets += one.task.queue == entry["queue"]
                case {"what": "stops" | "kills" | "exits" as what}:
                    setattr(self.worker(entry), what, line)
                case _:
                    raise ValueError(f"The ledger has an unknown line: {entry}")

    def worker(self, entry: dict[str, Any]) -> Worker:
        return self.workers.setdefault(entry["worker"], Worker())

    def story(self, *labels: str) -> list[str]:
        """Returns the lines about these jobs, and those about workers and resets, with their seconds since the first line."""
        runs = {entry["run"] for entry in self.entries if entry.get("job") in labels and "run" in entry}
        own = [entry for entry in self.entries if entry.get("job") in labels or entry.get("run") in runs
               or entry["what"] in ("stops", "kills", "exits", "resets", "reset")]
        return [f"{entry['at'] - self.entries[0]['at']:6.2f} {entry['what']} "
                + " ".join(f"{name}={value}" for name, value in entry.items() if name not in ("at", "what", "gate")) for entry in own]


def read(path: Path) -> list[dict[str, Any]]:
    """Returns the entries of a ledger, without a line that somebody is still writing."""
    return [json.loads(line) for line in path.read_text().split("\n")[:-1]]
