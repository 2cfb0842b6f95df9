# SPDX-License-Identifier: Apache-2.0
"""Prepares jobs, and sends one or many of them."""

import contextlib
import copy
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Protocol, cast

from . import _json, _tracing
from ._before_send import Hooked, SendHook, run_hooks
from ._durations import Duration, seconds
from ._errors import JobFailed, KeptlogError
from ._job import Job, result_of, statuses_of, wait_for_jobs
from ._options import SendOptions, event_members
from ._remote import RemoteQueue
from ._sends import Event, Receipt, event_of
from ._signature import Payload, Signature
from ._status import JobStatus
from ._steps import Steps, run, run_async
lazy from ._inline import InlineQueue


class _HomeQueue(Protocol):
    """What a job needs from the `Queue` of its task."""

    _send_hooks: list[SendHook]

    def _find_task(self, name: str) -> object: ...

    def _decode_result(self, task: str | None, result: Any) -> Any: ...


class _DeclaredTask(Protocol):
    """What a job needs from its `Task`."""

    @property
    def name(self) -> str: ...

    def _signature(self) -> Signature: ...


class PreparedJob[R]:
    """A job that is checked and encoded, but not sent. `prepare` returns it, and `Queue.send_many` takes it."""

    __slots__ = ("_event", "_payload", "_queue", "_remote", "_task", "_transaction")

    def __init__(
        self,
        remote: Callable[[], RemoteQueue],
        queue: _HomeQueue,
        task: _DeclaredTask | str,
        payload: Payload,
        options: SendOptions,
    ) -> None:
        """`remote` is where the job goes, and `queue` is its task's own queue, which has the hooks."""
        self._remote = remote
        self._queue = queue
        self._task = task
        self._payload = payload
        self._transaction = options.get("transaction")
        key = _checked_key(options.get("idempotency_key"))
        self._event = event_of(event_members(task if isinstance(task, str) else task.name, options), payload, key)

    def __repr__(self) -> str:
        return f"<PreparedJob of the task {self._event.members['task']}>"

    def _send(self) -> Steps[Job[R]]:
        remote = self._remote()
        if not _tracing.is_configured():
            return (yield from self._store(remote))
        with _tracing.send_span(remote.name, self._event.members["task"]) as name_job:
            job = yield from self._store(remote)
            if job.id is not None:
                name_job(job.id)
            return job

    def _store(self, remote: RemoteQueue) -> Steps[Job[R]]:
        events = _events_of([self], None, is_batch=False)
        if taken := (yield from _taken_here(remote, self._transaction, [self], events, None, is_batch=False)):
            return taken[0]
        return self._stored((yield from remote.sends.one(events[0])))

    def _stored(self, receipt: Receipt) -> Job[R]:
        return Job(receipt.id, self._remote, self._queue._decode_result, receipt)

    def _read_arguments(self) -> Mapping[str, Any]:
        members: dict[str, Any] = _json.parse(self._payload.data)
        if isinstance(self._task, str):
            return members
        return self._task._signature().decode_arguments(members, self._payload.headers).values


class SentJobs[R, L]:
    """The jobs that `Queue.send_many` has stored."""

    def __init__(self, remote: Callable[[], RemoteQueue], jobs: list[Job[R]], last: L) -> None:
        self._remote = remote
        self.jobs = jobs
        """The jobs in their order, without the last job of a batch."""
        self.last = last
        """The job that runs after the others, or None."""

    def __repr__(self) -> str:
        return f"<SentJobs: {len(self.jobs)}{' and a last one' if self.last else ''}>"

    def results(self, timeout: Duration | None = None) -> list[R]:
        """Waits until all of `jobs` have ended, and returns their results in order. It raises as `Job.result` does."""
        return run(self._results(timeout))

    def statuses(self, timeout: Duration = 0) -> list[JobStatus]:
        """Returns the present states of `jobs`, after it has waited for their ends for up to `timeout`."""
        return run(self._statuses(timeout))

    async def results_async(self, timeout: Duration | None = None) -> list[R]:
        return await run_async(self._results(timeout))

    async def statuses_async(self, timeout: Duration = 0) -> list[JobStatus]:
        return await run_async(self._statuses(timeout))

    def _results(self, timeout: Duration | None) -> Steps[list[R]]:
        ended = yield from wait_for_jobs(self._remote(), self.jobs, timeout)
        return [result_of(found, job.id, job._decode) for job, found in zip(self.jobs, ended, strict=True)]

    def _statuses(self, timeout: Duration | None) -> Steps[list[JobStatus]]:
        if timeout is None or seconds(timeout):
            # The statuses say which jobs are late.
            with contextlib.suppress(TimeoutError):
                yield from wait_for_jobs(self._remote(), self.jobs, timeout, follow=False)
        return (yield from statuses_of(self._remote(), self.jobs))


