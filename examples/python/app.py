# SPDX-License-Identifier: Apache-2.0
from html import escape
from uuid import UUID

import keptlog
from fastapi import FastAPI, Request
from fastapi.responses import HTMLResponse, PlainTextResponse, RedirectResponse
from tasks import count_pages, reindex, render, reports

app = FastAPI()


@app.get("/")
def home() -> HTMLResponse:
    return HTMLResponse('<form method="post" action="/reports?customer=acme&pages=100"><button>Render a report</button></form>')


@app.post("/reports")
async def order(customer: str, pages: int) -> RedirectResponse:
    job = await render.with_options(key=customer).send_async(customer, pages)
    return RedirectResponse(f"/jobs/{job.id}", 303)


@app.post("/batches")
async def order_many(customers: list[str], pages: int) -> RedirectResponse:
    sent = await reports.send_many_async([render.prepare(customer, pages) for customer in customers], last=count_pages.prepare())
    return RedirectResponse(f"/jobs/{sent.last.id}", 303)


@app.put("/customers/{customer}", status_code=204)
async def change(customer: str) -> None:
    await reindex.with_options(replace=customer, delay="5s").send_async(customer)  # Many changes give one run.


@app.get("/jobs/{id}")
async def show(id: UUID) -> HTMLResponse:
    status = await reports.job(id).status_async()
    text = f"<h1>{status.state}</h1><p>{escape(str(status.result or status.progress or status.batch or status.reason or ''))}</p>"
    if status.ended:
        return HTMLResponse(text)
    return HTMLResponse(f'{text}<form method="post" action="/jobs/{id}/cancel"><button>Cancel</button></form>', headers={"Refresh": "1"})


@app.post("/jobs/{id}/cancel")
async def cancel(id: UUID) -> RedirectResponse:
    await reports.job(id).cancel_async()
    return RedirectResponse(f"/jobs/{id}", 303)


@app.exception_handler(keptlog.JobNotFound)
def not_found(request: Request, error: Exception) -> PlainTextResponse:
    return PlainTextResponse("There is no such job.", 404)
