# SPDX-License-Identifier: Apache-2.0
"""One round of the relay. It takes no locks, because each of its requests is safe to repeat at any later time."""

import collections
import json
import math
from collections.abc import Collection, Sequence
from typing import Any, Protocol

from .._errors import RequestFailed
from .._http import Request
from .._remote import RemoteQueue
from .._sends import Post, Receipt, receipts_of
from .._transport import log
from ._rows import NAME_CANCELLATIONS, SINGLE_JOBS, Address, Row, replaces_ahead
from ._table import RELATED_ROWS, ROUND_ROWS, Table

_REQUEST_SECONDS = 10
# The server may first read its backlog for 20 s.
_CANCELLATION_SECONDS = 25
# A long transaction goes on in the next round, so that new commits need not wait for all its rows.
_ROWS_PER_TRANSACTION = 100
_QUERIES = {"job": "", "jobs": "", "batch": "last=true", "withdrawn": "withdrawn=true"}
_EVENTS = "application/vnd.keptlog.events+json"


class Destinations(Protocol):
    def remote(self, address: Address, /) -> RemoteQueue: ...

    def confirmed(self, row_id: str, receipts: Sequence[Receipt], /) -> None:
        """Gets the jobs of a row that has the user's idempotency key, to which only the server can give ids."""


