// SPDX-License-Identifier: Apache-2.0
import { inspect, types } from "node:util";
import { type Duration, millis, TIMER_MAX } from "../base/duration.js";
import { RequestFailed } from "../base/errors.js";
import type { Path } from "../base/members.js";
import { checkName, checkOptions } from "../base/options.js";
import type { Schema } from "../base/schema.js";
import { cancelWaiting } from "../jobs/admin.js";
import type { Job, SentJob } from "../jobs/job.js";
import type { Queryable } from "../outbox/database.js";
import type { DeclaredQueue, Schedule, TaskDefinition } from "./declared-queue.js";
import type { Handler } from "./handler.js";
import type { NamedJob, NamedOptions } from "./named-job.js";
import { type PreparedJob, type SendOptions, targetOf } from "./prepared-job.js";
import { deleteSchedule, scheduleOf, type ScheduleOptions, setSchedule } from "./schedule.js";

export interface TaskOptions<Input = unknown> {
  /** How long one try may take. Then `job.signal` is aborted, which fails the try if the handler has it. Default: an hour. */
  timeLimit?: Duration | undefined;
  /**
   * After so many tries, a job is a dead letter. Crashes and time limits count too. The default is the queue's limit,
   * which this one can exceed only if nobody has named it.
   */
  maxDeliveries?: number | undefined;
  /** The pause before the first retry, which doubles with each further one. Default: the queue's. */
  backoff?: Duration | undefined;
  /** Whether a try that has thrown this error is worth repeating. If not, the job is a dead letter at once. */
  retryOn?: ((error: unknown) => boolean) | undefined;
  /**
   * Runs at least once when a job has failed for good, also by a crash, a time limit or a shutdown. `job.reason` says
   * why. The task leaves the queue's last delivery for this hook.
   */
  onDead?: Handler<Input, unknown> | undefined;
  /** Lets the last job of a batch run although other jobs have failed. By default, it is a dead letter without running. */
  afterFailures?: boolean | undefined;
  /** The members that you have removed from the schema and older jobs may have, such as "dpi" or "lines.*.gift". */
  ignores?: readonly string[] | undefined;
}

const OPTIONS = ["schema", "timeLimit", "maxDeliveries", "backoff", "retryOn", "onDead", "afterFailures", "ignores"];

export function defineTask(
  queue: DeclaredQueue,
  name: string,
  options: TaskOptions<never> & { schema?: Schema },
  handler: Handler<never, unknown> | undefined,
): TaskDefinition {
  if (typeof handler !== "function") throw new TypeError(`The task "${name}" needs a function as its last argument.`);
  checkOptions(options, OPTIONS, "A task");
  const { schema, maxDeliveries, retryOn, onDead, afterFailures = false } = options;
  if (schema !== undefined && !("~standard" in schema)) {
    throw new TypeError("schema must follow Standard Schema, as those of Zod 3.24 and later do.");
  }
  const timeLimit = millis(options.timeLimit ?? "1h", "timeLimit");
  if (timeLimit < 1 || timeLimit > TIMER_MAX) throw new RangeError("timeLimit must be from 1 ms to 24 days.");
  if (maxDeliveries !== undefined && !(Number.isInteger(maxDeliveries) && maxDeliveries >= 1)) {
    throw new RangeError(`A task's maxDeliveries must be a whole number from 1 up, but is ${inspect(maxDeliveries)}.`);
  }
  const backoff = options.backoff === undefined ? undefined : millis(options.backoff, "backoff");
  // Calling an error's class returns an error, which would count as true for every failure.
  if (retryOn !== undefined && (typeof retryOn !== "function" || isErrorClass(retryOn))) {
    throw new TypeError("retryOn must be a function such as (error) => error instanceof TypeError.");
  }
  if (onDead !== undefined && typeof onDead !== "function") throw new TypeError("onDead must be a function.");
  for (const [what, code] of Object.entries({ "The handler": handler, onDead })) {
    if (types.isGeneratorFunction(code)) {
      throw new TypeError(`${what} of "${name}" must not be a generator, because calling one does not run its body.`);
    }
  }
  if (typeof afterFailures !== "boolean") throw new TypeError("afterFailures must be true or false.");
  const rules = { timeLimit, maxDeliveries, backoff, hasOnDead: !!onDead };
  return { name, queue, handler, schema, retryOn, onDead, afterFailures, ignores: pathsOf(options.ignores), ...rules };
}

function pathsOf(ignores: unknown = []): Path[] {
  const isPath = (text: unknown): text is string => typeof text === "string" && !text.split(".").includes("");
  if (!Array.isArray(ignores) || !ignores.every(isPath)) {
    throw new TypeError(
      `ignores must be a list of members, such as ["dpi", "order.gift"], but is ${inspect(ignores)}.`,
    );
  }
  return ignores.map((text) => text.split("."));
}

function isErrorClass(value: object): boolean {
  return value === Error || (value as { prototype?: unknown }).prototype instanceof Error;
}

