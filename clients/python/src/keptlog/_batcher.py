# SPDX-License-Identifier: Apache-2.0
"""Lets concurrent calls share requests, whether they come from threads or from coroutines."""

import asyncio
import collections
import contextlib
import math
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

from ._stops import shielded

UNSHARED_REQUESTS_MAX = 64
_BYTES_MAX = 512 << 10
_GATHER_SECONDS = 0.002
# A handler cannot be interrupted while it waits for a lock, so a caller wakes up this often.
_WAIT_SLICE_SECONDS = 0.5


class Call:
    """One caller's wait for the answers to its questions."""

    __slots__ = ("deadline", "is_over", "unanswered", "wake")

    def __init__(self, unanswered: int, timeout: float, wake: Callable[[], None]) -> None:
        self.deadline = time.monotonic() + timeout
        self.unanswered = unanswered
        self.wake = wake
        self.is_over = False


class Question[S]:
    """A part of a request, such as a job to store or to look up."""

    __slots__ = ("answer", "call", "subject")

    def __init__(self, subject: S, call: Call) -> None:
        self.subject = subject
        self.call = call
        self.answer: Any = None


type Exchange[S] = Callable[[list[Question[S]], float], float | None]
"""Makes one request for these questions, whose last caller waits for this many seconds, and sets their answers.

A question that gets no answer joins a later request, after the pause that the function returns. An exception is the
answer to all.
"""


