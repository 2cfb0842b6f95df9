"""Many jobs at once: sending them, waiting for them, and batches with a last job."""

import asyncio
import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, timedelta

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog


@pytest.fixture
def proxied(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, retry_timeout=5), max_deliveries=1)
    queue.counts()
    proxy.requests.clear()
    return queue


def test_each_job_has_its_own_task_and_options(keptlog_server, queue):
    @queue.task
    def day(n: int) -> date:
        return date(2026, 1, n)

    describe = queue.task(name="describe")(lambda **sent: [sent, (job := keptlog.current_job()).key, job.headers])
    at = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)
    later = queue.send_many([day.with_options(at=at).prepare(1), queue.prepare("day", {"n": 1}, delay="1h")])
    sent = queue.send_many(
        job for job in (day.prepare(2), describe.with_options(key="ä", headers={"Tenant": "ö\n"}).prepare(n=10**30))
    )
    assert [status.state for status in sent.statuses()] == ["ready", "ready"]
    keptlog_server.drain(queue)

    assert sent.results() == [date(2026, 1, 2), [{"n": 10**30}, "ä", {"Tenant": "ö\n"}]]
    assert queue.job(sent.jobs[0].id).result() == date(2026, 1, 2)
    assert sent.last is None
    assert [status.state for status in later.statuses(timeout=0.01)] == ["scheduled", "scheduled"]
    assert later.statuses()[0].due_at == at
    with pytest.raises(TimeoutError, match="and 1 more"):
        later.results(timeout=0.01)
    assert queue.send_many([]).results() == []


def test_any_number_is_split_and_each_is_stored_once_despite_lost_replies(proxy, proxied):
    losses = iter([None, "lose the reply"])
    proxy.rule = lambda request: next(losses, None)
    arguments = [{"n": n} for n in range(5_001)] + [{"n": "x" * 600_000}] * 2

    sent = proxied.send_many(proxied.prepare("t", one) for one in arguments)

    assert len(proxy.requests) == 4
    assert [job.offset for job in sent.jobs] == list(range(len(arguments)))
    assert [status.arguments for status in sent.statuses()] == arguments
    assert len(proxy.paths("/lookup")) == 2
    assert proxied.counts().ready == len(arguments)


@pytest.mark.parametrize(("verdict", "kind"), [(403, keptlog.RequestFailed), ("refuse", keptlog.SendUnconfirmed)])
def test_an_error_says_which_jobs_were_stored(proxy, verdict, kind):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, retry_timeout=0))
    queue.counts()
    proxy.rule = lambda request: verdict if b'"n":1' in request.body else None

    with pytest.raises(kind, match="1 of 3 jobs are confirmed") as failure:
        queue.send_many(queue.prepare("t", {"n": n, "text": "x" * 600_000}) for n in range(3))

    first, *others = failure.value.stored
    assert (first.status().arguments["n"], others, queue.counts().ready) == (0, [None, None], 1)


def test_a_job_that_does_not_fit_fails_before_anything_is_sent(proxy, proxied):
    @proxied.task
    def count(n: int): ...

    other = keptlog.Queue("other", client=proxied._client)
    for unfit, problem in [
        (lambda: count.prepare("one"), "valid integer"),
        (lambda: count.with_options(unique="").prepare(1), "1 to 255 bytes"),
        (lambda: count.with_options(unique=True).prepare(1), "needs a name"),
        (lambda: count.with_options(unique="a", replace="b").prepare(1), "not both"),
        (lambda: count.with_options(expires=0).prepare(1), "between 1 ms"),
        (lambda: count.with_options(headers={"Keptlog-Task": "other"}).prepare(1), "cannot name a header"),
        (lambda: count.with_options(headers={"n": 1}).prepare(1), "must be texts"),
        (lambda: count.with_options(queue="other").prepare(1), "takes a keptlog.Queue"),
        (lambda: other.prepare("t"), "for the queue other"),
        (lambda: count, "that `prepare` returns"),
    ]:
        with pytest.raises((TypeError, ValueError), match=problem):
            proxied.send_many(prepare() for prepare in (lambda: count.prepare(1), unfit))
    with pytest.raises(ValueError, match="none of them its own"):
        proxied.send_many([count.with_options(idempotency_key="k").prepare(1)], last=count.prepare(2))
    assert proxy.requests == []


def test_jobs_with_their_own_idempotency_keys_repeat_single_sends_and_keep_their_order(proxy, proxied):
    def options(n):
        return {"idempotency_key": f"row-{n}", "key": f"customer-{n % 50}", "headers": {"n": "1"} if n % 2 else None}

    earlier = [proxied.send("t", {"n": n}, **options(n)) for n in range(3)]

    sent = proxied.send_many(proxied.prepare("t", {"n": n}, **options(n)) for n in range(100))

    assert [job.id for job in sent.jobs[:3]] == [job.id for job in earlier]
    assert all(sent.jobs[n].offset < sent.jobs[n + 50].offset for n in range(50))
    assert (len(proxy.paths("/calls")), proxied.counts().ready) == (2, 100)
    earlier[1].cancel()
    with pytest.raises(keptlog.JobFailed, match="was cancelled") as failure:
        proxied.send_many(proxied.prepare("t", {"n": n}, **options(n)) for n in range(3))
    assert [job and job.id for job in failure.value.stored] == [earlier[0].id, None, earlier[2].id]


