# SPDX-License-Identifier: Apache-2.0
"""Hooks around jobs, and jobs in another queue than their task's."""

import asyncio
import contextvars
import json
import re
import threading
from datetime import date

import pytest
import sentry_sdk
from support import PATIENCE, TOP, eventually, in_state, working

import keptlog


@pytest.mark.parametrize("way", ["work", "drain", "drain_async"])
def test_hooks_nest_in_the_thread_and_the_context_of_the_handler(keptlog_server, way):
    queue, tenant = keptlog.Queue("jobs", max_deliveries=1), contextvars.ContextVar("tenant")
    seen, threads = [], set()

    def note(text):
        seen.append(text)
        threads.add((keptlog.current_job().id, threading.current_thread()))

    @queue.around
    def outer(job):
        note(f"outer {job.task}")
        token = tenant.set(job.key)
        try:
            yield
        except KeyError:
            note(f"failed for {tenant.get()}")
            raise
        finally:
            tenant.reset(token)

    @queue.around
    def inner(job):
        note("inner")
        yield
        note("done")

    @queue.task
    def plain() -> str:
        note("handler")
        return tenant.get()

    @queue.task
    async def awaiting():
        note(f"handler for {tenant.get()}")
        tenant.set("another")
        raise KeyError

    done, failed = plain.with_options(key="a").send(), awaiting.with_options(key="b").send()
    if way == "work":
        with working(queue, concurrency=1):
            in_state(failed, "dead")
    elif way == "drain":
        keptlog_server.drain(queue)
    else:
        asyncio.run(keptlog_server.drain_async(queue))

    assert (done.result(0), failed.status().reason, len(threads)) == ("a", "KeyError", 2)
    assert seen[:4] == ["outer plain", "inner", "handler", "done"]
    assert seen[4:] == ["outer awaiting", "inner", "handler for b", "failed for another"]


def test_a_hook_sees_the_senders_headers_and_can_decide_the_outcome(api, keptlog_server, queue):
    seen = []

    @queue.around
    def translate(job):
        seen.append(job.headers)
        try:
            yield
        except ZeroDivisionError as error:
            raise keptlog.Reject("never") from error

    job = queue.task(name="t")(lambda: 1 / 0).send()
    api.call("POST", "topics/jobs/events?task=t", {}, **{"Keptlog-Header-tenant": "acme"})
    keptlog_server.drain(queue)

    assert seen == [{}, {"tenant": "acme"}]
    assert (job.status().state, job.status().reason) == ("dead", "never")
    with pytest.raises(TypeError, match="yields once"):
        queue.around(lambda job: None)


def test_a_hook_sees_the_arguments_and_the_result(keptlog_server, queue):
    seen = []

    @queue.around
    def record(job):
        seen.append((job.arguments, job.result))
        yield
        seen.append(job.result)

    @queue.task
    def plain(day: date) -> int:
        return day.year

    @queue.task
    async def awaiting() -> str:
        return "done"

    plain.send(date(2026, 1, 2))
    awaiting.send()
    keptlog_server.drain(queue)

    assert seen == [({"day": date(2026, 1, 2)}, None), 2026, ({}, None), "done"]


def test_a_job_in_another_queue_has_the_hooks_and_the_limit_of_its_task(keptlog_server, queue):
    urgent, elsewhere, seen = keptlog.Queue("urgent"), keptlog.Queue("far", stream="elsewhere"), []
    for one in (queue, urgent):

        @one.around
        def hook(job, name=one.name):
            seen.append(name)
            yield

    queue.task(name="t", max_deliveries=1)(lambda: 1 / 0)
    elsewhere.task(name="far")(lambda: None)
    job, far = urgent.send("t"), urgent.send("far")
    keptlog_server.drain(urgent)

    assert (job.status().state, seen) == ("dead", ["jobs"])
    assert "does not know" in far.status().reason


def test_an_ambiguous_name_never_runs(keptlog_server):
    first, second, urgent = (keptlog.Queue(name) for name in ("first", "second", "urgent"))
    for one in (first, second):
        one.task(name="clean")(lambda name=one.name: name)
    with pytest.raises(ValueError, match=r"'clean' is ambiguous .* first and second"):
        urgent.work(stop=threading.Event())

    urgent.task(name="own")(lambda: None)
    own, ambiguous = second.send("clean"), urgent.send("clean")
    keptlog_server.drain(second, urgent)

    assert own.result(0) == "second"
    assert "first and second" in ambiguous.status().reason


def test_the_recipe_for_sentry_reports_each_failure_once_and_with_its_own_user(keptlog_server, monkeypatch):
    events = []

    class Memory(sentry_sdk.Transport):
        def capture_envelope(self, envelope):
            events.extend(json.loads(item.get_bytes()) for item in envelope.items if item.type == "event")

    # The automatic integrations would patch the libraries of later tests.
    options = {"dsn": "http://key@127.0.0.1/1", "transport": Memory, "auto_enabling_integrations": False}
    init = sentry_sdk.init
    monkeypatch.setattr(sentry_sdk, "init", lambda **given: init(**given | options))
    reports = keptlog.Queue("reports", max_deliveries=1)
    guide = (TOP / "docs/hooks.md").read_text()
    recipe = re.search(r"^```python\n(import logging\n\nimport sentry_sdk\n.*?)^```", guide, re.DOTALL | re.MULTILINE)[
        1
    ]

    @reports.task
    def plain(user: str | None):
        if user:
            sentry_sdk.set_user({"id": user})
        raise KeyError(user)

    @reports.task(time_limit=0.1)
    async def awaiting(kind: str):
        await asyncio.sleep(PATIENCE if kind == "slow" else 0)
        raise keptlog.Snooze("1h") if kind == "snooze" else ValueError(kind)

    jobs = [plain.send("anna"), plain.send(None), *map(awaiting.send, ("snooze", "fail", "slow"))]
    try:
        exec(recipe, {"keptlog": keptlog, "reports": reports})  # noqa: S102
        with working(reports, concurrency=1):
            eventually(lambda: jobs[-1].status().ended)
    finally:
        sentry_sdk.get_global_scope().set_client(None)

    *failures, slow = events
    found = [(one["exception"]["values"][-1]["type"], one["tags"]["job"], one.get("user")) for one in failures]
    expected = [("KeyError", jobs[0].id, {"id": "anna"}), ("KeyError", jobs[1].id, None)]
    assert found == [*expected, ("ValueError", jobs[3].id, None)]
    assert "time limit" in slow["logentry"]["formatted"]
