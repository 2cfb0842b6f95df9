# SPDX-License-Identifier: Apache-2.0
"""The backend for django.tasks."""

import asyncio
import importlib
import threading
import uuid
from datetime import UTC, datetime, timedelta

import django
import pytest
from django.db import connection, transaction
from django.tasks import default_task_backend, signals, task
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist, TaskResultMismatch
from django.utils.functional import lazystr
from support import APPS, PATIENCE, eventually, program

import keptlog


@pytest.fixture(scope="module")
def tasks(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(APPS)
        patch.setenv("DJANGO_SETTINGS_MODULE", "shop.settings")
        patch.setenv("SHOP_DATABASE", str(tmp_path_factory.mktemp("shop") / "database"))
        django.setup()
        yield importlib.import_module("shop.tasks")


@pytest.fixture
def drain(keptlog_server, tasks):
    return lambda: keptlog_server.drain(*default_task_backend.worker_queues())


@pytest.fixture
def signalled():
    seen = []

    def note(signal, task_result, **_):
        seen.append((names[signal], task_result.status))

    names = {signals.task_enqueued: "enqueued", signals.task_started: "started", signals.task_finished: "finished"}
    for signal in names:
        signal.connect(note)
    yield seen
    for signal in names:
        signal.disconnect(note)


def test_a_task_runs_and_has_its_result(tasks, drain, signalled):
    result = tasks.add.enqueue(1, b=2)
    stored = keptlog.Queue("default").job(result.id).status()
    assert (stored.task, stored.arguments) == ("shop.tasks.add", {"args": [1], "kwargs": {"b": 2}})
    result.refresh()
    assert (result.status, result.attempts, result.started_at) == ("READY", 0, None)

    drain()

    found = tasks.add.get_result(result.id)
    assert (found.status, found.return_value, found.args, found.kwargs) == ("SUCCESSFUL", 3, [1], {"b": 2})
    assert found.attempts == 1
    assert found.enqueued_at <= found.started_at <= found.finished_at
    assert signalled == [("enqueued", "READY"), ("started", "RUNNING"), ("finished", "SUCCESSFUL")]
    with pytest.raises(TaskResultMismatch):
        tasks.fail.get_result(result.id)


def test_a_hook_at_the_send_adds_headers(tasks, api):
    result = tasks.add.enqueue(1)
    assert api.call("GET", "topics/default/events")["events"][0]["headers"]["tenant"] == f"acme {result.id}"


def test_inline_enqueue_runs_the_task_and_keeps_the_callers_connection(tasks):
    with keptlog.inline():
        result = tasks.add.enqueue(1, b=2)
        assert (result.status, result.return_value, tasks.add.get_result(result.id).return_value) == (
            "SUCCESSFUL",
            3,
            3,
        )
        described = asyncio.run(tasks.describe.aenqueue())
        assert described.return_value == [1, described.id]
        assert tasks.add.using(run_after=datetime.now(UTC) + timedelta(1)).enqueue(1).status == "READY"
        with pytest.raises(KeyError, match="customer"):
            tasks.fail.enqueue()
        with transaction.atomic():
            sent = [tasks.query.enqueue().return_value, tasks.async_query.send().result()]
            assert (sent, connection.connection is None) == ([False, False], False)
    connection.close()


def test_an_async_task_gets_its_context_in_its_own_queue(tasks, drain):
    result = asyncio.run(tasks.describe.aenqueue())
    drain()

    found = asyncio.run(default_task_backend.aget_result(result.id))
    assert (found.return_value, found.task.queue_name) == ([1, result.id], "urgent")
    assert importlib.import_module("shop.queues").hooked[-1] == "shop.tasks.describe"


def test_a_failed_try_is_ready_until_the_job_is_dead(api, tasks, drain, signalled):
    result = tasks.fail.enqueue()
    drain()
    result.refresh()
    assert (result.status, result.attempts, result.finished_at) == ("READY", 1, None)

    api.call("POST", "topics/default/consumer-groups/default/jobs/retry", {"state": "retrying"})
    drain()

    result.refresh()
    assert (result.status, result.attempts) == ("FAILED", 2)
    assert [error.exception_class for error in result.errors] == [KeyError, KeyError]
    assert "in fail" in result.errors[0].traceback
    assert [status for name, status in signalled if name == "finished"] == ["READY", "FAILED"]


def test_a_result_outlasts_the_arguments_of_its_task(tasks, drain, monkeypatch):
    result = tasks.add.enqueue(1, b=2)
    drain()
    # Once retention has deleted its message, a job has no payload.
    monkeypatch.setattr("keptlog._status._arguments_of", lambda job: None)

    found = tasks.add.get_result(result.id)
    assert (found.return_value, found.args, found.kwargs) == (3, [], {})


def test_a_result_that_is_not_json_fails_at_once(tasks, drain, signalled):
    result = tasks.unstorable.enqueue()
    drain()

    result.refresh()
    assert (result.status, result.attempts, signalled[-1]) == ("FAILED", 1, ("finished", "FAILED"))
    assert result.errors[0].exception_class is TypeError


@pytest.mark.parametrize(
    ("name", "status"), [("oversleep", "READY"), ("oversleep_async", "READY"), ("overrun", "SUCCESSFUL")]
)
def test_a_time_limit_stops_a_task_unless_it_returns_first(tasks, drain, signalled, monkeypatch, name, status):
    monkeypatch.setitem(default_task_backend.options, "time_limit", 0.1)
    monkeypatch.setattr("keptlog._stops.GRACE_SECONDS", PATIENCE if name == "overrun" else 0.1)
    result = getattr(tasks, name).enqueue()
    drain()

    result.refresh()
    assert (result.status, result.attempts, signalled[-1]) == (status, 1, ("finished", status))
    assert (tasks.hooked[-1] == "cancelled") == (name == "oversleep_async")


def stray():
    """No worker imports this module."""


def test_enqueue_refuses_a_task_that_no_worker_finds_and_has_the_servers_time(keptlog_server, tasks):
    with pytest.raises(InvalidTask, match="imports"):
        task(stray).enqueue()

    result = tasks.add.enqueue(1)
    assert result.enqueued_at == tasks.add.get_result(result.id).enqueued_at


def test_arguments_that_do_not_fit_are_put_off(tasks, drain, signalled):
    result = tasks.add.enqueue(1, newer=2)
    drain()

    status = keptlog.Queue("default").job(result.id).status()
    assert (status.ended, status.delivery_count, len(signalled)) == (False, 0, 1)
    assert "newer" in status.reason


def test_an_overdue_job_with_a_surplus_argument_is_dead_unless_the_backend_ignores_that(tasks, drain, monkeypatch):
    monkeypatch.setattr("keptlog._worker._outcomes._UNKNOWN_TASK_PATIENCE", timedelta(0))
    results = [tasks.add.enqueue(1, newer=2), tasks.add.enqueue(1, removed=2)]
    drain()

    surplus, ignored = (keptlog.Queue("default").job(result.id).status() for result in results)
    assert (surplus.state, surplus.delivery_count, ignored.state) == ("dead", 1, "done")
    assert surplus.reason.startswith("The job has newer,")


def test_a_lazy_text_is_sent_as_its_text(tasks, drain):
    result = tasks.add.enqueue([lazystr("a")], [{"b": lazystr("c")}])
    drain()

    assert tasks.add.get_result(result.id).return_value == ["a", {"b": "c"}]


def test_a_decorator_may_supply_arguments(tasks, drain):
    result = tasks.price.enqueue(950)
    drain()

    assert tasks.price.get_result(result.id).return_value == "950 EUR"


def test_an_annotation_may_name_what_only_a_type_checker_imports(tasks, drain):
    result = tasks.double.enqueue(21)
    drain()

    assert tasks.double.get_result(result.id).return_value == 42


def test_the_jobs_of_a_thread_share_its_cache_backends(tasks, drain):
    mails = importlib.import_module("post.tasks.mails")
    for _ in range(2):
        mails.send.enqueue()
    # A new thread has no backends that its jobs could inherit.
    thread = threading.Thread(target=drain)
    thread.start()
    thread.join(PATIENCE)

    first, second = mails.backends
    assert first is second


def test_run_after_is_supported_and_priorities_are_not(tasks, drain):
    at = datetime.now(UTC).replace(microsecond=0) + timedelta(hours=1)
    result = tasks.add.using(run_after=at).enqueue(1)

    assert keptlog.Queue("default").job(result.id).status().due_at == at
    with pytest.raises(InvalidTask, match="priority"):
        tasks.add.using(priority=1)


def test_no_name_from_a_message_is_imported(api, tasks, drain):
    job = keptlog.Queue("default").send("shop.undeclared.run", {"args": [], "kwargs": {}})
    drain()
    assert "does not know the task" in job.status().reason
    for id in (job.id, str(uuid.uuid4()), "no id"):
        with pytest.raises(TaskResultDoesNotExist):
            default_task_backend.get_result(id)

    result = tasks.add.enqueue(1)
    claims = "topics/default/consumer-groups/default/claims"
    forged = {"outcome": "reject", "reason": "shop.undeclared.Error: forged", "detail": "forged"}
    api.call("POST", f"{claims}/{api.call('POST', claims)['claim_id']}/release", forged)
    result.refresh()
    assert result.errors[0].exception_class is Exception


def test_drain_leaves_a_tests_database_alone(tasks, drain, monkeypatch):
    connection.ensure_connection()
    with transaction.atomic():
        inside = tasks.query.enqueue()
        drain()
    assert tasks.query.get_result(inside.id).return_value is False

    # In a test without the database, pytest-django blocks this method.
    monkeypatch.setattr(connection, "ensure_connection", lambda: 1 / 0)
    result = tasks.add.enqueue(1, b=2)
    drain()
    assert tasks.add.get_result(result.id).return_value == 3


def test_a_later_job_does_not_inherit_the_connection_of_an_interrupted_one(
    own_clients, tasks, drain, short_grace, monkeypatch
):
    monkeypatch.setitem(default_task_backend.options, "time_limit", 0.1)
    monkeypatch.setitem(connection.settings_dict, "CONN_MAX_AGE", None)
    connection.close()
    before, kept, _, after = (
        tasks.query.enqueue(),
        tasks.query.enqueue(),
        tasks.oversleep.enqueue(),
        tasks.query.enqueue(),
    )
    drain()
    connection.close()

    assert [tasks.query.get_result(one.id).return_value for one in (before, kept, after)] == [True, False, True]


def test_manage_py_starts_a_worker_for_all_queues_and_imports(keptlog_server, tasks):
    results = [tasks.describe.enqueue(), importlib.import_module("shop.reports").report.enqueue()]
    queries = [tasks.query.enqueue() for _ in range(3)]
    results += [*queries, importlib.import_module("post.tasks.mails").send.enqueue()]

    with program("manage.py", "keptlog_worker", "--concurrency", "2") as worker:
        for result in results:
            eventually(lambda result=result: result.refresh() or result.status == "SUCCESSFUL")
        worker.terminate()
        assert worker.wait(PATIENCE) == 0

    assert results[-1].return_value == "set up by manage.py"
    assert all(query.return_value for query in queries), "each task begins without a connection"


def test_manage_py_also_runs_queues_of_keptlog_and_closes_their_connections(keptlog_server, tasks):
    jobs = [task.send() for task in (tasks.plain_query, tasks.async_query) for _ in range(2)]
    result = tasks.add.enqueue(1)

    with program("manage.py", "keptlog_worker", "shop.queues:orders", "default", "--concurrency", "orders=1,default=1"):
        assert [job.result(PATIENCE) for job in jobs] == [True] * 4
        eventually(lambda: result.refresh() or result.status == "SUCCESSFUL")
