# SPDX-License-Identifier: Apache-2.0
"""The requests that store jobs. docs/formats.md describes the body of POST /calls, which concurrent sends share."""

import functools
import os
import string
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import quote

import pydantic_core

from . import _members, _tracing
from ._batcher import UNSHARED_REQUESTS_MAX, Batcher, Question
from ._errors import JobFailed, RequestFailed, SendUnconfirmed
from ._http import NOT_JSON, Reply, Request, header_lines
from ._layout import Location
from ._signature import Payload
from ._steps import Steps, retrying, unanswered

_REQUESTS_MAX = 2
_CALLS_MAX = 64
# After this time, the rules of a proxy that has refused a shared request may have changed.
_REFUSED_SECONDS = 60
EVENTS_MAX = 5_000
# A proxy often allows 1 MiB.
EVENTS_MAX_BYTES = 1_000_000
_OWN_KEYS_AT_ONCE = 1_000
# The head of a send can have 8 KiB, of which a trace takes up to half.
_LIST_IN_HEAD_MAX = 1_024
_CALLS = {"Content-Type": "application/vnd.keptlog.calls"}
_EVENTS = "application/vnd.keptlog.events+json"
_SAFE_IN_HEADERS = string.punctuation.replace("%", "")
# The receipt of a repeat has no id if retention has deleted the first job.
NO_ID = str(uuid.UUID(int=0))

_quoted = functools.lru_cache(256)(functools.partial(quote, safe=""))


class Event(NamedTuple):
    """A job on its way to the server."""

    members: Mapping[str, Any]
    """The task and the options, under the names that the server has for them."""
    data: bytes
    idempotency_key: str | None
    listed: str | None
    """The header that lists the payload's members. Unlike the other headers, it may differ in a repeat."""

    def encode(self, shared: str | None) -> bytes:
        """`shared` is the list of members that the request has for all its events."""
        members = self.members
        if self.listed != shared:
            members = {**members, "headers": {**members.get("headers", {}), _members.HEADER: self.listed}}
        return b'%s,"data":%s}' % (pydantic_core.to_json(members)[:-1], self.data)


def event_of(members: dict[str, Any], payload: Payload, idempotency_key: str | None) -> Event:
    if marks := {name: text for name, text in payload.headers.items() if name != _members.HEADER}:
        members["headers"] = members.get("headers", {}) | marks
    return Event(members, payload.data, idempotency_key, payload.headers.get(_members.HEADER))


class Receipt(NamedTuple):
    id: str
    partition: int
    offset: int
    time: str | None = None
    is_cancelled: bool = False
    """Whether the send has only repeated a job that somebody has cancelled."""


class Post:
    """A request to store events. It stays the same through its retries, so that the server stores them once."""

    __slots__ = ("body", "doubts", "has_own_key", "headers", "query")

    def __init__(self, query: str, body: bytes, content_type: str, own_key: str | None, listed: str | None) -> None:
        self.query = query
        self.body = body
        self.has_own_key = own_key is not None
        self.headers = {"Content-Type": content_type}
        if own_key is not None:
            self.headers["Idempotency-Key"] = header_text(own_key)
        if listed is not None:
            self.headers[f"Keptlog-Header-{_members.HEADER}"] = listed
        for name, value in _tracing.trace_headers().items():
            self.headers[f"Keptlog-Header-{name}"] = value
        self.doubts = 0
        """The attempts that may have stored the events."""


