# SPDX-License-Identifier: Apache-2.0
"""The outbox, through SQLAlchemy. KEPTLOG_TEST_DATABASE replaces SQLite by the URL of another database."""

import asyncio
import contextlib
import json
import os
import re
import subprocess
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from support import PATIENCE, TOP, eventually, in_state, working

import keptlog
import keptlog.sqlalchemy
from keptlog._outbox import Table, _relay, _round, _table, create_statements, relay_all


class Shop:
    """An application with one task. Several can share a database, like the processes of one."""

    def __init__(self, engine, url=None):
        self.engine = engine
        self.outbox = keptlog.sqlalchemy.Outbox(engine)
        self.queue = keptlog.Queue("orders", outbox=self.outbox, client=keptlog.Client(url, retry_timeout="1s"))
        self.shipped = []

        @self.queue.task
        def ship(order):
            self.shipped.append(order)
            return order

        self.ship = ship

    def send(self, order, **options):
        with Session(self.engine) as session, session.begin():
            return self.ship.with_options(transaction=session, **options).send(order)

    def cancel_name(self, name):
        with self.engine.begin() as connection:
            return self.ship.cancel_waiting(name, transaction=connection)

    def table(self):
        return Table(self.outbox._process().connections)

    def relay(self):
        """Does what a sweep does, in the calling thread."""
        relay_all(self.table(), self.outbox._process().destinations)

    def settle(self):
        eventually(lambda: self.outbox.status().rows == 0)


@pytest.fixture
def engine(tmp_path):
    engine = sqlalchemy.create_engine(os.environ.get("KEPTLOG_TEST_DATABASE", f"sqlite:///{tmp_path}/shop"))
    with engine.begin() as connection:
        connection.exec_driver_sql("DROP TABLE IF EXISTS keptlog_outbox")
    yield engine
    engine.dispose()


@pytest.fixture
def postgres_url(postgres):
    database = postgres.create(f"shop_{uuid.uuid4().hex}")
    return f"postgresql+psycopg://shop@127.0.0.1:{database.port}/{database.name}"


@pytest.fixture
def shops(keptlog_server, engine):
    with contextlib.ExitStack() as stack:

        def start(url=None, engine=engine, creates=True):
            shop = Shop(engine, url)
            stack.callback(shop.outbox.close)
            if creates:
                shop.outbox.create_table()
            return shop

        yield start


@pytest.fixture
def shop(shops):
    return shops()


@pytest.fixture
def no_relay(monkeypatch):
    """Leaves each row in the table, as a sender does that crashes after its commit."""
    monkeypatch.setattr(_relay.Relay, "start", lambda self: None)


@pytest.fixture
def quick_sweeps(monkeypatch):
    for name in ("FIRST_SWEEP_SECONDS", "SWEEP_SECONDS", "REFUSED_SECONDS"):
        monkeypatch.setattr(_relay, name, 0.05)


@pytest.fixture
def run(keptlog_server):
    """Runs the jobs that have reached the server, and no others."""

    def run(shop):
        keptlog._worker.drain([shop.queue._for_worker()], None)
        return shop.shipped

    return run


@contextlib.contextmanager
def paused(shop, proxy, part):
    """Lets the shop's relay run until it has sent a request with this in its path, which arrives after the block."""
    reached, resumed = threading.Event(), threading.Event()

    def hold(request):
        if part in request.path and not reached.is_set():
            reached.set()
            resumed.wait(PATIENCE)

    proxy.rule = hold
    relay = threading.Thread(target=shop.relay)
    relay.start()
    assert reached.wait(PATIENCE)
    try:
        yield
    finally:
        resumed.set()
        relay.join(PATIENCE)


def test_only_a_committed_transaction_makes_a_job(shop, run):
    with Session(shop.engine) as session:
        lost = shop.ship.with_options(transaction=session).send("rolled back")
        shop.ship.with_options(transaction=False).send("at once")
        session.rollback()
        kept = shop.ship.with_options(transaction=session).send("committed")
        with contextlib.suppress(ZeroDivisionError), session.begin_nested():
            shop.ship.with_options(transaction=session).send("savepoint")
            raise ZeroDivisionError
        assert run(shop) == ["at once"]
        session.commit()

    shop.settle()
    assert run(shop) == ["at once", "committed"]
    assert shop.queue.job(kept.id).result() == kept.result() == "committed"
    with pytest.raises(keptlog.JobNotFound):
        lost.status()


