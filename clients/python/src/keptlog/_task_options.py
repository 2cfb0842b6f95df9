# SPDX-License-Identifier: Apache-2.0
"""The options of a task, which decide how long and how often its jobs are tried."""

import contextlib
import functools
import math
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, NamedTuple, TypedDict

from . import _send_limits
from ._durations import Duration, seconds
from ._signature import bare_signature

TIME_LIMIT = "1h"


class TaskOptions(TypedDict, total=False):
    name: str | None
    """The function's name by default."""
    time_limit: Duration
    """Each try may take this long. The default is an hour."""
    max_deliveries: int | None
    """After so many tries, a job is a dead letter. Crashes and time limits count too. At most a named queue limit."""
    backoff: Duration | None
    """The pause before the first retry, which doubles with each further one. The queue's by default."""
    retry_on: type[BaseException] | tuple[type[BaseException], ...] | None
    """Any other exception makes a dead letter at once."""
    on_dead: Callable[..., object] | None
    """Runs with the job's arguments when it has failed for good, also by a crash or a time limit."""
    interrupt: bool
    """Whether a cancellation raises Interrupted in a plain handler, as a time limit does."""
    after_failures: bool
    """Whether the task also runs as the last job of a batch in which jobs have failed."""
    ignores: Sequence[str]
    """The members that you have removed and older jobs may have, such as "dpi" or "order.lines.*.gift"."""


class TaskLimits(NamedTuple):
    """The options that a worker enforces without the task's code. Times are in seconds."""

    time_limit: float = math.inf
    max_deliveries: int | None = None
    backoff: float | None = None
    has_on_dead: bool = False
    interrupt: bool = False

    @property
    def counts_tries(self) -> bool:
        """Says whether the worker must reject a job after its last try, instead of leaving that to the server."""
        return self.has_on_dead or self.max_deliveries is not None

    def for_job(self, event: Any, defaults: Mapping[str, str]) -> TaskLimits:
        """Returns the limits of the job's send, else those of its task, else those that the queue does not enforce.

        `on_dead` takes one of the deliveries of such a default.
        """
        limits = self
        if _send_limits.HEADER in event["headers"]:
            # A job with an invalid header does not run, and its delivery reports the error.
            with contextlib.suppress(TypeError):
                limits = limits._replace(**_send_limits.from_headers(event["headers"]))
        if limits.max_deliveries is None and "max_deliveries" in defaults:
            limits = limits._replace(max_deliveries=int(defaults["max_deliveries"]) - self.has_on_dead)
        if limits.backoff is None and "backoff" in defaults:
            limits = limits._replace(backoff=seconds(defaults["backoff"]))
        return limits

    def last_try(self, queue_limit: float) -> float:
        """Returns the number of the last delivery in which the handler runs. `on_dead` may need one more."""
        return min(self.max_deliveries or math.inf, max(1, queue_limit - self.has_on_dead))

    def is_spent(self, event: Any, queue_limit: float) -> bool:
        """Says whether a job has failed for good, and comes once more only for its `on_dead` and to be rejected."""
        return "failed_for_good" in event or (
            self.counts_tries and event["delivery_count"] > self.last_try(queue_limit)
        )


def limits_of(options: TaskOptions) -> TaskLimits:
    time_limit = seconds(options.get("time_limit", TIME_LIMIT))
    if not time_limit:
        raise ValueError("The time limit of a task must be longer than 0.")
    limit, backoff = options.get("max_deliveries"), options.get("backoff")
    if limit is not None and (isinstance(limit, bool) or not isinstance(limit, int) or limit < 1):
        raise ValueError(f"A task's max_deliveries must be a whole number of at least 1, but it is {limit!r}.")
    pause = None if backoff is None else seconds(backoff)
    return TaskLimits(time_limit, limit, pause, options.get("on_dead") is not None, switch_of(options, "interrupt"))


def switch_of(options: TaskOptions, name: Literal["interrupt", "after_failures"]) -> bool:
    if not isinstance(value := options.get(name, False), bool):
        raise TypeError(f"A task's {name} must be True or False, but it is {value!r}.")
    return value


def ignores_of(given: Sequence[str]) -> list[tuple[str, ...]]:
    is_list = isinstance(given, list | tuple | set | frozenset)
    if not is_list or not all(isinstance(path, str) and all(path.split(".")) for path in given):
        raise TypeError(f'ignores must be a list of members, such as ["dpi", "order.gift"], but it is {given!r}.')
    return [tuple(path.split(".")) for path in given]


def retry_on_of(options: TaskOptions) -> tuple[type[BaseException], ...]:
    given = options.get("retry_on")
    kinds = (BaseException,) if given is None else given if isinstance(given, tuple) else (given,)
    if not all(isinstance(kind, type) and issubclass(kind, BaseException) for kind in kinds):
        raise TypeError(f"retry_on must be a class of exceptions or a tuple of them, but it is {given!r}.")
    return kinds


def on_dead_of(options: TaskOptions, task: str, function: Callable[..., Any]) -> Callable[..., object] | None:
    """Returns the hook, which also gets the task's defaults for the arguments that a job leaves out."""
    if (hook := options.get("on_dead")) is None:
        return None
    named = [one for one in bare_signature(function).parameters.values() if one.kind is not one.VAR_KEYWORD]
    try:
        bare_signature(hook).bind(**{one.name: None for one in named})
    except TypeError as error:
        raise TypeError(f"on_dead must be a function that takes the arguments of the task {task}: {error}") from None
    return functools.partial(hook, **{one.name: one.default for one in named if one.default is not one.empty})
