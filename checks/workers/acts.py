# SPDX-License-Identifier: Apache-2.0
"""What the user does in a history. No act asserts anything, because only the judge decides what is right.

Most acts do not wait for their jobs, so those are still under way during the next acts.
"""
import random
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from history import TIME_LIMIT_SECONDS, Act, History

FOR_EVER = 3_600
# A worker hears of a cancellation within 2 s.
HEARING_SECONDS = 2.5
# Each history has all these acts.
DECK: list[Act] = []


def act(times: int) -> Callable[[Act], Act]:
    def register(play: Act) -> Act:
        DECK.extend([play] * times)
        return play

    return register


def shuffled(chance: random.Random) -> list[Act]:
    acts = chance.sample(DECK, len(DECK))
    # The judge can say less about the jobs that a reset has met, so most jobs are sent after it.
    acts.insert(chance.randrange(len(acts) // 3), reset)
    return acts


def any_action(history: History) -> tuple[str, str, float]:
    """Returns the action, the gate and the seconds of a job that ends by itself."""
    action = history.random.choice(["work"] * 5 + ["call", "call", "snooze", "reject", "odd"])
    gate = "" if action in ("work", "odd") else history.gate(history.random.uniform(0, 1.5))
    return action, gate, history.random.choice([0, 0, 0.1, 0.4])


def maybe_expires(history: History) -> dict[str, Any]:
    return history.random.choice([{}, {"expires": "1s"}])


def send_long_jobs(history: History, gate: str, *tasks: str, action: str = "work") -> list[str]:
    return [history.send(task, action, gate, FOR_EVER, **maybe_expires(history)) for task in tasks]


def deploy(history: History, worker: int, gate: str) -> None:
    """Replaces a worker by one of the next release, and then lets the long jobs end."""
    history.start_worker(release=history.workers[worker][1] + 1)
    history.stop_workers(worker)
    Path(gate).touch()


@act(1)
def deployment_with_long_jobs(history: History) -> None:
    gate = history.gate()
    # The first job has only one try, and no expiry that could keep it from beginning.
    jobs = [history.send("once", "work", gate, FOR_EVER), *send_long_jobs(history, gate, "mail", "mail", "call", "call", "call")]
    jobs.append(history.send("sync", "work", gate, FOR_EVER, unique="long"))
    worker = history.worker_of(*jobs)
    history.send("sync", unique="long")
    deploy(history, worker, gate)


@act(1)
def deployment_with_hooks_and_checkpoints(history: History) -> None:
    gate = history.gate()
    rejected = [history.send(task, "reject", gate) for task in ("call", "mail", "call")]
    history.worker_of(*send_long_jobs(history, gate, "once", "mail", "call", action="save"))
    deploy(history, history.worker_of(*rejected, what="hook-begins"), gate)


@act(1)
def kill(history: History) -> None:
    """The worker starts again with its own release, which can be older than that of the other."""
    gate = history.gate()
    worker = history.worker_of(*send_long_jobs(history, gate, "mail", "once", "call", "call"))
    burst(history)
    release = history.workers[worker][1]
    history.stop_workers(worker, kill=True)
    history.start_worker(release)
    Path(gate).touch()


def reset(history: History) -> None:
    queue = history.random.choice(history.queues)
    gate = history.gate(2)
    history.worker_of(*send_long_jobs(history, gate, "call", "once"))
    history.write("resets", queue=queue)
    history.server.call("POST", f"{history.group(queue)}/reset", {"to": history.random.choice(["first", "1h"])})
    history.write("reset", queue=queue)


@act(3)
def burst(history: History) -> None:
    """So many short jobs are prefetched."""
    task = history.random.choice(["call", "mail", "once"])
    history.send_all([history.prepare(task, **maybe_expires(history)) for _ in range(30)])


@act(3)
def mixture(history: History) -> None:
    for task in history.random.choices(["once", "mail", "call"], k=8):
        history.send(task, *any_action(history), **maybe_expires(history))


@act(2)
def provider_fails(history: History) -> None:
    provider = history.gate(history.random.uniform(0.5, 3))
    for task in ("call", "call", "call", "mail", "once"):
        history.send(task, "call", provider, **maybe_expires(history))


@act(2)
def snoozes(history: History) -> None:
    gate = history.gate(2)
    for task in ("once", "mail", "call"):
        history.send(task, "snooze", gate, expires="1s")


@act(2)
def time_limits(history: History) -> None:
    history.send("timed", "work", "", FOR_EVER)
    history.send("timed", "deaf", "", TIME_LIMIT_SECONDS + 0.2)


@act(2)
def cancellations(history: History) -> None:
    gate = history.gate(HEARING_SECONDS + 0.5)
    running = [history.send(history.random.choice(["once", "call"]), action, gate, FOR_EVER) for action in ("work", "deaf")]
    others = [history.send("call", deliver_after="2s"), history.send("call", "call", gate), history.send("mail", "snooze", gate)]
    history.worker_of(*running)
    for job in running + others:
        history.cancel(job)


@act(5)
def batch(history: History) -> None:
    jobs = [history.prepare("call", *any_action(history)) for _ in range(history.random.randint(1, 4))]
    others = [job["data"]["label"] for job in jobs]
    last = history.send_all([*jobs, history.prepare(history.random.choice(["call", "call", "report"]), batch=others)], "last=true")[-1]
    if history.random.random() < 0.3:
        history.cancel(last, *others)


@act(4)
def names(history: History) -> None:
    """Sends one name several times under two keys, while its earlier jobs run, fail or snooze."""
    option = history.random.choice(["unique", "replace"])
    for _ in range(6):
        action, gate, _ = any_action(history)
        history.send("sync", action, gate, 0.3, key=history.random.choice(["acme", "acme", "globex"]), **{option: f"doc-{option}"})
        time.sleep(history.random.choice([0, 0.05, 0.2]))


@act(2)
def retry_dead_letters(history: History) -> None:
    queue = history.random.choice(["jobs", "jobs", "single"])
    own = [label for label, (place, _) in history.places.items() if place == queue]
    dead = [label for label, status in history.statuses(*own).items() if status["state"] == "dead" and history.random.random() < 0.5]
    for label in dead:
        history.write("retries", job=label)
    if dead:
        history.server.call("POST", f"{history.group(queue)}/jobs/retry", {"jobs": [history.places[label][1] for label in dead]})