def test_a_job_shows_as_waiting_from_its_call_on(no_relay, shops):
    shop, other = shops(), shops()
    with shop.engine.begin() as connection:
        job = shop.ship.with_options(transaction=connection, unique="a", key="acme").send(1)
        later = shop.ship.with_options(transaction=connection, delay="1h").send(2)
        assert (job.status().state, later.status().state) == ("ready", "scheduled")
        for waiting in (job, shop.queue.job(job.id), shop.ship.named("a", key="acme")):
            with pytest.raises(RuntimeError, match="inside the transaction"):
                waiting.result()

    status = other.queue.job(job.id).status()
    assert (status.state, status.task, status.arguments, status.key) == ("ready", "ship", {"order": 1}, "acme")
    assert other.ship.named("a", key="acme").status().id == job.id
    with pytest.raises(TimeoutError, match="still in the outbox"):
        other.queue.job(job.id).result(timeout="10ms")
    with pytest.raises(keptlog.JobNotFound):
        keptlog.Queue("other", outbox=other.outbox).job(job.id).status()


def test_the_options_hold_and_their_times_count_from_the_call(no_relay, shop, run, api):
    before = datetime.now(UTC)
    delayed = shop.send(1, delay="1h", headers={"Tenant": "Zoë"})
    after = datetime.now(UTC)
    expired = shop.send(2, expires="1ms")
    first, second = shop.send(3, unique="a"), shop.send(4, unique="a")
    eventually(lambda: datetime.now(UTC) > expired.status().sent_at + timedelta(milliseconds=5))

    shop.relay()

    assert before <= delayed.status().due_at - timedelta(hours=1) <= after + timedelta(milliseconds=1)
    stored = api.call("GET", f"topics/orders/consumer-groups/orders/jobs/{delayed.partition}/{delayed.offset}")
    assert stored["headers"]["Tenant"] == "Zoë"
    assert expired.status().skip_reason == "expired"
    assert len(run(shop)) == 1
    assert first.result() == second.result()
    with pytest.raises(ValueError, match="366 days"):
        shop.send(5, delay="400d")


def test_many_jobs_and_a_batch_join_and_keep_their_order(shop, run, api):
    total = shop.queue.task(name="total")(lambda: sum(keptlog.current_job().batch.results()))
    with shop.engine.begin() as connection:
        prepared = [shop.ship.with_options(unique="a" if n == 3 else None).prepare(n) for n in range(6)]
        many = shop.queue.send_many(prepared, transaction=connection)
        singles = [shop.ship.with_options(transaction=connection).send(n) for n in range(6, 130)]
        batch = shop.queue.send_many([shop.ship.prepare(130)], last=total.prepare(), transaction=connection)
        assert (batch.last.status().state, many.statuses()[5].state) == ("held", "ready")
        with pytest.raises(ValueError, match="unique or replace"):
            shop.queue.send_many(prepared, last=total.prepare(), transaction=connection)

    shop.settle()
    events = api.call("GET", "topics/orders/events?limit=200")["events"]
    assert [event["data"].get("order") for event in events] == [*range(131), None]
    run(shop)
    assert (many.results(), singles[-1].result(), batch.last.result()) == (list(range(6)), 129, 130)


def test_a_large_send_becomes_several_rows(no_relay, shop):
    with shop.engine.begin() as connection:
        sent = shop.queue.send_many([shop.ship.prepare("x" * 300) for _ in range(6_000)], transaction=connection)
    assert 1 < shop.outbox.status().rows < 5

    shop.relay()

    assert shop.queue.counts().ready == len({job.id for job in sent.jobs}) == 6_000
    assert shop.queue.job(sent.jobs[-1].id).status().state == "ready"


def test_a_job_with_its_own_key_gets_its_id_from_the_server(no_relay, shop, run, caplog):
    first, repeat = shop.send(1, idempotency_key="order 7"), shop.send(1, idempotency_key="order 7")
    shop.relay()
    other = shop.send(2, idempotency_key="order 7")
    assert (other.id, other.status().state) == (None, "ready")

    shop.relay()

    assert first.id == repeat.id == first.status().id
    assert (run(shop), first.result(), shop.outbox.status().rows) == ([1], 1, 0)
    assert "a job with other arguments" in caplog.text


