# SPDX-License-Identifier: Apache-2.0
import time
from dataclasses import dataclass

import keptlog

reports = keptlog.Queue("reports", max_deliveries=5, backoff="2s")


@dataclass
class Report:
    customer: str
    pages: int


@reports.task(time_limit="10m")
def render(customer: str, pages: int) -> Report | None:
    if pages > 1000:
        raise keptlog.Reject("A report can have at most 1000 pages.")
    job = keptlog.current_job()
    for page in range(pages):
        if job.cancelled:
            return None
        job.progress({"page": page + 1, "of": pages})
        time.sleep(0.2)  # The real work goes here.
    notify.with_options(idempotency_key=job.id).send(customer)
    return Report(customer, pages)


@reports.task
async def notify(customer: str) -> None:
    if keptlog.current_job().delivery_count == 1:
        raise ConnectionError("The mail server is busy.")  # This shows a retry.
    print(f"Told {customer} that the report is ready.")


@reports.task
def count_pages() -> int:
    batch = keptlog.current_job().batch
    assert batch, "Send this task as the last job of a batch."
    return sum(report.pages for report in batch.results())


@reports.task
def reindex(customer: str) -> None:
    print(f"Read the present data of {customer}, and indexed it.")


render.schedule("nightly", cron="0 3 * * *", zone="Europe/Berlin", arguments={"customer": "ourselves", "pages": 3}, unique=True)