def test_results_wait_with_few_requests_and_raise_a_failure_unlike_statuses(proxy, proxied, keptlog_server):
    direct = keptlog.Queue("jobs", client=keptlog.Client(keptlog_server.url))
    direct.task(name="invert")(lambda n: 1 / n)
    good, bad = (proxied.send_many(proxied.prepare("invert", {"n": n}) for n in ns) for ns in (range(1, 501), (1, 0)))

    with ThreadPoolExecutor() as threads:
        results = threads.submit(good.results, PATIENCE)
        eventually(lambda: proxy.paths("/lookup"))
        with working(direct):
            assert results.result() == [1 / n for n in range(1, 501)]
            assert len(proxy.paths("/lookup")) < 10
            assert [status.state for status in asyncio.run(bad.statuses_async(PATIENCE))] == ["done", "dead"]

    with pytest.raises(keptlog.JobFailed, match="ZeroDivisionError") as failure:
        asyncio.run(bad.results_async())
    assert failure.value.id == bad.jobs[1].id


def test_concurrent_statuses_and_cancellations_share_requests(proxy, proxied):
    ids = [job.id for job in proxied.send_many([proxied.prepare("t")] * 300).jobs]
    proxy.requests.clear()

    async def main():
        statuses = await asyncio.gather(*(proxied.job(id).status_async() for id in ids))
        unknown = proxied.job("01940000-0000-4000-8000-000000000000")
        calls = [job.cancel_async() for job in (unknown, *map(proxied.job, ids))]
        return statuses, await asyncio.gather(*calls, return_exceptions=True)

    statuses, (missing, *cancelled) = asyncio.run(main())

    assert [(status.id, status.state) for status in statuses] == [(id, "ready") for id in ids]
    assert [(status.id, status.state) for status in cancelled] == [(id, "skipped") for id in ids]
    assert isinstance(missing, keptlog.JobNotFound)
    assert proxied.job(ids[0]).status().state == "skipped"
    assert [path.rpartition("/")[2] for path in proxy.paths()] == ["lookup", "cancel", "lookup"]


def test_waiting_threads_and_coroutines_share_a_few_connections(proxy, proxied):
    jobs = proxied.send_many([proxied.prepare("t")] * 2_040).jobs
    threads_before = threading.active_count()
    most_threads = 0

    async def wait_for(jobs):
        return await asyncio.gather(*(job.result_async(PATIENCE) for job in jobs), return_exceptions=True)

    def all_have_waited():
        nonlocal most_threads
        most_threads = max(most_threads, threading.active_count())
        asked = [one for request in proxy.requests[1:] for one in json.loads(request.body)["jobs"]]
        return len({one["id"] for one in asked}) == len(jobs)

    with ThreadPoolExecutor(41) as threads:
        of_coroutines = threads.submit(asyncio.run, wait_for(jobs[40:]))
        of_threads = [threads.submit(job.result, PATIENCE) for job in jobs[:40]]
        eventually(all_have_waited)
        # A caller who joins them still leaves at its own time.
        began = time.monotonic()
        with pytest.raises(TimeoutError):
            jobs[0].result(0.05)
        assert time.monotonic() - began < 3
        assert proxied.skip(state="ready") == len(jobs)

    failures = [wait.exception() for wait in of_threads] + of_coroutines.result()
    assert [(failure.id, failure.state) for failure in failures] == [(job.id, "skipped") for job in jobs]
    assert len({request.port for request in proxy.requests}) <= 7
    assert most_threads < threads_before + 60


def test_a_wait_goes_on_through_an_outage_and_names_it_at_its_timeout(proxy, proxied, keptlog_server):
    sent = proxied.send_many([proxied.prepare("t")] * 2)
    proxy.rule = lambda request: 503
    with pytest.raises(TimeoutError, match="503"):
        sent.results(0.05)
    partition_is_away = b'{"jobs":[{"index":1,"error":{"status":503,"code":"unavailable","reason":"away"}}]}'
    replies = iter(["refuse", b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + partition_is_away])
    proxy.rule = lambda request: next(replies, None)
    direct = keptlog.Queue("jobs", client=keptlog.Client(keptlog_server.url))
    direct.task(name="t")(lambda: "kept")
    keptlog_server.drain(direct)

    assert sent.results(PATIENCE) == ["kept"] * 2


def test_a_send_that_its_caller_has_left_is_not_made_later(proxy, proxied):
    has_left = threading.Event()
    proxy.rule = lambda request: None if has_left.wait(PATIENCE) else 400

    async def main():
        held = []
        for _ in range(2):
            held.append(asyncio.ensure_future(proxied.send_async("held")))
            await asyncio.to_thread(eventually, lambda: len(proxy.requests) == len(held))
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(proxied.send_async("left"), 0.01)
        has_left.set()
        await asyncio.gather(*held)
        await proxied.send_async("third")

    asyncio.run(main())

    assert [job.task for job in proxied.jobs()] == ["held", "held", "third"]


