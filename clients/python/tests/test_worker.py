# SPDX-License-Identifier: Apache-2.0
"""A worker inside the user's process."""

import asyncio
import contextvars
import logging
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog
from keptlog._worker import _outcomes
from keptlog._worker._requests import Requests


def test_a_failure_is_retried_and_shows_its_reason_and_traceback(api, queue, caplog):
    @queue.task
    def fail():
        if keptlog.current_job().delivery_count == 2:
            sys.exit(3)
        raise ValueError("é" * 9000 + "\udc80")

    with working(queue):
        job = fail.send()
        # The server stores a failure's detail just after the release.
        status = eventually(lambda: len((status := job.status()).failures) == 3 and status)
        (worker,) = api.call("GET", "topics/jobs/consumer-groups/jobs/workers")["workers"]

    assert (status.state, status.delivery_count) == ("dead", 3)
    assert [failure.reason[:13] for failure in status.failures] == ["ValueError: é", "SystemExit: 3", "ValueError: é"]
    assert "in fail" in status.failures[0].detail
    assert "_handlers.py" not in status.failures[0].detail
    assert [record.levelname for record in caplog.records if record.exc_info] == ["WARNING", "WARNING", "ERROR"]
    assert worker["user_agent"].startswith("keptlog-python/0.")


def test_each_worker_has_a_name_of_its_own(api, queue):
    queue.send("t", delay="1h")
    with working(queue), working(queue):
        eventually(lambda: len(api.call("GET", "topics/jobs/consumer-groups/jobs/workers")["workers"]) == 2)


def test_retry_and_snooze_choose_the_delay(keptlog_server, queue):
    @queue.task
    def later(snooze: bool):
        raise keptlog.Snooze("2h") if snooze else keptlog.Retry("the provider is busy", delay=3600)

    jobs = later.send(False), later.send(True)
    keptlog_server.drain(queue)

    retried, snoozed = (job.status() for job in jobs)
    assert (retried.state, retried.delivery_count, retried.reason) == ("retrying", 1, "the provider is busy")
    assert snoozed.delivery_count == 0
    assert [round((status.due_at - status.sent_at) / timedelta(hours=1)) for status in (retried, snoozed)] == [1, 2]


def test_a_queue_that_names_no_limit_and_no_backoff_waits_a_second_and_gets_a_warning(api, caplog):
    api.create_queue("jobs", max_deliveries=0, backoff="0s")
    queue = keptlog.Queue("jobs")
    times = []

    @queue.task
    def fail_once():
        times.append(time.monotonic())
        assert len(times) > 1

    with working(queue):
        fail_once.send().result(PATIENCE)

    assert times[1] - times[0] > 0.95
    assert caplog.text.count("retried for ever") == 1


def test_an_unknown_task_goes_back_without_counting_for_an_hour(keptlog_server, queue, monkeypatch):
    fresh = queue.send("newer")
    keptlog_server.drain(queue)
    monkeypatch.setattr(_outcomes, "_UNKNOWN_TASK_PATIENCE", timedelta(0))
    overdue = queue.send("newer")
    keptlog_server.drain(queue)

    for job, count in ((fresh, 0), (overdue, 1)):
        status = job.status()
        assert (status.delivery_count, status.reason) == (count, "The worker does not know the task 'newer'.")
        assert status.due_at - status.sent_at > timedelta(seconds=9)


def test_the_hour_of_an_unknown_task_begins_when_the_job_is_due():
    now = datetime.now(UTC)
    old = {"time": (now - timedelta(minutes=61)).isoformat()}

    assert _outcomes.for_newer_code("t", old)["outcome"] == "retry"
    assert _outcomes.for_newer_code("t", old | {"deliver_at": now.isoformat()})["outcome"] == "unstarted"


def test_a_handler_that_computes_for_three_leases_keeps_its_job(keptlog_server):
    queue = keptlog.Queue("jobs", lease="1s")

    @queue.task
    def compute():
        until = time.monotonic() + 3
        while time.monotonic() < until:
            pass
        return keptlog.current_job().delivery_count

    with working(queue):
        assert compute.send().result(PATIENCE) == 1


