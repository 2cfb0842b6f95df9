# SPDX-License-Identifier: Apache-2.0
"""The messages between a consumer and its runner. Each is a line whose first byte says its kind.

Each slot has a channel of its own. The runner runs the jobs of a claim one after the other, and reports each outcome
before it checks whether it may still start the next. A consumer that reads after that deadline therefore knows which
jobs will never start, even if the runner cannot answer.
"""

import base64
import contextlib
import pickle
import select
import socket
import threading
from typing import Any

CLAIM = b"c"
"""To the runner: the queue's number, the deadline for starting jobs, `Claim.limit` and the reply, with spaces."""
DONE = b"d"
"""From the runner: the current job is done. Its result follows, if it has one."""
RELEASE = b"r"
"""From the runner: the current job is not done. The members of its release follow."""
PROGRESS = b"p"
"""From the runner: the current job's progress."""
END = b"e"
"""From the runner: it starts no more jobs of this claim."""

ALIVE = b"l"
"""From the runner, on the control channel: no handler holds the interpreter's lock."""
BLOCKED = b"b"
"""From the runner, instead of ALIVE: the event loop has not run since the last message, and all handlers need it."""
STOP = b"s"
"""To the runner, on the control channel: the id of a claim whose handler should stop, or nothing for all handlers."""

READY = b"y"
"""From a child, on the control channel: the description of its queues."""
LOG = b"g"
"""To a child, on the control channel: a level and a message for its log."""
ASK = b"q"
"""To a child, on the control channel: call a function for a secret, or make a request."""
ANSWER = b"a"
"""From a child, on the control channel: the id of a question, and its value or its error."""

_READ_BYTES = 1 << 18


class Channel:
    """One end of a pair of sockets. One thread may read while any others write."""

    def __init__(self, end: socket.socket) -> None:
        # The application may have set a default timeout for new sockets.
        end.settimeout(None)
        self._socket = end
        self._buffer = memoryview(bytearray(_READ_BYTES))
        self._partial = b""
        self._writing = threading.Lock()

    def write(self, *messages: bytes) -> bool:
        """Returns False if the other end has gone. The next read reports that too."""
        try:
            with self._writing:
                self._socket.sendall(b"\n".join(messages) + b"\n")
        except OSError:
            return False
        return True

    def read(self, timeout: float | None = None) -> list[bytes]:
        """Returns the messages that have arrived, if any do in time. Raises EOFError if the other end has gone."""
        try:
            if timeout is not None and not self._is_readable(max(timeout, 0)):
                return []
            count = self._socket.recv_into(self._buffer)
        except OSError as error:
            raise EOFError from error
        if not count:
            raise EOFError
        *messages, self._partial = (self._partial + self._buffer[:count]).split(b"\n")
        return messages

    def hang_up(self) -> None:
        """Makes the reads of both ends raise EOFError, once they have had what is under way."""
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self._socket.close()

    def _is_readable(self, timeout: float) -> bool:
        # The socket's own timeout would also apply to writes. Windows lacks poll, and select cannot take the high
        # descriptors that a process with many connections has elsewhere.
        if not hasattr(select, "poll"):
            return bool(select.select([self._socket], [], [], timeout)[0])
        poll = select.poll()
        poll.register(self._socket, select.POLLIN)
        return bool(poll.poll(timeout * 1000))


def pack(value: object) -> bytes:
    """Only the two processes of one worker exchange these pickles, which hold no class of the user."""
    return base64.b64encode(pickle.dumps(value))


def unpack(packed: bytes) -> Any:
    return pickle.loads(base64.b64decode(packed))
