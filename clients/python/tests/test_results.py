# SPDX-License-Identifier: Apache-2.0
"""What a sender learns of its job."""

import asyncio
import threading
import uuid
from datetime import UTC, datetime

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog


def test_the_id_is_the_same_for_everybody(keptlog_server, queue):
    @queue.task
    def describe():
        job = keptlog.current_job()
        return [job.id, job.key, job.delivery_count, job.scheduled_for, job.cancelled, job.last_delivery]

    job = describe.with_options(key="acme").send()
    keptlog_server.drain(queue)

    assert keptlog.Queue("jobs").job(uuid.UUID(job.id)).result() == [job.id, "acme", 1, None, False, False]
    status = queue.job(job.id.upper()).status()
    assert (status.state, status.ended, status.task) == ("done", True, "describe")
    with pytest.raises(RuntimeError, match="No job is running"):
        describe()


@pytest.mark.parametrize("value", [None, 0, False, "", [], 10**40, "a\nb"])
def test_any_json_is_a_result(keptlog_server, queue, value):
    job = queue.task(name="t")(lambda: value).send()
    keptlog_server.drain(queue)

    assert repr(job.result()) == repr(value)
    assert not job.status().result_gone


def test_a_number_may_have_more_digits_than_python_reads_by_default(keptlog_server, queue):
    number = 7**6_000
    job = queue.task(name="negate")(lambda number: -number).send(number)
    keptlog_server.drain(queue)

    are_equal = job.result(0) == -number, job.status().arguments == {"number": number}
    assert are_equal == (True, True)


def test_a_job_that_is_not_done_is_never_pending(keptlog_server, api, queue):
    @queue.task
    def refuse():
        raise keptlog.Reject("not a photo")

    dead, cancelled, waiting = refuse.send(), refuse.send(), refuse.with_options(delay="1h").send()
    assert cancelled.cancel().state == "skipped"
    keptlog_server.drain(queue)

    with pytest.raises(keptlog.JobFailed) as failure:
        dead.result()
    assert (failure.value.state, failure.value.reason) == ("dead", "not a photo")
    with pytest.raises(keptlog.JobFailed, match="skipped"):
        asyncio.run(cancelled.result_async())
    with pytest.raises(TimeoutError):
        waiting.result(timeout=0.05)
    api.call("DELETE", "topics/jobs/purge")
    assert refuse.send().id != dead.id
    with pytest.raises(keptlog.JobNotFound):
        dead.result(0.05)


def test_an_unknown_id_takes_one_request(proxy):
    queue, other = (keptlog.Queue(name, client=keptlog.Client(proxy.url)) for name in ("jobs", "other"))

    for id in (uuid.uuid4(), uuid.UUID(int=0), "../no id", other.send("t").id):
        with pytest.raises(keptlog.JobNotFound):
            queue.job(id).result()
    assert len(proxy.paths("/jobs/lookup")) == 3


def test_a_job_that_ended_before_the_time_of_a_reset_keeps_its_result(keptlog_server, api, queue):
    job = queue.task(name="t")(lambda: 1).send()
    keptlog_server.drain(queue)
    api.call("POST", "topics/jobs/consumer-groups/jobs/reset", {"to": datetime.now(UTC).isoformat()})

    assert job.result() == 1


def test_a_result_that_has_expired_is_gone(keptlog_server):
    queue = keptlog.Queue("jobs", result_expiry="1s")
    job = queue.task(name="t")(lambda: 1).send()
    keptlog_server.drain(queue)
    eventually(lambda: job.status().result is None)

    assert (job.status().result_gone, job.status().result_error) == (True, None)
    with pytest.raises(keptlog.ResultGone):
        job.result()


def test_progress_travels_with_the_extensions(proxy, caplog):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url), lease="1s")
    seen = threading.Event()

    @queue.task
    def count():
        for n in range(1, 1001):
            keptlog.current_job().progress({"n": n})
        keptlog.current_job().progress("x" * 2000)
        seen.wait(PATIENCE)

    with working(queue):
        job = count.send()
        eventually(lambda: job.status().progress == {"n": 1000})
        seen.set()
        in_state(job, "done")

    assert all(b'"extend"' in one.body for one in proxy.requests if b"progress" in one.body)
    assert sum(b'"extend"' in one.body for one in proxy.requests) < 200
    assert "the limit is 1,024" in caplog.text


def test_a_cancelled_job_tells_only_its_handler_and_is_skipped(queue):
    told, finish = [], threading.Event()

    @queue.task
    def plain():
        eventually(lambda: keptlog.current_job().cancelled)
        told.append("plain")
        return "ignored"

    @queue.task
    async def awaiting():
        try:
            await asyncio.sleep(PATIENCE)
        except asyncio.CancelledError:
            told.append("awaiting")
            raise

    @queue.task
    def neighbour():
        finish.wait(PATIENCE)
        return keptlog.current_job().cancelled

    with working(queue, concurrency=3):
        *jobs, other = plain.send(), awaiting.send(), neighbour.send()
        for job in jobs:
            in_state(job, "running")
            assert job.cancel().cancelled
        for job in jobs:
            assert in_state(job, "skipped").failures == ()
        finish.set()
        assert other.result(PATIENCE) is False

    assert sorted(told) == ["awaiting", "plain"]


def test_a_job_that_finishes_before_its_worker_hears_of_the_cancel_is_done(keptlog_server, queue):
    @queue.task
    def cancel_self():
        return queue.job(keptlog.current_job().id).cancel().cancelled

    job = cancel_self.send()
    keptlog_server.drain(queue)

    assert job.result() is True
