# SPDX-License-Identifier: Apache-2.0
"""A job as its handler sees it."""

import base64
import contextvars
import threading
import uuid
from collections.abc import Callable, Container, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any

from ._codec import to_json
from ._stops import Stop, shielded
from ._transport import log
from ._wire import Text, WireEvent

if TYPE_CHECKING:
    from ._batch import Batch

_PROGRESS_MAX_BYTES = 1 << 10

CURRENT: contextvars.ContextVar[RunningJob] = contextvars.ContextVar("keptlog.current_job")


class RunningJob:
    """The job that a handler is running. `current_job` returns it."""

    arguments: Mapping[str, Any]
    """The arguments that the job was sent with, by name and in their annotated types."""
    result: Any = None
    """After a hook's `yield`, this is the value that the handler has returned."""

    def __init__(
        self,
        event: WireEvent,
        last_delivery: bool,
        report: Callable[[RunningJob, bytes], None],
        queues: Container[object],
        stop: Stop,
        stopping: threading.Event,
    ) -> None:
        self._worker_queues = queues
        self._event = event
        self._report = report
        self._stop = stop
        self._stopping = stopping
        self.delivery_count: int = event["delivery_count"]
        """The number of this try, from 1."""
        self.last_delivery = last_delivery
        """Whether the job becomes a dead letter if this try fails."""
        self.reason: str | None = None
        """In a task's `on_dead`, this says why the job has failed for good. It is None in a handler."""
        self.batch: Batch | None = None
        """The other jobs, if this is the last job of a batch."""

    def __repr__(self) -> str:
        return f"<RunningJob {self.id}>"

    @property
    def id(self) -> str:
        return str(uuid.UUID(int=int(self._event["id"])))

    @property
    def task(self) -> str:
        return str(self._event["headers"].get("keptlog-task", ""))

    @property
    def key(self) -> str | None:
        return None if (key := self._event.get("key")) is None else _text(key)

    @property
    def headers(self) -> dict[str, str]:
        """The headers that the job was sent with, without those that begin with `keptlog-`."""
        headers = self._event["headers"].items()
        return {name: _text(value) for name, value in headers if not name.startswith("keptlog-")}

    @property
    def sent_at(self) -> datetime:
        return datetime.fromisoformat(self._event["time"])

    @property
    def scheduled_for(self) -> datetime | None:
        """The time for which a schedule has made this job. It is None for other jobs."""
        time = self._event["headers"].get("keptlog-scheduled-for")
        return datetime.fromisoformat(_text(time)) if time else None

    @property
    def cancelled(self) -> bool:
        """Whether the handler should stop. Once it has seen True here, whatever it returns is ignored.

        The job was cancelled, has passed its time limit or has lost its lease, or its worker cannot wait any longer.
        """
        return self._stop.look()

    @property
    def stopping(self) -> bool:
        """Whether the worker's shutdown has begun. The handler may still finish, or save its place and snooze."""
        return self._stopping.is_set()

    def progress(self, value: object) -> None:
        """Reports up to 1 KiB of JSON. This makes no request: the next extension of the lease has the newest value."""
        try:
            encoded = to_json(value, "The progress", _PROGRESS_MAX_BYTES)
        except (TypeError, ValueError) as error:
            log.warning("The progress of the job %s is dropped. %s", self.id, error)
            return
        with shielded():
            self._report(self, encoded)


def _text(value: Text) -> str:
    return base64.b64decode(value["base64"]).decode(errors="surrogateescape") if isinstance(value, dict) else str(value)


def current_job() -> RunningJob:
    """Returns the job that the calling handler is running."""
    try:
        return CURRENT.get()
    except LookupError:
        raise RuntimeError("No job is running here. Send the task instead of calling it.") from None
