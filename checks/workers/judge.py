# SPDX-License-Identifier: Apache-2.0
"""Judges a history by the sentences of the guides. It knows only the ledger and the final statuses.

The docstring of each rule is its sentence. Rules go by the order of the ledger's lines. They use its times only to excuse a run that a slow
machine has pushed past a timeout, so a slow machine can make the judge miss a fault, but not find one.
"""
import itertools
import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from ledger import NEVER, SHUTDOWN_SECONDS, Job, Ledger, Line, Run, Worker

ENDED = ("done", "dead", "skipped")
# A worker's timer begins a little before or after the line that the judge counts from.
MARGIN_SECONDS = 1
# A worker that takes this much longer than its shutdown timeout may have run out of time to report its outcomes.
EXIT_SECONDS = 3

Status = dict[str, Any]


class Finding(NamedTuple):
    sentence: str
    problem: str
    jobs: tuple[str, ...]


@dataclass
class Case:
    """What the judge knows. The status of a job that gave way has the status that its result leads to in `followed`, with that job's `label`."""

    ledger: Ledger
    statuses: dict[str, Status]
    schedules: dict[str, Status]

    def kills_after(self, job: Job) -> int:
        return sum(is_killed(worker) and worker.exits > job.sends for worker in self.ledger.workers.values())

    def namesakes(self, job: Job) -> list[Job]:
        return [other for other in self.ledger.jobs.values() if job.name and other.name == job.name]

    def batch(self, job: Job) -> list[Job]:
        return [self.ledger.jobs[label] for label in job.options.get("batch", ())]

    def has_failed_batch(self, job: Job) -> bool:
        """Whether the batch of this job can have had a failed job when its last job was handed out."""
        return any(self.statuses[one.label]["state"] != "done" or one.retries or one.resets for one in self.batch(job))


def is_killed(worker: Worker) -> bool:
    return worker.kills != NEVER or worker.exits.at > worker.stops.at + SHUTDOWN_SECONDS + EXIT_SECONDS


def is_late_in_shutdown(worker: Worker, line: Line) -> bool:
    return line.at > worker.stops.at + SHUTDOWN_SECONDS - MARGIN_SECONDS


def is_caught_by_shutdown(run: Run) -> bool:
    """Whether the shutdown timeout may have ended before this run did."""
    return is_late_in_shutdown(run.worker, run.ends)


def is_reported(job: Job, run: Run) -> bool:
    """Whether the worker had to report this run's own end, because it was neither killed nor had given the job up."""
    is_given_up = run.ends.at - run.begins.at > job.task.limit + SHUTDOWN_SECONDS - MARGIN_SECONDS
    return run.ends != NEVER and not (is_killed(run.worker) or is_caught_by_shutdown(run) or is_given_up)


def begun_after(job: Job, line: Line) -> list[Run]:
    """Leaves out the runs that can begin after their job has moved on, which are those of a killed worker's child or at the end of a shutdown."""
    return [run for run in job.runs if run.begins > line and not (is_killed(run.worker) or is_late_in_shutdown(run.worker, run.begins))]


def can_time_out_unseen(job: Job) -> bool:
    """On a slow machine, a time limit can end a try or a hook before it has written its first line."""
    return job.task.limit < math.inf


def is_revived(job: Job) -> bool:
    return bool(job.retries or job.resets)


JobRule = Callable[[Case, Job, Status], str | None]
JOB_RULES: list[JobRule] = []


def rule(check: JobRule) -> JobRule:
    """Registers a rule, which returns what is wrong with a job."""
    JOB_RULES.append(check)
    return check


@rule
def ends(case: Case, job: Job, status: Status) -> str | None:
    """When a fault has gone, work goes on by itself."""
    return None if status["state"] in ENDED else "The job has not ended."


@rule
def keeps_its_tries(case: Case, job: Job, status: Status) -> str | None:
    """A job begins no more often than its task has tries, unless it is snoozed, retried or reset. A shutdown spares only an earlier try."""

    def must_count(run: Run) -> bool:
        is_spared = run.attempt < job.task.tries and (is_caught_by_shutdown(run) or run.ends == NEVER)
        # A crash does not count for a prefetched job, but no job with one try is prefetched.
        may_be_prefetched = job.task.tries > 1 and is_killed(run.worker)
        return not (run.how == "snoozed" or is_spared or may_be_prefetched)

    counted, allowed = sum(map(must_count, job.runs)), job.task.tries * (1 + job.retries + job.resets)
    return f"The job has begun {counted} tries, but may have {allowed}." if counted > allowed else None


