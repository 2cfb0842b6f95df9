# SPDX-License-Identifier: Apache-2.0
"""An outbox for SQLAlchemy, with which a job exists exactly if its transaction commits."""

import asyncio
import collections
import functools
import itertools
import re
import threading
import uuid
import weakref
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any, cast

from sqlalchemy import Connection, Engine, RootTransaction, event
from sqlalchemy.exc import UnboundExecutionError
from sqlalchemy.orm import Session, scoped_session
lazy from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, AsyncSession, async_scoped_session

from . import _outbox
from ._outbox import Row, Table, Uncommitted, create_statements, relay_all
from ._outbox._calls import has_event_loop
from ._queue import Queue
from ._steps import Blocking, Steps, run, run_async

__all__ = ["Outbox"]

# A transaction's older jobs show only after its commit.
_REMEMBERED_ROWS = 10_000


@dataclass
class _Joined:
    """An open transaction that has rows."""

    handle: weakref.ref[Any]
    """The session or the connection that the caller has passed."""
    caller: object
    tx: str = field(default_factory=lambda: str(uuid.uuid4()))
    rows: collections.deque[Row] = field(default_factory=lambda: collections.deque(maxlen=_REMEMBERED_ROWS))


class Outbox(_outbox.Outbox):
    """Give it to a Queue, and pass a session or a connection of this engine to each call as `transaction`.

    Its relay is a thread of this process. It has up to three connections of its own, beside the engine's pool.
    """

    def __init__(self, engine: Engine | AsyncEngine) -> None:
        self._engine = engine
        self._sync_engine = sync = engine if isinstance(engine, Engine) else engine.sync_engine
        self.sql = "".join(f"{statement};\n" for statement in create_statements(sync.dialect.name))
        """The statements that create the table, for your own migrations."""
        name = sync.url.database or ":memory:"
        self._is_in_memory = sync.dialect.name == "sqlite" and (":memory:" in name or "mode=memory" in str(sync.url))
        self._lock = threading.Lock()
        self._open: weakref.WeakKeyDictionary[RootTransaction, _Joined] = weakref.WeakKeyDictionary()
        super().__init__(Queue)

    def create_table(self) -> None:
        """Creates the table if it is missing."""
        run(self._committed(Table.create))

    async def create_table_async(self) -> None:
        await run_async(self._committed(Table.create))

    @property
    def _dialect(self) -> str:
        return self._sync_engine.dialect.name

    def _connect(self) -> _OwnConnection:
        return _OwnConnection(self._sync_engine)

    def _has_no_relay(self) -> bool:
        return self._is_in_memory

    def _committed[T](self, work: Callable[[Table], T]) -> Steps[T]:
        if not self._is_in_memory:
            return (yield from super()._committed(work))
        # All users of such a database share one connection, so a commit here would also commit an open transaction.
        for joined in self._joined():
            if handle := joined.handle():
                return (yield from self._in(handle, lambda connection: work(Table(_Statements(connection)))))
        engine = self._engine

        def call() -> T:
            with self._sync_engine.begin() as connection:
                return work(Table(_Statements(connection)))

        async def call_async() -> T:
            if isinstance(engine, Engine):
                return call()
            async with engine.begin() as connection:
                return await connection.run_sync(lambda sync: work(Table(_Statements(sync))))

        result: T = yield Blocking(call, call_async)
        return result

    def _is_in_transaction(self, transaction: object) -> bool:
        return transaction is not None

    def _join(self, transaction: object, rows: Sequence[Row]) -> Steps[bool]:
        handle, caller = _unscoped(transaction), _caller()

        def join(connection: Connection) -> bool:
            root = connection.get_transaction() or connection.begin()
            with self._lock:
                known = self._open.get(root)
            joined = known or _Joined(weakref.ref(handle), caller)
            if not Table(_Statements(connection)).join(joined.tx, rows, known is None, self._check_schema):
                return False
            with self._lock:
                joined.rows.extend(rows)
                self._open[root] = joined
            if not event.contains(connection, "commit", self._before_commit):
                event.listen(connection, "commit", self._before_commit)
            return True

        return self._in(handle, join)

    def _before_commit(self, connection: Connection) -> None:
        """SQLAlchemy has no event after the commit of a connection, so the relay watches the transaction end."""
        root = connection.get_transaction()
        with self._lock:
            joined = root and self._open.get(root)
        if joined and self._is_in_memory:
            # No other thread can reach such a database, and no crash leaves anything of it.
            relay_all(Table(_Statements(connection)), self._process().destinations)
        elif root and joined:
            self._process().relay.committed(joined.tx, lambda: not root.is_active)

    def _joined(self) -> list[_Joined]:
        with self._lock:
            return [joined for root, joined in self._open.items() if root.is_active]

    def _uncommitted(self) -> Iterator[Uncommitted]:
        for joined in self._joined():
            with self._lock:
                rows = list(joined.rows)
            yield from (Uncommitted(row, joined.caller == _caller()) for row in rows)

    def _flush(self) -> Steps[None]:
        send = functools.partial(relay_all, destinations=self._process().destinations)
        # Another connection would wait for the locks that an open transaction has on SQLite, or gets by deleting rows.
        if self._is_in_memory or not self._joined() or self._dialect != "sqlite":
            yield from self._committed(send)
        for joined in self._joined():
            if handle := joined.handle():
                yield from self._in(handle, lambda connection: send(Table(_Statements(connection))))
                joined.rows.clear()

    def _in[T](self, handle: Any, work: Callable[[Connection], T]) -> Steps[T]:
        """Works on the connection of the caller's transaction."""

        def with_sync(sync: Session | Connection) -> T:
            return work(self._connection_of(sync))

        def call() -> T:
            if not isinstance(handle, Session | Connection):
                raise TypeError("An AsyncSession or an AsyncConnection needs the call that ends in _async.")
            return with_sync(handle)

        async def call_async() -> T:
            result: T = call() if isinstance(handle, Session | Connection) else await handle.run_sync(with_sync)
            return result

        result: T = yield Blocking(call, call_async)
        return result

    def _connection_of(self, handle: Session | Connection) -> Connection:
        engine = self._sync_engine
        try:
            connection = handle.connection() if isinstance(handle, Session) else handle
        except UnboundExecutionError:
            # The session chooses among several engines by its models.
            connection = cast(Session, handle).connection(bind_arguments={"bind": engine})
        if _database_of(connection.engine) != _database_of(engine):
            raise ValueError(f"The transaction belongs to {connection.engine.url}, but the outbox is in {engine.url}.")
        return connection


