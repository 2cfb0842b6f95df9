# SPDX-License-Identifier: Apache-2.0
"""One job never affects another, or the worker's log."""

import asyncio
import threading

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog


def test_a_job_keeps_its_key_after_its_time_limit_until_the_handler_has_ended(keptlog_server):
    queue = keptlog.Queue("jobs", max_deliveries=1, max_in_flight_per_key=1)
    finish, order = threading.Event(), []

    @queue.task(time_limit=0.1)
    def deaf():
        eventually(lambda: keptlog.current_job().cancelled)
        order.append("told")
        finish.wait(PATIENCE)
        order.append("ended")

    step = queue.task(name="step")(lambda name: order.append(name))
    first, second = deaf.with_options(key="a").send(), step.with_options(key="a").send("same key")
    with working(queue, shutdown_timeout=PATIENCE):
        eventually(lambda: order)
        step.with_options(key="b").send("other key").result(PATIENCE)
        state = first.status().state
        finish.set()
        second.result(PATIENCE)

    assert (state, order) == ("running", ["told", "other key", "ended", "same key"])
    assert "time limit" in first.status().reason


def test_a_job_with_a_parameter_that_newer_code_has_is_put_off(keptlog_server, queue, caplog):
    queue.task(name="t")(lambda n: n)
    job = queue.send("t", {"n": 1, "newer": 2})
    keptlog_server.drain(queue)

    assert (job.status().ended, job.status().delivery_count) == (False, 0)
    assert "newer" in caplog.text


def test_a_handler_cannot_wait_for_its_own_worker(keptlog_server, queue):
    ended = queue.task(name="t")(lambda: 7).send()
    keptlog_server.drain(queue)
    later = queue.send("t", delay="1h")

    @queue.task
    def wait():
        with pytest.raises(RuntimeError, match="batches"):
            keptlog.Queue("jobs").job(later.id).result(1)
        with pytest.raises(RuntimeError, match="batches"):
            asyncio.run(later.result_async(1))
        with pytest.raises(TimeoutError):
            keptlog.Queue("other").send("t").result(0.01)
        return ended.result()

    job = wait.send()
    keptlog_server.drain(queue)
    assert job.result(0) == 7


def test_an_errors_control_characters_are_escaped_in_the_log(keptlog_server, queue, caplog):
    @queue.task
    def fail(text: str):
        error = ValueError(text)
        error.add_note(text)
        raise ExceptionGroup(text, [error]) from KeyError(text)

    fail.send("a\nforged\x1b[2J\r")
    keptlog_server.drain(queue)

    assert "in fail\n" in caplog.text
    lines = [line for line in caplog.records[0].exc_text.splitlines() if "forged" in line]
    assert len(lines) == 4
    assert all("a\\n" in line for line in lines)
    assert "\x1b" not in caplog.records[0].exc_text


def test_progress_that_is_no_json_is_dropped(keptlog_server, queue, caplog):
    job = queue.task(name="t")(lambda: keptlog.current_job().progress(object()) or "done").send()
    keptlog_server.drain(queue)

    assert job.result(0) == "done"
    assert "is dropped" in caplog.text


@pytest.mark.parametrize(
    ("errors", "outcome"),
    [
        ([keptlog.Snooze("1h")], (False, 0)),
        ([keptlog.Snooze("1h"), KeyError()], (False, 1)),
        ([KeyError(), keptlog.Reject("no")], (True, 1)),
    ],
)
def test_the_errors_of_a_task_group_decide_the_outcome(keptlog_server, errors, outcome):
    queue = keptlog.Queue("jobs", backoff="1h")

    async def throw(error):
        raise error

    @queue.task
    async def grouped():
        async with asyncio.TaskGroup() as group:
            for error in errors:
                group.create_task(throw(error))

    job = grouped.send()
    keptlog_server.drain(queue)
    assert (job.status().ended, job.status().delivery_count) == outcome


def test_the_last_delivery_follows_a_lowered_limit(api, queue):
    seen = []

    @queue.task
    def fail():
        seen.append(keptlog.current_job().last_delivery)
        api.call("PUT", "topics/jobs/consumer-groups/jobs", {"options": {"max_deliveries": "2"}})
        raise KeyError

    with working(queue):
        in_state(fail.send(), "dead")

    assert seen == [False, True]


def test_two_objects_for_one_queue_are_refused(queue):
    twin = keptlog.Queue("jobs")
    twin.task(name="other")(lambda: None)
    stopped = threading.Event()
    stopped.set()

    with pytest.raises(ValueError, match="jobs twice"):
        keptlog.work([queue, twin], stop=stopped)
    with working(queue):
        queue.task(name="t")(lambda: None).send().result(PATIENCE)
        with pytest.raises(ValueError, match="jobs twice"):
            twin.work(stop=stopped)