@rule
def returned_is_done(case: Case, job: Job, status: Status) -> str | None:
    """A handler that has returned unstopped is done, unless its worker was killed."""
    run = next((run for run in job.runs if run.how == "returned" and is_reported(job, run)), None)
    if not run or job.resets:
        return None
    if begun_after(job, run.ends):
        return f"The job has begun again after the run {run.name} had returned."
    return None if status["state"] == "done" else f"The run {run.name} has returned, but the job is not done."


@rule
def rejected_is_dead(case: Case, job: Job, status: Status) -> str | None:
    """A job that its handler has rejected gets no further try, unless it is retried or reset."""
    run = next((run for run in job.runs if run.how == "rejected" and is_reported(job, run)), None)
    return f"The job has begun again after the run {run.name}." if run and not is_revived(job) and begun_after(job, run.ends) else None


@rule
def done_has_returned(case: Case, job: Job, status: Status) -> str | None:
    """A job that is done has a handler that returned, and its result or the reason why it has none."""
    returned = [run.name for run in job.runs if run.how == "returned"]
    if status["state"] != "done":
        return None
    if not returned:
        return "No handler has returned."
    if job.options["action"] == "odd":
        return None if status.get("result_error") else "The status does not say why the result is missing."
    return None if status.get("result") in returned else "The result is not that of a run that has returned."


@rule
def dead_has_failed(case: Case, job: Job, status: Status) -> str | None:
    """A job is dead only if it was rejected, if its batch has failed, or if it has used up its tries."""

    def can_count(run: Run) -> bool:
        if run.how == "snoozed":
            return not is_reported(job, run)
        # A shutdown does not count before the last try.
        return not (run.how == "stopped" and run.attempt < job.task.tries)

    if status["state"] != "dead" or can_time_out_unseen(job) or any(run.how == "rejected" for run in job.runs):
        return None
    if case.has_failed_batch(job) and not job.task.after_failures:
        return None
    # A kill can take a try whose handler has not written its first line. So can a shutdown on a slow machine.
    unseen = case.kills_after(job) + ("shut down" in status.get("reason", ""))
    used = sum(map(can_count, job.runs)) + unseen
    return f"The job has used at most {used} of its {job.task.tries} tries." if used < job.task.tries else None


@rule
def skipped_has_a_cause(case: Case, job: Job, status: Status) -> str | None:
    """A job is skipped only if it was cancelled, has expired, or has given way to a namesake."""
    has_cause = {"expired": "expires" in job.options, "gave_way": len(case.namesakes(job)) > 1}.get(status.get("skip_reason"), job.is_cancelled)
    return "Nothing that the user has done explains that." if status["state"] == "skipped" and not has_cause else None


@rule
def begun_never_expires(case: Case, job: Job, status: Status) -> str | None:
    """No job that has begun is expired."""
    return f"The job has expired after the run {job.runs[0].name}." if job.runs and status.get("skip_reason") == "expired" else None


@rule
def cancelled_stays_cancelled(case: Case, job: Job, status: Status) -> str | None:
    """A cancelled job is never handed out again, and cancelling a last job cancels the open jobs of its batch."""
    for line, seen in job.cancellations:
        is_running = seen["state"] == "running" and seen["cancelled"]
        if not is_running and seen["state"] not in ENDED:
            return f"The job was still {seen['state']} after its cancellation."
        # A worker may still start a job that it already has, also if a reset has ended its claim.
        if seen["state"] in ("skipped", "running") and len(begun_after(job, line)) > is_running + job.resets:
            return "The job has begun after its cancellation."
    return None


@rule
def hook_runs(case: Case, job: Job, status: Status) -> str | None:
    """A dead job's on_dead has run to its end, unless a crash or a time limit has cut it off."""
    if status["state"] != "dead" or not job.task.hook or can_time_out_unseen(job):
        return None
    # The crash of the last try leaves a delivery for the hook. Any other crash may have used that one up.
    crashes = case.kills_after(job) - (bool(job.runs) and not job.hooks and is_killed(job.runs[-1].worker))
    return None if crashes or any(hook.how == "returned" for hook in job.hooks) else "No hook has ended."


