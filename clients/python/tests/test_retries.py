# SPDX-License-Identifier: Apache-2.0
"""A task's own limit, back-off, retry_on and on_dead."""

import asyncio
import threading
from datetime import timedelta

import pytest
from apps import doomed
from support import PATIENCE, eventually, in_state, program, working

import keptlog


def test_a_task_has_its_own_limit_and_its_hook_gets_the_arguments_and_the_reason(keptlog_server, queue):
    seen = []

    def give_up(n: int, unit: str):
        seen.append((n, unit, keptlog.current_job().reason))

    def fail(n: int, unit: str = "kg"):
        job = keptlog.current_job()
        seen.append((job.last_delivery, job.reason))
        raise KeyError(n)

    for name, options, expected in [
        ("twice", {"max_deliveries": 2}, [(False, None), (True, None)]),
        ("once", {"max_deliveries": 1, "on_dead": give_up}, [(True, None), (7, "kg", "KeyError: 7")]),
        ("all but one", {"on_dead": give_up}, [(False, None), (True, None), (7, "kg", "KeyError: 7")]),
    ]:
        seen.clear()
        job = queue.task(name=name, **options)(fail).send(7)
        keptlog_server.drain(queue, retries=True)

        assert seen == expected
        assert (job.status().state, job.status().reason) == ("dead", "KeyError: 7")


def test_a_tasks_backoff_doubles_up_to_the_queues_longest(api, keptlog_server):
    queue = keptlog.Queue("jobs", backoff="10ms", backoff_max="3h")
    job = queue.task(name="t", backoff="1h")(lambda: 1 / 0).send()

    for hours in (1, 2, 3):
        keptlog_server.drain(queue)
        status = job.status()
        assert hours <= (status.due_at - status.sent_at) / timedelta(hours=1) < 1.21 * hours
        api.call("POST", "topics/jobs/consumer-groups/jobs/jobs/retry", {"state": "retrying"})


def test_only_the_named_exceptions_are_retried(keptlog_server):
    queue, dead = keptlog.Queue("jobs", backoff="1h"), []
    errors = {
        "subclass": ConnectionResetError(),
        "retry": keptlog.Retry(),
        "group": ExceptionGroup("", [ConnectionError(), TimeoutError()]),
        "other": KeyError(),
        "mixed group": ExceptionGroup("", [ConnectionError(), KeyError()]),
        "reject": keptlog.Reject("no"),
    }

    async def give_up(kind):
        dead.append(kind)

    @queue.task(retry_on=(ConnectionError, TimeoutError), on_dead=give_up)
    def fail(kind: str):
        raise errors[kind]

    jobs = [fail.send(kind) for kind in errors]
    keptlog_server.drain(queue)

    assert [job.status().state for job in jobs] == ["retrying"] * 3 + ["dead"] * 3
    assert dead == ["other", "mixed group", "reject"]


def test_a_hook_that_fails_is_logged_and_the_job_is_still_dead(keptlog_server, queue, caplog):
    job = queue.task(name="t", max_deliveries=1, on_dead=lambda: {}["hook"])(lambda: 1 / 0).send()
    keptlog_server.drain(queue)

    assert (job.status().state, job.status().reason) == ("dead", "ZeroDivisionError: division by zero")
    assert "on_dead has failed" in caplog.text
    assert "KeyError: 'hook'" in caplog.text


def test_the_limit_and_the_hook_hold_through_time_limits(queue):
    runs, reasons = [], []

    async def linger(name):
        runs.append(name)
        await asyncio.sleep(PATIENCE)

    options = {"time_limit": 0.1, "max_deliveries": 2}
    plain = queue.task(name="plain", **options)(linger)
    hooked = queue.task(name="hooked", on_dead=lambda name: reasons.append(keptlog.current_job().reason), **options)
    jobs = plain.send("plain"), hooked(linger).send("hooked")
    with working(queue):
        statuses = [in_state(job, "dead") for job in jobs]

    assert sorted(runs) == ["hooked", "hooked", "plain", "plain"]
    assert [status.reason for status in statuses] + reasons == ["The job has passed its time limit of 0.1 s."] * 3


@pytest.fixture
def notes(keptlog_server, tmp_path, monkeypatch):
    monkeypatch.setenv("TEST_HOME", str(tmp_path))
    return lambda: (tmp_path / "notes").read_text().splitlines()


def test_the_limit_and_the_hook_hold_when_the_handlers_process_dies(notes):
    neighbour = doomed.neighbour.send()
    with program("-m", "keptlog", "doomed:queue"):
        in_state(neighbour, "running")
        reason = in_state(doomed.kill.send("a"), "dead").reason
        in_state(neighbour, "done")

    assert reason == "The worker's process has ended with signal 9."
    assert notes() == ["ran a", f"dead a: {reason}"]


def test_a_crash_in_the_hook_after_a_rejection_repeats_only_the_hook_and_only_once(notes):
    with program("-m", "keptlog", "doomed:queue"):
        assert in_state(doomed.decline.send(), "dead").reason == "declined"

    assert notes() == ["declined", "hook", "hook"]


