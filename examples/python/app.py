# SPDX-License-Identifier: Apache-2.0
from html import escape
from uuid import UUID

import keptlog
from fastapi import FastAPI, Request
from fastapi.responses import HTMLResponse, PlainTextResponse, RedirectResponse
from tasks import render

app = FastAPI()


@app.get("/")
def home() -> HTMLResponse:
    return HTMLResponse('<form method="post" action="/reports?customer=acme&pages=100"><button>Render a report</button></form>')


@app.post("/reports")
async def order(customer: str, pages: int) -> RedirectResponse:
    job = await render.with_options(key=customer).send_async(customer, pages)
    return RedirectResponse(f"/jobs/{job.id}", 303)


@app.get("/jobs/{id}")
async def show(id: UUID) -> HTMLResponse:
    status = await render.job(id).status_async()
    text = f"<h1>{status.state}</h1><p>{escape(str(status.result or status.progress or status.reason or ''))}</p>"
    if status.ended:
        return HTMLResponse(text)
    return HTMLResponse(f'{text}<form method="post" action="/jobs/{id}/cancel"><button>Cancel</button></form>', headers={"Refresh": "1"})


@app.post("/jobs/{id}/cancel")
async def cancel(id: UUID) -> RedirectResponse:
    await render.job(id).cancel_async()
    return RedirectResponse(f"/jobs/{id}", 303)


@app.exception_handler(keptlog.JobNotFound)
def not_found(request: Request, error: Exception) -> PlainTextResponse:
    return PlainTextResponse("There is no such job.", 404)
