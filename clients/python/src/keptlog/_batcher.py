# SPDX-License-Identifier: Apache-2.0
"""Lets concurrent sends share a request. docs/formats.md describes the body of POST /calls."""

import threading
import time

from ._errors import RequestFailed
from ._http import Reply, Request, header_lines
from ._transport import Transport

_REQUESTS_IN_FLIGHT = 2
_CALLS_MAX = 64
_BYTES_MAX = 512 << 10
# After this time, the rules of a proxy that has refused a shared request may have changed.
_REFUSED_SECONDS = 60
_HEADERS = {"Content-Type": "application/vnd.keptlog.calls"}


class _Call:
    def __init__(self, request: Request) -> None:
        self.request = request
        self.reply: Reply | None = None
        self.error: RequestFailed | None = None
        self.batch: list[_Call] | None = None
        """The batch that this call's thread must send. Only the first call of a batch has it."""
        self.turn = threading.Lock()
        """Released when the call has an outcome or a batch."""
        self.turn.acquire()


class Batcher:
    """A call goes out at once unless others are in flight. Then it waits, and the first waiting thread sends for all.

    No background thread takes part, so a lone call pays for no switch between threads.
    """

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._lock = threading.Lock()
        self._waiting: list[_Call] = []
        self._in_flight = 0
        self._refused_until = 0.0

    @property
    def _may_share(self) -> bool:
        return time.monotonic() >= self._refused_until

    def post(self, request: Request, timeout: float) -> Reply:
        """Sends the request once, alone or in a batch, and returns its reply."""
        if not self._may_share:
            return self._transport.request(request, timeout)
        call = _Call(request)
        try:
            with self._lock:
                if self._in_flight < _REQUESTS_IN_FLIGHT:
                    self._in_flight += 1
                    call.batch = [call]
                else:
                    self._waiting.append(call)
            if call.batch is None:
                call.turn.acquire(timeout=timeout)
            if call.batch is not None:
                self._send(call.batch, timeout)
        finally:
            if call.batch is not None or call.reply is None:
                self._leave(call)
        if call.reply is not None:
            return self._transport.checked(call.reply)
        if call.error is None and not self._may_share:
            return self._transport.request(request, timeout)
        raise call.error or RequestFailed("A request that several sends have shared got no answer.")

    def _send(self, batch: list[_Call], timeout: float) -> None:
        try:
            if len(batch) == 1:
                batch[0].reply = self._transport.request(batch[0].request, timeout)
                return
            body = b"".join([_encode(call.request) for call in batch])
            _distribute(self._transport.request(Request("POST", "/calls", body, _HEADERS), timeout).body, batch)
        except RequestFailed as error:
            if len(batch) > 1 and 300 <= (error.status or 0) < 500 and error.status not in (408, 429):
                # A proxy may refuse only shared requests, so each call goes alone and gets its own answer.
                self._refused_until = time.monotonic() + _REFUSED_SECONDS
                return
            for call in batch:
                call.error = error

    def _leave(self, call: _Call) -> None:
        """Ends a call. If its thread has sent a batch, this wakes the batch's threads and one that sends the next.

        It also runs after a timeout or an interrupt, so that no other thread is left waiting.
        """
        with self._lock:
            if call.batch is None:
                if call in self._waiting:
                    self._waiting.remove(call)
                return
            if self._waiting:
                first = self._waiting[0]
                first.batch = self._take_batch()
                first.turn.release()
            else:
                self._in_flight -= 1
        for other in call.batch[1:]:
            other.turn.release()

    def _take_batch(self) -> list[_Call]:
        count, size = 0, 0
        for call in self._waiting[:_CALLS_MAX]:
            size += len(call.request.body)
            if count and size > _BYTES_MAX:
                break
            count += 1
        batch, self._waiting = self._waiting[:count], self._waiting[count:]
        return batch


def _encode(request: Request) -> bytes:
    return f"{request.path} {len(request.body)}\r\n{header_lines(request.headers)}\r\n".encode() + request.body


def _distribute(answers: bytes, batch: list[_Call]) -> None:
    position = 0
    while (head_end := answers.find(b"\n\n", position)) >= 0:
        first, *lines = answers[position:head_end].lstrip().split(b"\n")
        index, status, length = map(int, first.split()[:3])
        position = head_end + 2 + length
        if position <= len(answers):
            headers = {name.lower(): value for name, _, value in (line.partition(b": ") for line in lines)}
            batch[index].reply = Reply(status, headers, answers[head_end + 2 : position])
