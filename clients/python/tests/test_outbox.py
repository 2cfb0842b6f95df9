# SPDX-License-Identifier: Apache-2.0
"""The recipe in docs/outbox.md, as it is printed."""

import contextlib
import re
import runpy
import sqlite3
import types

import pytest
from support import TOP


@pytest.fixture
def outbox(tmp_path):
    recipe = re.search(r"^```python\n(.*?)^```", (TOP / "docs/outbox.md").read_text(), re.DOTALL | re.MULTILINE)
    (tmp_path / "outbox.py").write_text(recipe.group(1))
    return types.SimpleNamespace(**runpy.run_path(str(tmp_path / "outbox.py")))


@pytest.fixture
def db(outbox):
    with contextlib.closing(sqlite3.connect(":memory:")) as connection:
        connection.execute(outbox.TABLE)
        yield connection


@pytest.fixture
def shipped(queue):
    orders = []

    @queue.task
    def ship(order):
        orders.append(order)

    return orders


def test_only_a_committed_transaction_makes_a_job(keptlog_server, queue, outbox, db, shipped):
    outbox.add(db, "ship", order="rolled back")
    db.rollback()
    with db:
        outbox.add(db, "ship", order="committed")

    assert [outbox.relay(db, queue), outbox.relay(db, queue)] == [1, 0]
    keptlog_server.drain(queue)
    assert shipped == ["committed"]


def test_a_relay_that_dies_before_its_delete_makes_no_second_job(keptlog_server, queue, outbox, db, shipped):
    with db:
        outbox.add(db, "ship", order="once")
    db.execute("CREATE TRIGGER crash BEFORE DELETE ON outbox BEGIN SELECT RAISE(ABORT, 'The relay dies.'); END")
    with pytest.raises(sqlite3.IntegrityError):
        outbox.relay(db, queue)
    db.execute("DROP TRIGGER crash")

    assert outbox.relay(db, queue) == 1
    keptlog_server.drain(queue)
    assert shipped == ["once"]


def test_a_refused_row_stays_and_blocks_no_other(keptlog_server, queue, outbox, db, shipped):
    with db:
        outbox.add(db, "ship", order="x" * 2_000_000)
        outbox.add(db, "ship", order="small")

    assert outbox.relay(db, queue) == 1
    keptlog_server.drain(queue)
    assert shipped == ["small"]
    assert db.execute("SELECT failures FROM outbox").fetchall() == [(1,)]
