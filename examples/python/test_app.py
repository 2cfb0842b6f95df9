# SPDX-License-Identifier: Apache-2.0
from app import app
from fastapi.testclient import TestClient
from tasks import Report, render, reports

browser = TestClient(app)


def test_a_report_is_rendered(keptlog_server):
    job = render.send("acme", pages=2)
    keptlog_server.drain(reports)
    assert job.result() == Report("acme", 2)
    assert "done" in browser.get(f"/jobs/{job.id}").text


def test_a_report_can_be_cancelled(keptlog_server):
    page = browser.post("/reports?customer=acme&pages=100")
    assert "skipped" in browser.post(f"{page.url}/cancel").text
