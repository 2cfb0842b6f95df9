"""The options of a send: another queue, headers, an expiry and a name."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import date

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog


def test_a_task_can_go_to_another_queue_with_headers(keptlog_server, queue):
    urgent = keptlog.Queue("urgent")

    @queue.task
    def day_of_tenant() -> date:
        return date.fromisoformat(keptlog.current_job().headers["Größe"])

    moved = day_of_tenant.with_options(queue=urgent).with_options(headers={"Größe": "2026-01-02"})
    job, (other,) = moved.send(), urgent.send_many([moved.prepare()]).jobs

    assert (queue.counts().ready, urgent.counts().ready) == (0, 2)
    keptlog_server.drain(urgent)
    assert job.result(0) == other.result(0) == moved.job(job.id).result(0) == date(2026, 1, 2)


def test_a_task_cannot_go_where_it_would_not_run(own_clients, queue):
    task, rival = queue.task(name="t")(lambda: None), keptlog.Queue("rival")
    rival.task(name="t")(lambda: None)

    for other, problem in ((rival, "another task named"), (keptlog.Queue("far", stream="far"), "another stream")):
        with pytest.raises(ValueError, match=problem):
            task.with_options(queue=other).send()


def test_a_job_that_has_not_begun_in_time_is_skipped(keptlog_server, queue):
    task = queue.task(name="t")(lambda: "ran")
    late, in_time = task.with_options(expires="1ms").send(), task.with_options(expires="1h").send()
    # The server's clock has passed the expiry once a later job has a later time.
    eventually(lambda: (task.send().status().sent_at - late.status().sent_at).total_seconds() > 0.002)
    keptlog_server.drain(queue)

    with pytest.raises(keptlog.JobFailed, match="expired before it began") as failure:
        late.result(0)
    assert (failure.value.state, failure.value.skip_reason, late.status().skip_reason) == ("skipped", *["expired"] * 2)
    assert in_time.result(0) == "ran"


@pytest.mark.parametrize(("option", "survivor"), [("unique", 0), ("replace", 2)])
def test_one_job_of_a_name_stays(keptlog_server, queue, option, survivor):
    ran = []
    named = queue.task(name="t")(lambda n: ran.append(n) or f"run {n}").with_options(**{option: "doc-7"})
    jobs = [named.send(0), *queue.send_many([named.prepare(1), named.prepare(2)]).jobs]
    keptlog_server.drain(queue)

    assert ran == [survivor]
    found = [queue.job(job.id) for job in jobs]
    assert [job.result(0) for job in (*jobs, *found)] == [f"run {survivor}"] * 6
    for job in (jobs[1], found[1]):
        status = job.status()
        assert (status.state, status.skip_reason, status.gave_way_to) == ("skipped", "gave_way", jobs[survivor].id)
    named.send(3)
    keptlog_server.drain(queue)
    assert ran == [survivor, 3]


def test_a_job_whose_survivor_is_forgotten_has_not_failed(keptlog_server, queue):
    named = queue.task(name="t")(lambda: "ran").with_options(replace="doc-7")
    first = named.send()
    for _ in range(2):
        queue.send_many([named.prepare() for _ in range(5_001)])
    keptlog_server.drain(queue)

    with pytest.raises(keptlog.ResultGone, match="no longer knows"):
        first.result(0)
    assert first.status().result_gone


def test_a_waiting_result_follows_its_job_through_replacements_but_statuses_do_not(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    price = queue.task(name="price")(lambda n: n).with_options(replace="price")
    first = queue.send_many([price.with_options(delay="1h").prepare(10)])

    with working(queue), ThreadPoolExecutor() as threads:
        results = threads.submit(first.results, PATIENCE)
        eventually(lambda: proxy.paths("/lookup"))
        price.with_options(delay="1h").send(11)
        began = time.monotonic()
        assert first.statuses(PATIENCE)[0].skip_reason == "gave_way"
        assert time.monotonic() - began < PATIENCE / 2
        price.send(12)
        assert results.result() == [12]


def test_a_name_shows_its_running_job_else_its_waiting_one_else_its_last(queue):
    finish = threading.Event()

    @queue.task
    def index(day: date) -> date:
        finish.wait(PATIENCE)
        return day

    name, sender = index.named("doc 7&ü"), index.with_options(unique="doc 7&ü")
    with pytest.raises(keptlog.JobNotFound, match="doc 7&ü"):
        name.status()
    first = sender.send(date(2026, 1, 1))
    assert (name.status().id, name.status().state, name.status().key) == (first.id, "ready", None)

    with working(queue):
        in_state(first, "running")
        second = sender.send(date(2026, 1, 2))
        assert asyncio.run(queue.named("index", "doc 7&ü").status_async()).id == first.id
        finish.set()
        first.result(PATIENCE)
        assert name.result(PATIENCE) == date(2026, 1, 2)
    assert (name.status().id, name.status().state) == (second.id, "done")


def test_a_name_belongs_to_its_key(queue):
    task = queue.task(name="t")(lambda: None).with_options(unique="report", delay="1h")
    acme, globex = (task.with_options(key=key).send() for key in ("acme", "globex"))

    assert task.named("report", key="acme").cancel().id == acme.id
    assert task.with_options(key="globex").named("report").status().id == globex.id
    assert [job.status().state for job in (acme, globex)] == ["skipped", "scheduled"]
    with pytest.raises(keptlog.JobNotFound):
        task.named("report").status()


@pytest.mark.parametrize("option", ["unique", "replace"])
@pytest.mark.parametrize("value", [True, False, "true", "false"])
def test_a_truth_value_is_no_name(queue, option, value):
    with pytest.raises((TypeError, keptlog.RequestFailed), match="name"):
        queue.send("t", **{option: value})


def test_cancelling_a_name_ends_only_the_waiting_jobs_of_its_task(queue):
    task, other = (queue.task(name=name)(lambda: None) for name in ("t", "other"))
    sends = ((task, "doc-7"), (task, "doc-8"), (other, "doc-7"))
    jobs = [one.with_options(replace=name, delay="1h").send() for one, name in sends]

    assert (task.cancel_waiting("doc-7"), asyncio.run(task.cancel_waiting_async("doc-7"))) == (1, 0)
    assert [(status.state, status.skip_reason) for status in map(keptlog.Job.status, jobs)] == [
        ("skipped", None),
        ("scheduled", None),
        ("scheduled", None),
    ]