def test_short_jobs_share_claims_and_a_slow_one_holds_none_back(api, proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    finish, runs = threading.Event(), []

    @queue.task
    def step(n: int) -> int:
        runs.append(n)
        if n == 100:
            finish.wait(PATIENCE)
        return n

    jobs = [step.send(n) for n in range(130)]
    with working(queue, concurrency=1):
        eventually(lambda: [api.group("jobs")[count] for count in ("done", "claimed")] == [100, 1])
        assert jobs[101].status().delivery_count == 0
        finish.set()
        assert [job.result(PATIENCE) for job in jobs] == list(range(130))

    assert runs == list(range(130))
    assert len(proxy.paths("/work")) < 65


def test_a_fifo_queue_keeps_the_order_of_each_key_through_failures(keptlog_server):
    queue = keptlog.Queue("jobs.fifo", backoff="10ms")
    runs = {"a": [], "b": []}

    @queue.task
    def step(n: int):
        job = keptlog.current_job()
        assert n % 7 != 6 or job.delivery_count > 1
        runs[job.key].append(n)

    jobs = [step.with_options(key=key).send(n) for n in range(30) for key in runs]
    with working(queue, concurrency=4):
        for job in jobs[-2:]:
            job.result(PATIENCE)

    assert runs == {"a": list(range(30)), "b": list(range(30))}


def test_large_results_are_acknowledged_in_parts(keptlog_server, queue):
    large = queue.task(name="large")(lambda n: f"{n}".ljust(60_000))
    jobs = [large.send(n) for n in range(60)]
    keptlog_server.drain(queue)

    assert [int(job.result(0)) for job in jobs] == list(range(60))


def test_the_time_limit_fails_the_try_and_tells_the_handler(keptlog_server):
    queue = keptlog.Queue("jobs", max_deliveries=1)
    finish, told = threading.Event(), []

    @queue.task(time_limit=0.2)
    def deaf():
        try:
            # No exception reaches a thread while it waits for a lock.
            finish.wait(PATIENCE)
        finally:
            told.append(keptlog.current_job().cancelled)

    @queue.task(time_limit="200ms")
    async def awaiting():
        try:
            await asyncio.sleep(PATIENCE)
        finally:
            told.append(keptlog.current_job().cancelled)

    with working(queue, shutdown_timeout=0):
        jobs = deaf.send(), awaiting.send()
        for job in jobs:
            assert in_state(job, "dead").reason == "The job has passed its time limit of 0.2 s."
        finish.set()
        eventually(lambda: told == [True, True])

    assert jobs[0].status().state == "dead"
    assert queue.task(name="usual")(lambda: None).time_limit == 3600


def test_a_handler_is_told_when_its_lease_is_lost(api):
    queue = keptlog.Queue("jobs", lease="1s")
    started, told = threading.Event(), threading.Event()

    @queue.task
    def wait():
        started.set()
        eventually(lambda: keptlog.current_job().cancelled)
        told.set()

    with working(queue):
        wait.send()
        assert started.wait(PATIENCE)
        api.call("DELETE", "topics/jobs/purge")
        assert told.wait(PATIENCE)


def test_async_handlers_share_a_loop_and_jobs_share_no_context(queue):
    barrier, variable = asyncio.Barrier(2), contextvars.ContextVar("variable")

    @queue.task
    async def meet() -> str:
        await barrier.wait()
        return keptlog.current_job().id

    @queue.task
    def remember():
        earlier = variable.get(None)
        variable.set("set")
        return earlier

    with working(queue):
        jobs = meet.send(), meet.send()
        assert [job.result(PATIENCE) for job in jobs] == [job.id for job in jobs]
        assert [remember.send().result(PATIENCE) for _ in range(3)] == [None] * 3


def test_a_stop_returns_the_jobs_that_do_not_finish_in_time(queue):
    finish = threading.Event()
    deaf = queue.task(name="deaf")(lambda: finish.wait(PATIENCE))

    with working(queue, shutdown_timeout=0):
        job = deaf.send()
        in_state(job, "running")
    finish.set()

    status = job.status()
    assert (status.ended, status.delivery_count, status.failures) == (False, 0, ())


def test_workers_and_waiting_results_go_on_after_an_outage(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    runs = []

    def refuse_some_more():
        count = len(proxy.requests)
        proxy.rule = lambda request: "refuse" if len(proxy.requests) < count + 6 else None

    @queue.task
    def cause_outage():
        runs.append(1)
        refuse_some_more()
        return "kept"

    job = cause_outage.send()
    refuse_some_more()
    with working(queue):
        assert job.result(PATIENCE) == "kept"

    assert runs == [1]


def test_a_lost_reply_to_an_acknowledgement_does_not_repeat_the_job(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    runs = []
    job = queue.task(name="t")(lambda: runs.append(1) or "kept").send()
    verdicts = ["lose the reply"]
    proxy.rule = lambda request: verdicts.pop() if verdicts and b'"outcomes"' in request.body else None

    with working(queue):
        assert job.result(PATIENCE) == "kept"
        eventually(lambda: sum(b'"outcomes"' in request.body for request in proxy.requests) == 2)

    assert runs == [1]


def test_a_result_that_a_proxy_refuses_is_the_only_loss(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    echo = queue.task(name="echo")(lambda text: text)
    jobs = [echo.send("refused" if n == 20 else "kept") for n in range(30)]
    proxy.rule = lambda request: 413 if b'"result":"refused"' in request.body else None

    with working(queue, concurrency=1):
        assert "The result was refused" in in_state(jobs.pop(20), "done").result_error
        assert {job.result(PATIENCE) for job in jobs} == {"kept"}


def test_a_worker_that_is_refused_at_its_start_fails(api, own_clients):
    api.create_queue("jobs")
    client = keptlog.Client(username=api.create_user("sender", "send_messages"), password="a-long-password")

    with pytest.raises(keptlog.RequestFailed, match="poll_messages"):
        keptlog.Queue("jobs", client=client).work(stop=threading.Event())


def test_several_queues_serve_as_priorities(proxy):
    urgent, bulk = (keptlog.Queue(name, client=keptlog.Client(proxy.url)) for name in ("urgent", "bulk"))
    runs = []
    for queue in (bulk, urgent):
        queue.task(name="t")(lambda name: runs.append(name))
        for _ in range(3):
            queue.send("t", {"name": queue.name})

    with working(urgent, bulk, concurrency=1):
        eventually(lambda: len({path for path in proxy.paths("wait_only=true")}) == 2)
        assert runs == ["urgent"] * 3 + ["bulk"] * 3
        bulk.send("t", {"name": "late"}).result(PATIENCE)

    assert all(
        "wait_only=true" in path for path in proxy.paths("/consumer-groups/") if "/jobs" not in path and "wait=" in path
    )


def test_each_queue_can_have_threads_of_its_own(keptlog_server):
    urgent, bulk = keptlog.Queue("urgent"), keptlog.Queue("bulk")
    finish, running = threading.Event(), []
    for queue in (urgent, bulk):
        task = queue.task(name="t")(lambda name: running.append(name) or finish.wait(PATIENCE))
        jobs = [task.send(queue.name) for _ in range(4)]

    with pytest.raises(ValueError, match="queues: urgent, bulk"):
        keptlog.work([urgent, bulk], concurrency={"urgent": 1}, stop=threading.Event())
    with working(urgent, bulk, concurrency={"urgent": 1, "bulk": 3}):
        eventually(lambda: len(running) == 4)
        assert sorted(running) == ["bulk", "bulk", "bulk", "urgent"]
        finish.set()
        jobs[-1].result(PATIENCE)


@pytest.mark.parametrize("options", [{}, {"max_deliveries": 1}, {"max_in_flight_per_key": 100}])
def test_one_request_fills_all_threads_and_their_failures_share_requests(proxy, caplog, options):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url), backoff="1h", **options)
    barrier = threading.Barrier(20)

    @queue.task
    def fail(n: int):
        barrier.wait(PATIENCE)
        raise KeyError(n)

    def hold_outcomes_until_all_have_failed(request):
        if b'"outcomes"' in request.body:
            eventually(have_failed)

    def have_failed():
        return sum(record.exc_info is not None for record in caplog.records) == 20

    jobs = [fail.with_options(key="k").send(n) for n in range(20)]
    proxy.rule = hold_outcomes_until_all_have_failed
    with working(queue, concurrency=20):
        eventually(have_failed)

    assert [job.status().reason for job in jobs] == [f"KeyError: {n}" for n in range(20)]
    assert "slots=20&" in proxy.paths("/work")[0]
    assert sum(b'"outcomes"' in request.body for request in proxy.requests) < 10


def test_the_jobs_of_a_lost_reply_go_back_at_once_and_without_counting(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url), max_deliveries=1, lease="1h")
    job = queue.task(name="t")(lambda: keptlog.current_job().delivery_count).send()
    verdicts = ["lose the reply"]
    proxy.rule = lambda request: verdicts.pop() if verdicts and "slots=" in request.path else None

    with working(queue):
        assert job.result(PATIENCE) == 1


def test_a_reply_that_is_lost_during_another_request_is_not_forgotten(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url), max_deliveries=1, lease="1h")
    job = queue.send("t", {})
    requests = Requests(queue._for_worker(), "test")
    has_arrived, may_go_on = threading.Event(), threading.Event()

    def rule(request):
        if "slots=" in request.path:
            return "lose the reply"
        has_arrived.set()
        assert may_go_on.wait(PATIENCE)
        return None

    proxy.rule = rule
    with ThreadPoolExecutor() as threads:
        other = threads.submit(requests.work, [])
        assert has_arrived.wait(PATIENCE)
        with pytest.raises(keptlog.RequestFailed):
            requests.work([], slots=1)
        may_go_on.set()
        other.result()
    assert job.status().state == "running"

    requests.work([])

    assert job.status().state == "ready"


