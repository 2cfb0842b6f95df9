# SPDX-License-Identifier: Apache-2.0
"""Joins the transaction of the calling thread's connection."""

import importlib.util
import uuid
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from asgiref.sync import sync_to_async
from django.conf import settings
from django.core import mail
from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.backends.base.base import BaseDatabaseWrapper
lazy from django.tasks import task_backends

from ..._outbox import Outbox, Row, Table, Uncommitted, relay_all
from ..._outbox._calls import has_event_loop, outside_event_loop
from ..._queue import Queue
from ..._registry import KnownQueue
from ..._steps import Blocking, Steps, run


class _Statements:
    def __init__(self, connection: BaseDatabaseWrapper) -> None:
        self._connection = connection
        self.dialect = connection.vendor

    def execute(self, sql: str, values: Sequence[Any]) -> tuple[Sequence[Any], int]:
        with self._connection.cursor() as cursor:
            cursor.execute(sql.replace("?", "%s"), values)
            return (cursor.fetchall(), 0) if cursor.description else ((), cursor.rowcount)

    def close(self) -> None:
        self._connection.close()


class _AfterCommit:
    """The hook of one call. A rollback to a savepoint removes it together with its rows."""

    def __init__(self, tx: str, rows: Sequence[Row], committed: Callable[[str], None]) -> None:
        self.tx = tx
        self.rows = rows
        self._committed = committed

    def __call__(self) -> None:
        self.rows = ()
        self._committed(self.tx)


class DjangoOutbox(Outbox):
    """In a test, it has no relay and uses only the test's connection, which alone sees what never commits."""

    def __init__(self) -> None:
        self._alias: str = getattr(settings, "KEPTLOG_OUTBOX_DATABASE", DEFAULT_DB_ALIAS)
        if self._alias not in settings.DATABASES:
            raise ImproperlyConfigured(f"The outbox needs the database {self._alias!r}, which is not in DATABASES.")
        self._manual: weakref.WeakKeyDictionary[BaseDatabaseWrapper, str] = weakref.WeakKeyDictionary()
        """The one `tx` of each connection without autocommit, whose transactions Django does not tell apart."""
        super().__init__(Queue)

    @property
    def _dialect(self) -> str:
        return connections[self._alias].vendor

    def _connect(self) -> _Statements:
        connection = connections.create_connection(self._alias)
        # The relay keeps its connections, so it must not take them from the application's pool. Nor may it open that
        # pool before a server forks, or read uncommitted rows in MySQL.
        options = connection.settings_dict["OPTIONS"].items()
        own_options = {name: value for name, value in options if name not in ("pool", "isolation_level")}
        connection.settings_dict = connection.settings_dict | {"AUTOCOMMIT": True, "OPTIONS": own_options}
        connection.inc_thread_sharing()
        return _Statements(connection)

    def _is_test(self) -> bool:
        # Django's runner and pytest-django both add this attribute while tests run.
        return super()._is_test() or hasattr(mail, "outbox")

    def _has_no_relay(self) -> bool:
        return self._is_test() or settings.DATABASES[self._alias].get("NAME") == ":memory:"

    def _queues(self) -> Sequence[KnownQueue]:
        # A backend creates its queues at its first use, and they have the client that the rows need.
        if importlib.util.find_spec("django.tasks"):
            task_backends.all()
        return super()._queues()

    def _committed[T](self, work: Callable[[Table], T]) -> Steps[T]:
        if not self._has_no_relay():
            return (yield from super()._committed(work))

        def call() -> T:
            return work(Table(_Statements(connections[self._alias])))

        result: T = yield Blocking(lambda: outside_event_loop(call), sync_to_async(call))
        return result

    def _is_in_transaction(self, transaction: object) -> bool:
        if transaction is not None:
            raise TypeError("In Django, a call joins the open transaction by itself. The option can only be False.")
        if has_event_loop():
            return False
        connection = connections[self._alias]
        if connection.in_atomic_block:
            # The blocks in which a TestCase wraps its tests do not exist in production.
            return not all(getattr(block, "_from_testcase", False) for block in connection.atomic_blocks)
        return not (connection.autocommit if connection.connection else connection.settings_dict["AUTOCOMMIT"])

    def _join(self, transaction: object, rows: Sequence[Row]) -> Steps[bool]:
        yield from ()
        connection = connections[self._alias]
        table = Table(_Statements(connection))
        if not connection.in_atomic_block or not connection.commit_on_exit:
            if not self._has_no_relay():
                self._process().relay.hurry()
            tx = self._manual.setdefault(connection, str(uuid.uuid4()))
            return table.join(tx, rows, is_first=True, check_schema=self._check_schema)
        earlier = next(self._hooks(), None)
        tx = earlier.tx if earlier else str(uuid.uuid4())
        if not table.join(tx, rows, is_first=earlier is None, check_schema=self._check_schema):
            return False
        connection.on_commit(_AfterCommit(tx, rows, self._after_commit))
        return True

    def _after_commit(self, tx: str) -> None:
        if self._has_no_relay():
            run(self._flush())
        else:
            self._process().relay.committed(tx)

    def _hooks(self) -> Iterator[_AfterCommit]:
        """Yields the hooks of the calling thread's open transaction."""
        hooks = [] if has_event_loop() else connections[self._alias].run_on_commit
        return (hook for _, hook, _ in hooks if isinstance(hook, _AfterCommit))

    def _uncommitted(self) -> Iterator[Uncommitted]:
        if self._is_in_transaction(None):
            yield from (Uncommitted(row, True) for hook in self._hooks() for row in hook.rows)

    def _flush(self) -> Steps[None]:
        def send(table: Table) -> None:
            for hook in self._hooks():
                hook.rows = ()
            relay_all(table, self._process().destinations)

        return self._committed(send)