class Sends:
    """Thread-safe, but only for the process that has created it."""

    def __init__(self, remote: Location) -> None:
        self._remote = remote
        self._shared = Batcher(
            self._exchange, _REQUESTS_MAX, _CALLS_MAX, gathers=True, size_of=lambda post: len(post.body)
        )
        self._unshared = Batcher(self._exchange, UNSHARED_REQUESTS_MAX, 1)

    def one(self, event: Event) -> Steps[Receipt]:
        (answer,) = yield from self._store(self._shared, [_post_of(event)], f"A send of {event.members['task']}")
        return _uncancelled(_receipt_of(answer))

    def batch(self, events: Sequence[Event], key: str | None) -> Steps[list[Receipt]]:
        """Stores all events or none. The last one waits for the others."""
        shared = _shared_list(events)
        body = body_of([event.encode(shared) for event in events])
        post = Post("ids=true&last=true", body, _EVENTS, key and key_of_part(key, 0), shared)
        (answer,) = yield from self._store(self._unshared, [post], "A batch")
        receipts = receipts_of(answer)
        # The last job runs even if others are cancelled, so only its own cancellation fails a repeat.
        _uncancelled(receipts[-1])
        return receipts

    def many(self, events: Sequence[Event], key: str | None, stored: Callable[[int, Receipt], None]) -> Steps[None]:
        """Stores the events in order until an error, and gives `stored` the index and the receipt of each."""
        if any(event.idempotency_key is not None for event in events):
            yield from self._each_alone(events, stored)
            return
        first, shared = 0, _shared_list(events)
        for number, part in enumerate(parts_of([event.encode(shared) for event in events])):
            post = Post("ids=true", body_of(part), _EVENTS, key and key_of_part(key, number), shared)
            (answer,) = yield from self._store(self._unshared, [post], f"A send of {len(part)} jobs")
            receipts = receipts_of(answer)
            for index, receipt in enumerate(receipts, first):
                if not receipt.is_cancelled:
                    stored(index, receipt)
            for receipt in receipts:
                _uncancelled(receipt)
            first += len(part)

    def once(self, posts: Sequence[Post], seconds: float) -> list[Any]:
        """Makes one attempt, as a relay does. Returns the server's receipt or an exception for each post."""
        answers = self._shared.ask(posts, seconds)
        if any(map(_is_not_found, answers)):
            self._remote.forget()
            answers = self._shared.ask(posts, seconds)
        return [answer or unanswered() for answer in answers]

    def _each_alone(self, events: Sequence[Event], stored: Callable[[int, Receipt], None]) -> Steps[None]:
        """An idempotency key belongs to a whole send, so these go as concurrent sends, which share requests."""
        posts = [_post_of(event) for event in events]
        for group in _independent_groups(events):
            answers = yield from self._store(self._shared, [posts[index] for index in group], "A send")
            failures = []
            for index, answer in zip(group, answers, strict=True):
                try:
                    stored(index, _uncancelled(_receipt_of(answer)))
                except (RequestFailed, SendUnconfirmed, JobFailed) as error:
                    failures.append(error)
            if failures:
                # The caller must learn if any of the jobs that are not confirmed may be stored.
                raise max(failures, key=lambda error: isinstance(error, SendUnconfirmed))

    def _store(self, batcher: Batcher[Post], posts: Sequence[Post], what: str) -> Steps[list[Any]]:
        """Returns the server's receipt or an exception for each post."""
        transport = self._remote.transport
        answers = yield from retrying(transport, batcher, posts)
        if all(type(answer) is dict for answer in answers):
            return answers
        if missing := [place for place, answer in enumerate(answers) if _is_not_found(answer)]:
            # The queue was deleted, or `keptlog dev` has started again without its data.
            self._remote.forget()
            again = yield from retrying(transport, batcher, [posts[place] for place in missing])
            for place, answer in zip(missing, again, strict=True):
                answers[place] = answer
        for place, answer in enumerate(answers):
            if isinstance(answer, RequestFailed) and (answer.transient or posts[place].doubts):
                answers[place] = SendUnconfirmed(f"{what} was not confirmed, so it may be stored. {answer}")
                answers[place].__cause__ = answer
        return answers

    def _exchange(self, questions: list[Question[Post]], seconds: float) -> None:
        transport, timeout = self._remote.transport, max(1, seconds)
        layout = self._remote.layout(timeout)
        requests = []
        # One system call makes all keys, because each would hand the interpreter's lock to another thread.
        keys = os.urandom(16 * len(questions)).hex(" ", 16).split()
        for question, key in zip(questions, keys, strict=True):
            post = question.subject
            post.headers.setdefault("Idempotency-Key", key)
            # With the group, the receipt of a repeat says whether its job is cancelled.
            group = f"&group={layout.group_path.rpartition('/')[2]}" if post.has_own_key else ""
            requests.append(Request("POST", f"{layout.topic_path}/events?{post.query}{group}", post.body, post.headers))
            post.doubts += 1
        try:
            if len(questions) == 1:
                questions[0].answer = _receipt_in(transport.request(requests[0], timeout))
                return
            shared = Request("POST", "/calls", b"".join(map(_encode_call, requests)), _CALLS)
            answers = transport.request(shared, timeout).body
        except RequestFailed as error:
            for question in questions:
                question.subject.doubts -= not _may_have_stored(error)
            if len(questions) == 1 or not 300 <= (error.status or 0) < 500 or error.status in (408, 429):
                raise
            # A proxy may refuse only shared requests, so each send goes alone and gets its own answer.
            self._shared.stop_sharing(_REFUSED_SECONDS)
            return
        for index, reply in _decode_answers(answers):
            try:
                questions[index].answer = _receipt_in(transport.checked(reply))
            except RequestFailed as error:
                questions[index].subject.doubts -= not _may_have_stored(error)
                questions[index].answer = error
        if any(question.answer is None for question in questions):
            raise RequestFailed("The reply to a request that several sends have shared is cut off.")