/** The arguments of `send`. The input may be left out if an empty object would do. */
export type SendArguments<Input> = object extends Input
  ? [input?: Input, options?: SendOptions]
  : [input: Input, options?: SendOptions];

/** The calls of a `Queue` that its tasks use. */
interface TaskHost extends DeclaredQueue {
  send(task: string, input: object, options?: SendOptions): Promise<SentJob>;
  prepare(task: string, input: object, options?: SendOptions): PreparedJob;
  named(task: string, name: string, options?: NamedOptions): NamedJob;
  job(id: string): Job;
}

/** A named function whose calls run as jobs. `queue.task` declares one. */
export class Task<Input = object, Result = unknown, Name extends string = string> {
  /** Only the compiler sees this member. It lets `queue.send<typeof task>` find the task's types. */
  declare readonly "~types": { readonly input: Input; readonly result: Result };
  readonly name: Name;
  readonly #queue: TaskHost;

  /** @internal */
  constructor(queue: TaskHost, name: Name) {
    this.name = name;
    this.#queue = queue;
  }

  /**
   * Stores a job, and returns when the server has it on disk. While the server is away, it tries for two minutes.
   * In a transaction, it only writes the job into the outbox.
   *
   * @throws InvalidInput
   * @throws SendUnconfirmed if it has given up, and the job may be stored
   */
  send(...[input, options]: SendArguments<Input>): Promise<SentJob<Result>> {
    return this.#queue.send(this.name, input as object, options) as Promise<SentJob<Result>>;
  }

  /**
   * Encodes a job for `queue.sendMany`, and makes no request.
   *
   * @throws InvalidInput
   */
  prepare(...[input, options]: SendArguments<Input>): PreparedJob<Result> {
    return this.#queue.prepare(this.name, input as object, options) as PreparedJob<Result>;
  }

  /** Skips this task's waiting jobs with this name when the transaction has committed. */
  cancelWaiting(name: string, options: Pick<SendOptions, "queue"> & { transaction: Queryable }): Promise<undefined>;
  /**
   * Skips this task's waiting jobs with this name from `unique` or `replace`, under any key, and returns their number.
   * Inside `queue.transaction`, it joins that transaction, and returns undefined.
   */
  cancelWaiting(name: string, options?: Pick<SendOptions, "queue" | "transaction">): Promise<number>;
  async cancelWaiting(
    name: string,
    options: Pick<SendOptions, "queue" | "transaction"> = {},
  ): Promise<number | undefined> {
    checkName(name, "A job's name");
    checkOptions(options, ["queue", "transaction"], "cancelWaiting");
    return await cancelWaiting(targetOf(this.#queue, this.name, options).remote, this.name, name, options);
  }

  /** The same as `queue.named`, for this task. */
  named(name: string, options?: NamedOptions): NamedJob<Result> {
    return this.#queue.named(this.name, name, options) as NamedJob<Result>;
  }

  /** The same as `queue.job`, with the type of this task's result. */
  job(id: string): Job<Result> {
    return this.#queue.job(id) as Job<Result>;
  }

  /**
   * Declares that the server sends a job of this task at recurring times. A worker sets the schedule when it starts.
   *
   * @param name unique in the queue
   */
  schedule(name: string, options: ScheduleOptions<Input>): this {
    targetOf(this.#queue, this.name, options).addSchedule(this.#scheduleOf(name, options));
    return this;
  }

  /**
   * Creates or replaces a schedule at once, such as one for a customer. No worker's start changes it.
   *
   * @throws RequestFailed with the code `schedule_name_taken` if another task or the code has a schedule of this name
   */
  async setSchedule(name: string, options: ScheduleOptions<Input>): Promise<void> {
    const queue = targetOf(this.#queue, this.name, options);
    const schedule = this.#scheduleOf(name, options);
    // The server learns of a declared schedule only when a worker starts.
    if (queue.declaredSchedules.has(name)) {
      const message = `The code declares a schedule "${name}" for the queue "${queue.name}". Choose another name.`;
      throw new RequestFailed(message, { status: 409, code: "schedule_name_taken" });
    }
    await setSchedule(queue.remote, schedule);
  }

  /** Deletes a schedule that `setSchedule` has made for this task, and returns whether there was one. */
  async deleteSchedule(name: string, options: Pick<SendOptions, "queue"> = {}): Promise<boolean> {
    checkName(name, "A schedule's name");
    checkOptions(options, ["queue"], "deleteSchedule");
    return await deleteSchedule(targetOf(this.#queue, this.name, options).remote, this.name, name);
  }

  #scheduleOf(name: string, options: ScheduleOptions<Input>): Schedule {
    return scheduleOf(name, this.name, this.#queue.tasks.get(this.name)?.schema, options as ScheduleOptions);
  }
}

/** Any task, whatever its input and result. */
export interface AnyTask {
  readonly name: string;
  readonly "~types": { readonly input: unknown; readonly result: unknown };
}
