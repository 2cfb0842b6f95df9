# SPDX-License-Identifier: Apache-2.0
"""Turns a call into rows, and a row into the status of its jobs."""

import hashlib
import itertools
import json
import os
import time
import uuid
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from .. import _json, _tracing
from .._durations import seconds
from .._sends import EVENTS_MAX, EVENTS_MAX_BYTES, Event, body_of, header_text, key_of, key_of_part, parts_of
from .._wire import WireJob

SINGLE_JOBS = ("job", "replace")
NAME_CANCELLATIONS = ("cancel_name", "cancel_bounded")

_INDEX_DIGITS = 4
# The id that a job gets later is as long as this one, so that a row's size is known before its id.
_ANY_ID = str(uuid.UUID(int=0))
_BATCH_MAX_JOBS = 10_000
_AHEAD_MAX = timedelta(days=366)

type Address = tuple[str, str]
"""The names of a stream and of a queue."""


@dataclass(slots=True)
class Row:
    """Its fields are the table's columns."""

    id: str
    stream: str
    queue: str
    kind: str
    subject: str | None
    key_hash: str | None
    idempotency_key: str | None
    body: str | None
    """None if it is large, and has not been read yet."""
    tx: str = ""
    seq: int = 0
    error: str | None = None

    @property
    def address(self) -> Address:
        return self.stream, self.queue


def new_id() -> str:
    """Returns a UUID of version 7 that leaves its last digits to the index of a job."""
    random = int.from_bytes(os.urandom(8)) << 4 * _INDEX_DIGITS
    bits = time.time_ns() // 1_000_000 << 80 | random
    return str(uuid.UUID(int=bits & ~(0xF << 76 | 0x3 << 62) | 0x7 << 76 | 0x2 << 62))


def job_id(row_id: str, index: int) -> str:
    return f"{row_id[:-_INDEX_DIGITS]}{index:0{_INDEX_DIGITS}x}"


class JobIds:
    """Gives the jobs of a send their ids before their rows are made, so that a hook can see them.

    The ids decide the rows: a row begins with each job whose index is 0.
    """

    def __init__(self, is_batch: bool) -> None:
        self._is_batch = is_batch
        self._row_id = ""
        self._count = self._size = 0
        # A row also gives each job its trace and its time.
        self._added_bytes = len(json.dumps([_tracing.trace_headers(), {"deliver_at": datetime.now(UTC).isoformat()}]))

    def next(self, event: Event) -> str | None:
        """Returns None for a job with an idempotency key. Call `add` before you ask for the next id."""
        if self._is_batch:
            is_full = self._count == 16**_INDEX_DIGITS
        else:
            is_full = self._count == EVENTS_MAX or self._size + len(event.data) > EVENTS_MAX_BYTES
        if is_full or not self._row_id or self._is_apart(event):
            self._row_id, self._count, self._size = new_id(), 0, 0
        return job_id(self._row_id, self._count) if event.idempotency_key is None else None

    def add(self, event: Event) -> None:
        self._count += 1
        self._size += len(event.encode(None)) + self._added_bytes
        if self._is_apart(event):
            self._row_id = ""

    def _is_apart(self, event: Event) -> bool:
        return not self._is_batch and _needs_own_row(event)


def row_id_of(id: str | None) -> str | None:
    """Returns the id of the row that may have this job, or None if no outbox has made the id."""
    return job_id(id, 0) if id and uuid.UUID(id).version == 7 else None


def made_at(id: str) -> datetime:
    return datetime.fromtimestamp((uuid.UUID(id).int >> 80) / 1000, UTC)


def subject_of(address: Address, task: str, name: str) -> str:
    return _hash("\0".join([*address, task, name]))


def key_hash_of(key: str | None, name: str) -> str | None:
    return None if key is None or key == name else _hash(key)


def name_of(members: Mapping[str, Any]) -> str | None:
    name: str | None = members.get("unique") or members.get("replace")
    return name


def name_cancellation(address: Address, task: str, name: str) -> Row:
    body = json.dumps({"task": task, "name": name})
    return Row(new_id(), *address, "cancel_name", subject_of(address, task, name), None, None, body)


def job_cancellation(address: Address, id: str) -> Row:
    body = json.dumps({"jobs": [{"id": id}], "batch": True})
    return Row(new_id(), *address, "cancel_job", row_id_of(id), None, None, body)