def test_a_queue_can_limit_each_key(api):
    queue = keptlog.Queue("jobs", max_in_flight_per_key=2, rate_limit_per_key="10/1s")

    queue.send("t", {}, key="acme")

    assert api.options("jobs")["max_in_flight_per_key"] == "2"
    assert api.options("jobs")["rate_limit_per_key"].startswith("10/")


def test_the_start_sets_what_differs_and_keeps_pauses(api, proxy, caplog):
    caplog.set_level(logging.INFO)
    api.create_queue("jobs", lease="1m", rate_limit="10/s", paused=True)
    # A limit from a definitions file is meant to stay, so only one that somebody has set by hand gets a warning.
    api.call("PUT", "topics/jobs/consumer-groups/jobs", {"options": {"max_in_flight": "5"}})
    for name, paused in (("nightly", True), ("by-hand", False)):
        settings = {"cron": "@yearly", "task": "t", "payload": "{}", "paused": paused}
        api.call("PUT", f"topics/jobs/schedules/{name}", settings)
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url), lease=60, rate_limit="10/1s", max_deliveries=4)
    task = queue.task(name="t")(lambda n=0: None)
    task.schedule("nightly", cron="0 3 * * *", zone="Europe/Berlin", arguments={"n": 1})
    task.schedule("hourly", every="1h", key="k")

    def start():
        proxy.requests.clear()
        with working(queue):
            eventually(lambda: proxy.paths("/work"))
        return {one.path.rpartition("/")[2] for one in proxy.requests if one.body}

    assert start() == start() == {"declare"}
    warnings = [record.getMessage() for record in caplog.records if record.levelname == "WARNING"]
    assert warnings.count("The queue jobs has changed max_deliveries from 0 to 4, as the code says.") == 1
    assert "The queue jobs has limits that the code does not name: max_in_flight=5" in warnings
    assert {"paused": "true", "max_in_flight": "5"}.items() <= api.options("jobs").items()
    schedules = {one["name"]: one for one in api.call("GET", "topics/jobs/schedules")}
    expected = {"cron": "0 3 * * *", "zone": "Europe/Berlin", "payload": '{"n":1}', "task": "t", "paused": True}
    assert expected.items() <= schedules["nightly"].items()
    assert schedules["by-hand"]["paused"] is False
    assert "by-hand" not in caplog.text


