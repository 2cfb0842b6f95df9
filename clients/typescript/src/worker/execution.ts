// SPDX-License-Identifier: Apache-2.0
import { InvalidInput, KeptlogError, messageOf, Reject, Retry, Snooze } from "../base/errors.js";
import { isObject, roundingIn, toJson } from "../base/json.js";
import { LIMITS_HEADER } from "../base/limits.js";
import { MEMBERS_HEADER } from "../base/members.js";
import { readInput } from "../base/schema.js";
import { traced } from "../base/tracing.js";
import { headersOf, payloadOf, TASK_HEADER, taskOf, textOf, uuidOf, type WireEvent } from "../base/wire.js";
import { Batch } from "../jobs/batch.js";
import { JobContext } from "../remote/job-context.js";
import type { TaskDefinition } from "../tasks/declared-queue.js";
import type { RunningJob } from "../tasks/handler.js";
import { within } from "../tasks/hooks.js";
import {
  type Done,
  doneWith,
  failed,
  goesBack,
  type Outcome,
  PROGRESS_MAX_BYTES,
  putOff,
  rejected,
  type Release,
  releaseFor,
  RETURNED,
  traceOf,
  UNSTARTED,
  unwrapped,
} from "../tasks/outcome.js";
import type { Cells } from "./cells.js";
import { asRejection, type Delivery } from "./delivery.js";
import type { Interruption, ToKeeper } from "./messages.js";
import type { WorkedQueue } from "./worked-queue.js";

/** How long a job goes back if its task is unknown or its input does not fit. Another worker may have newer code. */
const UNFIT_DELAY = 10_000;
/** When such a job has been due for this long, no deployment explains it, and its tries begin to count. */
const UNFIT_PATIENCE = 3_600_000;

/** The reason of a handler's signal. The names are those that `fetch` and Node's own functions use. */
const INTERRUPTIONS: Record<Interruption | "shutdown", [message: string, name: string]> = {
  cancelled: ["The job was cancelled.", "AbortError"],
  timeLimit: ["The handler has passed its time limit.", "TimeoutError"],
  leaseLost: ["The worker has lost the job's lease, so another worker may be running it.", "AbortError"],
  shutdown: ["The worker is shutting down, and cannot wait any longer.", "AbortError"],
};

const OUTLASTED_SHUTDOWN = "The worker has shut down during the job's last try.";
const CRASHED = "The job's lease has run out, so its worker has crashed, was killed or has lost the server.";

const GET_SIGNAL = Symbol("getSignal");
/** All jobs share this getter. One for each job would double the time that the worker spends on a short job. */
const LAZY_SIGNAL = {
  enumerable: true,
  configurable: true,
  get(this: { [GET_SIGNAL]: () => AbortSignal }): AbortSignal {
    return this[GET_SIGNAL]();
  },
};

/** A job that the keeper has handed over to the main thread. */
export interface ClaimedJob {
  /** The messages between the threads name the job by this number. */
  readonly number: number;
  readonly queue: WorkedQueue;
  readonly event: WireEvent;
  readonly task: TaskDefinition | undefined;
  readonly delivery: Delivery;
  readonly cells: Cells;
  /** The job's place in `cells`. */
  readonly index: number;
}

export interface ExecutionListener {
  post(message: ToKeeper): void;
  readonly onFailure: ((error: unknown, job: RunningJob) => unknown) | undefined;
}

/** One delivery of a job. It calls the handler and the hooks, and turns whatever happens into an outcome. */
export class Execution {
  readonly #claimed: ClaimedJob;
  readonly #listener: ExecutionListener;
  readonly #job: RunningJob & { reason: string | undefined; stopping: boolean };
  readonly #context: JobContext;
  readonly #began = performance.now();
  #hasFailed = false;
  #hasBegun = false;
  /** Whether the handler or a hook has read `job.signal`. Without that, nothing can tell them to stop. */
  #hasTakenSignal = false;
  /** Why the signal is aborted. */
  #interruption: keyof typeof INTERRUPTIONS | undefined;
  /** Set when `onDead` begins. */
  #rejection: Release | undefined;
  /** Made when it is first needed, because it costs more than a short job. */
  #controller: AbortController | undefined;

