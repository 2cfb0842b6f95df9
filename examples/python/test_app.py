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


def test_the_pages_are_counted_after_all_reports(keptlog_server):
    page = browser.post("/batches?pages=1", json=["acme", "globex"])
    assert "held" in page.text
    keptlog_server.drain(reports)
    assert "<p>2</p>" in browser.get(page.url).text


def test_cancelling_a_batch_cancels_its_reports(keptlog_server):
    page = browser.post("/batches?pages=1", json=["acme", "globex"])
    browser.post(f"{page.url}/cancel")
    assert reports.counts().skipped == 3


def test_many_changes_give_one_run(keptlog_server):
    for _ in range(3):
        browser.put("/customers/acme")
    assert len(list(reports.jobs(state="scheduled", task="reindex"))) == 1
