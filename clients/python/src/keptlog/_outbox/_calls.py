# SPDX-License-Identifier: Apache-2.0
"""Decides which calls become rows, and shows the jobs that are still rows."""

import abc
import asyncio
import functools
import json
import os
import time
import uuid
import weakref
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from .. import _registry
from .._client import INLINE, variable
from .._errors import KeptlogError
from .._job import Job
from .._latest import Latest
from .._registry import KnownQueue
from .._remote import RemoteQueue
from .._sends import Event, Receipt
from .._steps import Blocking, Steps, run, run_async
from .._wire import WireJob
from . import _gauges, _rows
from ._relay import Connections, OwnConnection, Relay
from ._rows import Address, Row
from ._table import OutboxStatus, Table

_REMOTES_MAX = 1_000
_FIRST_POLL_SECONDS = 0.002
_POLL_MAX_SECONDS = 0.25


class Uncommitted(NamedTuple):
    """A row of an open transaction in this process."""

    row: Row
    is_callers: bool


class _Destinations:
    """The queues that the rows name, and the jobs that await their receipts. Only for the process that has made it."""

    def __init__(self, queues: Callable[[], Sequence[KnownQueue]], new_queue: Callable[[str], KnownQueue]) -> None:
        self._new_queue = new_queue
        self._queues = queues
        self._remotes: dict[Address, RemoteQueue] = {}
        self.jobs_without_ids: weakref.WeakValueDictionary[str, Job[Any]] = weakref.WeakValueDictionary()

    def remember(self, remote: RemoteQueue) -> None:
        if len(self._remotes) >= _REMOTES_MAX:
            self._remotes.clear()
        self._remotes[remote.stream, remote.name] = remote

    def remote(self, address: Address) -> RemoteQueue:
        """A queue that this process lacks borrows the client of the most similar one."""
        if remote := self._remotes.get(address):
            return remote
        stream, name = address
        queues = self._queues() or [self._new_queue("default")]
        like = max(queues, key=lambda queue: (queue._stream_name() == stream, queue.name == name))
        options = like._options if (like._stream_name(), like.name) == address else {}
        self.remember(remote := RemoteQueue(like._remote().transport, stream, name, options))
        return remote

    def confirmed(self, row_id: str, receipts: Sequence[Receipt]) -> None:
        for index, receipt in enumerate(receipts):
            if job := self.jobs_without_ids.pop(_rows.job_id(row_id, index), None):
                job._confirm(receipt)


class _Process(NamedTuple):
    connections: Connections
    destinations: _Destinations
    relay: Relay


