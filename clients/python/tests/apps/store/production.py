# SPDX-License-Identifier: Apache-2.0
"""What holds outside Django's tests, where a thread relays. It ends with a commit, and prints that job's id."""

import asyncio
import contextlib
import io
import sys
import time

import django
from asgiref.sync import async_to_sync
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.db import connection, transaction

import keptlog
import keptlog.django.outbox
from keptlog._outbox import _relay

django.setup()
from store.tasks import mail, orders, ship  # noqa: E402


def arrived():
    """Returns the orders that have reached the server since the last call, once the outbox is empty."""
    deadline = time.monotonic() + 60
    while keptlog.django.outbox.status().rows:
        assert time.monotonic() < deadline
        time.sleep(0.01)
    found = [job.arguments["order"] for job in orders.jobs(state="ready")]
    orders.skip(state="ready")
    return found


@contextlib.contextmanager
def rolled_back(using=None):
    with transaction.atomic(using):
        yield
        transaction.set_rollback(True, using)


def error_of(call):
    try:
        call()
    except (keptlog.KeptlogError, RuntimeError) as error:
        return str(error)
    raise AssertionError("The call has not failed.")


def a_missing_table_is_an_error():
    assert "CREATE TABLE IF NOT EXISTS keptlog_outbox" in error_of(lambda: transaction.atomic(ship.send)("lost"))
    call_command("migrate", verbosity=0)
    call_command("makemigrations", "--check", "--dry-run", verbosity=0)
    assert arrived() == []


def savepoints_roll_back_their_jobs():
    with transaction.atomic():
        with rolled_back():
            lost = ship.send("first savepoint")
        assert "has no job" in error_of(lost.status)
        job = ship.send(1)
        with rolled_back():
            ship.send("second savepoint")
        with transaction.atomic():
            orders.send_many([ship.prepare(2), ship.prepare(3)])
        transaction.on_commit(lambda: ship.with_options(delay="1h").send("after the commit"))
        assert job.status().state == "ready"
        assert "inside the transaction" in error_of(orders.job(job.id).result)
        assert orders.counts().ready == 0
    assert (arrived(), orders.counts().scheduled) == ([1, 2, 3], 1)


def some_calls_stay_outside():
    async def send():
        await ship.send_async("async")
        ship.with_options(unique="a").send("blocking")
        return await mail.aenqueue("async")

    with rolled_back():
        ship.with_options(transaction=False).send("at once")
        result = async_to_sync(send)()
        joined = mail.enqueue("joined")
        assert mail.get_result(joined.id).status == "READY"
    with rolled_back("other"):
        ship.send("other database")
    assert arrived() == ["at once", "async", "blocking", "other database"]
    assert [job.id for job in keptlog.Queue("default").jobs()] == [result.id]
    assert asyncio.run(keptlog.Queue("default").job(result.id).status_async()).state == "ready"


def a_read_only_transaction_sends_at_once():
    is_sqlite = connection.vendor == "sqlite"
    with rolled_back(), connection.cursor() as cursor:
        cursor.execute("PRAGMA query_only = 1" if is_sqlite else "SET TRANSACTION READ ONLY")
        ship.send("read only")
        cursor.execute("PRAGMA query_only = 0" if is_sqlite else "SELECT 1")
    assert arrived() == ["read only"]


def a_cancellation_joins():
    job = ship.with_options(unique="b").send("kept")
    with rolled_back():
        assert (job.cancel(), ship.cancel_waiting("b")) == (None, None)
    with transaction.atomic():
        ship.with_options(unique="c").send("cancelled")
        ship.cancel_waiting("c")
    assert arrived() == ["kept"]


def atomic_requests_join():
    for name in ("broken", "tea"):
        request = {"REQUEST_METHOD": "POST", "PATH_INFO": f"/orders/{name}", "wsgi.input": io.BytesIO()}
        get_wsgi_application()(request | {"HTTP_HOST": "store", "wsgi.errors": sys.stderr}, lambda *_: None).close()
    assert arrived() == ["tea"]


def a_connection_without_autocommit_joins():
    transaction.set_autocommit(False)
    ship.send("rolled back")
    transaction.rollback()
    ship.send("committed")
    transaction.commit()
    transaction.set_autocommit(True)
    assert arrived() == ["committed"]


def a_table_that_no_relay_reads_is_refused():
    if connection.vendor != "postgresql":
        return
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("CREATE SCHEMA acme; CREATE TABLE acme.keptlog_outbox (LIKE keptlog_outbox INCLUDING ALL)")
        ship.send("before")
        cursor.execute("SET LOCAL search_path = acme, public")
        assert ".acme, but the relay has its own in" in error_of(lambda: ship.send("of a tenant"))
        cursor.execute("DROP TABLE acme.keptlog_outbox")
        ship.send("shared")
    assert arrived() == ["before", "shared"]


def the_relay_leaves_the_pool_to_the_application():
    if connection.vendor != "postgresql":
        return
    connection.close()
    with contextlib.ExitStack() as taken:
        for _ in range(connection.pool.max_size):
            taken.enter_context(connection.pool.connection())
        assert keptlog.django.outbox.status().rows == 0


# No usual sweep helps, so each job must leave through its own commit.
_relay.SWEEP_SECONDS = 3_600
a_missing_table_is_an_error()
savepoints_roll_back_their_jobs()
some_calls_stay_outside()
a_read_only_transaction_sends_at_once()
a_cancellation_joins()
atomic_requests_join()
a_connection_without_autocommit_joins()
a_table_that_no_relay_reads_is_refused()
the_relay_leaves_the_pool_to_the_application()
print(transaction.atomic(ship.send)("at the exit").id)
