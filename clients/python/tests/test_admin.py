"""The calls for an application's admin page, and schedules that are set at run time."""

import asyncio
import json
import logging
import os
import threading
from datetime import UTC, datetime, timedelta

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog


@pytest.fixture
def admin(api, own_clients):
    """The queue, as a user sees it who has only manage_jobs."""
    api.create_queue("jobs", max_deliveries=1)
    client = keptlog.Client(username=api.create_user("admin", "manage_jobs"), password="a-long-password")
    return keptlog.Queue("jobs", client=client)


@pytest.fixture
def app(admin):
    return keptlog.Queue("jobs", client=keptlog.Client())


def test_a_filter_takes_the_key_of_a_send_and_refuses_a_task_for_its_name(queue):
    task = queue.task(name="t")(lambda: None)
    first, _ = (task.with_options(key=7).send() for _ in range(2))

    assert (queue.skip(state="ready", key=7, ids=[first.id]), queue.skip(state="ready", key=7)) == (1, 1)
    with pytest.raises(TypeError, match="name of a task"):
        queue.jobs(task=task)
    with pytest.raises(TypeError, match="name of a task"):
        queue.retry(state="dead", task=task, ids=[first.id])


def test_a_filter_that_is_none_or_empty_never_selects_all_jobs(queue):
    queue.send_many([queue.prepare("bill", key="acme", delay="1h"), queue.prepare("bill", delay="1h")])

    for call in (queue.skip, queue.retry):
        for name in ("task", "key", "ids"):
            with pytest.raises(TypeError, match=f"{name} is None"):
                call(state="scheduled", **{name: None})
        with pytest.raises(TypeError, match="no option 'id'"):
            call(state="scheduled", id="a")
        assert [call(state="scheduled", **empty) for empty in ({"task": ""}, {"key": ""}, {"ids": []})] == [0, 0, 0]
    assert queue.counts().scheduled == 2


def test_counts_lists_retries_and_skips(keptlog_server, admin, app):
    ocr, other = (app.task(name=name)(lambda n=0: 1 / n) for name in ("ocr", "ocr_all"))
    dead, dead_other, _ = ocr.send(), other.send(), ocr.send(1)
    keptlog_server.drain(app)
    later = ocr.with_options(delay="1h").send()
    ready = app.send_many(ocr.with_options(key=f"customer {n % 2}").prepare(n) for n in range(250)).jobs

    counts = admin.counts()
    assert (counts.dead, counts.done, counts.scheduled, counts.ready, counts.running) == (2, 1, 1, 250, 0)
    (listed,) = admin.jobs(state="dead", task="ocr")
    assert (listed.id, listed.task, listed.reason) == (dead.id, "ocr", "ZeroDivisionError: division by zero")
    assert [job.id for job in admin.jobs()] == [job.id for job in (dead, dead_other, later, *ready)]
    assert len(list(admin.jobs(task="ocr"))) == 252
    assert [(job.key, job.arguments["n"]) for job in admin.jobs(key="customer 1", limit=2)] == [
        ("customer 1", 1),
        ("customer 1", 3),
    ]
    assert [job.state for job in admin.jobs(state="done")] == ["done"]
    assert admin.skip(state="ready", key="customer 1") == 125
    assert admin.skip(state="ready", ids=[ready[0].id, dead.id]) == 1
    assert admin.retry(state="dead", task="ocr") == 1
    assert [job.status().ended for job in (dead, dead_other, ready[0], ready[1])] == [False, True, True, True]
    with pytest.raises(TypeError, match="state"):
        admin.retry(task="ocr")
    with pytest.raises(ValueError, match="needs a state"):
        admin.skip(state=None)


def test_each_call_has_an_async_form(admin, app):
    jobs = app.send_many([app.prepare("t", delay="1h")] * 150).jobs

    async def main():
        await admin.pause_async()
        assert (await admin.counts_async()).paused
        await admin.resume_async()
        assert not (await admin.counts_async()).paused
        assert [job.id async for job in admin.jobs_async(state="scheduled")] == [job.id for job in jobs]
        assert len(await admin.jobs_async(limit=120)) == 120
        assert await admin.retry_async(state="scheduled", ids=[jobs[0].id]) == 1
        assert await admin.skip_async(state="scheduled", task="t") == 149
        assert await admin.workers_async() == await admin.schedules_async() == []

    asyncio.run(main())


def test_a_pause_holds_the_jobs_and_the_workers_are_listed(admin, app):
    finish = threading.Event()
    admin.pause()
    job = app.task(name="t")(lambda: finish.wait(PATIENCE)).send()

    with working(app):
        eventually(admin.workers)
        assert job.status().state == "ready"
        admin.resume()
        in_state(job, "running")
        (worker,) = admin.workers()
        assert (worker.running, admin.counts().running, f"pid {os.getpid()}" in worker.name) == (1, 1, True)
        finish.set()


