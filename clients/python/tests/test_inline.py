# SPDX-License-Identifier: Apache-2.0
"""Jobs that run in their sender. None of these tests has a server."""

import asyncio
import contextvars
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, timedelta

import pytest
import sqlalchemy

import keptlog
import keptlog.sqlalchemy


@pytest.fixture
def docs():
    with keptlog.inline():
        yield keptlog.Queue("docs")


@pytest.fixture
def ocr(docs):
    @docs.task
    def ocr(page: int) -> str:
        return f"page {page}"

    return ocr


def test_a_send_runs_its_handler_with_its_hooks_and_through_json(docs):
    calls, original = [], [date(2027, 1, 9)]
    docs.before_send(lambda job: job.headers.update(id=job.id))

    @docs.around
    def note(job):
        calls.append((job.headers, job.key, job.delivery_count, job.last_delivery, threading.current_thread()))
        yield
        calls.append(job.result)

    @docs.task
    def extend(days: list[date], plain) -> list[date]:
        assert plain == [1, 2]
        keptlog.current_job().progress(1)
        days.append(days[0] + timedelta(1))
        return days

    job = extend.with_options(key="k", max_deliveries=5).send(original, (1, 2))

    days = [date(2027, 1, 9), date(2027, 1, 10)]
    assert calls == [({"id": job.id}, "k", 1, True, threading.current_thread()), days]
    assert (job.result(), extend.job(job.id).result(), len(original)) == (days, days, 1)
    assert (job.status().state, job.status().result) == ("done", ["2027-01-09", "2027-01-10"])
    with pytest.raises(RuntimeError):
        keptlog.current_job()


@pytest.mark.parametrize("error", [KeyError("page"), keptlog.Snooze(1), keptlog.Reject("no"), SystemExit(1)])
def test_a_send_raises_what_its_handler_raises_after_one_try(docs, error):
    ids = []

    @docs.task(on_dead=lambda: ids.append("on_dead"))
    def fail():
        ids.append(keptlog.current_job().id)
        raise error

    for send in (fail.send, lambda: asyncio.run(fail.send_async())):
        with pytest.raises(type(error)) as raised:
            send()
        assert raised.value is error
    assert [docs.job(id).status().state for id in ids] == ["dead", "dead"]


def test_a_handlers_stop_iteration_does_not_pass_for_a_result(docs):
    with pytest.raises(RuntimeError, match="StopIteration"):
        docs.task(name="first")(lambda: next(iter(()))).send()


def test_plain_and_async_handlers_run_for_plain_and_async_senders(docs, ocr):
    leaked, loops = contextvars.ContextVar("leaked", default=False), []

    @docs.task
    async def fetch() -> str:
        leaked.set(True)
        loops.append(asyncio.get_running_loop())
        return keptlog.current_job().task + " " + await (await ocr.send_async(2)).result_async()

    async def send():
        jobs = [await fetch.send_async(), fetch.send(), await ocr.send_async(1), ocr.send(1)]
        assert loops[0] is asyncio.get_running_loop() and not leaked.get()
        return [job.result() for job in jobs]

    assert asyncio.run(send()) == ["fetch page 2", "fetch page 2", "page 1", "page 1"]
    assert (fetch.send().result(), leaked.get()) == ("fetch page 2", False)
    with ThreadPoolExecutor(1) as threads:
        assert threads.submit(ocr.send, 3).result().result() == "page 3"


def test_a_job_for_later_stays_scheduled_and_names_are_ignored(ocr):
    later = ocr.with_options(delay="1h", unique="doc").send(1)
    assert later.status().state == "scheduled"
    with pytest.raises(TimeoutError, match="scheduled"):
        later.result()
    assert later.cancel().state == "skipped"
    for options in ({"unique": "doc"}, {"unique": "doc"}, {"delay": 0}, {"at": datetime.now(UTC) - timedelta(1)}):
        assert ocr.with_options(**options).send(2).result() == "page 2"
    with pytest.raises(keptlog.JobNotFound):
        ocr.named("doc").status()


def test_a_batch_runs_in_its_order(docs, ocr):
    @docs.task
    def join() -> str:
        return ", ".join(keptlog.current_job().batch.results())

    sent = docs.send_many([ocr.prepare(1), ocr.prepare(2)], last=join.prepare())
    assert (sent.results(), sent.last.result()) == (["page 1", "page 2"], "page 1, page 2")
    assert docs.send_many([], last=join.prepare()).last.result() == ""
    waiting = docs.send_many([ocr.with_options(delay="1h").prepare(1)], last=join.prepare())
    assert waiting.last.status().state == "held"


def test_a_result_that_cannot_be_stored_leaves_the_job_done(docs):
    job = docs.task(name="odd")(lambda: object()).send()
    assert job.status().state == "done"
    with pytest.raises(keptlog.ResultGone):
        job.result()


def test_a_send_by_name_finds_the_task_that_a_worker_would(docs, ocr):
    for queue in (docs, keptlog.Queue("docs"), keptlog.Queue("urgent")):
        assert queue.send("ocr", {"page": 1}).result() == "page 1"
    with pytest.raises(TypeError, match="dpi"):
        docs.send("ocr", {"page": 1, "dpi": 300})
    with pytest.raises(LookupError, match="'missing'"):
        docs.send("missing")


def test_other_calls_do_nothing_or_say_that_they_need_a_server(docs, ocr):
    docs.pause(duration="30s")
    docs.pause()
    ocr.set_schedule("nightly", every="1d", arguments={"page": 1})
    assert (ocr.send(1).result(), ocr.cancel_waiting("doc"), ocr.delete_schedule("nightly")) == ("page 1", 0, False)
    for call in (docs.counts, docs.workers, lambda: list(docs.jobs()), lambda: docs.work(stop=threading.Event())):
        with pytest.raises(keptlog.KeptlogError, match="needs a server"):
            call()


def test_a_handle_outlasts_the_block_and_the_queue_does_not_stay_inline():
    queue = keptlog.Queue("docs")
    double = queue.task(name="double")(lambda n: 2 * n)
    with keptlog.inline():
        job, sent = double.send(1), queue.send_many([double.prepare(2)])
    assert (job.result(), sent.results(), queue._remote().is_inline) == (2, [4], False)


def test_the_url_inline_also_works_in_a_transaction_that_never_commits(monkeypatch):
    monkeypatch.setenv("KEPTLOG_CLIENT_URL", "inline")
    engine = sqlalchemy.create_engine("sqlite://")
    outbox = keptlog.sqlalchemy.Outbox(engine)
    double = keptlog.Queue("docs", client=keptlog.Client(), outbox=outbox).task(name="double")(lambda n: 2 * n)
    with engine.connect() as connection:
        assert double.with_options(transaction=connection).send(1).result() == 2
    outbox.close()
    engine.dispose()


def test_the_process_forgets_its_oldest_jobs(ocr, monkeypatch):
    monkeypatch.setattr("keptlog._inline._REMEMBERED_JOBS_MAX", 2)
    first, second, _ = (ocr.send(page) for page in range(3))
    assert second.result() == "page 1"
    with pytest.raises(keptlog.JobNotFound):
        first.status()