def job_rows(address: Address, events: Sequence[Event], key: str | None, is_batch: bool) -> list[tuple[Row, int]]:
    """Returns the rows of a send, each with its number of jobs. `key` is the idempotency key of the whole send."""
    if is_batch:
        _check_batch(events)
    now, trace = datetime.now(UTC), _tracing.trace_headers()
    events = [_finished(event, now, trace) for event in events]
    rows = []
    for number, part in enumerate([events] if is_batch else _parts(events)):
        first = part[0].members
        id = first.get("id") or new_id()
        own_key = key_of(part[0]) if key is None else key_of_part(key, number)
        ids = [None if own_key else job_id(id, index) for index in range(len(part))]
        body = body_of(list(map(_encoded, part, ids, strict=True))).decode()
        row = Row(id, *address, "job", None, None, own_key and header_text(own_key), body)
        if is_batch or len(part) > 1:
            row.kind = "batch" if is_batch else "jobs"
        elif name := name_of(first):
            row.kind = "replace" if "replace" in first and not own_key else "job"
            row.subject, row.key_hash = subject_of(address, first["task"], name), key_hash_of(first.get("key"), name)
        rows.append((row, len(part)))
    return rows


def jobs_in(row: Row) -> dict[str, WireJob]:
    """Returns the row's jobs as the server would show them, by the ids that their places in the row give them."""
    events = _json.parse(row.body or "{}").get("events", [])
    jobs: dict[str, WireJob] = {}
    for index, event in enumerate(events):
        job: WireJob = {"state": "ready", "task": event["task"], "data": event["data"]}
        job["time"] = made_at(row.id).isoformat()
        if "id" in event:
            job["message_id"] = event["id"]
        if "key" in event:
            job["key"] = event["key"]
        if "deliver_at" in event and datetime.fromisoformat(event["deliver_at"]) > datetime.now(UTC):
            job["state"], job["due"] = "scheduled", event["deliver_at"]
        if row.kind == "batch" and 0 < index == len(events) - 1:
            job["state"] = "held"
        if row.kind == "withdrawn":
            job["state"] = "skipped"
        if row.error:
            job["reason"] = row.error
        jobs[job_id(row.id, index)] = job
    return jobs


def replaces_ahead(row: Row) -> bool:
    """Says whether the row's job replaces another, and is not due yet. A body that is unread counts as no."""
    return any(
        "replace" in event and "deliver_at" in event and datetime.fromisoformat(event["deliver_at"]) > datetime.now(UTC)
        for event in _json.parse(row.body or "{}").get("events", [])
    )


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def _encoded(event: Event, id: str | None) -> bytes:
    return (event if id is None else event._replace(members={"id": id, **event.members})).encode(None)


def _finished(event: Event, now: datetime, trace: Mapping[str, str]) -> Event:
    """Gives the job an absolute time and its trace, because the relay may run much later and elsewhere."""
    members = dict(event.members)
    if "deliver_at" in members:
        at = datetime.fromisoformat(members["deliver_at"])
    elif "deliver_after" in members or "expires" in members:
        at = now + timedelta(seconds=seconds(members.pop("deliver_after", 0)))
        members["deliver_at"] = at.isoformat()
    else:
        at = now
    if at > now + _AHEAD_MAX:
        raise ValueError(f"A job can be sent at most {_AHEAD_MAX.days} days ahead, but this one is for {at}.")
    if trace:
        members["headers"] = {**trace, **members.get("headers", {})}
    return event._replace(members=members)


def _parts(events: Sequence[Event]) -> Iterator[Sequence[Event]]:
    if any("id" in event.members for event in events):
        ids = (event.members.get("id") for event in events)
        starts = [index for index, id in enumerate(ids) if id == row_id_of(id)]
        yield from (events[start:end] for start, end in itertools.pairwise([*starts, len(events)]))
        return
    first = 0
    for end, event in enumerate([*events, None]):
        if event is None or _needs_own_row(event):
            for part in parts_of([_encoded(plain, _ANY_ID) for plain in events[first:end]]):
                yield events[first : first + len(part)]
                first += len(part)
            if event is not None:
                yield [event]
            first = end + 1


def _needs_own_row(event: Event) -> bool:
    return event.idempotency_key is not None or name_of(event.members) is not None


def _check_batch(events: Sequence[Event]) -> None:
    """Raises now what the server would refuse only after the commit."""
    if len(events) > _BATCH_MAX_JOBS + 1:
        raise ValueError(f"A batch can have at most {_BATCH_MAX_JOBS} jobs and a last one, but has {len(events) - 1}.")
    if any(name_of(event.members) for event in events):
        raise ValueError("The jobs of a batch cannot have the option unique or replace.")
    if "expires" in events[-1].members:
        raise ValueError("The last job of a batch cannot have the option expires.")