def test_a_last_job_reads_its_batch_in_order(keptlog_server, queue):
    @queue.task
    def day(n: int) -> date:
        assert keptlog.current_job().batch is None
        return date(2026, 1, n)

    @queue.task
    async def last() -> list:
        batch = keptlog.current_job().batch
        days = [one.day for one in await batch.results_async()]
        return [batch.total, batch.failed, days, [status.id for status in batch.statuses()]]

    late, *days = day.with_options(delay="1h").prepare(3), day.prepare(1), day.prepare(2)
    sent = asyncio.run(queue.send_many_async([late, *days], last=last.prepare()))
    empty = queue.send_many([], last=last.prepare())
    keptlog_server.drain(queue)

    status = sent.last.status()
    assert (status.state, status.batch) == ("held", keptlog.BatchProgress(total=3, done=2, failed=0, open=1))
    with pytest.raises(TimeoutError, match="1 open jobs of 3"):
        sent.last.result(0)
    assert queue.retry(state="scheduled") == 1
    keptlog_server.drain(queue)
    assert sent.last.result(0) == [3, 0, [3, 1, 2], [job.id for job in sent.jobs]]
    assert empty.last.result(0) == [0, 0, [], []]


def test_a_last_job_can_run_after_failures_and_its_results_reject_it(queue):
    @queue.task
    def page(n: int):
        if n == 1:
            raise keptlog.Reject("torn")

    @queue.task(after_failures=True)
    def last(reads_results: bool):
        batch = keptlog.current_job().batch
        return batch.results() if reads_results else [batch.failed, [status.state for status in batch.statuses()]]

    careful, plain = (queue.send_many(map(page.prepare, range(3)), last=last.prepare(reads)) for reads in (False, True))
    careful.jobs[2].cancel()

    with working(queue):
        assert careful.last.result(PATIENCE) == [2, ["done", "dead", "skipped"]]
        status = in_state(plain.last, "dead")
    assert (status.delivery_count, status.reason) == (1, f"The job {plain.jobs[1].id} is dead: torn")


def test_a_last_job_whose_batch_has_failed_is_dead_without_running_until_a_retry_mends_it(keptlog_server, queue):
    steps = []

    @queue.task
    def charge():
        steps.append("charge")
        if len(steps) == 1:
            raise keptlog.Reject("declined")

    ship = queue.task(name="ship", on_dead=lambda: steps.append(keptlog.current_job().reason))
    sent = queue.send_many([charge.prepare()], last=ship(lambda: steps.append("ship")).prepare())
    keptlog_server.drain(queue)
    reason = "1 of the 1 jobs of its batch has failed."
    assert (sent.last.status().state, sent.last.status().reason, steps) == ("dead", reason, ["charge", reason])

    assert queue.retry(state="dead") == 2
    keptlog_server.drain(queue)
    assert (sent.last.status().state, steps[2:]) == ("done", ["charge", "ship"])


def test_cancelling_a_last_job_cancels_the_open_jobs_of_its_batch(keptlog_server, queue):
    page = queue.task(name="page")(lambda: None)
    sent = queue.send_many([page.prepare(), *[page.with_options(delay="1h").prepare()] * 2], last=page.prepare())
    keptlog_server.drain(queue)

    assert queue.job(sent.last.id).cancel().state == "skipped"
    assert [status.state for status in sent.statuses()] == ["done", "skipped", "skipped"]


def test_a_batch_is_stored_once_and_whole_or_not_at_all(queue):
    def send(*jobs):
        return queue.send_many(jobs, last=queue.prepare("last"), idempotency_key="order-7")

    with pytest.raises(keptlog.RequestFailed, match="400"):
        send(queue.prepare("t"), queue.prepare("t", unique="name"))
    assert list(queue.jobs()) == []
    first = send(queue.prepare("t"), queue.prepare("t", key="k"))
    first.jobs[0].cancel()
    again = send(queue.prepare("t"), queue.prepare("t", key="k"))

    assert [job.id for job in (*again.jobs, again.last)] == [job.id for job in (*first.jobs, first.last)]
    first.last.cancel()
    with pytest.raises(keptlog.JobFailed, match="was cancelled"):
        send(queue.prepare("t"), queue.prepare("t", key="k"))
    one, other = (queue.send_many([queue.prepare("t")], idempotency_key="order-8") for _ in range(2))
    assert one.jobs[0].id == other.jobs[0].id


def test_a_handler_cannot_wait_for_many_jobs_of_its_own_worker(keptlog_server, queue):
    @queue.task
    def fan_out():
        with pytest.raises(RuntimeError, match="last="):
            queue.send_many([queue.prepare("t", delay="1h")]).results()
        return "refused"

    job = fan_out.send()
    keptlog_server.drain(queue)

    assert job.result(0) == "refused"