  constructor(claimed: ClaimedJob, listener: ExecutionListener) {
    const { queue, event, delivery } = claimed;
    this.#claimed = claimed;
    this.#listener = listener;
    const { batch } = delivery;
    const scheduledFor = textOf(event.headers?.["keptlog-scheduled-for"]);
    const job = {
      id: uuidOf(event),
      task: taskOf(event),
      key: textOf(event.key),
      input: payloadOf(event),
      headers: headersOf(event),
      batch:
        batch &&
        new Batch(queue.remote, batch, (index) => {
          return { id: undefined, position: { partition: event.partition_id, offset: batch.from_offset + index } };
        }),
      reason: undefined,
      stopping: false,
      deliveryCount: delivery.count,
      lastDelivery: delivery.isLast,
      scheduledFor: scheduledFor === undefined ? undefined : new Date(scheduledFor),
      progress: (value: unknown) => this.#progress(value),
      [GET_SIGNAL]: () => {
        this.#hasTakenSignal = true;
        return (this.#controller ??= new AbortController()).signal;
      },
    };
    this.#job = Object.defineProperty(job, "signal", LAZY_SIGNAL) as typeof job & { signal: AbortSignal };
    this.#context = new JobContext(queue.workerQueues, this.#job);
  }

  /** Never throws. */
  async run(): Promise<Outcome> {
    const outcome = await this.#context.run(() => this.#deliver());
    if (outcome.outcome !== "done" && this.#endsForGood(outcome)) {
      this.#warn("A job has failed for good", `reason=${JSON.stringify(outcome.reason)}`);
    }
    this.#context.end();
    return outcome;
  }

  /** Writes the line that `logJobs` asks for. */
  logEnd(outcome: Outcome): void {
    const { queue, delivery } = this.#claimed;
    const job = `queue=${queue.queue.name} task=${JSON.stringify(this.#job.task)} id=${this.#job.id}`;
    const end = `outcome=${this.#nameOf(outcome)} duration_ms=${Math.round(performance.now() - this.#began)}`;
    queue.log.info(`A try has ended: ${job} delivery=${delivery.count} ${end}`);
  }

  #nameOf(end: Outcome): string {
    if (end.outcome === "done") return "done";
    if (this.#interruption !== undefined) return "stopped";
    if (goesBack(end)) return "put_off";
    return this.#endsForGood(end) ? "dead" : "failed";
  }

  #endsForGood(end: Release): boolean {
    return end.outcome === "reject" || (this.#claimed.delivery.isLast && !goesBack(end));
  }

  async #deliver(): Promise<Outcome> {
    const { task, delivery, queue, event } = this.#claimed;
    if (task === undefined) return this.#withoutTask();
    if (delivery.followsCrash) this.#reportCrash();
    if (delivery.isSpent && !task.hasOnDead) return this.#spent();
    const unsafe = delivery.isSpent ? undefined : queue.whyUnsafe(task, delivery.queueLimit);
    if (unsafe !== undefined) return this.#leaveToNewerCode(`onDead of ${task.name}`, unsafe);
    if (delivery.hasUnreadableLimits) {
      return this.#leaveToNewerCode(`limits of ${task.name}`, `The header ${LIMITS_HEADER} cannot be read.`);
    }
    this.#warnOfCutLimit();
    let { input } = this.#job;
    if (!isObject(input)) return this.#reject("The job's payload is not a JSON object.");
    const rounding = roundingIn(input);
    if (rounding !== undefined) return this.#reject(`The input ${rounding}`);
    try {
      let surplus: string | undefined;
      if (task.schema !== undefined) {
        ({ value: input, surplus } = await readInput(
          task.schema,
          input,
          textOf(event.headers?.[MEMBERS_HEADER]),
          task,
        ));
      }
      if (this.#isInterrupted()) return this.#stopped();
      if (surplus !== undefined && !this.#isOverdue) return this.#leaveToNewerCode(`input of ${task.name}`, surplus);
      const outcome = this.#refusal(task, surplus) ?? (await this.#try(task, input));
      if (this.#isInterrupted() && !(outcome.outcome === "done" && this.#isUnaware)) return this.#stopped();
      if (outcome.outcome === "done") return this.#done(outcome);
      if (goesBack(outcome)) return outcome;
      const isFinal = outcome.outcome === "reject" || delivery.isLast;
      if (isFinal && task.hasOnDead) return await this.#runOnDead(task, input, asRejection(outcome));
      return outcome.outcome === "reject" ? outcome : delivery.afterFailure(outcome);
    } catch (error) {
      // Only the schema can have thrown. Its own failure counts like any other, because its check may need a database.
      if (error instanceof InvalidInput) return this.#leaveToNewerCode(`input of ${task.name}`, error.message);
      if (this.#isInterrupted()) return this.#stopped();
      const release = this.#releaseFor(task, error);
      return release.outcome === "retry" ? delivery.afterFailure(release) : release;
    }
  }

  #warnOfCutLimit(): void {
    const { delivery, queue } = this.#claimed;
    const { count, askedLimit = 0, limit } = delivery;
    if (count > 1 || askedLimit <= limit) return;
    queue.log.atTimes(
      `tries of ${this.#job.task}`,
      `A job asks for ${askedLimit} tries, but the queue ${queue.queue.name} allows it only ${limit}. ` +
        `Raise the queue's maxDeliveries: task=${JSON.stringify(this.#job.task)} id=${this.#job.id}`,
    );
  }

  /** The rejection of a job whose handler must not run. */
  #refusal({ afterFailures }: TaskDefinition, surplus: string | undefined): Release | undefined {
    const { isSpent, batch } = this.#claimed.delivery;
    if (isSpent) return this.#spent();
    if (surplus !== undefined) return this.#reject(surplus);
    if (batch === undefined || batch.failed === 0 || afterFailures) return undefined;
    const verb = batch.failed === 1 ? "has" : "have";
    return this.#reject(`${batch.failed} of the ${batch.total} jobs of its batch ${verb} failed.`);
  }

  /** Runs the handler inside its hooks. The outcome does not yet follow the task's limit and back-off. */
  async #try(task: TaskDefinition, input: unknown): Promise<Outcome> {
    const { event, queue } = this.#claimed;
    const job = this.#job;
    let result: unknown;
    this.#hasBegun = true;
    try {
      const span = { id: job.id, task: task.name, queue: queue.queue.name };
      result = await traced(event, span, () => within(task.queue.hooks, job, () => task.handler(input as never, job)));
    } catch (error) {
      return this.#isInterrupted() ? RETURNED : this.#releaseFor(task, error);
    }
    return doneWith(result);
  }

  /** A handler that returns nothing useful does so in each job, so the log gets one line a minute for each task. */
  #done(done: Done): Done {
    if (done.resultError === undefined) return done;
    const message = `A job is done without its result: ${this.#fields()} ${done.resultError}`;
    this.#claimed.queue.log.atTimes(`result of ${this.#job.task}`, message);
    return done;
  }