class Round:
    """Sends the rows of some transactions, in the steps that docs/reference/outbox.md numbers. For one thread."""

    def __init__(self, table: Table, destinations: Destinations, tries_refused: bool) -> None:
        self._table = table
        self._destinations = destinations
        self._tries_refused = tries_refused
        self._confirmed: set[str] = set()
        self._failed: set[str] = set()
        self._by_subject: dict[str | None, list[Row]] = collections.defaultdict(list)
        self._known: dict[str, Row] = {}
        self._known_up_to = math.inf
        """The `seq` up to which the round has read all related rows."""
        self.away: set[Address] = set()
        """The queues that have had an outage."""
        self.is_outrun = False
        """Whether another relay had already deleted most of the confirmed rows."""

    def run(self, txs: Collection[str]) -> set[str]:
        """Returns the transactions that another round could take further at once."""
        read = self._table.of_transactions(txs)
        if not read:
            return set()
        rows = self._with_related(read)
        self._withdraw()
        lines: dict[str, collections.deque[Row]] = collections.defaultdict(collections.deque)
        for row in rows:
            lines[row.tx].append(row)
        try:
            self._send([row for row in self._known.values() if row.kind == "withdrawn"])
            self._send_cancellations_before(rows)
            self._send_in_order(lines)
        finally:
            self.is_outrun = 2 * self._table.delete(self._confirmed) < len(self._confirmed)
        stuck = {tx for tx, line in lines.items() if line and line[0].id in self._failed}
        unfinished = set(txs) if len(read) == ROUND_ROWS else {tx for tx, line in lines.items() if line}
        return unfinished - stuck if self._confirmed or stuck or len(rows) < len(read) else set()

    def _with_related(self, read: list[Row]) -> list[Row]:
        """Reads the related rows, and returns what is left of the round's own."""
        related = {row.id: row for row in self._table.related(read)}
        if len(related) == RELATED_ROWS:
            self._known_up_to = max(row.seq for row in related.values())
        rows = [row for row in read if row.id in related or not row.subject or row.seq > self._known_up_to]
        rows = [related.get(row.id, row) for row in rows]
        self._known = {row.id: row for row in rows} | related
        for row in related.values():
            self._by_subject[row.subject].append(row)
        return rows

    def _withdraw(self) -> None:
        withdrawn = []
        for subject, rows in self._by_subject.items():
            is_cancelled, replaced_keys = False, set()
            for row in reversed(rows):
                if row.kind in SINGLE_JOBS and (is_cancelled or row.key_hash in replaced_keys):
                    withdrawn.append(row)
                if row.kind == "replace":
                    replaced_keys.add(row.key_hash)
                is_cancelled |= row.kind in NAME_CANCELLATIONS
            # A withdrawn job replaces nothing, so the reminder that it was to replace would run.
            cancelled = self._known.get(subject or "")
            if cancelled and cancelled.kind in SINGLE_JOBS and not replaces_ahead(cancelled):
                withdrawn.append(cancelled)
        self._table.withdraw({row.id for row in withdrawn})
        for row in withdrawn:
            row.kind = "withdrawn"
        replacing = [row for rows in self._by_subject.values() for row in rows if row.kind == "replace"]
        self._table.end_replacing({row.id for row in replacing})
        for row in replacing:
            row.kind = "job"

    def _send_cancellations_before(self, rows: list[Row]) -> None:
        for subject, newest in {row.subject: row.seq for row in rows if row.subject}.items():
            for row in self._by_subject[subject]:
                if row.kind in NAME_CANCELLATIONS and row.seq < newest and not self._must_wait(row):
                    self._send([row])

    def _send_in_order(self, lines: dict[str, collections.deque[Row]]) -> None:
        """Sends the next row of all transactions at once, and takes the confirmed rows from their lines."""
        for _ in range(_ROWS_PER_TRANSACTION):
            firsts = [line[0] for line in lines.values() if line and line[0].id not in self._failed]
            if not (ready := [row for row in firsts if row.id in self._confirmed or not self._must_wait(row)]):
                return
            self._send(ready)
            for row in ready:
                if row.id in self._confirmed:
                    lines[row.tx].popleft()

    def _must_wait(self, row: Row) -> bool:
        if row.subject is None:
            return False
        if row.kind == "cancel_job" and row.subject in self._known and row.subject not in self._confirmed:
            return True
        return row.seq > self._known_up_to or any(
            other.seq < row.seq and other.id not in self._confirmed and _goes_before(other, row)
            for other in self._by_subject[row.subject]
        )

    def _send(self, rows: Sequence[Row]) -> None:
        """Leaves each row confirmed or failed. The small sends to one queue share their requests."""
        shared: dict[Address, list[Row]] = collections.defaultdict(list)
        for row in rows:
            if row.id in self._confirmed or row.id in self._failed:
                continue
            if row.address in self.away or (row.error and not self._tries_refused and row.kind != "withdrawn"):
                self._failed.add(row.id)
            elif row.kind in _QUERIES and row.kind != "batch" and row.body is not None:
                shared[row.address].append(row)
            else:
                self._send_alone(row)
        for address, some in shared.items():
            self._store(address, some, [row.body for row in some])

    def _send_alone(self, row: Row) -> None:
        whole = row if row.body is not None else self._table.whole(row.id)
        if whole is None:
            self._confirmed.add(row.id)
        elif row.kind in _QUERIES:
            self._store(row.address, [row], [whole.body])
        else:
            try:
                self._cancel(whole)
            except RequestFailed as error:
                self._settle(row, error)
            else:
                self._confirmed.add(row.id)

    def _store(self, address: Address, rows: Sequence[Row], bodies: Sequence[str | None]) -> None:
        posts = []
        for row, body in zip(rows, bodies, strict=True):
            query = "&".join(filter(None, [_QUERIES[row.kind], row.idempotency_key and "ids=true"]))
            posts.append(Post(query, (body or "").encode(), _EVENTS, None, None))
            posts[-1].headers["Idempotency-Key"] = row.idempotency_key or row.id
        answers = self._destinations.remote(address).sends.once(posts, _REQUEST_SECONDS)
        for row, answer in zip(rows, answers, strict=True):
            if isinstance(answer, Exception):
                self._settle(row, answer)
                continue
            self._confirmed.add(row.id)
            if row.idempotency_key:
                self._destinations.confirmed(row.id, receipts_of(answer))

    def _cancel(self, row: Row) -> None:
        if row.kind == "cancel_job":
            (job,) = self._ask(row, "POST", "cancel", row.body)["jobs"]
            if (error := job.get("error")) and error["status"] != 404:
                raise RequestFailed(error["reason"], error["status"], error["code"])
        elif row.kind == "cancel_bounded":
            self._ask(row, "POST", "cancel-waiting", row.body)
        elif row.kind == "cancel_name":
            body = json.dumps(json.loads(row.body or "") | {"bound": self._ask(row, "GET", "bound", None)["bound"]})
            if self._table.store_bound(row.id, body):
                self._ask(row, "POST", "cancel-waiting", body)
            elif bounded := self._table.whole(row.id):
                self._cancel(bounded)
        else:
            raise RequestFailed(f"This version of the library does not know the kind {row.kind!r}.", 400)

    def _ask(self, row: Row, method: str, action: str, body: str | None, is_repeat: bool = False) -> Any:
        remote = self._destinations.remote(row.address)
        request = Request(method, f"{remote.layout(_REQUEST_SECONDS).group_path}/jobs/{action}", (body or "").encode())
        try:
            return remote.transport.request(request, _CANCELLATION_SECONDS).json()
        except RequestFailed as error:
            if error.status != 404 or error.transient or is_repeat:
                raise
        remote.forget()
        return self._ask(row, method, action, body, is_repeat=True)

    def _settle(self, row: Row, error: Exception) -> None:
        where = f"the row {row.id} of the outbox, for the queue {row.queue} of the stream {row.stream}"
        if not isinstance(error, RequestFailed) or error.transient:
            self._destinations.remote(row.address).transport.warn(f"Jobs stay in the outbox for now. {error}")
            self.away.add(row.address)
            self._failed.add(row.id)
        elif row.kind == "withdrawn":
            self._confirmed.add(row.id)
        elif error.status == 422 and row.idempotency_key:
            log.error("Dropping %s, because its idempotency key has a job with other arguments. %s", where, error)
            self._confirmed.add(row.id)
        else:
            # A reason can contain the server's time, so only another code makes a refusal new.
            if row.error is None or error.code not in row.error:
                log.error("The server refuses %s. It holds the later rows of its transaction. %s", where, error)
                self._table.refuse(row.id, str(error))
            row.error = str(error)
            self._failed.add(row.id)


def _goes_before(earlier: Row, row: Row) -> bool:
    """Says whether a row must wait for an earlier one of its subject."""
    if earlier.kind == "withdrawn" or earlier.kind in NAME_CANCELLATIONS:
        return True
    return row.idempotency_key is not None and earlier.error is None


def relay_all(table: Table, destinations: Destinations) -> None:
    """Sends everything in the calling thread, for a database that no relay can reach."""
    seq = 0
    away: set[Address] = set()
    while page := table.page(seq, away):
        seq, txs = page[-1][0], {tx for _, tx in page}
        while txs:
            txs = (round := Round(table, destinations, tries_refused=True)).run(txs)
            away |= round.away
