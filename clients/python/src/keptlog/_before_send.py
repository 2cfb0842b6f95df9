# SPDX-License-Identifier: Apache-2.0
"""The hooks that see a job before it is stored."""

import functools
import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from ._options import checked_headers
from ._outbox._rows import JobIds
from ._sends import Event

type SendHook = Callable[[OutgoingJob], object]


class Hooked(NamedTuple):
    """A job with the hooks of its task's queue."""

    event: Event
    hooks: Sequence[SendHook]
    read_arguments: Callable[[], Mapping[str, Any]]


class OutgoingJob:
    """A job as a hook of `Queue.before_send` sees it."""

    def __init__(
        self, id: str | None, task: str, headers: dict[str, str], read_arguments: Callable[[], Mapping[str, Any]]
    ) -> None:
        self.id: str | Any = id
        """It is None for a job with an idempotency key, because a repeat gets the id of the first job."""
        self.task = task
        self.headers = headers
        """The job is stored with the headers that the hooks leave here."""
        self._read_arguments = read_arguments

    def __repr__(self) -> str:
        return f"<OutgoingJob {self.id} of the task {self.task}>"

    @functools.cached_property
    def arguments(self) -> Mapping[str, Any]:
        """A copy of the arguments by name, as the handler gets them."""
        return self._read_arguments()


def check_hook(hook: object) -> None:
    kinds = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    if not callable(hook) or any(is_kind(hook) for is_kind in kinds):
        raise TypeError("A hook at the send must be a plain `def` that does not yield. It also runs for send_async.")


def run_hooks(jobs: Sequence[Hooked], has_key: bool, is_batch: bool) -> list[Event]:
    """Returns the jobs with their ids and their hooks' headers. `has_key` stands for a key of the whole send."""
    ids, events = JobIds(is_batch), []
    for event, hooks, read_arguments in jobs:
        id = None if has_key else ids.next(event)
        given = event.members.get("headers", {})
        ours = {name: text for name, text in given.items() if name.startswith("keptlog-")}
        theirs = {name: text for name, text in given.items() if name not in ours}
        job = OutgoingJob(id, event.members["task"], theirs, read_arguments)
        for hook in hooks:
            hook(job)
        members = ({} if id is None else {"id": id}) | dict(event.members)
        members.pop("headers", None)
        if headers := checked_headers(job.headers) | ours:
            members["headers"] = headers
        events.append(event._replace(members=members))
        ids.add(events[-1])
    return events
