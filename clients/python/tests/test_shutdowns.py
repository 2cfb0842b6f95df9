# SPDX-License-Identifier: Apache-2.0
"""A handler that has started has begun, also if its worker shuts down."""

import asyncio
import json
import threading
import time
from datetime import UTC, datetime, timedelta

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog

SHUT_DOWN = "The worker has shut down during the job's last try."


def shut_down_when(condition, queue):
    with working(queue, shutdown_timeout=0):
        eventually(condition)


@pytest.mark.parametrize(
    ("queue_limit", "task_limit", "has_hook"), [(1, None, False), (3, 1, False), (3, 1, True), (2, None, True)]
)
def test_a_last_try_that_outlasts_the_shutdown_ends_its_job(keptlog_server, queue_limit, task_limit, has_hook):
    queue, runs, reasons = keptlog.Queue("jobs", max_deliveries=queue_limit), [], []
    hook = (lambda: reasons.append(keptlog.current_job().reason)) if has_hook else None

    @queue.task(max_deliveries=task_limit, on_dead=hook)
    def mail():
        runs.append(1)
        eventually(lambda: len(runs) > 1 or keptlog.current_job().cancelled)

    job = mail.send()
    shut_down_when(lambda: runs, queue)
    keptlog_server.drain(queue)

    assert (job.status().state, job.status().reason) == ("dead", SHUT_DOWN)
    assert (runs, reasons) == ([1], [SHUT_DOWN] * has_hook)


def test_the_end_of_a_shutdown_interrupts_a_plain_handler_and_an_earlier_try_does_not_count(queue, short_grace):
    steps = []

    @queue.task
    def deaf():
        try:
            steps.append("began")
            time.sleep(PATIENCE)
        finally:
            steps.append("finally")

    job = deaf.send()
    shut_down_when(lambda: steps, queue)

    assert (steps, job.status().ended, job.status().delivery_count) == (["began", "finally"], False, 0)


def test_a_handler_sees_that_its_worker_is_stopping_and_can_snooze_in_its_last_try(keptlog_server, queue):
    seen = []

    @queue.task(max_deliveries=1)
    def resume():
        job = keptlog.current_job()
        seen.append(job.stopping)
        if len(seen) == 1:
            eventually(lambda: job.stopping)
            seen.append(job.cancelled)
            raise keptlog.Snooze(0)

    job = resume.send()
    with working(queue, shutdown_timeout=PATIENCE):
        eventually(lambda: seen)
    keptlog_server.drain(queue)

    assert (seen, job.status().state) == ([False] * 3, "done")


def test_only_a_job_whose_handler_has_not_begun_can_expire(keptlog_server, queue):
    runs = []

    @queue.task
    async def work(way: str):
        runs.append(way)
        if runs.count(way) == 1:
            await asyncio.sleep(PATIENCE if way == "shutdown" else 0)
            raise keptlog.Snooze("1h")

    options = {"expires": "2s"}
    with working(queue, shutdown_timeout=0):
        unknown, misfit = queue.send("newer", **options), queue.send("work", {"newer": 1}, **options)
        begun = [work.with_options(**options).send(way) for way in ("snooze", "shutdown")]
        expiry = datetime.now(UTC) + timedelta(seconds=2)
        eventually(lambda: len(runs) == 2 and queue.counts().running == 1)
    eventually(lambda: datetime.now(UTC) > expiry)
    for state in ("scheduled", "retrying"):
        queue.retry(state=state)
    keptlog_server.drain(queue)

    assert [job.status().state for job in begun] == ["done", "done"]
    assert [job.status().skip_reason for job in (unknown, misfit)] == ["expired", "expired"]


def test_prefetched_jobs_go_back_as_unstarted(proxy):
    queue, finish = keptlog.Queue("jobs", client=keptlog.Client(proxy.url)), threading.Event()
    step = queue.task(name="step")(lambda n: n == 100 and finish.wait(PATIENCE))
    jobs = queue.send_many(map(step.prepare, range(200))).jobs

    with working(queue, concurrency=1):
        eventually(lambda: (counts := queue.counts()).done == 100 and counts.running == 1)
        finish.set()
        jobs[-1].result(PATIENCE)

    bodies = [json.loads(one.body) for one in proxy.requests if b'"outcomes"' in one.body]
    assert {one["outcome"] for body in bodies for one in body["outcomes"]} == {"done", "unstarted"}


@pytest.mark.parametrize(("error", "limit"), [(keptlog.Reject("declined"), None), (keptlog.Retry("declined"), 1)])
def test_after_an_interrupted_on_dead_only_the_hook_runs_again(keptlog_server, queue, error, limit):
    runs, reasons = [], []

    async def refund():
        reasons.append(keptlog.current_job().reason)
        await asyncio.sleep(PATIENCE if len(reasons) <= 3 else 0)

    @queue.task(max_deliveries=limit, on_dead=refund)
    def charge():
        runs.append(1)
        if len(runs) == 1:
            raise error

    job = charge.send()
    for count in (1, 2, 3):
        shut_down_when(lambda count=count: len(reasons) == count, queue)
    keptlog_server.drain(queue)

    assert (runs, reasons) == ([1], ["declined"] * 4)
    assert (job.status().state, job.status().reason) == ("dead", "declined")


def test_an_on_dead_that_never_ends_gets_one_more_delivery(queue):
    runs = []

    async def hang():
        runs.append("hook")
        await asyncio.sleep(PATIENCE)

    @queue.task(time_limit=0.3, on_dead=hang)
    def charge():
        runs.append("handler")
        raise keptlog.Reject("declined")

    with working(queue):
        assert in_state(charge.send(), "dead").reason == "declined"

    assert runs == ["handler", "hook", "hook"]
