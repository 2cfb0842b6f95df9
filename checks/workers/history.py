# SPDX-License-Identifier: Apache-2.0
"""One history, in which a user plays the acts of acts.py with two workers of one language.

The workers declare the tasks in the variable TASKS, and all tasks have the same handler. It gets a label, an action, a number of seconds and a
gate, which is a file that the user creates to open it. The handler writes to the ledger, and returns the name of its run.

    work     waits until the gate is open or the seconds are over, unless it is told to stop
    save     does the same, but snoozes as soon as its worker is stopping
    deaf     waits in the same way, but cannot notice that it should stop
    call     fails if the gate is closed, as it would if its provider were down, and otherwise works for the seconds
    snooze   snoozes if the gate is closed
    reject   rejects the job. Its on_dead then waits until the gate is open, unless it is told to stop
    odd      returns a value that cannot be JSON

Each release of the workers adds a schedule for the task "tick", and renames the one of the task "tock". The judge knows a schedule by the label
of its jobs, which a renamed one keeps.
"""
import contextlib
import dataclasses
import itertools
import json
import random
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import ledger
from fleet import WorkerProcess
from judge import ENDED, Case, Status
from ledger import SHUTDOWN_SECONDS, Ledger, Task
from stage import Server

TIME_LIMIT_SECONDS = 0.5
TASKS = [
    Task("once", "single", tries=1),
    Task("mail", "jobs", tries=1, hook=True),
    Task("call", "jobs", tries=3, hook=True),
    Task("timed", "jobs", tries=2, limit=TIME_LIMIT_SECONDS, hook=True),
    Task("report", "jobs", tries=3, after_failures=True),
    Task("sync", "jobs", tries=3),
    Task("tick", "jobs", tries=3),
    Task("tock", "jobs", tries=3),
]
CONCURRENCY = 16
# A history is stuck if no job has ended for this long.
STUCK_SECONDS = 60

Act = Callable[["History"], None]


