# SPDX-License-Identifier: Apache-2.0
"""Each call that asks the server is written once, as a generator of steps. A thread or a coroutine then runs those."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Generator, Sequence
from typing import Any, NamedTuple

from ._batcher import Batcher
from ._errors import RequestFailed
from ._running import CURRENT
from ._transport import REQUEST_SECONDS, Backoff, Transport


class Ask(NamedTuple):
    batcher: Batcher[Any]
    subjects: Sequence[Any]
    timeout: float


class Blocking(NamedTuple):
    """Work in a database, in one form for a thread and in another for a coroutine."""

    call: Callable[[], Any]
    call_async: Callable[[], Awaitable[Any]]


type Steps[T] = Generator[Ask | Blocking | float, Any, T]
"""Yields an Ask to get its answers, a Blocking to get its result, or a number of seconds to pause."""


def run[T](steps: Steps[T]) -> T:
    try:
        step = next(steps)
        while True:
            if isinstance(step, Ask):
                step = steps.send(step.batcher.ask(step.subjects, step.timeout))
            elif isinstance(step, Blocking):
                step = steps.send(step.call())
            else:
                time.sleep(step)
                step = next(steps)
    except StopIteration as end:
        result: T = end.value
        return result
    finally:
        steps.close()


async def run_async[T](steps: Steps[T]) -> T:
    try:
        step = next(steps)
        while True:
            if isinstance(step, Ask):
                step = steps.send(await step.batcher.ask_async(step.subjects, step.timeout))
            elif isinstance(step, Blocking):
                step = steps.send(await step.call_async())
            else:
                await asyncio.sleep(step)
                step = next(steps)
    except StopIteration as end:
        result: T = end.value
        return result
    finally:
        steps.close()


def read_seconds(transport: Transport) -> float:
    """Returns how long a read keeps trying. A web request should fail soon, but a handler would lose a try."""
    return transport.read_seconds if CURRENT.get(None) is None else max(transport.read_seconds, transport.retry_seconds)


def retrying[S](
    transport: Transport, batcher: Batcher[S], subjects: Sequence[S], seconds: float | None = None
) -> Steps[list[Any]]:
    """Returns the answer or the last exception for each subject.

    It tries through transient failures for `seconds`, or else for the client's `retry_timeout`.
    """
    seconds = transport.retry_seconds if seconds is None else seconds
    deadline = time.monotonic() + seconds
    answers: list[Any] = yield Ask(batcher, subjects, max(1, min(REQUEST_SECONDS, seconds)))
    backoff = None
    while places := [place for place, answer in enumerate(answers) if answer is None or is_transient(answer)]:
        for place in places:
            answers[place] = answers[place] or unanswered()
        if (left := deadline - time.monotonic()) <= 0:
            break
        error, backoff = answers[places[0]], backoff or Backoff()
        transport.warn(f"Trying again. {error}")
        yield min(backoff.after(error), left)
        timeout = max(1, min(REQUEST_SECONDS, deadline - time.monotonic()))
        got = yield Ask(batcher, [subjects[place] for place in places], timeout)
        for place, answer in zip(places, got, strict=True):
            answers[place] = answer
    return answers


def unanswered() -> RequestFailed:
    return RequestFailed("The server has not answered in time.")


def is_transient(answer: object) -> bool:
    return isinstance(answer, RequestFailed) and answer.transient


def checked(answer: Any) -> Any:
    """Returns the answer, or raises it if it is an exception."""
    if isinstance(answer, RequestFailed):
        # Many callers may share it, and each would make its traceback longer.
        raise answer.with_traceback(None)
    if isinstance(answer, Exception):
        raise answer
    return answer
