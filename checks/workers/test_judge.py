# SPDX-License-Identifier: Apache-2.0
"""Shows that each rule of the judge rejects a broken ledger, and accepts the same ledger with the excuse that the guides allow.

histories.py runs these tests first.
"""
import unittest
from typing import Any

import judge
from ledger import Ledger

TASKS = [{"name": "once", "tries": 1}, {"name": "call", "tries": 2}, {"name": "mail", "tries": 1, "hook": True},
         {"name": "timed", "tries": 2, "limit": 1}, {"name": "report", "tries": 1, "after_failures": True}]
DONE, DEAD, SKIPPED = {"state": "done", "result": "r"}, {"state": "dead"}, {"state": "skipped"}
EXPIRED = SKIPPED | {"skip_reason": "expired"}
KILL = [{"what": "kills", "worker": 1}, {"what": "exits", "worker": 1}]
STOP, EXIT = [{"what": "stops", "worker": 1}], [{"what": "exits", "worker": 1}]
RESET = [{"what": "resets", "queue": "q"}, {"what": "reset", "queue": "q"}]
RETRY = [{"what": "retries", "job": "a"}]

Lines = list[dict[str, Any]]


def send(task: str, job: str = "a", **options: Any) -> Lines:
    return [{"what": "sends", "job": job, "task": task, "action": "work"} | options, {"what": "sent", "job": job}]


def begin(job: str = "a", name: str = "r", worker: int = 1, attempt: int = 1, what: str = "begins") -> Lines:
    return [{"what": what, "job": job, "run": name, "worker": worker, "try": attempt}]


def end(how: str, name: str = "r", after: float = 0) -> Lines:
    return [{"what": "ends", "run": name, "how": how, "after": after}]


def run(how: str, job: str = "a", name: str = "r", worker: int = 1, attempt: int = 1, what: str = "begins") -> Lines:
    return begin(job, name, worker, attempt, what) + end(how, name)


def cancel(state: str, cancelled: bool = False) -> Lines:
    return [{"what": "cancels", "job": "a"}, {"what": "cancelled", "job": "a", "state": state, "cancelled": cancelled}]


def tick(time: int, id: str = "") -> Lines:
    return [{"what": "begins", "job": "s", "run": "t", "schedule": "s", "time": time, "id": id}]


def gave_way(to: str, status: dict[str, Any] = DONE) -> dict[str, Any]:
    return SKIPPED | {"skip_reason": "gave_way", "followed": status | {"label": to}}


def findings(lines: Lines, statuses: dict[str, Any], **schedules: Any) -> list[judge.Finding]:
    """A line can come so many seconds `after` the one before it."""
    entries, now = [task | {"what": "task", "queue": "q", "at": 0} for task in TASKS], 0.0
    for line in lines:
        now += line.get("after", 0)
        entries.append(line | {"at": now})
    return judge.judge(judge.Case(Ledger(entries), statuses, schedules))


INTERRUPTED = begin(name="first") + STOP + end("stopped", "first", after=2) + EXIT
AGAIN = run("returned", worker=2)
HOOK = run("returned", name="h", what="hook-begins")
CHARGE, SHIP = send("once", "b"), send("once", batch=["b"])
NAMESAKES = send("call", unique="n") + send("call", "b", unique="n")