@rule
def only_the_hook_runs_again(case: Case, job: Job, status: Status) -> str | None:
    """Once on_dead has begun, the handler does not run again and the job is not done, unless it is retried or reset or its worker is killed."""
    hook = next((hook for hook in job.hooks if not is_killed(hook.worker)), None)
    if not hook or is_revived(job):
        return None
    return f"The job has gone on after the hook {hook.name}." if begun_after(job, hook.begins) or status["state"] == "done" else None


@rule
def last_job_waits(case: Case, job: Job, status: Status) -> str | None:
    """A last job runs after all jobs of its batch have ended, and only if they are done, unless its task has after_failures."""
    for run, other in itertools.product(job.runs, case.batch(job)):
        if not job.task.after_failures and not any(one.how == "returned" and one.ends < run.begins for one in other.runs):
            return f"The run {run.name} has begun although no handler of {other.label} had returned."
        if not is_revived(other) and begun_after(other, run.begins):
            return f"The job {other.label} has begun after the run {run.name}."
    return None


@rule
def namesakes_take_turns(case: Case, job: Job, status: Status) -> str | None:
    """Two jobs of one name never run at once."""
    for other in case.namesakes(job):
        if other is job or job.resets or other.resets:
            continue
        for run, later in itertools.product(job.runs, other.runs):
            if is_reported(job, run) and run.begins < later.begins < run.ends and not is_killed(later.worker):
                return f"The job {other.label} has begun during the run {run.name}."
    return None


@rule
def replaced_gets_no_further_try(case: Case, job: Job, status: Status) -> str | None:
    """A replaced job gets no further try, also if it was running at the send."""
    newer = next((other for other in case.namesakes(job) if "replace" in other.options and other.sends > job.sent), None)
    if not newer or is_revived(job):
        return None
    # A worker may still start a job that it already has, unless its handler was running at that moment.
    was_running = any(run.begins < newer.sent < run.ends and is_reported(job, run) for run in job.runs)
    return f"The job has begun after {newer.label} had replaced it." if len(begun_after(job, newer.sent)) > (not was_running) else None


@rule
def gave_way_leads_to_a_run(case: Case, job: Job, status: Status) -> str | None:
    """The result of a job that gave way is that of a namesake whose run has begun after its send, unless somebody has cancelled that."""
    if status.get("skip_reason") != "gave_way":
        return None
    followed = status["followed"]
    survivor = case.ledger.jobs.get(followed.get("label"))
    if survivor not in case.namesakes(job) or followed.get("skip_reason") == "gave_way":
        return "The job leads to no survivor of its name."
    # Other rules judge a survivor that is dead or skipped without a run.
    is_excused = survivor.is_cancelled or (followed["state"] != "done" and not survivor.runs)
    return None if is_excused or any(run.begins > job.sends for run in survivor.runs) else f"No run of {survivor.label} has begun after the send."


def judge_workers(case: Case) -> Iterator[Finding]:
    for number, worker in case.ledger.workers.items():
        if worker.exits < min(worker.stops, worker.kills):
            yield Finding("A worker runs until it is stopped.", f"The worker {number} has ended by itself.", ())


def judge_schedules(case: Case) -> Iterator[Finding]:
    sentence = "Each time of a schedule makes one job, also under a new name, and a rolling deployment loses none."
    for name, status in case.schedules.items():
        times = case.ledger.times.get(name, {})
        # The user has paused the schedules at the time `until`.
        lost = [time for time in range(min(times, default=0), max(times, default=0)) if time not in times and time < status["until"]]
        if status["paused"]:
            yield Finding(sentence, f"The schedule {name} is paused, although a live worker declares it.", ())
        # The server counts the times that it was too slow for, but not those in a pause.
        if len(lost) > status["missed"]:
            yield Finding(sentence, f"The schedule {name} has missed {status['missed']} times, but these have not run: {lost}.", ())
        if twice := [time for time, ids in times.items() if len(ids) > 1]:
            yield Finding(sentence, f"The schedule {name} has made several jobs for these times: {twice}.", ())


def judge(case: Case) -> list[Finding]:
    findings = [*judge_workers(case), *judge_schedules(case)]
    for job, check in itertools.product(case.ledger.jobs.values(), JOB_RULES):
        if problem := check(case, job, case.statuses[job.label]):
            related = [other.label for other in case.batch(job) + case.namesakes(job) if other.label in problem.replace(".", " ").split()]
            findings.append(Finding(check.__doc__, problem, (job.label, *related)))
    return findings
