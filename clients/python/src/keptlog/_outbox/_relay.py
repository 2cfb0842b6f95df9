# SPDX-License-Identifier: Apache-2.0
"""The thread that sends an outbox's rows, and the connections that the outbox has for itself."""

import atexit
import contextlib
import itertools
import math
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Protocol

from .._transport import log
from ._round import Destinations, Round
from ._rows import Address
from ._table import PAGE_ROWS, Connection, Table

FIRST_SWEEP_SECONDS = 2.0
SWEEP_SECONDS = 5.0
REFUSED_SECONDS = 60.0

_HURRIED_SWEEP_SECONDS = 0.5
_HURRY_SECONDS = 60
_EXIT_SECONDS = 5
_WARNING_SECONDS = 60
# A transaction beyond this number is left to the sweep.
_OWN_MAX = 10_000
_COMMIT_POLL_SECONDS = 0.001
_CONNECTIONS_MAX = 3
_CONNECTION_WAIT_SECONDS = 30
_SQLITE_LOCK_SECONDS = 5
_SQLITE_POLL_SECONDS = 0.003


class OwnConnection(Connection, Protocol):
    """Each of its statements commits at once. Any thread without an event loop may use it, one at a time."""

    def close(self) -> None: ...


class Connections:
    """Gives each statement one of a few connections. Thread-safe.

    They are not those of the application, whose transactions could otherwise take all and then wait for another.
    """

    def __init__(self, connect: Callable[[], OwnConnection], dialect: Callable[[], str]) -> None:
        self._connect = connect
        self._dialect = dialect
        self._places = threading.Semaphore(_CONNECTIONS_MAX)
        self._idle: list[OwnConnection] = []

    @property
    def dialect(self) -> str:
        return self._dialect()

    def execute(self, sql: str, values: Sequence[Any]) -> tuple[Sequence[Any], int]:
        if not self._places.acquire(timeout=_CONNECTION_WAIT_SECONDS):
            raise TimeoutError("The database has not answered the outbox's other statements in time.")
        try:
            if connection := self._take_idle():
                try:
                    return self._execute(connection, sql, values)
                except Exception:  # noqa: BLE001 - The next try raises a lasting error.
                    log.debug("The database may have closed an idle connection of the outbox.", exc_info=True)
            return self._execute(self._connect(), sql, values)
        finally:
            self._places.release()

    def close(self) -> None:
        while connection := self._take_idle():
            connection.close()

    def _take_idle(self) -> OwnConnection | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def _execute(self, connection: OwnConnection, sql: str, values: Sequence[Any]) -> tuple[Sequence[Any], int]:
        needs_lock = connection.dialect == "sqlite" and not sql.startswith("SELECT")
        try:
            with _exclusive(connection) if needs_lock else contextlib.nullcontext():
                result = connection.execute(sql, values)
        except BaseException:
            connection.close()
            raise
        self._idle.append(connection)
        return result


@contextlib.contextmanager
def _exclusive(connection: Connection) -> Iterator[None]:
    """Takes SQLite's lock at a moment when nobody reads.

    A writer that waits in the usual way makes a transaction of the application fail if that has read and then writes.
    """
    deadline = time.monotonic() + _SQLITE_LOCK_SECONDS
    connection.execute("PRAGMA busy_timeout = 0", ())
    while True:
        try:
            connection.execute("BEGIN EXCLUSIVE", ())
            break
        except Exception as error:
            if "locked" not in str(error) or time.monotonic() > deadline:
                raise
        time.sleep(_SQLITE_POLL_SECONDS)
    connection.execute(f"PRAGMA busy_timeout = {1000 * _SQLITE_LOCK_SECONDS}", ())
    yield
    connection.execute("COMMIT", ())


