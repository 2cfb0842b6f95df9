// SPDX-License-Identifier: Apache-2.0
import { InvalidInput, messageOf, Reject, Snooze } from "../errors.js";
import { isObject, roundingIn, toJson } from "../json.js";
import { validate } from "../schema.js";
import type { RunningJob, TaskDefinition } from "../task.js";
import { traced } from "../tracing.js";
import { headersOf, payloadOf, TASK_HEADER, textOf, uuidOf, type WireEvent } from "../wire.js";
import { JobContext } from "./context.js";
import type { Interruption } from "./messages.js";
import { failed, type Outcome, putOff, rejected, releaseFor, RETURNED, unwrapped } from "./outcome.js";
import type { Source } from "./source.js";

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

export interface ExecutionListener {
  progress(json: string): void;
  failure(error: unknown, job: RunningJob): void;
}

/** One try of a job. It calls the handler, and turns whatever happens into an outcome. */
export class Execution {
  readonly #event: WireEvent;
  readonly #source: Source;
  readonly #listener: ExecutionListener;
  readonly #job: RunningJob;
  readonly #context: JobContext;
  #hasFailed = false;
  /** Made when it is first needed, because it costs more than a short job. */
  #controller: AbortController | undefined;

  constructor(event: WireEvent, lastDelivery: boolean, source: Source, listener: ExecutionListener) {
    this.#event = event;
    this.#source = source;
    this.#listener = listener;
    this.#context = new JobContext(source.workerQueues);
    const scheduledFor = textOf(event.headers?.["keptlog-scheduled-for"]);
    const job = {
      id: uuidOf(event),
      task: textOf(event.headers?.[TASK_HEADER]) ?? "",
      key: textOf(event.key),
      headers: headersOf(event),
      reason: undefined,
      deliveryCount: event.delivery_count ?? 1,
      lastDelivery,
      scheduledFor: scheduledFor === undefined ? undefined : new Date(scheduledFor),
      progress: (value: unknown) => this.#progress(value),
      [GET_SIGNAL]: () => (this.#controller ??= new AbortController()).signal,
    };
    this.#job = Object.defineProperty(job, "signal", LAZY_SIGNAL) as typeof job & { signal: AbortSignal };
  }

  /** Never throws. */
  run(): Promise<Outcome> {
    return this.#context.run(() => this.#try());
  }

  async #try(): Promise<Outcome> {
    const task = this.#source.queue.tasks.get(this.#job.task);
    if (task === undefined) return this.#withoutTask();
    const input = payloadOf(this.#event);
    if (!isObject(input)) return this.#reject("The job's payload is not a JSON object.");
    const rounding = roundingIn(input);
    if (rounding !== undefined) return this.#reject(`The input ${rounding}`);
    try {
      const outcome = await this.#call(task, input);
      return this.#isInterrupted ? RETURNED : outcome;
    } catch (error) {
      if (this.#isInterrupted) return RETURNED;
      const thrown = unwrapped(error);
      if (!(thrown instanceof Snooze)) this.#fail(thrown);
      return releaseFor(thrown, this.#source.minDelay);
    } finally {
      this.#context.end();
    }
  }

  /** Aborts the handler's signal. Only the first reason counts. */
  interrupt(why: keyof typeof INTERRUPTIONS): void {
    if (this.#isInterrupted) return;
    const reason = new DOMException(...INTERRUPTIONS[why]);
    this.#context.run(() => {
      (this.#controller ??= new AbortController()).abort(reason);
      if (why === "timeLimit" || why === "leaseLost") this.#fail(reason);
    });
  }

  /** Logs that the worker no longer waits for a handler that has passed its time limit. */
  giveUp(): void {
    const { task, id } = this.#job;
    this.#source.log.warn(
      "A handler has not stopped after its time limit, so its job is given up and may run again beside it: " +
        `queue=${this.#source.queue.name} task=${JSON.stringify(task)} id=${id}`,
    );
  }

  /** Reports the try's first failure. */
  #fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#listener.failure(error, this.#job);
  }

  get #isInterrupted(): boolean {
    return this.#controller?.signal.aborted ?? false;
  }

  async #call({ name, schema, handler }: TaskDefinition, payload: object): Promise<Outcome> {
    let input: unknown = payload;
    try {
      if (schema !== undefined) input = await validate(schema, payload, name);
    } catch (error) {
      // A schema that throws is a failure like any other, because its check may need a database.
      if (!(error instanceof InvalidInput)) throw error;
      return this.#leaveToNewerCode(`input of ${name}`, error.message);
    }
    const span = { id: this.#job.id, task: name, queue: this.#source.queue.name };
    const result = await traced(this.#event, span, () => handler(input as never, this.#job));
    try {
      return { outcome: "done", result: result === undefined ? undefined : toJson(result, RESULT_MAX_BYTES) };
    } catch (error) {
      return this.#reject(`The result ${messageOf(error)}`);
    }
  }

  #reject(reason: string): Outcome {
    // The reason replaces the error's stack, which would show only the library's code and none of the application's.
    this.#fail(Object.assign(new Reject(reason), { stack: reason }));
    return rejected(reason);
  }

  #withoutTask(): Outcome {
    if (this.#job.task === "") return this.#reject(`The job names no task, because it has no header ${TASK_HEADER}.`);
    const reason = `The worker does not know the task ${JSON.stringify(this.#job.task)}.`;
    return this.#leaveToNewerCode("unknown task", reason);
  }

  /** @param subject the log gets one line a minute about it */
  #leaveToNewerCode(subject: string, reason: string): Outcome {
    const { log, queue } = this.#source;
    log.atTimes(subject, `A job goes back to the queue "${queue.name}", in case newer code can run it. ${reason}`);
    const { time, deliver_at = time } = this.#event;
    const dueFor = Date.now() - Math.max(Date.parse(time), Date.parse(deliver_at));
    return dueFor < UNFIT_PATIENCE ? putOff(reason, UNFIT_DELAY) : failed(reason, `${UNFIT_DELAY}ms`);
  }

  /** Progress is only for display, so a value that cannot be sent does not fail the job. */
  #progress(value: unknown): void {
    try {
      this.#listener.progress(toJson(value, PROGRESS_MAX_BYTES));
    } catch (error) {
      this.#source.log.atTimes(
        "progress",
        `The progress of ${this.#job.task} is dropped, because it ${messageOf(error)}`,
      );
    }
  }
}