def key_of(event: Event) -> str | None:
    """Returns the idempotency key that the server gets for a job's own."""
    return None if event.idempotency_key is None else f"{event.members['task']}:{event.idempotency_key}"


def key_of_part(key: str, number: int) -> str:
    """Returns the idempotency key of one request of a `send_many`."""
    return f":batch{-number or ''}:{key}"


def header_text(key: str) -> str:
    return quote(key, safe=_SAFE_IN_HEADERS)


def _post_of(event: Event) -> Post:
    key, shared = key_of(event), _shared_list([event])
    if "headers" in event.members or "id" in event.members or event.listed != shared:
        # As headers of the request, the job's headers would lose their case and all but ASCII.
        return Post("ids=true", body_of([event.encode(shared)]), _EVENTS, key, shared)
    query = "&".join([f"{name}={_quoted(value)}" for name, value in event.members.items()])
    return Post(query, event.data, "application/json", key, shared)


def _shared_list(events: Sequence[Event]) -> str | None:
    """Returns the list of members if all events have the same, and it is short enough for the request's head."""
    listed = events[0].listed if events else None
    is_shared = listed and len(listed) <= _LIST_IN_HEAD_MAX and all(event.listed == listed for event in events)
    return listed if is_shared else None


def body_of(events: Sequence[bytes]) -> bytes:
    return b'{"events":[%s]}' % b",".join(events)


def parts_of(events: Sequence[bytes]) -> Iterator[Sequence[bytes]]:
    first, size = 0, 0
    for index, event in enumerate(events):
        if index > first and (index - first == EVENTS_MAX or size + len(event) > EVENTS_MAX_BYTES):
            yield events[first:index]
            first, size = index, 0
        size += len(event) + 1
    if events:
        yield events[first:]


def _independent_groups(events: Sequence[Event]) -> Iterator[range]:
    """Concurrent sends are stored in any order, so no two in a group have the same key or name."""
    first = 0
    seen: set[str] = set()
    for index, event in enumerate(events):
        names = {event.members[name] for name in ("key", "unique", "replace") if name in event.members}
        if index - first == _OWN_KEYS_AT_ONCE or names & seen:
            yield range(first, index)
            first, seen = index, set()
        seen |= names
    yield range(first, len(events))


def _receipt_of(answer: Any) -> Receipt:
    if isinstance(answer, Exception):
        raise answer.with_traceback(None)
    stored = answer["confirmations"][0]
    id = stored.get("message_id") or answer.get("message_ids", [None])[0] or NO_ID
    return Receipt(id, stored["partition_id"], stored["base_offset"], stored.get("time"), "cancelled" in answer)


def receipts_of(answer: Any) -> list[Receipt]:
    if isinstance(answer, Exception):
        raise answer
    cancelled = set(answer.get("cancelled", ()))
    rows = enumerate(zip(answer["message_ids"], answer["partition_ids"], answer["offsets"], strict=True))
    return [
        Receipt(id or NO_ID, partition, offset, None, index in cancelled) for index, (id, partition, offset) in rows
    ]


def _uncancelled(receipt: Receipt) -> Receipt:
    if receipt.is_cancelled:
        reason = "It was cancelled, and this send only repeats it. Use another idempotency_key for a new job."
        raise JobFailed(receipt.id, "skipped", reason)
    return receipt


def _is_not_found(answer: object) -> bool:
    return isinstance(answer, RequestFailed) and answer.status == 404 and not answer.transient


def _may_have_stored(error: RequestFailed) -> bool:
    return error.code != "tls_failed" and (error.status is None or error.status >= 500)


def _encode_call(request: Request) -> bytes:
    return f"{request.path} {len(request.body)}\r\n{header_lines(request.headers)}\r\n".encode() + request.body


def _decode_answers(answers: bytes) -> Iterator[tuple[int, Reply]]:
    position = 0
    while (head_end := answers.find(b"\n\n", position)) >= 0:
        first, _, lines = answers[position:head_end].lstrip().partition(b"\n")
        index, status, length = map(int, first.split()[:3])
        position = head_end + 2 + length
        if position <= len(answers):
            yield index, Reply(status, _headers_in(lines), answers[head_end + 2 : position])


@functools.lru_cache(16)
def _headers_in(lines: bytes) -> dict[bytes, bytes]:
    """Nearly all answers have the same headers, so they share the result, which nobody may change."""
    return {name.lower(): value for name, _, value in (line.partition(b": ") for line in lines.split(b"\n"))}


def _receipt_in(reply: Reply) -> Any:
    """A receipt has none of the user's values, so the faster parser cannot read it differently."""
    try:
        return pydantic_core.from_json(reply.body)
    except ValueError as error:
        raise RequestFailed(NOT_JSON) from error