def test_a_renamed_schedule_is_paused_and_an_old_worker_does_not_undo_that(api, proxy, caplog):
    def paused_after_start(**tasks_by_schedule):
        queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
        tasks = {name: queue.task(name=name)(lambda: None) for name in ("report", "sweep")}
        for name, task in tasks_by_schedule.items():
            tasks[task].schedule(name, cron="@yearly")
        proxy.requests.clear()
        with working(queue):
            eventually(lambda: proxy.paths("/work"))
        return [one["name"] for one in api.call("GET", "topics/jobs/schedules") if one["paused"]]

    assert paused_after_start(nightly="report", early="sweep", late="sweep") == []
    assert paused_after_start(daily="report") == ["nightly"]
    assert caplog.text.count("does not declare: early, late.") == 1
    assert paused_after_start(nightly="report") == ["nightly"]


def test_a_schedule_runs_its_task(queue):
    times = []
    queue.task(name="t")(lambda: times.append(keptlog.current_job().scheduled_for)).schedule("often", every=1)

    with working(queue):
        eventually(lambda: times)

    assert times[0].microsecond == 0
    assert times[0] <= datetime.now(UTC)


def test_a_user_who_may_change_nothing_gets_warnings_and_works(api, own_clients, caplog):
    api.create_queue("jobs", max_deliveries=2)
    for name in ("nightly", "yearly"):
        api.call("PUT", f"topics/jobs/schedules/{name}", {"cron": "@yearly", "task": "t", "payload": "{}"})
    client = keptlog.Client(username=api.create_user("worker", "poll_messages"), password="a-long-password")
    queue = keptlog.Queue("jobs", client=client, max_deliveries=5, rate_limit="none")
    task = queue.task(name="t")(lambda: "done")
    task.schedule("nightly", cron="@daily")
    task.schedule("yearly", cron="@yearly")

    with working(queue):
        assert queue.job(keptlog.Queue("jobs", client=keptlog.Client()).send("t").id).result(PATIENCE) == "done"

    assert "max_deliveries from 2 to 5" in caplog.text
    assert "'nightly' of the queue jobs does not run as the code says" in caplog.text
    assert "'yearly'" not in caplog.text