def send_many[R](
    queue: Callable[[], RemoteQueue],
    jobs: Iterable[PreparedJob[R]],
    last: PreparedJob[Any] | None,
    key: str | None,
    transaction: object,
) -> Steps[SentJobs[R, Any]]:
    remote, key = queue(), _checked_key(key)
    prepared = [*jobs] if last is None else [*jobs, last]
    _check(remote, prepared, takes_own_keys=last is None and key is None)
    transaction = _transaction_of(prepared, transaction)
    stored: list[Any] = [None] * len(prepared)

    def confirm(index: int, receipt: Receipt) -> None:
        stored[index] = prepared[index]._stored(receipt)

    with _tracing.send_many_span(remote.name, len(prepared)):
        events = _events_of(prepared, key, is_batch := last is not None)
        if prepared and (taken := (yield from _taken_here(remote, transaction, prepared, events, key, is_batch))):
            queue = taken[0]._remote
            return SentJobs(queue, taken[:-1], taken[-1]) if is_batch else SentJobs(queue, taken, None)
        if last is not None:
            for index, receipt in enumerate((yield from remote.sends.batch(events, key))):
                confirm(index, receipt)
            return SentJobs(queue, stored[:-1], stored[-1])
        try:
            yield from remote.sends.many(events, key, confirm)
        except KeptlogError as error:
            raise _with_stored(error, stored) from error.__cause__
    return SentJobs(queue, stored, None)


def _events_of(jobs: list[PreparedJob[Any]], key: str | None, is_batch: bool) -> list[Event]:
    if not any(job._queue._send_hooks for job in jobs):
        return [job._event for job in jobs]
    hooked = [Hooked(job._event, job._queue._send_hooks, job._read_arguments) for job in jobs]
    return run_hooks(hooked, key is not None, is_batch)


def _taken_here(
    remote: RemoteQueue,
    transaction: object,
    jobs: list[PreparedJob[Any]],
    events: list[Event],
    key: str | None,
    is_batch: bool,
) -> Steps[list[Job[Any]] | None]:
    """Runs the jobs inline or writes them into the outbox. Returns None if they must go straight to the server."""
    outbox = remote.outbox_for(transaction)
    if remote.is_inline:
        tasks = [job._queue._find_task(job._task) if isinstance(job._task, str) else job._task for job in jobs]
        receipts = yield from cast(InlineQueue, remote).run(events, tasks, is_batch)
        # The handles keep this queue, so that they still work after the block of `inline`.
        pairs = zip(jobs, receipts, strict=True)
        return [Job(receipt.id, lambda: remote, job._queue._decode_result, receipt) for job, receipt in pairs]
    if outbox is None:
        return None

    def new_job(index: int, id: str, is_final: bool) -> Job[Any]:
        return Job(id, jobs[index]._remote, jobs[index]._queue._decode_result, is_final=is_final)

    return (yield from outbox._send(remote, transaction, events, key, is_batch, new_job))


def _transaction_of(jobs: list[PreparedJob[Any]], given: object) -> object:
    """A job may have been prepared with the option, which then holds for the whole send."""
    named = {id(one): one for one in (given, *(job._transaction for job in jobs)) if one is not None}
    if len(named) > 1 or (named and given is None and any(job._transaction is None for job in jobs)):
        raise ValueError("The jobs of one send_many must have the same transaction. Give it to send_many itself.")
    return next(iter(named.values()), None)


def _check(remote: RemoteQueue, jobs: list[PreparedJob[Any]], takes_own_keys: bool) -> None:
    for job in jobs:
        if not isinstance(job, PreparedJob):
            raise TypeError(f"send_many takes the jobs that `prepare` returns, but got a {type(job).__name__}.")
        if job._event.idempotency_key is not None and not takes_own_keys:
            raise ValueError("With last or idempotency_key, all jobs have one key. Give none of them its own.")
    for queue in {job._remote for job in jobs}:
        if queue().address != remote.address:
            advice = "To send it here, prepare it with with_options(queue=…)."
            raise ValueError(f"A job is for the queue {queue().name}, and not for {remote.name}. {advice}")


def _checked_key(key: str | None) -> str | None:
    if key == "":
        raise ValueError("An idempotency key must not be empty. Use None for a job that has none.")
    return None if key is None else str(key)


def _with_stored(error: KeptlogError, stored: list[Job[Any] | None]) -> KeptlogError:
    # Other callers may have the same error, from a request that they have shared.
    error = copy.copy(error)
    error.stored = stored
    summary = f"{len(stored) - stored.count(None)} of {len(stored)} jobs are confirmed, which `stored` lists."
    if isinstance(error, JobFailed):
        error.add_note(summary)
    else:
        error.args = (f"{summary} {error}",)
    return error
