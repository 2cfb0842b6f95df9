// SPDX-License-Identifier: Apache-2.0
import { Batch } from "../batch.js";
import { InvalidInput, messageOf, Reject, Retry, Snooze } from "../errors.js";
import { isObject, roundingIn, toJson } from "../json.js";
import { validate } from "../schema.js";
import type { RunningJob, TaskDefinition } from "../task.js";
import { traced } from "../tracing.js";
import { headersOf, payloadOf, TASK_HEADER, taskOf, textOf, uuidOf, type WireEvent } from "../wire.js";
import type { Cells } from "./cells.js";
import { JobContext } from "./context.js";
import { asRejection, type Delivery } from "./delivery.js";
import { within } from "./hooks.js";
import type { Interruption, ToKeeper } from "./messages.js";
import {
  delayed,
  failed,
  type Outcome,
  putOff,
  rejected,
  type Release,
  releaseFor,
  RETURNED,
  traceOf,
  unwrapped,
} from "./outcome.js";
import type { WorkedQueue } from "./worked-queue.js";

const RESULT_MAX_BYTES = 64 << 10;
const PROGRESS_MAX_BYTES = 1 << 10;
/** How long a job goes back if its task is unknown or its input does not fit. Another worker may have newer code. */
const UNFIT_DELAY = 10_000;
/** When such a job has been due for this long, no deployment explains it, and its tries begin to count. */
const UNFIT_PATIENCE = 3_600_000;