class Outbox(abc.ABC):
    """What the outboxes for Django and for SQLAlchemy have in common. Thread-safe."""

    def __init__(self, new_queue: Callable[[str], KnownQueue]) -> None:
        """`new_queue` makes a queue with the default client, for the relay of a process that has no queue."""
        self._new_queue = new_queue
        self._processes: Latest[_Process] = Latest()
        self._written_in: object = None
        """The test in which a call has written rows since `drain` has last looked."""
        self._schema: str | None = None
        """Where the relay has last found the table."""
        _gauges.observe(self.status)

    def status(self) -> OutboxStatus:
        """Counts the rows that are not sent yet. Use it for a health check."""
        return run(self._committed(Table.status))

    async def status_async(self) -> OutboxStatus:
        return await run_async(self._committed(Table.status))

    def close(self) -> None:
        """Sends what this process has committed for up to 5 s, and stops its relay. An exit does that too."""
        outside_event_loop(self._process().relay.close)
        self._processes = Latest()

    @property
    @abc.abstractmethod
    def _dialect(self) -> str: ...

    @abc.abstractmethod
    def _connect(self) -> OwnConnection: ...

    @abc.abstractmethod
    def _is_in_transaction(self, transaction: object) -> bool:
        """Says whether a call with this value of the option `transaction` has one to join."""

    @abc.abstractmethod
    def _join(self, transaction: object, rows: Sequence[Row]) -> Steps[bool]:
        """Inserts the rows, and tells the relay of the commit. It returns False if the transaction is read-only."""

    @abc.abstractmethod
    def _uncommitted(self) -> Iterable[Uncommitted]: ...

    @abc.abstractmethod
    def _flush(self) -> Steps[None]:
        """Sends the rows of a test now, including those of a transaction that never commits."""

    def _is_test(self) -> bool:
        return _registry.redirect is not None or variable("URL") == INLINE

    def _has_no_relay(self) -> bool:
        """Says whether only the caller's connection sees the rows, so that the caller must send them."""
        return False

    def _check_schema(self, schema: str) -> None:
        """Refuses a transaction whose table no relay reads, such as a tenant's. In a test, `drain` sends its rows."""
        if schema == self._schema or self._is_test():
            return
        self._schema = of_relay = outside_event_loop(Table(self._process().connections).schema)
        if schema != of_relay:
            raise KeptlogError(
                f"The transaction has its table keptlog_outbox in {schema}, but the relay has "
                f"{f'its own in {of_relay}' if of_relay else 'none'}, so the job would never be sent. "
                "Keep only one table, in a schema that all connections search."
            )

    def _queues(self) -> Sequence[KnownQueue]:
        return [queue for queue in _registry.all_queues() if (queue._outbox or RemoteQueue.default_outbox) is self]

    def _committed[T](self, work: Callable[[Table], T]) -> Steps[T]:
        """Works on the table outside the caller's transaction."""
        call = functools.partial(work, Table(self._process().connections))
        result: T = yield Blocking(lambda: outside_event_loop(call), lambda: asyncio.to_thread(call))
        return result

    def _process(self) -> _Process:
        def create() -> _Process:
            connections = Connections(self._connect, lambda: self._dialect)
            destinations = _Destinations(self._queues, self._new_queue)
            return _Process(connections, destinations, Relay(connections, destinations, lambda: not self._is_test()))

        return self._processes.get(os.getpid(), create)

    def _start(self) -> None:
        if not self._has_no_relay():
            self._process().relay.start()

    def _flush_for_drain(self) -> Steps[bool]:
        """Returns whether it had anything to do. A test that has written no row need not have a database."""
        has_written, self._written_in = self._written_in is _registry.redirect is not None, None
        if has_written:
            yield from self._flush()
        return has_written

    def _send(
        self,
        remote: RemoteQueue,
        transaction: object,
        events: Sequence[Event],
        key: str | None,
        is_batch: bool,
        new_job: Callable[[int, str, bool], Job[Any]],
    ) -> Steps[list[Job[Any]] | None]:
        """Returns the jobs, or None if they must go straight to the server.

        `new_job` gets a job's index, the id that its place in a row gives it, and whether the server will use that id.
        """
        address = remote.stream, remote.name
        names = {(event.members["task"], name) for event in events if (name := _rows.name_of(event.members))}
        subjects = [_rows.subject_of(address, *name) for name in names]
        jobs: list[Job[Any]] = []

        def rows() -> list[Row]:
            made = _rows.job_rows(address, events, key, is_batch)
            for row, count in made:
                for id in (_rows.job_id(row.id, index) for index in range(count)):
                    jobs.append(new_job(len(jobs), id, row.idempotency_key is None))
                    if row.idempotency_key is not None:
                        self._process().destinations.jobs_without_ids[id] = jobs[-1]
            return [row for row, _ in made]

        return jobs if (yield from self._write(remote, transaction, rows, "subject", subjects)) else None

    def _cancel_name(self, remote: RemoteQueue, transaction: object, task: str, name: str) -> Steps[bool]:
        """Returns False if the call must go straight to the server."""
        row = _rows.name_cancellation((remote.stream, remote.name), task, name)
        return self._write(remote, transaction, lambda: [row], "subject", [row.subject or ""])

    def _cancel_job(self, remote: RemoteQueue, transaction: object, id: str, may_be_row: bool) -> Steps[bool]:
        row = _rows.job_cancellation((remote.stream, remote.name), id)
        return self._write(
            remote, transaction, lambda: [row], "id", [row.subject] if row.subject and may_be_row else []
        )

    def _write(
        self, remote: RemoteQueue, transaction: object, make: Callable[[], list[Row]], column: str, values: list[str]
    ) -> Steps[bool]:
        """Outside a transaction, a call is written only if a row has one of `values`, which it must not overtake."""
        process, rows = self._process(), functools.cache(make)
        process.destinations.remember(remote)
        if self._is_in_transaction(transaction) and (yield from self._join(transaction, rows())):
            self._written_in = _registry.redirect
            return True
        if not values or not (yield from self._committed(lambda table: table.present(column, values))):
            return False
        tx, written = str(uuid.uuid4()), rows()
        yield from self._committed(lambda table: table.insert(tx, written))
        self._written_in = _registry.redirect
        if self._has_no_relay():
            yield from self._flush()
        else:
            process.relay.committed(tx)
        return True

    def _unsent(self, remote: RemoteQueue, ids: Iterable[str | None]) -> Steps[dict[str, WireJob]]:
        """Returns the jobs of the rows that have any of these ids."""
        if not (row_ids := _row_ids(ids)):
            return {}
        rows = [row for row, _ in self._uncommitted() if row.id in row_ids or row.subject in row_ids]
        if others := row_ids - {row.id for row in rows}:
            rows += yield from self._committed(lambda table: table.with_cancellations(others))
        rows = [row for row in rows if row.address == (remote.stream, remote.name)]
        jobs = {id: job for row in rows for id, job in _rows.jobs_in(row).items()}
        for row in rows:
            if row.kind == "cancel_job" and (job := jobs.get(json.loads(row.body or "")["jobs"][0]["id"])):
                job["state"] = "skipped"
        return jobs

    def _newest(self, remote: RemoteQueue, task: str, name: str, key: str | None) -> Steps[tuple[str, WireJob] | None]:
        """Returns the name's last job that is still a row, with the id that its place in the row gives it."""
        subject, key_hash = _rows.subject_of((remote.stream, remote.name), task, name), _rows.key_hash_of(key, name)
        own = [row for row, is_callers in self._uncommitted() if is_callers and row.subject == subject]
        own = [row for row in own if row.key_hash == key_hash or row.kind in _rows.NAME_CANCELLATIONS]
        row = own[-1] if own else (yield from self._committed(lambda table: table.newest(subject, key_hash)))
        return next(iter(_rows.jobs_in(row).items()), None) if row else None

    def _await_sent(self, ids: Iterable[str | None], timeout: float) -> Steps[None]:
        """Waits until none of these jobs is in a row any more, or raises TimeoutError."""
        pending: Collection[str] = _row_ids(ids)
        deadline, pause = time.monotonic() + timeout, _FIRST_POLL_SECONDS
        while pending:
            uncommitted = [one for one in self._uncommitted() if one.row.id in pending]
            if any(one.is_callers for one in uncommitted):
                raise RuntimeError(
                    "A job cannot be awaited inside the transaction that sends it, because it is sent only after the "
                    "commit. Wait after the commit, or send it with with_options(transaction=False)."
                )
            if self._has_no_relay():
                yield from self._flush()
            stored = yield from self._committed(functools.partial(Table.present, column="id", values=pending))
            if pending := stored | {one.row.id for one in uncommitted}:
                if (left := deadline - time.monotonic()) <= 0:
                    raise TimeoutError(f"The job {min(pending)} has not ended in time. It is still in the outbox.")
                yield min(pause, left)
                pause = min(2 * pause, _POLL_MAX_SECONDS)


def _row_ids(ids: Iterable[str | None]) -> set[str]:
    return {row_id for id in ids if (row_id := _rows.row_id_of(id))}


def has_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def outside_event_loop[T](call: Callable[[], T]) -> T:
    """A blocking call of the library also works in a coroutine, where Django and an async driver refuse to block."""
    if not has_event_loop():
        return call()
    with ThreadPoolExecutor(1, "keptlog-outbox") as executor:
        return executor.submit(call).result()