def test_a_worker_does_not_start_without_a_limit_or_schedule_that_it_may_not_set(api, own_clients):
    api.create_queue("jobs")
    client = keptlog.Client(username=api.create_user("worker", "poll_messages"), password="a-long-password")
    limited, scheduled = keptlog.Queue("jobs", client=client, rate_limit="5/s"), keptlog.Queue("jobs", client=client)
    limited.task(name="t")(lambda: None)
    scheduled.task(name="t")(lambda: None).schedule("nightly", cron="@daily")

    for queue, lacking in ((limited, "the limit rate_limit"), (scheduled, "the schedule 'nightly'")):
        stop = threading.Event()
        deadline = threading.Timer(PATIENCE, stop.set)
        deadline.start()
        try:
            with pytest.raises(keptlog.RequestFailed, match=f"lacks {lacking}"):
                keptlog.work([queue], stop=stop)
        finally:
            deadline.cancel()


def test_drain_runs_the_jobs_that_jobs_send_in_the_tests_thread(keptlog_server, queue):
    other = keptlog.Queue("other", stream="elsewhere", client=keptlog.Client("http://127.0.0.1:1"))
    threads = []
    second = queue.task(name="second")(lambda: threads.append(threading.current_thread()))
    other.task(name="first")(lambda: second.send().id).send()

    keptlog_server.drain(queue, other)

    assert threads == [threading.current_thread()]


def test_drain_can_run_retries_without_their_pauses(keptlog_server):
    queue = keptlog.Queue("jobs", backoff="1h", max_deliveries=3)
    fail = queue.task(name="fail")(lambda: 1 / 0)
    job, later = fail.send(), fail.with_options(delay="1h").send()

    keptlog_server.drain(queue, retries=True)

    assert (job.status().state, job.status().delivery_count, later.status().state) == ("dead", 3, "scheduled")


def test_drain_gives_up_on_a_job_that_never_ends(keptlog_server, queue):
    queue.send("unknown")

    with pytest.raises(keptlog.KeptlogError, match="does not know the task 'unknown'"):
        keptlog_server.drain(queue, retries=True)