def test_a_cancellation_joins_and_returns_nothing(shop):
    job, named = shop.ship.send(1), shop.ship.with_options(unique="a").send(2)
    for ends in (Session.rollback, Session.commit):
        assert (job.status().state, named.status().state) == ("ready", "ready")
        with Session(shop.engine) as session:
            assert job.cancel(transaction=session) is None
            joined = shop.ship.with_options(transaction=session)
            assert [joined.job(job.id).cancel(), joined.named("a").cancel(), joined.cancel_waiting("a")] == [None] * 3
            ends(session)

    in_state(job, "skipped")
    in_state(named, "skipped")


@pytest.mark.parametrize("joined", [True, False])
def test_replacing_and_cancelling_remove_earlier_rows(no_relay, shop, joined, proxy, shops, run):
    def call(action):
        with shop.engine.begin() if joined else contextlib.nullcontext() as connection:
            return action(connection)

    earlier = [shop.send("replaced", replace="a"), shop.send("name", unique="b", key="k"), shop.send("id")]
    shop.send("other key", replace="a", key="k")
    call(lambda tx: shop.ship.with_options(replace="a", transaction=tx).send("newest"))
    call(lambda tx: shop.ship.cancel_waiting("b", transaction=tx))
    call(lambda tx: earlier[2].cancel(transaction=tx))
    call(lambda tx: shop.ship.with_options(unique="b", transaction=tx).send("after the cancellation"))
    assert earlier[2].status().state == "skipped"
    # A worker takes whatever is there before each of the relay's requests.
    proxy.rule = lambda request: run(shop) and None

    shops(proxy.url).relay()

    assert sorted(run(shop)) == ["after the cancellation", "newest", "other key"]
    assert [job.status().state for job in earlier] == ["skipped"] * 3
    assert shop.outbox.status().rows == 0


@pytest.mark.parametrize("later", ["replace", "cancel the name", "cancel the job"])
def test_a_row_on_its_way_cannot_undo_a_later_call(no_relay, shops, proxy, run, later):
    slow, quick = shops(proxy.url), shops()
    job = quick.send("old", replace="a")

    with paused(slow, proxy, "/events"):
        if later == "replace":
            quick.send("new", replace="a")
        elif later == "cancel the name":
            quick.cancel_name("a")
        else:
            assert job.cancel().state == "skipped"
        quick.relay()

    assert run(quick) == (["new"] if later == "replace" else [])


@pytest.mark.parametrize("part", ["/bound", "/cancel-waiting"])
def test_a_cancellation_on_its_way_ends_no_later_job(no_relay, shops, proxy, run, part):
    slow, quick = shops(proxy.url), shops()
    quick.ship.with_options(unique="a").send("old")
    quick.cancel_name("a")

    with paused(slow, proxy, part):
        quick.send("new", unique="a")
        quick.relay()

    assert run(quick) == ["new"]


def test_a_cancelled_reminder_still_replaces_the_stored_one(no_relay, shop):
    old = shop.ship.with_options(replace="a", delay="1h").send("old")
    new = shop.send("new", replace="a", delay="2h")
    new.cancel()

    shop.relay()

    in_state(old, "skipped")
    in_state(new, "skipped")


def test_a_repeated_replace_withdraws_no_newer_job(no_relay, shop, run):
    shop.send("old", replace="a", idempotency_key="first")
    shop.relay()
    shop.send("new", replace="a")
    shop.send("old", replace="a", idempotency_key="first")

    shop.relay()

    assert run(shop) == ["new"]


def test_two_relays_store_a_transaction_once_and_in_order(no_relay, shops, proxy, run):
    slow, quick = shops(proxy.url), shops()
    with quick.engine.begin() as connection:
        for order in range(3):
            quick.ship.with_options(transaction=connection).send(order)

    with paused(slow, proxy, "/events"):
        quick.relay()

    assert run(quick) == [0, 1, 2]