# Each case has a rule, a ledger that breaks only that rule, the status of the job "a", and then a similar ledger and status that are right.
CASES: list[tuple[judge.JobRule, Lines, dict[str, Any], Lines, dict[str, Any]]] = [
    (judge.ends, send("once"), {"state": "ready"}, send("once") + AGAIN, DONE),
    (judge.keeps_its_tries, send("once") + INTERRUPTED + AGAIN, DONE, send("call") + INTERRUPTED + run("failed", worker=2, name="f") + AGAIN, DONE),
    (judge.keeps_its_tries, send("once") + begin(name="first") + KILL + AGAIN, DONE, send("once") + run("snoozed", name="first") + AGAIN, DONE),
    (judge.keeps_its_tries, send("once") + run("failed", name="f") + AGAIN, DONE, send("once") + run("failed", name="f") + RETRY + AGAIN, DONE),
    (judge.returned_is_done, send("once") + run("returned"), DEAD, send("once") + run("returned") + KILL, DEAD),
    (judge.returned_is_done, send("call") + run("returned", name="f") + AGAIN, DONE, send("call") + run("returned", name="f") + RESET + AGAIN, DONE),
    (judge.returned_is_done, send("timed") + begin(name="f") + end("returned", "f", after=1.5) + AGAIN, DONE,
     send("timed") + begin(name="f") + end("returned", "f", after=4) + AGAIN, DONE),
    (judge.rejected_is_dead, send("call") + run("rejected", name="f") + AGAIN, DONE, send("call") + run("rejected"), DEAD),
    (judge.done_has_returned, send("once") + run("stopped"), DONE, send("once") + run("stopped"), DEAD),
    (judge.done_has_returned, send("once") + AGAIN, DONE | {"result": "other"}, send("once") + AGAIN, DONE),
    (judge.done_has_returned, send("once", action="odd") + AGAIN, {"state": "done"}, send("once", action="odd") + AGAIN, DONE | {"result_error": "x"}),
    (judge.dead_has_failed, send("once"), DEAD, send("once") + KILL, DEAD),
    (judge.dead_has_failed, send("once") + run("snoozed"), DEAD, send("once") + INTERRUPTED, DEAD),
    (judge.dead_has_failed, send("call") + INTERRUPTED + run("failed", worker=2), DEAD, send("call") + run("failed", name="f") + run("failed"), DEAD),
    (judge.skipped_has_a_cause, send("once"), SKIPPED, send("once") + cancel("skipped"), SKIPPED),
    (judge.skipped_has_a_cause, send("once"), EXPIRED, send("once", expires="1s"), EXPIRED),
    (judge.begun_never_expires, send("call", expires="1s") + INTERRUPTED, EXPIRED, send("call", expires="1s") + INTERRUPTED + AGAIN, DONE),
    (judge.cancelled_stays_cancelled, send("once") + cancel("skipped") + AGAIN, DONE, send("once") + cancel("running", True) + AGAIN, DONE),
    (judge.cancelled_stays_cancelled, send("once") + cancel("running") + AGAIN, DONE, send("once") + AGAIN + cancel("done"), DONE),
    (judge.hook_runs, send("mail") + run("failed"), DEAD, send("mail") + run("failed") + HOOK, DEAD),
    (judge.hook_runs, send("mail") + begin() + KILL, DEAD, send("mail") + run("failed") + begin(name="h", what="hook-begins") + KILL, DEAD),
    (judge.only_the_hook_runs_again, send("mail") + HOOK + AGAIN, DONE, send("mail") + HOOK + RETRY + AGAIN, DONE),
]
# These have the statuses of the jobs "a" and "b", and one ledger can be right with other statuses.
PAIRS: list[tuple[judge.JobRule, Lines, tuple[Any, Any], Lines, tuple[Any, Any]]] = [
    (judge.last_job_waits, CHARGE + SHIP + run("failed", "b", "f") + AGAIN, (DONE, DEAD), CHARGE + SHIP + run("failed", "b"), (DEAD, DEAD)),
    (judge.last_job_waits, CHARGE + send("report", batch=["b"]) + AGAIN + run("failed", "b", "f"), (DONE, DEAD),
     CHARGE + send("report", batch=["b"]) + run("failed", "b", "f") + AGAIN, (DONE, DEAD)),
    (judge.namesakes_take_turns, NAMESAKES + begin("b", "f") + AGAIN + end("rejected", "f"), (DONE, DEAD),
     NAMESAKES + run("rejected", "b", "f") + AGAIN, (DONE, DEAD)),
    (judge.replaced_gets_no_further_try,
     send("call", replace="n") + begin(name="f") + send("call", "b", replace="n") + end("failed", "f") + AGAIN + run("rejected", "b", "g"), (DONE, DEAD),
     send("call", replace="n") + begin(name="f") + send("call", "b", replace="n") + end("failed", "f") + run("returned", "b"), (gave_way("b"), DONE)),
    (judge.gave_way_leads_to_a_run, send("call", unique="n") + begin() + send("call", "b", unique="n") + end("returned"), (DONE, gave_way("a")),
     NAMESAKES + AGAIN, (DONE, gave_way("a"))),
    (judge.gave_way_leads_to_a_run, NAMESAKES + AGAIN, (DONE, gave_way("b", gave_way("a"))), NAMESAKES + AGAIN, (DONE, gave_way("a"))),
]


class JudgeTest(unittest.TestCase):
    def test_each_rule_rejects_a_broken_ledger_and_accepts_a_right_one(self) -> None:
        cases = [(rule, broken, (wrong,), whole, (right,)) for rule, broken, wrong, whole, right in CASES] + PAIRS
        for number, (rule, broken, wrong, whole, right) in enumerate(cases):
            with self.subTest(number=number, rule=rule.__name__):
                self.assertEqual([one.sentence for one in findings(broken, dict(zip("ab", wrong, strict=False)))], [rule.__doc__])
                self.assertEqual(findings(whole, dict(zip("ab", right, strict=False))), [])
        self.assertEqual({case[0] for case in cases}, set(judge.JOB_RULES))

    def test_a_worker_must_not_end_by_itself(self) -> None:
        self.assertEqual(len(findings(EXIT, {})), 1)
        self.assertEqual(findings(STOP + EXIT, {}), [])

    def test_a_schedule_loses_only_the_times_that_the_server_has_missed(self) -> None:
        running = {"paused": False, "missed": 0, "until": 10}
        self.assertEqual(findings(tick(7) + tick(8) + tick(8), {}, s=running), [])
        self.assertEqual(findings(tick(7) + tick(9), {}, s=running | {"missed": 1}), [])
        self.assertEqual(len(findings(tick(7) + tick(9), {}, s=running)), 1)
        self.assertEqual(len(findings(tick(7) + tick(7, "other"), {}, s=running)), 1)
        self.assertEqual(len(findings(tick(7), {}, s=running | {"paused": True})), 1)