def test_a_long_call_goes_on_within_its_bound(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    replies = [b'{"count":2,"more":true,"bound":"rest"}', b'{"count":1,"more":false}']

    def rule(request):
        if request.path.endswith("/retry"):
            return b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + replies.pop(0)

    proxy.rule = rule

    assert queue.retry(state="dead", task="ocr") == 3
    assert json.loads(proxy.requests[-1].body) == {"state": "dead", "task": "ocr", "bound": "rest"}


def test_a_schedule_that_is_set_at_run_time_runs_and_no_start_touches_it(queue, caplog):
    caplog.set_level(logging.INFO)
    seen = []
    task = queue.task(name="t")(lambda customer: seen.append((customer, keptlog.current_job().headers)))
    task.with_options(headers={"tenant": "acme"}).set_schedule("acme", every=1, arguments={"customer": "acme"})
    asyncio.run(task.set_schedule_async("taken", cron="@yearly", arguments={"customer": "b"}, expires=90, unique=True))
    for name in ("nightly", "taken"):
        task.schedule(name, cron="@daily", arguments={"customer": "all"}, expires="1h", unique=True)

    with working(queue):
        eventually(lambda: seen)
        with pytest.raises(RuntimeError, match="set_schedule"):
            task.schedule("late", cron="@daily", arguments={"customer": "c"})
    with working(queue):
        task.send("sent").result(PATIENCE)

    assert seen[0] == ("acme", {"tenant": "acme"})
    found = {one.name: (one.declared_by, one.cron, one.unique, one.paused, one.arguments) for one in queue.schedules()}
    assert found == {
        "acme": ("runtime", None, False, False, {"customer": "acme"}),
        "nightly": ("code", "@daily", True, False, {"customer": "all"}),
        "taken": ("runtime", "@yearly", True, False, {"customer": "b"}),
    }
    assert {one.name: bool(one.expires) for one in queue.schedules()} == {"acme": False, "nightly": True, "taken": True}
    assert caplog.text.count("is set, as the code says") == 1
    assert "'taken' that the code declares" in caplog.text
    assert "acme" not in caplog.text
    assert (task.delete_schedule("acme"), asyncio.run(task.delete_schedule_async("acme"))) == (True, False)
    assert sorted(one.name for one in queue.schedules()) == ["nightly", "taken"]


def test_a_schedules_name_belongs_to_one_task_or_to_the_code(api, queue):
    task, other = (queue.task(name=name)(lambda: None) for name in ("t", "other"))
    task.set_schedule("own", every="1h")
    task.set_schedule("own", every="2h")
    task.schedule("declared here", every="1h")
    api.call("PUT", "topics/jobs/schedules/far", {"every": "1h", "task": "t", "payload": "{}", "declared_by": "code"})

    for call in (
        lambda: other.set_schedule("own", every="1h"),
        lambda: other.delete_schedule("own"),
        lambda: task.set_schedule("declared here", every="1h"),
        lambda: task.set_schedule("far", every="2h"),
        lambda: task.delete_schedule("far"),
    ):
        with pytest.raises(keptlog.RequestFailed) as failure:
            call()
        assert failure.value.code == "schedule_name_taken"
    assert {one.name: one.every for one in queue.schedules()} == {"own": "2h", "far": "1h"}


@pytest.mark.parametrize("options", [{"delay": 1}, {"idempotency_key": "k"}, {"replace": "name"}])
def test_a_schedule_refuses_options_that_it_cannot_use(options):
    task = keptlog.Queue("jobs").task(name="t")(lambda: None)

    with pytest.raises(ValueError, match=f"cannot use the option {next(iter(options))}.*set_schedule"):
        task.with_options(**options).schedule("nightly", cron="@daily")


def test_each_task_has_its_figures(keptlog_server, admin, app):
    ocr = app.task(name="ocr")(lambda n: 1 / n)
    app.send_many(ocr.prepare(n) for n in range(4))
    keptlog_server.drain(app)

    counts = eventually(lambda: (now := admin.counts()).tasks["ocr"].done == 3 and now)
    figures = counts.tasks["ocr"]
    assert (figures.failed, figures.died, figures.failure_share, figures.per_second > 0) == (1, 1, 0.25, True)
    assert figures.wait.median <= figures.wait.p95 and figures.run.median <= figures.run.p95
    assert (counts.tasks["idle"], list(counts.tasks)) == (keptlog.TaskCounts(done=0, wait=None), ["ocr"])


def test_a_pause_for_a_time_ends_by_itself_and_lifts_no_other(admin, app):
    job = app.task(name="t")(lambda: "ran").send()
    admin.pause(duration=0)
    assert not admin.counts().paused
    admin.pause(duration="1h")
    asyncio.run(admin.pause_async(0.001))
    counts = admin.counts()
    assert counts.paused and counts.paused_until - datetime.now(UTC) > timedelta(minutes=30)

    admin.resume()
    admin.pause(duration="300ms")
    with working(app):
        assert job.result(PATIENCE) == "ran"
    assert (admin.counts().paused, admin.counts().paused_until) == (False, None)