def test_transactions_commit_while_keptlog_is_away(shops, quick_sweeps, proxy, run):
    shop = shops(proxy.url)
    proxy.rule = lambda request: "refuse"
    jobs = [shop.send(order) for order in range(3)]
    eventually(lambda: len(proxy.requests) > 5)
    assert (shop.outbox.status().rows, jobs[0].status().state) == (3, "ready")

    proxy.rule = lambda request: "lose the reply" if "/events" in request.path or "/calls" in request.path else None
    eventually(lambda: proxy.paths("/events") or proxy.paths("/calls"))
    proxy.rule = lambda request: None

    shop.settle()
    assert sorted(run(shop)) == [0, 1, 2]


def test_a_sweep_sends_what_another_process_has_left_for_any_queue(shops, own_clients, quick_sweeps, monkeypatch, run):
    monkeypatch.setattr(_table, "PAGE_ROWS", 2)
    with monkeypatch.context() as patch:
        patch.setattr(_relay.Relay, "start", lambda self: None)
        crashed = shops()
        unknown = keptlog.Queue("unknown", outbox=crashed.outbox)
        with crashed.engine.begin() as connection:
            unknown.send("mail", transaction=connection)
        for order in range(5):
            crashed.send(order)

    shops().settle()

    assert (sorted(run(crashed)), unknown.counts().ready) == (list(range(5)), 1)


def test_a_refused_row_holds_only_the_rest_of_its_transaction(shops, quick_sweeps, proxy, run, caplog, monkeypatch):
    # The held rows fill a whole round.
    monkeypatch.setattr(_table, "ROUND_ROWS", 2)
    monkeypatch.setattr(_round, "ROUND_ROWS", 2)
    shop = shops(proxy.url)
    proxy.rule = lambda request: 403 if b"refused" in request.body else None
    with shop.engine.begin() as connection:
        jobs = [shop.ship.with_options(transaction=connection).send(one) for one in ("first", "refused", "held")]
    eventually(lambda: shop.outbox.status().refused)
    shop.send("other")

    status = eventually(lambda: (status := shop.outbox.status()).rows == 2 and status)
    assert (status.refused, run(shop)) == (1, ["first", "other"])
    assert "403" in status.error
    assert jobs[1].status().reason == status.error
    assert caplog.text.count("The server refuses the row") == 1

    proxy.rule = lambda request: None
    shop.settle()
    assert run(shop)[2:] == ["refused", "held"]


def test_a_row_that_is_relayed_after_a_day_is_found_by_its_id(shop, run, monkeypatch):
    real = time.time_ns
    for order, seconds in enumerate((-86_400, -300, 300)):
        with monkeypatch.context() as patch:
            patch.setattr(time, "time_ns", lambda seconds=seconds: real() + seconds * 10**9)
            id = shop.send(order).id
        shop.settle()
        run(shop)
        assert keptlog.Queue("orders").job(id).result() == order


def test_a_missing_table_is_an_error_that_has_the_sql(shops):
    shop = shops(creates=False)
    with pytest.raises(keptlog.KeptlogError, match="no table keptlog_outbox") as raised:
        shop.send(1)
    assert shop.outbox.sql.strip() in str(raised.value)
    assert shop.queue.counts().ready == 0


def test_the_sql_is_that_of_the_reference():
    blocks = re.findall(r"^```sql\n(.*?)^```", (TOP / "docs/reference/outbox.md").read_text(), re.DOTALL | re.MULTILINE)
    assert ["".join(f"{sql};\n" for sql in create_statements(name)) for name in ("postgresql", "mysql")] == blocks


def test_only_a_transaction_of_the_outboxs_database_is_taken(shop, tmp_path):
    elsewhere = sqlalchemy.create_engine(f"sqlite:///{tmp_path}/elsewhere")
    with Session(elsewhere) as session:
        with pytest.raises(ValueError, match="belongs to"):
            shop.ship.with_options(transaction=session).send(1)
        with pytest.raises(ValueError, match="no outbox"):
            keptlog.Queue("plain").send("ship", transaction=session)
        with pytest.raises(ValueError, match="same transaction"):
            shop.queue.send_many([shop.ship.prepare(1), shop.ship.with_options(transaction=session).prepare(2)])
    with pytest.raises(TypeError, match="a session or a connection"):
        shop.ship.with_options(transaction=True).send(1)
    elsewhere.dispose()