class Batcher[S]:
    """A question goes out at once unless too many requests are open. Then it waits, and shares the next one.

    A lone thread makes its request itself, so it pays for no switch between threads, unless the batcher `polls`, which
    means that its requests wait on the server. All other requests run in background threads, which end when no question
    waits. So a coroutine needs no thread of its own, and each caller can leave at its own deadline or be interrupted.

    A request costs ten times the processor time of a question in it. So a batcher that `gathers` spreads its callers
    evenly over its requests: beside an open one, the next waits for a moment until it has its share of questions.
    """

    def __init__(
        self,
        exchange: Exchange[S],
        requests_max: int,
        questions_max: int,
        *,
        gathers: bool = False,
        polls: bool = False,
        size_of: Callable[[S], int] | None = None,
    ) -> None:
        self._gathers = gathers
        self._polls = polls
        self._exchange = exchange
        self._requests_max = requests_max
        self._questions_max = questions_max
        self._size_of = size_of
        self._unshared_until = -math.inf
        # The lock guards the following fields, and the counts of the calls.
        self._lock = threading.Lock()
        self._waiting: collections.deque[Question[S]] = collections.deque()
        self._requests = 0
        self._in_flight = 0
        self._share = 1
        """The number of questions in each request if the present callers are spread evenly over the requests."""
        self._gathered = threading.Condition(self._lock)

    def ask(self, subjects: Sequence[S], timeout: float) -> list[Any]:
        """Returns the answer or the exception for each subject, or None where the time has run out."""
        answered = threading.Lock()
        answered.acquire()
        call = Call(len(subjects), timeout, answered.release)
        questions = [Question(subject, call) for subject in subjects]
        try:
            with shielded():
                self._submit(call, questions, answered, timeout)
            while call.unanswered and (left := call.deadline - time.monotonic()) > 0:
                answered.acquire(timeout=min(left, _WAIT_SLICE_SECONDS))
        finally:
            call.is_over = True
        return [question.answer for question in questions]

    async def ask_async(self, subjects: Sequence[S], timeout: float) -> list[Any]:
        loop, answered = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            # The caller may have left just now, and closed its loop.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(answered.set)

        call = Call(len(subjects), timeout, wake)
        questions = [Question(subject, call) for subject in subjects]
        try:
            with shielded(), self._lock:
                is_first = self._add(questions)
            # The other coroutines that are ready to run get their questions into the same request.
            await asyncio.sleep(0)
            self._dispatch(needs_share=self._gathers)
            if is_first and self._gathers and self._waiting:
                loop.call_later(_GATHER_SECONDS, self._dispatch)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(None if timeout == math.inf else timeout):
                    if call.unanswered:
                        await answered.wait()
        finally:
            call.is_over = True
        return [question.answer for question in questions]

    def stop_sharing(self, seconds: float) -> None:
        """Gives each question a request of its own for this long."""
        self._unshared_until = time.monotonic() + seconds

    def _submit(self, call: Call, questions: list[Question[S]], answered: threading.Lock, timeout: float) -> None:
        """Adds a thread's questions. If the thread is alone, it makes their request itself."""
        batch: list[Question[S]] = []
        try:
            with self._lock:
                if (is_first := self._add(questions)) and not self._polls:
                    batch = self._open_request(needs_share=self._gathers)
            self._dispatch(needs_share=self._gathers)
            if batch:
                self._send(batch)
                call.is_over = time.monotonic() >= call.deadline
            elif is_first and self._gathers and not answered.acquire(timeout=min(timeout, _GATHER_SECONDS)):
                # The share has not come together in time, and the open request may hang.
                self._dispatch()
        except BaseException:
            call.is_over = True
            raise
        finally:
            if batch:
                self._close_request()

    def _add(self, questions: list[Question[S]]) -> bool:
        """Returns whether no other question was waiting. The caller holds the lock."""
        is_first = not self._waiting
        self._waiting.extend(questions)
        if len(self._waiting) >= self._share:
            self._gathered.notify()
        return is_first

    def _dispatch(self, needs_share: bool = False) -> None:
        """Starts a thread for each request that may open now."""
        while self._waiting:
            with shielded():
                with self._lock:
                    batch = self._open_request(needs_share)
                if not batch:
                    return
                try:
                    threading.Thread(target=self._serve, args=(batch,), name="keptlog-requests", daemon=True).start()
                except RuntimeError as error:
                    # The process is at its limit of threads, or the interpreter is shutting down.
                    self._settle(batch, error)
                    with self._lock:
                        self._requests -= 1

    def _serve(self, batch: list[Question[S]]) -> None:
        while batch:
            if pause := self._send(batch):
                time.sleep(pause)
            with self._lock:
                if self._gathers and self._share > 1:
                    self._gathered.wait_for(lambda: len(self._waiting) >= self._share, _GATHER_SECONDS)
                self._requests -= 1
                batch = self._open_request()
            self._dispatch()

    def _send(self, batch: list[Question[S]]) -> float | None:
        failure = None
        try:
            return self._exchange(batch, max(question.call.deadline for question in batch) - time.monotonic())
        except Exception as error:  # noqa: BLE001 - Each caller gets it as its answer.
            failure = error
            return None
        finally:
            self._settle(batch, failure)

    def _settle(self, batch: list[Question[S]], error: Exception | None) -> None:
        """Wakes the callers who have all their answers, and lets the unanswered questions wait again."""
        complete = []
        with self._lock:
            for question in batch:
                if question.answer is None:
                    question.answer = error
                if question.answer is None:
                    self._waiting.append(question)
                    continue
                question.call.unanswered -= 1
                if not question.call.unanswered:
                    complete.append(question.call)
            self._in_flight -= len(batch)
            present = len(self._waiting) + self._in_flight + len(complete)
            self._share = min(math.ceil(present / self._requests_max), self._questions_max)
        for call in complete:
            call.wake()

    def _open_request(self, needs_share: bool = False) -> list[Question[S]]:
        """Takes the questions for a new request, or returns none if it must not open. The caller holds the lock."""
        is_unshared = time.monotonic() < self._unshared_until
        if self._requests >= (UNSHARED_REQUESTS_MAX if is_unshared else self._requests_max):
            return []
        if needs_share and self._requests and not is_unshared and len(self._waiting) < self._share:
            return []
        batch: list[Question[S]] = []
        size = 0
        while self._waiting and len(batch) < (1 if is_unshared else self._questions_max):
            if self._waiting[0].call.is_over:
                self._waiting.popleft()
                continue
            size += self._size_of(self._waiting[0].subject) if self._size_of else 0
            if batch and size > _BYTES_MAX:
                break
            batch.append(self._waiting.popleft())
        if batch:
            self._requests += 1
            self._in_flight += len(batch)
        return batch

    def _close_request(self) -> None:
        with self._lock:
            self._requests -= 1
        self._dispatch()