/** The reason of a handler's signal. The names are those that `fetch` and Node's own functions use. */
const INTERRUPTIONS: Record<Interruption | "shutdown", [message: string, name: string]> = {
  cancelled: ["The job was cancelled.", "AbortError"],
  timeLimit: ["The handler has passed its time limit.", "TimeoutError"],
  leaseLost: ["The worker has lost the job's lease, so another worker may be running it.", "AbortError"],
  shutdown: ["The worker is shutting down, and has given the job back.", "AbortError"],
};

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
  readonly #job: RunningJob & { reason: string | undefined };
  readonly #context: JobContext;
  #hasFailed = false;
  /** The outcome if a shutdown cannot wait for the end. */
  #ifAbandoned: Release = RETURNED;
  /** Made when it is first needed, because it costs more than a short job. */
  #controller: AbortController | undefined;

  constructor(claimed: ClaimedJob, listener: ExecutionListener) {
    const { queue, event, delivery } = claimed;
    this.#claimed = claimed;
    this.#listener = listener;
    this.#context = new JobContext(queue.workerQueues);
    const scheduledFor = textOf(event.headers?.["keptlog-scheduled-for"]);
    const job = {
      id: uuidOf(event),
      task: taskOf(event),
      key: textOf(event.key),
      input: payloadOf(event),
      headers: headersOf(event),
      batch: delivery.batch && new Batch(queue.remote, event.partition_id, delivery.batch),
      reason: undefined,
      deliveryCount: delivery.count,
      lastDelivery: delivery.isLast,
      scheduledFor: scheduledFor === undefined ? undefined : new Date(scheduledFor),
      progress: (value: unknown) => this.#progress(value),
      [GET_SIGNAL]: () => (this.#controller ??= new AbortController()).signal,
    };
    this.#job = Object.defineProperty(job, "signal", LAZY_SIGNAL) as typeof job & { signal: AbortSignal };
  }

  /** Never throws. */
  run(): Promise<Outcome> {
    return this.#context.run(() => this.#deliver());
  }

  async #deliver(): Promise<Outcome> {
    const { task, delivery } = this.#claimed;
    if (task === undefined) return this.#withoutTask();
    if (delivery.isSpent && !task.hasOnDead) return this.#spent();
    let { input } = this.#job;
    if (!isObject(input)) return this.#reject("The job's payload is not a JSON object.");
    const rounding = roundingIn(input);
    if (rounding !== undefined) return this.#reject(`The input ${rounding}`);
    try {
      if (task.schema !== undefined) input = await validate(task.schema, input, task.name);
      const outcome = delivery.isSpent ? this.#spent() : await this.#try(task, input);
      if (this.#isInterrupted()) return RETURNED;
      if (outcome.outcome === "done" || outcome.outcome === "return") return outcome;
      const isFinal = outcome.outcome === "reject" || delivery.isLast;
      if (isFinal && task.hasOnDead) return await this.#runOnDead(task, input, asRejection(outcome));
      return outcome.outcome === "reject" ? outcome : delivery.afterFailure(outcome);
    } catch (error) {
      // Only the schema can have thrown. Its own failure counts like any other, because its check may need a database.
      if (error instanceof InvalidInput) return this.#leaveToNewerCode(`input of ${task.name}`, error.message);
      if (this.#isInterrupted()) return RETURNED;
      const release = this.#releaseFor(task, error);
      return release.outcome === "retry" ? delivery.afterFailure(release) : release;
    } finally {
      this.#context.end();
    }
  }

  /** Runs the handler inside its hooks. The outcome does not yet follow the task's limit and back-off. */
  async #try(task: TaskDefinition, input: unknown): Promise<Outcome> {
    const { event, queue } = this.#claimed;
    const job = this.#job;
    let result: unknown;
    try {
      const span = { id: job.id, task: task.name, queue: queue.queue.name };
      result = await traced(event, span, () => within(task.queue.hooks, job, () => task.handler(input as never, job)));
    } catch (error) {
      return this.#isInterrupted() ? RETURNED : this.#releaseFor(task, error);
    }
    try {
      return { outcome: "done", result: result === undefined ? undefined : toJson(result, RESULT_MAX_BYTES) };
    } catch (error) {
      return this.#isInterrupted() ? RETURNED : this.#reject(`The result ${messageOf(error)}`);
    }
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

  /** The rejection of a job whose last try has ended with a crash or a time limit. */
  #spent(): Release {
    const { lastReason, limit } = this.#claimed.delivery;
    const reason = lastReason || `The job has used up its task's ${limit} deliveries.`;
    this.#warn("A job has used up its tries", `reason=${JSON.stringify(reason)}`);
    return { outcome: "reject", reason };
  }

  /** The job stays under its lease until the hook has ended, so after a crash the next delivery runs the hook again. */
  async #runOnDead({ onDead }: TaskDefinition, input: unknown, rejection: Release): Promise<Release> {
    const { number, delivery } = this.#claimed;
    this.#job.reason = rejection.reason;
    // The failed try must count, so that the handler does not run beyond its limit.
    if (!delivery.isSpent) this.#ifAbandoned = delayed({ ...rejection, outcome: "retry" }, 0);
    this.#listener.post({ type: "onDead", job: number, outcome: rejection });
    try {
      await onDead?.(input as never, this.#job);
    } catch (error) {
      this.#warn("onDead has thrown an error", `error=${traceOf(error)}`);
    }
    return rejection;
  }

  /** Aborts the handler's signal. Only the first reason counts. */
  interrupt(why: keyof typeof INTERRUPTIONS): void {
    if (this.#controller?.signal.aborted) return;
    const reason = new DOMException(...INTERRUPTIONS[why]);
    this.#context.run(() => {
      (this.#controller ??= new AbortController()).abort(reason);
      if (why === "timeLimit" || why === "leaseLost") this.#fail(reason);
    });
  }

  /** Aborts the handler because a shutdown cannot wait any longer, and returns the job's outcome. */
  abandon(): Release {
    this.interrupt("shutdown");
    return this.#ifAbandoned;
  }

  #isInterrupted(): boolean {
    if (this.#claimed.cells.hasTimedOut(this.#claimed.index)) this.interrupt("timeLimit");
    return this.#controller?.signal.aborted ?? false;
  }

  /** Reports the try's first failure. */
  #fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#warn("A job has failed", `error=${traceOf(error)}`);
    if (this.#listener.onFailure !== undefined) void this.#tellOnFailure(error);
  }

  async #tellOnFailure(error: unknown): Promise<void> {
    try {
      await this.#listener.onFailure?.(error, this.#job);
    } catch (thrown) {
      this.#claimed.queue.log.warn(`onFailure has thrown an error: ${traceOf(thrown)}`);
    }
  }

  #warn(what: string, field: string): void {
    const { log, queue } = this.#claimed.queue;
    const { task, id, deliveryCount } = this.#job;
    log.warn(`${what}: queue=${queue.name} task=${JSON.stringify(task)} id=${id} try=${deliveryCount} ${field}`);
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
    const { time, deliver_at = time } = this.#claimed.event;
    const dueFor = Date.now() - Math.max(Date.parse(time), Date.parse(deliver_at));
    if (dueFor < UNFIT_PATIENCE) return putOff(reason, UNFIT_DELAY);
    return this.#claimed.delivery.afterFailure({ ...failed(reason), min_delay: `${UNFIT_DELAY}ms` });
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
