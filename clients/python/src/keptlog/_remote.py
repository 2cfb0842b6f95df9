# SPDX-License-Identifier: Apache-2.0
"""A queue on the server: finding it, creating it, and sending to it."""

import json
import os
import string
import threading
import uuid
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import quote

from . import _tracing
from ._batcher import Batcher
from ._durations import to_wire
from ._errors import JobFailed, RequestFailed, SendUnconfirmed
from ._http import Request
from ._options import SendOptions
from ._transport import REQUEST_SECONDS, Transport

# The server gives a new queue the defaults of SQS, which retries at once and for ever.
_NEW_QUEUE = {"backoff": "1s", "max_deliveries": "10", "fair": "true"}
# Makes the server refuse a job that a worker could only turn into a dead letter.
_NEW_QUEUE_TAGS = {"keptlog-task-payload": "json-object"}
_SAFE_IN_HEADERS = string.punctuation.replace("%", "")


class Layout(NamedTuple):
    topic_path: str
    group_path: str
    options: dict[str, str]


class Receipt(NamedTuple):
    id: str
    partition: int
    offset: int


class RemoteQueue:
    """Thread-safe, but only for the process that has created it."""

    def __init__(self, transport: Transport, stream: str, name: str, options: Mapping[str, str]) -> None:
        if stream.isascii() and stream.isdigit():
            raise ValueError(f"{stream!r} cannot name a stream, because it would be read as an id. Add a letter to it.")
        self.transport = transport
        self.name = name
        self.stream_path = f"/streams/{quote(stream, safe='')}"
        self.stream = stream
        self.address = (transport.urls, stream, name)
        """What two objects for the same queue have in common."""
        self._options = options
        self._batcher = Batcher(transport)
        self._layout: Layout | None = None
        self._finding = threading.Lock()

    def layout(self, timeout: float = REQUEST_SECONDS) -> Layout:
        """Returns the queue's paths and options. The first call asks the server, and creates a missing queue."""
        if layout := self._layout:
            return layout
        if not self._finding.acquire(timeout=timeout):
            raise RequestFailed(f"The server is slow to describe the queue {self.name}.")
        try:
            layout = self._layout = self._layout or _layout_of(self.stream_path, self._find_or_create(timeout))
            return layout
        finally:
            self._finding.release()

    def forget(self) -> None:
        """Makes the next call of `layout` ask the server again."""
        self._layout = None

    def lacks(self, what: str, refusal: RequestFailed) -> RequestFailed:
        """Returns the error with which a worker refuses to start."""
        return RequestFailed(
            f"The queue {self.name} lacks {what}, which the code declares and this user may not set. "
            f"Declare it in a definitions file, or give the user the permission. {refusal}",
            refusal.status,
            refusal.code,
        )

    def send(self, task: str, arguments: bytes, options: SendOptions) -> Receipt:
        if not _tracing.is_configured():
            return self._send(task, arguments, options)
        with _tracing.send_span(self.name, task) as name_job:
            receipt = self._send(task, arguments, options)
            name_job(receipt.id)
            return receipt

    def _send(self, task: str, arguments: bytes, options: SendOptions) -> Receipt:
        query = _query(task, options)
        own_key = options.get("idempotency_key")
        if own_key == "":
            raise ValueError("An idempotency key must not be empty. Use None for a job that has none.")
        key = os.urandom(16).hex() if own_key is None else quote(f"{task}:{own_key}", safe=_SAFE_IN_HEADERS)
        headers = {"Content-Type": "application/json", "Idempotency-Key": key}
        for name, value in _tracing.trace_headers().items():
            headers[f"Keptlog-Header-{name}"] = value
        may_be_stored = False

        def post(timeout: float) -> Receipt:
            nonlocal may_be_stored
            request = Request("POST", f"{self.layout(timeout).topic_path}/events?{query}", arguments, headers)
            try:
                reply = self._batcher.post(request, timeout)
                receipt = _receipt_of(reply.json())
            except RequestFailed as error:
                may_be_stored |= error.code != "tls_failed" and (error.status is None or error.status >= 500)
                raise
            if own_key is not None and reply.status == 200:
                self._refuse_if_cancelled(receipt, timeout)
            return receipt

        try:
            try:
                return self.transport.retrying(post)
            except RequestFailed as error:
                if error.status != 404 or error.transient:
                    raise
                # The queue was deleted, or `keptlog dev` has started again without its data.
                self.forget()
                return self.transport.retrying(post)
        except RequestFailed as error:
            if may_be_stored or error.transient:
                raise SendUnconfirmed(
                    f"A send of {task} was not confirmed, so the job may be stored. {error}"
                ) from error
            raise

    def _refuse_if_cancelled(self, receipt: Receipt, timeout: float) -> None:
        """The server answers a repeat with the first receipt, even if that job will never run."""
        path = f"{self.layout(timeout).group_path}/jobs/{receipt.partition}/{receipt.offset}"
        try:
            job = self.transport.request(Request("GET", path), timeout).json()
        except RequestFailed as error:
            if error.transient or error.status not in (403, 404):
                raise
            if error.status == 403:
                self.transport.warn(f"A send has repeated a job, and cannot see whether that is cancelled. {error}")
            return
        if job["state"] == "skipped" or job.get("cancelled"):
            reason = "It was cancelled, and this send only repeats it. Use another idempotency_key for a new job."
            raise JobFailed(receipt.id, job["state"], reason)

    def _find_or_create(self, timeout: float) -> Any:
        find = Request("GET", f"{self.stream_path}/queues/{self.name}")
        try:
            return self.transport.request(find, timeout).json()
        except RequestFailed as error:
            if error.status != 404 or error.code == "http_error":
                raise
            missing = error
        taken = None
        try:
            if missing.code == "stream_id_not_found":
                self._create("/streams", {"name": self.stream}, timeout)
            queue = {"name": self.name, "options": {**_NEW_QUEUE, **self._options}, "tags": _NEW_QUEUE_TAGS}
            taken = self._create(f"{self.stream_path}/queues", queue, timeout)
            return self.transport.request(find, timeout).json()
        except RequestFailed as error:
            if error.status == 404 and taken:
                raise taken from None
            if error.status != 403:
                raise
            message = f"The stream {self.stream} has no queue {self.name}, and this user may not create it. {error}"
            raise RequestFailed(message, error.status, error.code) from None

    def _create(self, path: str, thing: Mapping[str, object], timeout: float) -> RequestFailed | None:
        """Creates a stream or a queue. If its name is taken, this returns the error instead of raising it."""
        try:
            self.transport.request(Request("POST", path, json.dumps(thing).encode()), timeout)
        except RequestFailed as error:
            if not error.code.endswith("_already_exists"):
                raise
            return error
        return None


