# SPDX-License-Identifier: Apache-2.0
"""A queue on the server: finding it, creating it, and the requests that concern it."""

import json
import threading
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, ClassVar
from urllib.parse import quote

from ._batcher import UNSHARED_REQUESTS_MAX, Batcher, Question
from ._errors import RequestFailed
from ._http import Request
from ._layout import Layout
from ._lookups import Lookups
from ._sends import Sends
from ._steps import Steps, checked, read_seconds, retrying
from ._transport import REQUEST_SECONDS, Transport
from ._wire import WireQueue

if TYPE_CHECKING:
    from ._outbox import Outbox

# The server gives a new queue the defaults of SQS, which retries at once and for ever.
_NEW_QUEUE = {"backoff": "1s", "max_deliveries": "10", "fair": "true"}
# Makes the server refuse a job that a worker could only turn into a dead letter.
_NEW_QUEUE_TAGS = {"keptlog-task-payload": "json-object"}


class RemoteQueue:
    """Thread-safe, but only for the process that has created it."""

    default_outbox: ClassVar[Outbox | None] = None
    """Django's outbox, which serves all queues that have none of their own."""
    is_inline = False

    def __init__(
        self, transport: Transport, stream: str, name: str, options: Mapping[str, str], outbox: Outbox | None = None
    ) -> None:
        if stream.isascii() and stream.isdigit():
            raise ValueError(f"{stream!r} cannot name a stream, because it would be read as an id. Add a letter to it.")
        self.transport = transport
        self.name = name
        self.stream_path = f"/streams/{quote(stream, safe='')}"
        self.stream = stream
        self.address = (transport.urls, stream, name)
        """What two objects for the same queue have in common."""
        self._options = options
        self._outbox = outbox
        self.sends = Sends(self)
        self.lookups = Lookups(self)
        self._others = Batcher(self._exchange, UNSHARED_REQUESTS_MAX, 1)
        self._layout: Layout | None = None
        self._finding = threading.Lock()

    @property
    def outbox(self) -> Outbox | None:
        return self._outbox or RemoteQueue.default_outbox

    def outbox_for(self, transaction: object) -> Outbox | None:
        """Returns the outbox for a call with this value of the option `transaction`, or None if it uses none."""
        if transaction is not None and transaction is not False and not (self._outbox or RemoteQueue.default_outbox):
            raise ValueError(f"The queue {self.name} has no outbox, so a call cannot join a transaction.")
        return None if transaction is False else self.outbox

    def layout(self, timeout: float = REQUEST_SECONDS) -> Layout:
        """Returns the queue's paths. The first call asks the server, and creates a missing queue."""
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

    def of_group(self, method: str, path: str, body: object = None, seconds: float | None = None) -> Steps[Any]:
        """Makes a request below the queue's group, and returns the JSON of its reply.

        It tries for `seconds`, or else as long as the client allows for a read or a change.
        """
        return self._call(method, lambda layout: layout.group_path + path, body, seconds)

    def of_topic(self, method: str, path: str, body: object = None) -> Steps[Any]:
        return self._call(method, lambda layout: layout.topic_path + path, body, None)

    def _call(self, method: str, path: Callable[[Layout], str], body: object, seconds: float | None) -> Steps[Any]:
        def request(layout: Layout) -> Request:
            return Request(method, path(layout), _encoded(body))

        if seconds is None and method == "GET":
            seconds = read_seconds(self.transport)
        (answer,) = yield from retrying(self.transport, self._others, [request], seconds)
        return checked(answer)

    def _exchange(self, questions: list[Question[Callable[[Layout], Request]]], seconds: float) -> None:
        timeout = max(1, seconds)
        reply = self.transport.request(questions[0].subject(self.layout(timeout)), timeout)
        questions[0].answer = {} if reply.status == 204 else reply.json()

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


def _encoded(body: object) -> bytes:
    return b"" if body is None else json.dumps(body).encode()


def _layout_of(stream_path: str, queue: WireQueue) -> Layout:
    def segment(name: str, id: int) -> str:
        # Names are safer, because a server that starts afresh gives the ids to others. But digits are read as an id,
        # and only a leading zero tells that id from another name.
        return f"0{id}" if name.isdigit() else quote(name, safe="")

    group = queue["group"]
    topic_path = f"{stream_path}/topics/{segment(queue['topic_name'], queue['topic_id'])}"
    return Layout(topic_path, f"{topic_path}/consumer-groups/{segment(group['name'], group['id'])}")
