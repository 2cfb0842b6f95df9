// SPDX-License-Identifier: Apache-2.0
import type { Path } from "../base/members.js";
import { checkName, checkOptions } from "../base/options.js";
import type { Schema } from "../base/schema.js";
import { JobQueue } from "../jobs/job-queue.js";
import { Outbox } from "../outbox/outbox.js";
import { Client, defaultClient, forcedInline, variable } from "../remote/client.js";
import { SERVER_OPTIONS, type ServerOptions, toWire, type WireOption } from "../remote/queue-options.js";
import { Declarations } from "./declarations.js";
import type { AroundHook, Handler, SendHook } from "./handler.js";
import type { TaskRules } from "./task-rules.js";

export interface Schedule {
  readonly name: string;
  /** Checks the input with the task's schema at the first call, and throws `InvalidInput` if it does not fit. */
  settings(): Promise<ScheduleSettings>;
}

/** A schedule's members as they are on the wire. */
export interface ScheduleSettings {
  readonly task: string;
  readonly payload: string;
  readonly cron: string | undefined;
  readonly zone: string | undefined;
  readonly every: string | undefined;
  readonly key: string | undefined;
  readonly headers: Readonly<Record<string, string>> | undefined;
  readonly expires: string | undefined;
  readonly unique: true | undefined;
}

/** A worker needs this definition to run the jobs of a task. */
export interface TaskDefinition extends TaskRules {
  readonly name: string;
  /** The queue that has declared the task. Its hooks surround the task's jobs in any queue. */
  readonly queue: DeclaredQueue;
  readonly handler: Handler<never, unknown>;
  readonly schema: Schema | undefined;
  readonly retryOn: ((error: unknown) => boolean) | undefined;
  readonly onDead: Handler<never, unknown> | undefined;
  readonly afterFailures: boolean;
  readonly ignores: readonly Path[];
}

export interface QueueOptions extends ServerOptions {
  /** The stream that has the queue. Default: `KEPTLOG_CLIENT_STREAM`, or else `tasks`. */
  stream?: string | undefined;
  /** Default: a client that reads the `KEPTLOG_CLIENT_*` variables. */
  client?: Client | undefined;
  /** Lets the queue's sends and cancellations join database transactions. Queues can share one. */
  outbox?: Outbox | undefined;
}

/** What the code has declared for a queue, and where that queue is. Each `Queue` is one, and adds the calls. */
export abstract class DeclaredQueue {
  readonly name: string;
  /** @internal */
  readonly tasks = new Map<string, TaskDefinition>();
  /** @internal */
  readonly declaredSchedules = new Map<string, Schedule>();
  /** @internal In the order of their declaration, so the first is the outermost. */
  readonly hooks: AroundHook[] = [];
  /** @internal In the order of their declaration. */
  readonly sendHooks: SendHook[] = [];
  /** @internal How many workers of this process have set the queue's schedules and are still running. */
  workerCount = 0;
  /** @internal */
  readonly outbox: Outbox | undefined;
  readonly #scheduleNames = new Declarations();
  readonly #stream: string | undefined;
  readonly #client: Client | undefined;
  readonly #options: WireOption[];
  readonly #remotes = new WeakMap<Client, JobQueue>();

  /** @param name up to 80 letters, digits, `-` and `_`. With `.fifo` at its end, the jobs of a key keep their order */
  constructor(name: string, options: QueueOptions = {}) {
    checkName(name, "A queue's name");
    checkOptions(options, [...SERVER_OPTIONS, "stream", "client", "outbox"], "A queue");
    if (options.client !== undefined && !(options.client instanceof Client)) {
      throw new TypeError("client must be a Client, such as new Client({ url }).");
    }
    if (options.outbox !== undefined && !(options.outbox instanceof Outbox)) {
      throw new TypeError("outbox must be an Outbox, such as new Outbox(pool).");
    }
    this.name = name;
    this.#stream = options.stream;
    this.#client = options.client;
    this.#options = toWire(options);
    this.outbox = options.outbox;
    this.outbox?.relay.attach(this);
  }

  /** @internal */
  addSchedule(schedule: Schedule): void {
    // A module that is loaded again repeats the declarations that the worker has already set.
    if (this.workerCount > 0 && !this.declaredSchedules.has(schedule.name)) {
      throw new TypeError(
        `A worker of "${this.name}" has already started, so it would never set the schedule "${schedule.name}". ` +
          "Declare the schedule earlier, or use setSchedule.",
      );
    }
    if (!this.#scheduleNames.tryAdd(schedule.name)) {
      throw new TypeError(`The queue "${this.name}" already has a schedule "${schedule.name}".`);
    }
    this.declaredSchedules.set(schedule.name, schedule);
  }

  /** @internal */
  get stream(): string {
    return this.#stream ?? variable("STREAM") ?? "tasks";
  }

  /** @internal */
  get client(): Client {
    if (forcedInline.calls > 0) return forcedInline.client;
    // The helper for tests replaces the default client, and the queue then moves to that client's server.
    return this.#client ?? defaultClient();
  }

  /** @internal */
  get remote(): JobQueue {
    const create = (client: Client) => new JobQueue(client, this.stream, this.name, this.#options, this.outbox);
    return this.#remotes.getOrInsertComputed(this.client, create);
  }
}
