// SPDX-License-Identifier: Apache-2.0
import type { AsJson } from "./base/json.js";
import { checkName } from "./base/options.js";
import type { Schema } from "./base/schema.js";
import type { JobStatus } from "./base/status.js";
import {
  type Counts,
  counts,
  decide,
  type JobSelection,
  listJobs,
  type ListOptions,
  pause,
  type PauseOptions,
  resume,
  workers,
  type WorkerStatus,
} from "./jobs/admin.js";
import { Job, type SentJob } from "./jobs/job.js";
import type { Queryable, TransactionClient } from "./outbox/database.js";
import { Transaction } from "./outbox/transaction.js";
import { Declarations } from "./tasks/declarations.js";
import { DeclaredQueue } from "./tasks/declared-queue.js";
import type { AroundHook, Handler, SendHook } from "./tasks/handler.js";
import { NamedJob, type NamedOptions } from "./tasks/named-job.js";
import { encodeInput, PreparedJob, type SendOptions } from "./tasks/prepared-job.js";
import { listSchedules, type ScheduleStatus } from "./tasks/schedule.js";
import { sendMany, type SendManyOptions, type SentJobs } from "./tasks/send-many.js";
import { send } from "./tasks/send.js";
import { register } from "./tasks/task-registry.js";
import { type AnyTask, defineTask, type SendArguments, Task, type TaskOptions } from "./tasks/task.js";
import { work, type WorkOptions } from "./worker/work.js";

/** A queue of jobs, and the tasks that run them. It makes no request before its first use, which creates it if needed. */
export class Queue extends DeclaredQueue {
  readonly #taskNames = new Declarations();

