// SPDX-License-Identifier: Apache-2.0
import { Client, defaultClient, variable } from "./client.js";
import { Declarations } from "./declarations.js";
import { Job } from "./job.js";
import type { AsJson } from "./json.js";
import { checkName, checkOptions } from "./options.js";
import { SERVER_OPTIONS, type ServerOptions, toWire, type WireOption } from "./queue-options.js";
import { RemoteQueue } from "./remote-queue.js";
import type { Schedule } from "./schedule.js";
import type { Schema } from "./schema.js";
import { send, type SendOptions, type SentJob } from "./send.js";
import {
  type AnyTask,
  type AroundHook,
  defineTask,
  type Handler,
  type SendArguments,
  Task,
  type TaskDefinition,
  type TaskOptions,
} from "./task.js";
import { register } from "./task-registry.js";
import { work, type WorkOptions } from "./work.js";

export interface QueueOptions extends ServerOptions {
  /** The stream that has the queue. Default: `KEPTLOG_CLIENT_STREAM`, or else `tasks`. */
  stream?: string | undefined;
  /** Default: a client that reads the `KEPTLOG_CLIENT_*` variables. */
  client?: Client | undefined;
}

/** A queue of jobs, and the tasks that run them. It makes no request before its first use, which creates it if needed. */
export class Queue {
  readonly name: string;
  /** @internal */
  readonly tasks = new Map<string, TaskDefinition>();
  /** @internal */
  readonly schedules = new Map<string, Schedule>();
  /** @internal In the order of their declaration, so the first is the outermost. */
  readonly hooks: AroundHook[] = [];
  /** @internal How many workers of this process have set the queue's schedules and are still running. */
  workerCount = 0;
  readonly #taskNames = new Declarations();
  readonly #scheduleNames = new Declarations();
  readonly #stream: string | undefined;
  readonly #client: Client | undefined;
  readonly #options: WireOption[];
  #remote: RemoteQueue | undefined;

  /** @param name up to 80 letters, digits, `-` and `_`. With `.fifo` at its end, the jobs of a key keep their order */
  constructor(name: string, options: QueueOptions = {}) {
    checkName(name, "A queue's name");
    checkOptions(options, [...SERVER_OPTIONS, "stream", "client"], "A queue");
    if (options.client !== undefined && !(options.client instanceof Client)) {
      throw new TypeError("client must be a Client, such as new Client({ url }).");
    }
    this.name = name;
    this.#stream = options.stream;
    this.#client = options.client;
    this.#options = toWire(options);
  }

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
  task(name: string, second: TaskOptions | Handler<never, unknown>, third?: Handler<never, unknown>): AnyTask {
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

  /**
   * Sends a job by its task's name, so that the sender does not need the handler's code. For the task's types, use
   * `import type { resize }` and `send<typeof resize>("resize", …)`.
   */
  send<Named extends AnyTask = Task>(
    task: Named["name"],
    ...rest: SendArguments<Named["~types"]["input"]>
  ): Promise<SentJob<Named["~types"]["result"]>>;
  async send(task: string, input: unknown = {}, options: SendOptions = {}): Promise<SentJob> {
    checkName(task, "A task's name");
    return await send(this.remote, this.tasks.get(task) ?? { name: task }, input, options);
  }

  /** Returns a handle for the job with this id, without a request. `job<typeof resize>(id)` has a typed result. */
  job<Named extends AnyTask = Task>(id: string): Job<Named["~types"]["result"]> {
    return new Job(this.remote, id);
  }

  /** Runs this queue's jobs until the process gets SIGTERM or SIGINT, or `signal` is aborted. */
  work(options?: WorkOptions): Promise<void> {
    return work([this], options);
  }

  /** @internal */
  addSchedule(schedule: Schedule): void {
    // A module that is loaded again repeats the declarations that the worker has already set.
    if (this.workerCount > 0 && !this.schedules.has(schedule.name)) {
      throw new TypeError(
        `A worker of "${this.name}" has already started, so it would never set the schedule "${schedule.name}". ` +
          "Declare the schedule earlier, or use setSchedule.",
      );
    }
    if (!this.#scheduleNames.tryAdd(schedule.name)) {
      throw new TypeError(`The queue "${this.name}" already has a schedule "${schedule.name}".`);
    }
    this.schedules.set(schedule.name, schedule);
  }

  /** @internal */
  get stream(): string {
    return this.#stream ?? variable("STREAM") ?? "tasks";
  }

  /** @internal */
  get remote(): RemoteQueue {
    // The helper for tests replaces the default client, and the queue then moves to that client's server.
    const client = this.#client ?? defaultClient();
    if (this.#remote?.client !== client) {
      this.#remote = new RemoteQueue(client, this.stream, this.name, this.#options);
    }
    return this.#remote;
  }
}

/** Keeps the compiler from inferring a type at this place. It is `NoInfer` for versions of TypeScript before 5.4. */
type NoInference<Value> = [Value][Value extends unknown ? 0 : never];