  #releaseFor({ retryOn }: TaskDefinition, error: unknown): Release {
    const thrown = unwrapped(error);
    const release = releaseFor(thrown);
    if (thrown instanceof Snooze) return release;
    this.#fail(thrown);
    if (retryOn === undefined || thrown instanceof Retry || thrown instanceof Reject) return release;
    try {
      return retryOn(thrown) ? release : asRejection(release);
    } catch (broken) {
      this.#warn("retryOn has thrown an error, so the job may be tried again", `error=${traceOf(broken)}`);
      return release;
    }
  }

  /** The rejection of a job whose last try has ended without `onDead`, as by a crash or a time limit. */
  #spent(): Release {
    const { lastReason, limit } = this.#claimed.delivery;
    return { outcome: "reject", reason: lastReason || `The job has used up its task's ${limit} deliveries.` };
  }

  /** The job stays under its lease until the hook has ended, so after a crash the next delivery runs the hook again. */
  async #runOnDead({ onDead }: TaskDefinition, input: unknown, rejection: Release): Promise<Release> {
    const { number } = this.#claimed;
    this.#job.reason = rejection.reason;
    this.#rejection = rejection;
    this.#listener.post({ type: "onDead", job: number, outcome: rejection });
    try {
      await onDead?.(input as never, this.#job);
    } catch (error) {
      this.#warn("onDead has thrown an error", `error=${traceOf(error)}`);
    }
    return rejection;
  }

  announceShutdown(): void {
    this.#job.stopping = true;
  }

  /** Aborts the handler's signal. Only the first reason counts. */
  interrupt(why: keyof typeof INTERRUPTIONS): void {
    if (this.#interruption !== undefined) return;
    this.#interruption = why;
    const reason = new DOMException(...INTERRUPTIONS[why]);
    this.#context.run(() => {
      (this.#controller ??= new AbortController()).abort(reason);
      if (why !== "timeLimit" && why !== "leaseLost") return;
      // A handler that cannot notice may still return, and then its try has not failed.
      if (this.#isUnaware) this.#warn("A handler goes on, because it has not taken job.signal", reason.message);
      else this.#fail(reason);
    });
  }

  /** Aborts the handler because the worker cannot wait any longer, and returns the job's outcome. */
  abandon(): Release {
    if (!this.#isInterrupted()) this.interrupt("shutdown");
    return this.#context.run(() => this.#stopped());
  }

  #isInterrupted(): boolean {
    if (this.#claimed.cells.hasTimedOut(this.#claimed.index)) this.interrupt("timeLimit");
    return this.#interruption !== undefined;
  }

  /** Whether the handler cannot notice an interruption, so that its job is done if it returns. */
  get #isUnaware(): boolean {
    const { cells, index } = this.#claimed;
    return this.#hasBegun && !this.#hasTakenSignal && this.#rejection === undefined && !cells.isGivenUp(index);
  }

  /** The outcome of a delivery that was interrupted. After a time limit, the keeper replaces it with a failure. */
  #stopped(): Release {
    const { delivery } = this.#claimed;
    const why = this.#interruption;
    const reason = this.#controller?.signal.reason as DOMException;
    if (this.#rejection !== undefined) return { ...this.#rejection, on_dead: true };
    if (!this.#hasBegun) return UNSTARTED;
    // If a last try went back uncounted, a task with one try would begin twice.
    if (why === "cancelled" || (why === "shutdown" && !delivery.isLast)) return RETURNED;
    this.#fail(reason);
    if (!delivery.isLast) return RETURNED;
    return delivery.afterFailure(failed(why === "shutdown" ? OUTLASTED_SHUTDOWN : reason.message));
  }

  /** A worker that has crashed can report nothing, so the worker that gets its job next does that. */
  #reportCrash(): void {
    const { count, isSpent } = this.#claimed.delivery;
    const job = { ...this.#job, deliveryCount: Math.max(1, count - 1), lastDelivery: isSpent };
    // Copying the job has read its signal.
    this.#hasTakenSignal = false;
    this.#report(Object.assign(new KeptlogError(CRASHED), { stack: CRASHED }), job);
  }

  /** Reports the try's first failure. */
  #fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#report(error, this.#job);
  }

  #report(error: unknown, job: RunningJob): void {
    this.#warn("A job has failed", `error=${traceOf(error)}`, job);
    if (this.#listener.onFailure !== undefined) void this.#tellOnFailure(error, job);
  }

  async #tellOnFailure(error: unknown, job: RunningJob): Promise<void> {
    try {
      await this.#listener.onFailure?.(error, job);
    } catch (thrown) {
      this.#claimed.queue.log.warn(`onFailure has thrown an error: ${traceOf(thrown)}`);
    }
  }

  #warn(what: string, more: string, job?: RunningJob): void {
    this.#claimed.queue.log.warn(`${what}: ${this.#fields(job)} ${more}`);
  }

  #fields({ task, id, deliveryCount }: RunningJob = this.#job): string {
    return `queue=${this.#claimed.queue.queue.name} task=${JSON.stringify(task)} id=${id} try=${deliveryCount}`;
  }

  #reject(reason: string): Release {
    // The reason replaces the error's stack, which would show only the library's code and none of the application's.
    this.#fail(Object.assign(new Reject(reason), { stack: reason }));
    return rejected(reason);
  }

  #withoutTask(): Outcome {
    if (this.#job.task === "") return this.#reject(`The job names no task, because it has no header ${TASK_HEADER}.`);
    return this.#leaveToNewerCode("unknown task", this.#claimed.queue.whyUnknown(this.#job.task));
  }

  /** @param subject the log gets one line a minute about it */
  #leaveToNewerCode(subject: string, reason: string): Outcome {
    const { log, queue } = this.#claimed.queue;
    log.atTimes(subject, `A job goes back to the queue "${queue.name}", in case newer code can run it. ${reason}`);
    const { delivery } = this.#claimed;
    // The hook `onDead` still needs the reason of the last try.
    const kept = (delivery.isSpent && delivery.lastReason) || reason;
    if (!this.#isOverdue) return putOff(kept, UNFIT_DELAY);
    return delivery.afterFailure({ ...failed(kept), min_delay: `${UNFIT_DELAY}ms` });
  }

  get #isOverdue(): boolean {
    const { time, deliver_at = time } = this.#claimed.event;
    return Date.now() - Math.max(Date.parse(time), Date.parse(deliver_at)) >= UNFIT_PATIENCE;
  }

  /** Progress is only for display, so a value that cannot be sent does not fail the job. */
  #progress(value: unknown): void {
    const { number, queue } = this.#claimed;
    try {
      this.#listener.post({ type: "progress", job: number, json: toJson(value, PROGRESS_MAX_BYTES) });
    } catch (error) {
      queue.log.atTimes("progress", `The progress of ${this.#job.task} is dropped, because it ${messageOf(error)}`);
    }
  }
}