  /** Declares a task. Its input is an object, and both the input and the result travel as JSON. */
  task<Name extends string, Input extends object, Result>(
    name: Name,
    handler: Handler<Input, Result>,
  ): Task<AsJson<Input>, AsJson<Awaited<Result>>, Name>;
  /** Declares a task with a schema. `send` checks the input and sends it unchanged, and the handler gets the output. */
  task<Name extends string, Input, Output, Result>(
    name: Name,
    options: TaskOptions<NoInference<Output>> & { schema: Schema<Input, Output> },
    handler: Handler<NoInference<Output>, Result>,
  ): Task<Input, AsJson<Awaited<Result>>, Name>;
  /** Declares a task with options. */
  task<Name extends string, Input extends object, Result>(
    name: Name,
    options: TaskOptions<NoInference<Input>> & { schema?: undefined },
    handler: Handler<Input, Result>,
  ): Task<AsJson<Input>, AsJson<Awaited<Result>>, Name>;
  task(name: string, second: TaskOptions<never> | Handler<never, unknown>, third?: Handler<never, unknown>): AnyTask {
    checkName(name, "A task's name");
    if (typeof second === "function" && third !== undefined) {
      throw new TypeError(`The options of the task "${name}" must come before its handler.`);
    }
    const task =
      typeof second === "function" ? defineTask(this, name, {}, second) : defineTask(this, name, second, third);
    if (!this.#taskNames.tryAdd(name)) throw new TypeError(`The queue "${this.name}" already has a task "${name}".`);
    this.tasks.set(name, task);
    register(task);
    return new Task(this, name);
  }

  /** Adds a hook around each try of this queue's tasks, also in other queues. A later hook runs inside the earlier ones. */
  around(hook: AroundHook): this {
    if (typeof hook !== "function") throw new TypeError("around needs a function such as (job, run) => run().");
    this.hooks.push(hook);
    return this;
  }

  /** Adds a hook that sees each job of this queue's tasks before it is stored, and can change its headers. */
  beforeSend(hook: SendHook): this {
    if (typeof hook !== "function") throw new TypeError("beforeSend needs a function, which gets each job.");
    this.sendHooks.push(hook);
    return this;
  }

  /**
   * Sends a job by its task's name, so that the sender does not need the handler's code. For the task's types, use
   * `import type { resize }` and `send<typeof resize>("resize", …)`.
   */
  send<Named extends AnyTask = Task>(
    task: Named["name"],
    ...rest: SendArguments<Named["~types"]["input"]>
  ): Promise<SentJob<Named["~types"]["result"]>>;
  async send(task: string, input: unknown = {}, options: SendOptions = {}): Promise<SentJob> {
    return await send(this, task, input, options);
  }

  /** Encodes a job for `sendMany` by its task's name. It takes the arguments of `send`, and makes no request. */
  prepare<Named extends AnyTask = Task>(
    task: Named["name"],
    ...rest: SendArguments<Named["~types"]["input"]>
  ): PreparedJob<Named["~types"]["result"]>;
  prepare(task: string, input: unknown = {}, options: SendOptions = {}): PreparedJob {
    if (options.transaction !== undefined) throw new TypeError("Give the transaction to sendMany, and not to prepare.");
    return PreparedJob.of(this, task, encodeInput(input, task, options), options);
  }

  /** Stores a batch: all of these jobs and a last one, or none. The last job runs when the others have ended. */
  sendMany<Prepared extends PreparedJob, Last>(
    jobs: Iterable<Prepared>,
    options: SendManyOptions & { last: PreparedJob<Last> },
  ): Promise<SentJobs<Prepared["~result"], SentJob<Last>>>;
  /**
   * Stores any number of jobs in their order, with a few requests. Input that does not fit fails before anything is
   * sent. After any other error, its member `stored` says which jobs are confirmed.
   */
  sendMany<Prepared extends PreparedJob>(
    jobs: Iterable<Prepared>,
    options?: SendManyOptions,
  ): Promise<SentJobs<Prepared["~result"], SentJob | undefined>>;
  async sendMany(jobs: Iterable<PreparedJob>, options: SendManyOptions = {}): Promise<SentJobs<unknown, unknown>> {
    return await sendMany(this.remote, jobs, options);
  }

  /**
   * Runs a function in a transaction of the outbox's pool, which commits if the function returns, and rolls back if it
   * throws. Its sends and cancellations join that transaction, in all queues with this outbox. A nested call is a savepoint.
   */
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- It lets the caller name its client's type.
  async transaction<Result, Connection extends Queryable = TransactionClient>(
    action: (client: Connection) => Result,
  ): Promise<Awaited<Result>> {
    if (this.outbox === undefined) {
      throw new TypeError(`The queue "${this.name}" has no transactions. Give it { outbox: new Outbox(pool) }.`);
    }
    return await Transaction.run(this.outbox.pool, action as (client: Queryable) => Result);
  }

  /** Returns a handle for the job with this id, without a request. `job<typeof resize>(id)` has a typed result. */
  job<Named extends AnyTask = Task>(id: string): Job<Named["~types"]["result"]> {
    return new Job(this.remote, { id, position: undefined });
  }

  /** Returns a handle for a task's job with this name from `unique` or `replace`, without a request. */
  named<Named extends AnyTask = Task>(
    task: Named["name"],
    name: string,
    options: NamedOptions = {},
  ): NamedJob<Named["~types"]["result"]> {
    return new NamedJob(this, task, name, options);
  }

  /** Counts the jobs in each state, and returns the figures of each task. */
  counts(): Promise<Counts> {
    return counts(this.remote);
  }

  /** Lists jobs for `for await`, and reads them page by page. */
  jobs(options: ListOptions = {}): AsyncIterable<JobStatus> {
    return listJobs(this.remote, options);
  }

  workers(): Promise<WorkerStatus[]> {
    return workers(this.remote);
  }

  /** Stops handing out jobs, to all workers. Running jobs finish, and sends go on. */
  pause(options: PauseOptions = {}): Promise<void> {
    return pause(this.remote, options);
  }

  /** Ends a pause, with or without a duration. */
  resume(): Promise<void> {
    return resume(this.remote);
  }

  /** Runs the selected dead, retrying or scheduled jobs now, and returns their number. */
  retry(selection: JobSelection): Promise<number> {
    return decide(this.remote, "retry", selection);
  }

  /** Ends the selected jobs without running them, and returns their number. It leaves running jobs alone. */
  skip(selection: JobSelection): Promise<number> {
    return decide(this.remote, "skip", selection);
  }

  /** Lists the schedules that the server has for this queue, whoever has set them. */
  schedules(): Promise<ScheduleStatus[]> {
    return listSchedules(this.remote);
  }

  /** Runs this queue's jobs until the process gets SIGTERM or SIGINT, or `signal` is aborted. */
  work(options?: WorkOptions): Promise<void> {
    return work([this], options);
  }
}

/** Keeps the compiler from inferring a type at this place. It is `NoInfer` for versions of TypeScript before 5.4. */
type NoInference<Value> = [Value][Value extends unknown ? 0 : never];
