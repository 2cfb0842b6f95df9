# SPDX-License-Identifier: Apache-2.0
"""The messages between the consumer and the handler threads. Each is a pair of a kind and a value.

Each handler thread has a channel of its own, and their process has one more for control. A thread runs its jobs one
after the other, and reports each outcome before it checks whether it may still start the next. A consumer that finds
the channel empty after that deadline therefore knows which jobs will never start, even if the thread cannot answer.

Each write is a length and a pickle. Only the processes of one worker exchange them, and they hold no class of the user.
The most frequent message, the outcome of a job that is done, has only the JSON of its result in place of the pickle.
"""

import contextlib
import pickle
import socket
import threading
from collections.abc import Mapping
from typing import Any, NamedTuple

from .._wire import WireEvent

type Message = tuple[str, Any]

RUN = "run"
"""To a thread: its `Jobs`."""
OUTCOME = "outcome"
"""From a thread: the current job has this outcome, or None if the user's code has stopped as it was told."""
BEGUN = "begun"
"""From a thread: it has begun the current job. It says so only in a job's last delivery."""
GIVING_UP = "giving up"
"""From a thread: the current job has failed for good with this release, and its `on_dead` begins."""
PROGRESS = "progress"
"""From a thread: the current job's progress."""
IDLE = "idle"
"""From a thread: it starts no more of its jobs, which have taken so many seconds. The second value has the resident
bytes of its process, or 0 if they have no limit."""

STOPPING = "stopping"
"""To the process: the worker's shutdown has begun."""
STOP = "stop"
"""To the process: a handler should stop. The value has the number of its thread, the claim and offset of its job, and
whether to interrupt it. None stops and interrupts all handlers."""
READY = "ready"
"""From a child: the description of its queues."""
ALIVE = "alive"
"""From a child: no handler holds the interpreter's lock. The value is False if all wait for a blocked event loop."""
LOG = "log"
"""To a child: a level and a message for its log, and whether the supervisor has already printed it."""
ASK = "ask"
"""To a child: call the function that a client has for a secret."""
ANSWER = "answer"
"""From a child: the id of a question, and its value or its error."""

_READ_BYTES = 64 << 10
_LENGTH_BYTES = 4


class Jobs(NamedTuple):
    """Jobs of one claim for one thread. Only a prefetched claim gives a thread more than one."""

    events: list[WireEvent]
    queue_number: int
    claim_id: str
    queue_limit: float
    """The queue's `max_deliveries`."""
    task_defaults: Mapping[str, str]
    last_reasons: dict[str, str]
    in_order: bool
    """Whether a job that is not done keeps the later ones from starting."""
    start_until: float


class Channel:
    """One end of a pair of sockets. One thread may read while any others write."""

    def __init__(self, end: socket.socket) -> None:
        # The application may have set a default timeout for new sockets.
        end.settimeout(None)
        self._socket = end
        self._unread = bytearray()
        self._writing = threading.Lock()

    def write(self, *messages: Message) -> bool:
        """Returns False if the other end has gone. The next read reports that too."""
        return self.write_bytes(pickle.dumps(messages, pickle.HIGHEST_PROTOCOL))

    def write_bytes(self, packed: bytes) -> bool:
        """Writes a pickle or a result. No JSON begins like a pickle."""
        try:
            with self._writing:
                self._socket.sendall(len(packed).to_bytes(_LENGTH_BYTES) + packed)
        except OSError:
            return False
        return True

    def read(self) -> list[Message]:
        """Waits for bytes, and returns the messages that are whole. Raises EOFError if the other end has gone."""
        try:
            received = self._socket.recv(_READ_BYTES)
        except OSError as error:
            raise EOFError from error
        if not received:
            raise EOFError
        messages: list[Message] = []
        self._unread += received
        if len(self._unread) < _LENGTH_BYTES + int.from_bytes(self._unread[:_LENGTH_BYTES]):
            return messages
        unread, start, size = bytes(self._unread), 0, len(self._unread)
        while (end := (body := start + _LENGTH_BYTES) + int.from_bytes(unread[start:body])) <= size:
            packed, start = unread[body:end], end
            if packed[:1] == pickle.PROTO:
                messages += pickle.loads(packed)
            else:
                messages.append((OUTCOME, packed))
        del self._unread[:start]
        return messages

    def fileno(self) -> int:
        return self._socket.fileno()

    def hang_up(self) -> None:
        """Makes the reads of both ends raise EOFError, once they have had what is under way."""
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self._socket.close()