class Relay:
    """Sends its process's transactions as they commit, and sweeps up all others in between.

    Whatever fails stays in the table for the next sweep. Thread-safe, but only for the process that has created it.
    """

    def __init__(self, connections: Connections, destinations: Destinations, may_sweep: Callable[[], bool]) -> None:
        self._connections = connections
        self._table = Table(connections)
        self._destinations = destinations
        self._may_sweep = may_sweep
        self._changed = threading.Condition()
        # The condition guards the following fields.
        self._own: dict[str, Callable[[], bool]] = {}
        """Each transaction has a function that says whether its commit is over."""
        self._is_closed = False
        self._hurried_until = -math.inf
        self._next_sweep = time.monotonic() + FIRST_SWEEP_SECONDS
        self._thread: threading.Thread | None = None
        # Only the relay's thread uses the following fields.
        self._sweep: Iterator[None] | None = None
        self._next_try_of_refused = -math.inf
        self._next_warning = -math.inf

    def start(self) -> None:
        with self._changed:
            if self._thread is None and not self._is_closed:
                self._thread = threading.Thread(target=self._run, name="keptlog-outbox", daemon=True)
                self._thread.start()
                atexit.register(self._at_exit, self._thread)

    def committed(self, tx: str, is_over: Callable[[], bool] = lambda: True) -> None:
        self.start()
        with self._changed:
            if len(self._own) < _OWN_MAX:
                self._own[tx] = is_over
                self._changed.notify_all()

    def hurry(self) -> None:
        """Sweeps more often for a while, for a transaction whose commit the library will not see."""
        self.start()
        with self._changed:
            self._hurried_until = time.monotonic() + _HURRY_SECONDS
            self._next_sweep = min(self._next_sweep, time.monotonic() + _HURRIED_SWEEP_SECONDS)
            self._changed.notify_all()

    def close(self) -> None:
        """Sends the process's committed transactions for a few seconds, and ends the thread."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()
        atexit.unregister(self._at_exit)
        if self._thread:
            self._thread.join(_EXIT_SECONDS)
        self._connections.close()

    def _at_exit(self, thread: threading.Thread) -> None:
        # A forked child inherits the handlers of its parent, but not the thread.
        if thread.is_alive():
            self.close()

    def _run(self) -> None:
        while (txs := self._await_work()) is not None:
            try:
                if txs:
                    for tx in Round(self._table, self._destinations, tries_refused=False).run(txs):
                        self.committed(tx)
                if self._sweep is not None and not self._is_closed:
                    next(self._sweep)
            except StopIteration:
                self._end_sweep()
            except Exception as error:  # noqa: BLE001 - The rows stay, and the next sweep tries again.
                self._end_sweep()
                if time.monotonic() >= self._next_warning:
                    self._next_warning = time.monotonic() + _WARNING_SECONDS
                    log.warning("The outbox cannot send its rows now, and tries again. %s", error)

    def _await_work(self) -> list[str] | None:
        """Returns the process's committed transactions, or none if only the sweep has work, or None at the end."""
        with self._changed:
            while True:
                now = time.monotonic()
                if self._sweep is None and now >= self._next_sweep:
                    self._sweep = self._sweep_in_steps()
                txs = list(itertools.islice((tx for tx, is_over in self._own.items() if is_over()), PAGE_ROWS))
                for tx in txs:
                    del self._own[tx]
                if self._is_closed and not txs:
                    return None
                if txs or self._sweep is not None:
                    return txs
                self._changed.wait(_COMMIT_POLL_SECONDS if self._own else self._next_sweep - now)

    def _sweep_in_steps(self) -> Iterator[None]:
        """Yields after each round, so that new commits do not wait for a backlog."""
        if not self._may_sweep():
            return
        if tries_refused := time.monotonic() >= self._next_try_of_refused:
            self._next_try_of_refused = time.monotonic() + REFUSED_SECONDS
        seq = 0
        away: set[Address] = set()
        while page := self._table.page(seq, away):
            seq, txs = page[-1][0], {tx for _, tx in page}
            while txs:
                round = Round(self._table, self._destinations, tries_refused)
                txs = round.run(txs)
                if round.is_outrun:
                    return
                away |= round.away
                yield

    def _end_sweep(self) -> None:
        self._sweep = None
        with self._changed:
            now = time.monotonic()
            self._next_sweep = now + (_HURRIED_SWEEP_SECONDS if now < self._hurried_until else SWEEP_SECONDS)