def _receipt_of(reply: Any) -> Receipt:
    stored = reply["confirmations"][0]
    # The receipt of a repeat has no id if retention has deleted the first job.
    return Receipt(stored.get("message_id") or str(uuid.UUID(int=0)), stored["partition_id"], stored["base_offset"])


def _layout_of(stream_path: str, queue: Any) -> Layout:
    def segment(name: str, id: int) -> str:
        # Names are safer, because a server that starts afresh gives the ids to others. But digits are read as an id,
        # and only a leading zero tells that id from another name.
        return f"0{id}" if name.isdigit() else quote(name, safe="")

    group = queue["group"]
    topic_path = f"{stream_path}/topics/{segment(queue['topic_name'], queue['topic_id'])}"
    options = {name: option["value"] for name, option in group["options"].items()}
    return Layout(topic_path, f"{topic_path}/consumer-groups/{segment(group['name'], group['id'])}", options)


def _query(task: str, options: SendOptions) -> str:
    query = f"task={quote(task, safe='')}"
    key, delay, at = options.get("key"), options.get("delay"), options.get("at")
    if key is not None:
        query += f"&key={quote(str(key), safe='')}"
    if delay is not None and at is not None:
        raise ValueError("Give a job either delay or at, but not both.")
    if delay is not None:
        query += f"&deliver_after={to_wire(delay)}"
    if at is not None:
        if at.utcoffset() is None:
            raise ValueError("The option at needs a time zone, as in datetime.now(UTC).")
        query += f"&deliver_at={quote(at.isoformat(), safe='')}"
    return query
