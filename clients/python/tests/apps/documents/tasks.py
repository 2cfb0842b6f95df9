# SPDX-License-Identifier: Apache-2.0
"""A program with the names that must not change."""

# fmt: off
import keptlog

urgent, docs = keptlog.Queue("urgent"), keptlog.Queue("docs")

@docs.around
def scope(job):                        # a generator around every try; the yield raises what the handler has raised
    print(job.task, job.headers.get("tenant"))
    yield

def give_up(doc: int, page: int) -> None:
    print("failed for good:", keptlog.current_job().id)

@docs.task(max_deliveries=4, backoff="2s", retry_on=ConnectionError, on_dead=give_up)
def ocr(doc: int, page: int) -> str:
    return f"page {page}"

@docs.task
def assemble(doc: int) -> str:
    batch = keptlog.current_job().batch            # total, failed, statuses(), results()
    return ", ".join(batch.results())              # in the order of the send; rejects this job if one has failed

@docs.task
def reindex(doc: int) -> None: ...

reindex.schedule("nightly", cron="0 3 * * *", arguments={"doc": 0}, unique=True)

if __name__ == "__main__":
    sent = docs.send_many([ocr.prepare(7, page) for page in range(40)], last=assemble.prepare(7))
    print(sent.last.result(timeout=30), sent.results(timeout=30), sent.jobs[0].id)

    ocr.with_options(queue=urgent, headers={"tenant": "acme"}, expires="10m").send(7, 1)
    reindex.with_options(replace="doc-7", delay="5s").send(7)    # or unique="doc-7"
    reindex.cancel_waiting("doc-7")
    reindex.set_schedule("acme", every="1h", arguments={"doc": 7})
    print([schedule.name for schedule in docs.schedules()])
    reindex.delete_schedule("acme")

    docs.pause()
    print(docs.counts().ready, [job.id for job in docs.jobs(state="dead", task="ocr")], docs.workers())
    print(docs.retry(state="dead", task="ocr"), docs.skip(state="ready", key="acme"))    # how many
    docs.resume()