class History(contextlib.ExitStack):
    def __init__(self, server: Server, language: str, command: list[str], home: Path, token: str, seed: int) -> None:
        """The name of the new directory `home` is also that of the stream."""
        super().__init__()
        self.server, self.language, self.command, self.home, self.token = server, language, command, home, token
        self.random = random.Random(f"{language} {seed}")
        self.numbers = itertools.count(1)
        self.tasks = {task.name: task for task in TASKS}
        self.queues = sorted({task.queue for task in self.tasks.values()})
        # The queue and the position of each job, by its label.
        self.places: dict[str, tuple[str, dict[str, int]]] = {}
        self.workers: dict[int, tuple[WorkerProcess, int]] = {}
        self.gates: list[Path] = []
        self.ledger, self.log = home / "ledger", home / "log"
        home.mkdir()
        self.file = self.enter_context(self.ledger.open("ab", buffering=0))

    def play(self, acts: list[Act]) -> Case:
        self.set_up()
        for act in acts:
            act(self)
            time.sleep(self.random.uniform(0, 0.3))
        return self.finish()

    def set_up(self) -> None:
        self.server.call("POST", "/streams", {"name": self.home.name})
        for queue in self.queues:
            deliveries = max(task.tries + task.hook for task in self.tasks.values() if task.queue == queue)
            options = {"max_deliveries": str(deliveries), "backoff": "300ms", "lease": "1h"}
            self.server.call("POST", f"/streams/{self.home.name}/queues", {"name": queue, "options": options})
        for task in self.tasks.values():
            self.write("task", **settings(task))
        for _ in range(2):
            self.start_worker(release=1)
        assert self.await_line("begins", self.send("call"), STUCK_SECONDS), "No worker has begun the first job."

    def finish(self) -> Case:
        for gate in self.gates:
            gate.touch()
        path = f"/streams/{self.home.name}/topics/jobs/schedules"
        until, listed = time.time(), self.server.call("GET", path)
        for one in listed:
            self.server.call("POST", f"{path}/{one['name']}/pause")
        self.settle()
        schedules = {label_of(one): {"paused": True, "missed": 0, "until": until} for one in listed}
        for one in listed:
            schedules[label_of(one)]["paused"] &= one["paused"]
        # A worker that has started late may have renamed a schedule meanwhile, and its count goes with the name.
        for one in self.server.call("GET", path):
            if label_of(one) in schedules:
                schedules[label_of(one)]["missed"] += one["missed"]
        self.stop_workers(*self.workers)
        statuses = self.statuses(*self.places)
        gave_way = [label for label, status in statuses.items() if status.get("skip_reason") == "gave_way"]
        for label, followed in self.statuses(*gave_way, follow=True).items():
            place = self.places[label][0], {name: followed.get(name) for name in ("partition_id", "offset")}
            survivor = next((other for other in self.places if self.places[other] == place), None)
            statuses[label]["followed"] = {"label": survivor, "state": followed["state"], "skip_reason": followed.get("skip_reason")}
        return Case(Ledger(ledger.read(self.ledger)), statuses, schedules)

    def settle(self) -> None:
        """Waits until all jobs have ended, including those of the schedules, or until the history is stuck."""
        fewest, deadline = float("inf"), 0.0
        while True:
            groups = [self.server.call("GET", self.group(queue)) for queue in self.queues]
            left = sum(group[state] for group in groups for state in ("ready", "claimed", "retrying", "scheduled", "held"))
            if left < fewest:
                fewest, deadline = left, time.monotonic() + STUCK_SECONDS
            if (not left and all(one["state"] in ENDED for one in self.statuses(*self.places).values())) or time.monotonic() > deadline:
                return
            time.sleep(0.3)

    def write(self, what: str, **members: Any) -> None:
        self.file.write(json.dumps({"at": time.time(), "what": what} | members).encode() + b"\n")

    def await_line(self, what: str, label: str, seconds: float = 4) -> dict[str, Any] | None:
        """Returns a job's newest line of this kind. If none comes in time, the history just goes on without the overlap that it has aimed at."""
        deadline = time.monotonic() + seconds
        while not (lines := [one for one in ledger.read(self.ledger) if one["what"] == what and one["job"] == label]):
            if time.monotonic() > deadline:
                return None
            time.sleep(0.1)
        return lines[-1]

    def gate(self, opens_after: float | None = None) -> str:
        """Returns a closed gate. All gates open at the end of the history."""
        self.gates.append(gate := self.home / f"gate-{next(self.numbers)}")
        if opens_after is not None:
            timer = threading.Timer(opens_after, gate.touch)
            timer.start()
            self.callback(timer.cancel)
        return str(gate)

    def group(self, queue: str) -> str:
        return f"/streams/{self.home.name}/topics/{queue}/consumer-groups/{queue}"

    def prepare(self, task: str, action: str = "work", gate: str = "", seconds: float = 0, **options: Any) -> dict[str, Any]:
        """Returns the event of a job, and notes that its send begins. A last job has the labels of the others in `batch`."""
        label = f"{task}-{next(self.numbers)}"
        self.write("sends", job=label, task=task, action=action, **options)
        options.pop("batch", None)
        return {"task": task, "data": {"label": label, "action": action, "gate": gate, "seconds": seconds}} | options

    def send_all(self, events: list[dict[str, Any]], query: str = "") -> list[str]:
        """Sends jobs of one queue in one request, and returns their labels."""
        queue, labels = self.tasks[events[0]["task"]].queue, [event["data"]["label"] for event in events]
        headers = {"Content-Type": "application/vnd.keptlog.events+json", "Idempotency-Key": labels[0]}
        reply = self.server.call("POST", f"/streams/{self.home.name}/topics/{queue}/events?{query}", {"events": events}, headers)
        (stored,) = reply["confirmations"]
        for index, label in enumerate(labels):
            self.write("sent", job=label)
            self.places[label] = queue, {"partition_id": stored["partition_id"], "offset": stored["base_offset"] + index}
        return labels

    def send(self, task: str, *arguments: Any, **options: Any) -> str:
        return self.send_all([self.prepare(task, *arguments, **options)])[0]

    def statuses(self, *labels: str, **members: Any) -> dict[str, Status]:
        found: dict[str, Status] = {}
        for queue in self.queues:
            while missing := [label for label in labels if label not in found and self.places[label][0] == queue]:
                body = {"jobs": [self.places[label][1] for label in missing], "payload": "none", "details": False} | members
                for status in self.server.call("POST", f"{self.group(queue)}/jobs/lookup", body)["jobs"]:
                    found[missing[status["index"]]] = {"state": "unknown"} | status
        return found

    def cancel(self, label: str, *batch: str) -> None:
        queue, place = self.places[label]
        for one in (label, *batch):
            self.write("cancels", job=one)
        self.server.call("POST", f"{self.group(queue)}/jobs/cancel", {"jobs": [place], "batch": True})
        for one, status in self.statuses(label, *batch).items():
            self.write("cancelled", job=one, state=status["state"], cancelled=status.get("cancelled", False))

    def start_worker(self, release: int) -> None:
        number = next(self.numbers)
        variables = {"KEPTLOG_CLIENT_STREAM": self.home.name, "KEPTLOG_CLIENT_TOKEN": self.token, "LEDGER": str(self.ledger), "WORKER": str(number),
                     "TASKS": json.dumps([settings(task) for task in self.tasks.values()]), "RELEASE": str(release),
                     "CONCURRENCY": str(CONCURRENCY), "SHUTDOWN_TIMEOUT": str(SHUTDOWN_SECONDS)}
        arguments = [f"history_worker:{queue}" for queue in self.queues] + [f"--concurrency={CONCURRENCY}", f"--shutdown-timeout={SHUTDOWN_SECONDS}s"]
        command = self.command + (arguments if self.language == "python" else [])
        worker = WorkerProcess(self.server, command, variables, self.log, self.random.getrandbits(32))
        self.callback(worker.close)
        self.workers[number] = worker, release

    def stop_workers(self, *numbers: int, kill: bool = False) -> None:
        workers = {number: self.workers.pop(number)[0] for number in numbers}
        for number, worker in workers.items():
            if worker.process.poll() is None:
                self.write("kills" if kill else "stops", worker=number)
                (worker.kill if kill else worker.process.terminate)()
        for number, worker in workers.items():
            worker.await_exit()
            self.write("exits", worker=number)
            worker.leave()

    def worker_of(self, *labels: str, what: str = "begins") -> int:
        """Waits until these jobs have begun, and returns the worker of the first."""
        lines = [self.await_line(what, label, 4 / len(labels) if index else 4) for index, label in enumerate(labels)]
        return next((line["worker"] for line in lines if line and line["worker"] in self.workers), min(self.workers))


def label_of(schedule: dict[str, Any]) -> str:
    return json.loads(schedule["payload"])["label"]


def settings(task: Task) -> dict[str, Any]:
    """Returns the members of a task that differ from their defaults."""
    return {field.name: value for field in dataclasses.fields(task) if (value := getattr(task, field.name)) != field.default}