def _database_of(engine: Engine) -> tuple[object, ...]:
    """Another user or driver may reach the same database."""
    url = engine.url
    return url.get_backend_name(), url.host, url.port, url.database, url.query.get("host")


def _unscoped(transaction: object) -> object:
    if isinstance(transaction, Session | Connection):
        return transaction
    if isinstance(transaction, scoped_session):
        return transaction()
    if type(transaction).__module__.startswith("sqlalchemy.ext.asyncio") or hasattr(transaction, "run_sync"):
        if isinstance(transaction, async_scoped_session):
            return transaction()
        if isinstance(transaction, AsyncSession | AsyncConnection):
            return transaction
    kind = type(transaction).__name__
    raise TypeError(f"The option transaction takes a session or a connection of SQLAlchemy, but got a {kind}.")


def _caller() -> object:
    return id(asyncio.current_task()) if has_event_loop() else threading.get_ident()


class _Statements:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.dialect = connection.dialect.name

    def execute(self, sql: str, values: Sequence[Any]) -> tuple[Sequence[Any], int]:
        # Lists of all lengths would push the application's own statements out of SQLAlchemy's cache.
        style = self._connection.dialect.paramstyle
        if style == "numeric_dollar":
            numbers = itertools.count(1)
            sql = re.sub(r"\?", lambda _: f"${next(numbers)}", sql)
        elif style != "qmark":
            sql = sql.replace("?", "%s")
        result = self._connection.exec_driver_sql(sql, tuple(values))
        return (result.all(), 0) if result.returns_rows else ((), result.rowcount)


class _OwnConnection:
    """A connection with the engine's settings, from a pool of its own. An async driver gets its own event loop too."""

    def __init__(self, like: Engine) -> None:
        self.dialect = like.dialect.name
        self._engine = Engine(like.pool.recreate(), like.dialect, like.url, hide_parameters=True)
        self._loop = asyncio.new_event_loop() if like.dialect.is_async else None
        if self._loop:
            self._loop.set_default_executor(_InPlace())
        self._connection: Connection | None = None

    def execute(self, sql: str, values: Sequence[Any]) -> tuple[Sequence[Any], int]:
        def execute() -> tuple[Sequence[Any], int]:
            if self._connection is None:
                self._connection = self._engine.connect().execution_options(isolation_level="AUTOCOMMIT")
            return _Statements(self._connection).execute(sql, values)

        return self._run(execute)

    def close(self) -> None:
        def close() -> None:
            if self._connection is not None:
                self._connection.invalidate()
                self._connection.close()

        try:
            self._run(close)
        finally:
            if self._loop:
                self._loop.close()

    def _run[T](self, call: Callable[[], T]) -> T:
        if self._loop is None:
            return call()
        # `run_sync` gives the call the greenlet that an async driver needs.
        return self._loop.run_until_complete(AsyncSession().run_sync(lambda _: call()))


class _InPlace(ThreadPoolExecutor):
    """Resolves a host's name in the calling thread, because pools of threads refuse work while the process exits."""

    def submit[**P, T](self, call: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        future: Future[T] = Future()
        try:
            future.set_result(call(*args, **kwargs))
        except Exception as error:  # noqa: BLE001 - The future raises it.
            future.set_exception(error)
        return future