@pytest.mark.parametrize("dialect", ["mysql", "mariadb"])
def test_mysql_refuses_a_transaction_that_uses_another_database(no_relay, dialect, tmp_path, monkeypatch):
    """SQLite stands in for MySQL. It runs the real statements, and gets the function DATABASE from this test."""

    def use(connection, database):
        connection.create_function("DATABASE", 0, lambda: database)

    engine = sqlalchemy.create_engine(f"sqlite:///{tmp_path}/shop")
    sqlalchemy.event.listen(engine, "connect", lambda connection, _: use(connection, "shop"))
    shop = Shop(engine)
    with contextlib.closing(shop.outbox), engine.connect() as connection:
        shop.outbox.create_table()
        monkeypatch.setattr(engine.dialect, "name", dialect)
        # Under the library's test fixtures, `drain` sends the rows of any schema.
        monkeypatch.setattr(shop.outbox, "_is_test", lambda: False)
        ship = shop.ship.with_options(transaction=connection)
        use(connection.connection, "acme")
        with pytest.raises(keptlog.KeptlogError, match="in acme, but the relay has its own in shop"):
            ship.send("of a tenant")
        use(connection.connection, "shop")
        job = ship.send("shared")
        use(connection.connection, "acme")
        with pytest.raises(keptlog.KeptlogError, match="in acme"):
            ship.send("of a tenant, after an accepted call")
        connection.commit()

        assert connection.exec_driver_sql("SELECT id FROM keptlog_outbox").scalars().all() == [job.id]
    engine.dispose()


def test_the_relay_makes_no_transaction_on_sqlite_fail_that_reads_first(no_relay, shops, tmp_path, run):
    shop, writes = shops(engine=sqlalchemy.create_engine(f"sqlite:///{tmp_path}/shop")), threading.Event()
    shop.send(1)
    shop.outbox._process().connections._idle[0]._connection.connection.set_trace_callback(
        lambda sql: sql.startswith("SELECT") or writes.set()
    )
    relay = threading.Thread(target=shop.relay)
    with shop.engine.begin() as connection:
        connection.exec_driver_sql("BEGIN")
        connection.exec_driver_sql("SELECT COUNT(*) FROM keptlog_outbox").all()
        relay.start()
        assert writes.wait(PATIENCE)
        assert run(shop) == [1]
        shop.ship.with_options(transaction=connection).send(2)
    relay.join(PATIENCE)

    assert run(shop) == [1, 2]
    shop.engine.dispose()


def test_drain_runs_the_jobs_of_a_test_that_never_commits(shop, keptlog_server):
    with shop.engine.connect() as connection, connection.begin() as never, Session(connection) as session:
        again = shop.queue.task(name="again")(lambda: shop.ship.with_options(transaction=session).send(2).id)
        job = again.with_options(transaction=session).send()
        session.commit()

        keptlog_server.drain(shop.queue)

        assert shop.queue.job(job.result()).result() == 2
        never.rollback()


def test_a_database_in_memory_sends_at_the_commit(shops, run):
    engine = sqlalchemy.create_engine("sqlite://")
    shop = shops(engine=engine)
    with Session(engine) as session:
        assert shop.ship.with_options(transaction=session).send(1).status().state == "ready"
    job = shop.send(2)

    assert (run(shop), job.result()) == ([2], 2)
    engine.dispose()


@pytest.mark.parametrize("driver", ["aiosqlite", "asyncpg", "psycopg"])
def test_an_async_session_joins(shops, driver, request, tmp_path, keptlog_server):
    url = f"sqlite+aiosqlite:///{tmp_path}/async" if driver == "aiosqlite" else request.getfixturevalue("postgres_url")
    engine = create_async_engine(url.replace("+psycopg", f"+{driver}"))
    shop = shops(engine=engine, creates=False)

    async def use():
        async with AsyncSession(engine) as session:
            ship = shop.ship.with_options(transaction=session)
            with pytest.raises(keptlog.KeptlogError, match="no table"):
                await ship.send_async(0)
            await session.rollback()
            await shop.outbox.create_table_async()
            await ship.send_async("rolled back")
            await session.rollback()
            job = await ship.with_options(replace="a").send_async("committed")
            with pytest.raises(RuntimeError, match="inside the transaction"):
                await job.result_async()
            with pytest.raises(TypeError, match="_async"):
                ship.send("blocking")
            await session.commit()
            with working(shop.queue):
                assert await job.result_async(PATIENCE) == job.status().result == "committed"
            await ship.send_async("never committed")
            await keptlog_server.drain_async(shop.queue)
        await engine.dispose()

    asyncio.run(use())
    assert shop.shipped == ["committed", "never committed"]