def test_a_job_with_one_try_begins_once_also_if_its_neighbour_kills_the_process(notes):
    job = doomed.mail.send()
    with program("-m", "keptlog", "doomed:once"):
        eventually(lambda: job.status().progress)
        doomed.crash.send()
        assert "signal 9" in in_state(job, "dead").reason

    assert notes() == ["mailed"]


def test_a_limit_of_one_holds_among_prefetched_jobs_when_the_whole_worker_dies(notes):
    for _ in range(20):
        doomed.quick.send()
    job = doomed.kill.send("a")
    with program("doomed.py") as process:
        assert process.wait(PATIENCE) < 0
    with program("doomed.py"):
        reason = in_state(job, "dead").reason

    assert reason.startswith("the lease ran out")
    assert notes() == ["ran a", "dead a: the lease ran out"]


def test_a_dead_job_that_is_retried_gets_its_tries_again(api, keptlog_server, queue):
    runs = []
    job = queue.task(name="t", max_deliveries=1)(lambda: runs.append(1) or 1 / (len(runs) - 1)).send()
    keptlog_server.drain(queue)
    api.call("POST", "topics/jobs/consumer-groups/jobs/jobs/retry", {"state": "dead"})
    keptlog_server.drain(queue)

    assert job.result(0) == 1


def test_a_cancelled_job_gets_no_hook(keptlog_server):
    queue, dead = keptlog.Queue("jobs", lease="1s"), []

    @queue.task(max_deliveries=1, on_dead=lambda: dead.append(1))
    def wait():
        eventually(lambda: keptlog.current_job().cancelled)
        raise KeyError

    job = wait.send()
    with working(queue):
        in_state(job, "running")
        job.cancel()
        in_state(job, "skipped")

    assert not dead


@pytest.mark.parametrize("while_running", [False, True])
def test_the_hook_runs_when_somebody_lowers_the_limit_below_a_jobs_tries(api, keptlog_server, while_running):
    queue, seen = keptlog.Queue("jobs", backoff="1h"), []

    def lower_the_limit():
        api.call("PUT", "topics/jobs/consumer-groups/jobs", {"options": {"max_deliveries": "2"}})

    @queue.task(on_dead=lambda: seen.append(keptlog.current_job().reason))
    def fail():
        seen.append(keptlog.current_job().delivery_count)
        if while_running and len(seen) == 3:
            lower_the_limit()
        raise keptlog.Retry("busy")

    job = fail.send()
    for _ in range(3):
        queue.retry(state="retrying")
        keptlog_server.drain(queue)
    lower_the_limit()
    keptlog_server.drain(queue, retries=True)

    assert (seen, job.status().state, job.status().reason) == ([1, 2, 3, "busy"], "dead", "busy")


def test_a_task_with_a_hook_does_not_run_in_another_queue_that_has_no_delivery_for_it(keptlog_server, queue):
    charge = queue.task(name="charge", on_dead=lambda: None)(lambda: None)
    once = keptlog.Queue("once", max_deliveries=1)
    with pytest.raises(keptlog.KeptlogError, match="'charge' of another queue needs a second delivery"):
        keptlog_server.drain(once)

    own, foreign = once.task(name="own")(lambda: None).send(), charge.with_options(queue=once).send()
    keptlog_server.drain(once)

    assert (own.status().state, foreign.status().ended) == ("done", False)
    assert "needs a second delivery" in foreign.status().reason


@pytest.mark.parametrize(("allowed", "limit", "on_dead"), [(3, 4, None), (3, 3, lambda: None), (1, None, lambda: None)])
def test_a_limit_that_the_queue_does_not_allow_is_an_error_at_the_start(keptlog_server, allowed, limit, on_dead):
    queue = keptlog.Queue("jobs", max_deliveries=allowed)
    queue.task(name="greedy", max_deliveries=limit, on_dead=on_dead)(lambda: None)

    with pytest.raises(keptlog.KeptlogError, match="'greedy' needs"):
        queue.work(stop=threading.Event())


@pytest.mark.parametrize(
    "options",
    [
        {"max_deliveries": 0},
        {"retry_on": "KeyError"},
        {"on_dead": lambda other: None},
        {"retries": 1},
        {"interrupt": "no"},
        {"after_failures": 1},
    ],
)
def test_a_wrong_option_is_refused_at_once(options):
    with pytest.raises((TypeError, ValueError), match=next(iter(options))):
        keptlog.Queue("jobs").task(**options)(lambda n: None)


def test_a_generator_is_refused_because_its_body_would_never_run():
    def plain():
        yield

    async def asynchronous():
        yield

    queue = keptlog.Queue("jobs")
    for generator in (plain, asynchronous):
        with pytest.raises(TypeError, match="A task must not yield"):
            queue.task(generator)
        with pytest.raises(TypeError, match="on_dead must not yield"):
            queue.task(on_dead=generator)(lambda: None)
