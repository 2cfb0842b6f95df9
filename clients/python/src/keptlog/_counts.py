# SPDX-License-Identifier: Apache-2.0
"""The numbers of a queue's jobs, and the figures of its tasks."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from ._remote import RemoteQueue
from ._steps import Steps


@dataclass(frozen=True)
class Timing:
    median: timedelta
    p95: timedelta


@dataclass(frozen=True)
class TaskCounts:
    """The figures of one task. The three numbers count since `Counts.counted_since`, and the rest the last hour."""

    done: int = 0
    failed: int = 0
    """The tries that have failed."""
    died: int = 0
    """The jobs that have become dead letters."""
    per_second: float = 0
    failure_share: float = 0
    """The share of the tries that have failed, from 0 to 1."""
    wait: Timing | None = None
    """The time from when a job was due to its first try. It is None if the last hour has had no job."""
    run: Timing | None = None


@dataclass(frozen=True)
class Counts:
    """The number of a queue's jobs in each state. `done` and `skipped` count since the queue's last reset or purge."""

    scheduled: int
    ready: int
    held: int
    running: int
    retrying: int
    dead: int
    done: int
    skipped: int
    paused: bool
    complete: bool
    """False if a partition could not be counted."""
    paused_until: datetime | None
    """The end of a pause for a time."""
    tasks: Mapping[str, TaskCounts]
    """The figures of each task by its name. A task without jobs counts zero."""
    counted_since: datetime
    """The figures of the tasks begin again when a server starts."""


class _Tasks(dict[str, TaskCounts]):
    def __missing__(self, name: str) -> TaskCounts:
        if not isinstance(name, str):
            raise TypeError(f"The figures are by the name of a task, as in tasks[resize.name], but got {name!r}.")
        return TaskCounts()


def counts(remote: RemoteQueue) -> Steps[Counts]:
    group = yield from remote.of_group("GET", "")
    figures = yield from remote.of_group("GET", "/tasks")
    until = group.get("paused_until")
    return Counts(
        running=group["claimed"],
        done=group["balance"]["done"],
        skipped=group["balance"]["skipped"],
        paused=group["paused"] or until is not None,
        paused_until=until and datetime.fromisoformat(until),
        complete=group["complete"] and figures["complete"],
        tasks=_Tasks({task["name"]: _task_counts(task) for task in figures["tasks"]}),
        counted_since=datetime.fromtimestamp(figures["counted_since"], UTC),
        **{name: group[name] for name in ("scheduled", "ready", "held", "retrying", "dead")},
    )


def _task_counts(task: Any) -> TaskCounts:
    def timing(of: Any) -> Timing | None:
        return Timing(timedelta(milliseconds=of["median_ms"]), timedelta(milliseconds=of["p95_ms"])) if of else None

    rates = task["recent"]["per_second"], task["recent"]["failure_share"]
    timings = timing(task.get("wait")), timing(task.get("run"))
    return TaskCounts(task["done"], task["failed"], task["died"], *rates, *timings)