def test_postgres_sends_at_once_from_a_read_only_transaction(shops, postgres_url, run):
    shop = shops(engine=sqlalchemy.create_engine(postgres_url))
    with shop.engine.connect().execution_options(postgresql_readonly=True) as connection:
        shop.ship.with_options(transaction=connection).send(1)
        assert run(shop) == [1]
        assert connection.exec_driver_sql("SELECT 7").scalar() == 7
    shop.engine.dispose()


def test_postgres_lets_transactions_of_one_name_overlap(shops, postgres_url, no_relay, run):
    shop = shops(engine=sqlalchemy.create_engine(postgres_url, isolation_level="REPEATABLE READ"))
    with shop.engine.connect() as slow:
        shop.ship.with_options(transaction=slow, replace="a").send("commits last")
        shop.send("commits first", replace="a")
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Table, "delete", lambda self, ids: 0)
            shop.relay()
        assert run(shop) == ["commits first"]
        slow.commit()

    shop.relay()

    assert run(shop) == ["commits first", "commits last"]
    shop.engine.dispose()


def test_postgres_lets_several_processes_create_the_table_at_once(shops, postgres_url):
    starting = [shops(engine=sqlalchemy.create_engine(postgres_url), creates=False).outbox for _ in range(4)]

    with ThreadPoolExecutor(len(starting)) as threads:
        list(threads.map(keptlog.sqlalchemy.Outbox.create_table, starting))

    assert starting[0].status().rows == 0


def test_postgres_may_close_the_relays_connection(shops, postgres_url, postgres):
    shop = shops(engine=sqlalchemy.create_engine(postgres_url, pool_pre_ping=True))
    name = shop.engine.url.database
    postgres.rows(f"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = '{name}'")

    shop.send(1)

    eventually(lambda: shop.queue.counts().ready == 1)
    shop.engine.dispose()


def test_the_guides_program_sends_its_job_before_it_exits(keptlog_server, tmp_path):
    blocks = re.findall(r"^```python\n(.*?)^```", (TOP / "docs/outbox.md").read_text(), re.DOTALL | re.MULTILINE)
    (tmp_path / "shop.py").write_text(next(block for block in blocks if "keptlog.sqlalchemy" in block))

    printed = subprocess.check_output([sys.executable, "shop.py"], cwd=tmp_path, timeout=PATIENCE, text=True)

    assert keptlog.Queue("mails").job(printed.strip()).status().state == "ready"


def test_the_gauges_show_what_is_unsent(keptlog_server, tmp_path):
    program = """if True:
        import keptlog.sqlalchemy, sqlalchemy
        from opentelemetry import metrics
        from opentelemetry.sdk.metrics import MeterProvider, export
        outbox = keptlog.sqlalchemy.Outbox(engine := sqlalchemy.create_engine("sqlite:///shop"))
        outbox.create_table()
        metrics.set_meter_provider(MeterProvider([reader := export.InMemoryMetricReader()]))
        with engine.begin() as connection:
            keptlog.Queue("orders", outbox=outbox).send("ship", unique="true", transaction=connection)
        outbox.close()
        print(reader.get_metrics_data().to_json())"""

    printed = subprocess.check_output([sys.executable, "-c", program], cwd=tmp_path, timeout=PATIENCE)

    gauges = json.loads(printed)["resource_metrics"][0]["scope_metrics"][0]["metrics"]
    values = {gauge["name"]: gauge["data"]["data_points"][0]["value"] for gauge in gauges}
    assert values.pop("keptlog.outbox.age") > 0
    assert values == {"keptlog.outbox.rows": 1, "keptlog.outbox.refused": 1}
