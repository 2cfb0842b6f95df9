# SPDX-License-Identifier: Apache-2.0
"""The hook at a send."""

import asyncio
from datetime import date

import pytest
import sqlalchemy

import keptlog
import keptlog.sqlalchemy


class Docs:
    """Its task returns the headers of its job, and its hook notes each job."""

    def __init__(self, **options):
        self.queue, self.seen = keptlog.Queue("docs", **options), []

        @self.queue.before_send
        def add_tenant(job):
            self.seen.append(job)
            if job.arguments.get("page") == "refused":
                raise PermissionError
            job.headers |= {"tenant": "acme", "id": str(job.id)}

        @self.queue.task
        def ocr(page, day: date | None = None):
            return keptlog.current_job().headers

        self.ocr = ocr


def test_the_hook_sees_the_real_id_and_its_headers_reach_the_handler(keptlog_server):
    docs, urgent = Docs(), keptlog.Queue("urgent")
    prepared = docs.ocr.prepare(4)
    assert not docs.seen

    jobs = [
        docs.ocr.with_options(headers={"Own": "ö"}, max_deliveries=2).send(1, date(2027, 1, 9)),
        asyncio.run(docs.ocr.with_options(queue=urgent).send_async(2)),
        docs.queue.send("ocr", {"page": 3}),
        *docs.queue.send_many([prepared, prepared]).jobs,
        *(batch := docs.queue.send_many([prepared], last=docs.ocr.prepare(5))).jobs,
        batch.last,
    ]
    keptlog_server.drain(docs.queue, urgent)

    assert [job.id for job in docs.seen] == [job.id for job in jobs]
    assert len({job.id for job in jobs}) == 7
    assert (docs.seen[0].task, docs.seen[0].arguments) == ("ocr", {"page": 1, "day": date(2027, 1, 9)})
    assert jobs[0].result(0) == {"Own": "ö", "tenant": "acme", "id": jobs[0].id}
    assert [job.result(0) for job in jobs[1:]] == [{"tenant": "acme", "id": job.id} for job in jobs[1:]]
    assert docs.queue.job(jobs[2].id).status().state == "done"


def test_a_job_with_an_idempotency_key_has_no_id_in_the_hook_so_that_it_can_be_repeated(keptlog_server):
    docs = Docs()
    once = docs.ocr.with_options(idempotency_key="k")
    assert once.send(1).id == once.send(1).id
    first, again = (docs.queue.send_many([docs.ocr.prepare(2)], idempotency_key="m") for _ in range(2))
    assert first.jobs[0].id == again.jobs[0].id
    assert [job.id for job in docs.seen] == [None] * 4


def test_a_hook_that_raises_or_sets_a_bad_header_stores_nothing(keptlog_server):
    docs = Docs()
    with pytest.raises(PermissionError):
        docs.queue.send_many([docs.ocr.prepare(1), docs.ocr.prepare("refused")])
    docs.queue.before_send(lambda job: job.headers.update({"keptlog-task": "other"}))
    with pytest.raises(ValueError, match="keptlog-"):
        docs.ocr.send(1)
    assert list(docs.queue.jobs()) == []

    async def never_awaited(job): ...

    with pytest.raises(TypeError, match="plain `def`"):
        docs.queue.before_send(never_awaited)


def test_in_a_transaction_the_jobs_keep_their_ids_and_share_rows(keptlog_server, tmp_path):
    engine = sqlalchemy.create_engine(f"sqlite:///{tmp_path}/docs")
    outbox = keptlog.sqlalchemy.Outbox(engine)
    outbox.create_table()
    docs = Docs(outbox=outbox)
    plain, named = docs.ocr.prepare(1), docs.ocr.with_options(unique="doc").prepare(2)
    keyed, large = docs.ocr.with_options(idempotency_key="k").prepare(3), docs.ocr.prepare("x" * 600_000)
    try:
        with engine.begin() as connection:
            mixed = [plain, plain, named, plain, keyed, large, large]
            jobs = docs.queue.send_many(mixed, transaction=connection).jobs
            batch = docs.queue.send_many([plain, plain], last=plain, transaction=connection)
            jobs += [*batch.jobs, batch.last]
            assert [job.id for job in jobs] == [job.id for job in docs.seen]
            assert jobs[1].status().arguments == {"page": 1}
            assert connection.exec_driver_sql("SELECT count(*) FROM keptlog_outbox").scalar() == 7
        keptlog_server.drain(docs.queue)
        assert [job.result(0)["id"] for job in jobs] == [str(job.id) for job in docs.seen]
    finally:
        outbox.close()
        engine.dispose()
