// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis, type Time, timeText } from "../base/duration.js";
import { InvalidInput, messageOf } from "../base/errors.js";
import { toJson } from "../base/json.js";
import { LIMIT_OPTIONS, type LimitOptions, LIMITS_HEADER, limitsHeader } from "../base/limits.js";
import { checkName, checkOptions } from "../base/options.js";
import type { Schema } from "../base/schema.js";
import type { TransactionOptions } from "../outbox/database.js";
import type { JobMembers } from "../remote/encoded-job.js";
import type { DeclaredQueue } from "./declared-queue.js";
import type { OutgoingJob, SendHook } from "./handler.js";

export interface SendOptions extends TransactionOptions, LimitOptions {
  /**
   * The key groups jobs, such as those of a customer. Keys take turns, so that one backlog does not delay the others.
   * In a queue whose name ends in `.fifo`, the jobs of a key also run one at a time, in their order.
   */
  key?: string | undefined;
  /** The job runs no sooner than this long after the send. */
  delay?: Duration | undefined;
  /** The job runs no sooner than this time. */
  at?: Time | undefined;
  /** The job is skipped if it has not begun this long after the time that it was meant for. */
  expires?: Duration | undefined;
  /**
   * A name such as `doc-7`, which belongs to the task and the key. The jobs of a name run one at a time, and this one
   * gives way if an older one is waiting for its first try.
   */
  unique?: string | undefined;
  /** A name as for `unique`, but the older jobs give way, and get no further try. With a delay, it debounces. */
  replace?: string | undefined;
  /** Hooks and the handler find these texts in `job.headers`. */
  headers?: Readonly<Record<string, string>> | undefined;
  /** Another queue of the task's stream. Its workers must import the task. */
  queue?: DeclaredQueue | undefined;
  /** Within the queue's `idempotency_window`, another send of this task with this key returns the first job. */
  idempotencyKey?: string | undefined;
}

const NAMES = ["key", "unique", "replace", "idempotencyKey"] as const;
const OPTIONS: (keyof SendOptions)[] = [
  ...NAMES,
  ...LIMIT_OPTIONS,
  "delay",
  "at",
  "expires",
  "headers",
  "queue",
  "transaction",
];
const INPUT_MAX_BYTES = 1 << 20;

/** A job that is encoded but not sent. `prepare` returns it, and `sendMany` takes it. */
// eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- sendMany infers the results' type from it.
export class PreparedJob<Result = unknown> {
  /** Only the compiler sees this member. */
  declare readonly "~result": Result;
  /** @internal */
  readonly queue: DeclaredQueue;
  /** @internal */
  readonly schema: Schema | undefined;
  /** @internal The hooks of the task's own queue. */
  readonly hooks: readonly SendHook[];
  /** @internal */
  readonly members: JobMembers;
  /** @internal The input as JSON. */
  readonly data: string;
  /** @internal */
  readonly idempotencyKey: string | undefined;
  /** @internal The header that lists the input's members. It is set when the schema has checked the input. */
  listed: string | undefined;

  /** @internal */
  static of(home: DeclaredQueue, task: string, data: string, options: SendOptions): PreparedJob {
    const [members, queue] = [membersOf(task, options), targetOf(home, task, options)];
    const { idempotencyKey } = options;
    const schema = home.tasks.get(task)?.schema;
    return new PreparedJob({ queue, schema, hooks: home.sendHooks, data, idempotencyKey, listed: undefined }, members);
  }

  private constructor(job: Omit<PreparedJob, "~result" | "members" | "afterHooks">, members: JobMembers) {
    this.queue = job.queue;
    this.schema = job.schema;
    this.hooks = job.hooks;
    this.members = members;
    this.data = job.data;
    this.idempotencyKey = job.idempotencyKey;
    this.listed = job.listed;
  }

  /** @internal Runs the hooks, and returns a copy with this id and their headers. This job can then be sent again. */
  async afterHooks(id: string | undefined): Promise<this> {
    const { data, members } = this;
    const { [LIMITS_HEADER]: limits, ...headers } = members.headers ?? {};
    let input: unknown;
    const job: OutgoingJob = {
      id,
      task: members.task,
      get input() {
        return (input ??= JSON.parse(data) as unknown);
      },
      headers,
    };
    for (const hook of this.hooks) await hook(job);
    return new PreparedJob(this, { id, ...members, headers: withLimits(checkedHeaders(job.headers), limits) }) as this;
  }
}

/** @internal Returns the queue that these options name, or else the task's own. It refuses one that cannot run the task. */
export function targetOf(
  home: DeclaredQueue,
  task: string,
  { queue = home }: Pick<SendOptions, "queue">,
): DeclaredQueue {
  if (queue === home) return home;
  if (typeof queue !== "object" || !("remote" in queue))
    throw new TypeError("queue must be a Queue, and not its name.");
  if (queue.stream !== home.stream) {
    throw new TypeError(`The task "${task}" cannot go to the queue "${queue.name}", which is in another stream.`);
  }
  if (home.outbox !== undefined && queue.outbox === undefined) {
    throw new TypeError(`The task "${task}" has an outbox, so give the queue "${queue.name}" that outbox too.`);
  }
  if (queue.name !== home.name && queue.tasks.has(task) && home.tasks.has(task)) {
    throw new TypeError(`The queue "${queue.name}" has another task "${task}", which would get the job.`);
  }
  return queue;
}

/**
 * @internal The payload of a job with this input.
 *
 * @param options with an idempotency key, the order of the input's members does not change the payload
 * @throws InvalidInput
 */
export function encodeInput(input: unknown, task: string, options: SendOptions = {}): string {
  checkName(task, "A task's name");
  let json: string;
  try {
    json = toJson(input, INPUT_MAX_BYTES, options.idempotencyKey !== undefined);
  } catch (cause) {
    throw new InvalidInput(`The input of ${task} ${messageOf(cause)}`, { cause });
  }
  if (!json.startsWith("{")) throw new InvalidInput(`The input of ${task} must be an object, such as { id: 7 }.`);
  return json;
}

/** @internal */
export function membersOf(task: string, options: SendOptions): JobMembers {
  checkOptions(options, OPTIONS, "send");
  const { key, delay, at, expires, unique, replace, headers } = options;
  for (const [option, name] of Object.entries<unknown>({ unique, replace })) {
    if (typeof name === "boolean" || (typeof name === "string" && /^(true|false)$/i.test(name))) {
      throw new TypeError(`${option} takes a name such as "doc-7", not ${name}. Leave it out for an ordinary job.`);
    }
  }
  for (const name of NAMES) if (options[name] !== undefined) checkName(options[name], name);
  if (delay !== undefined && at !== undefined) throw new TypeError("Give a job either delay or at, but not both.");
  if (unique !== undefined && replace !== undefined) {
    throw new TypeError("Give a job either unique or replace, but not both.");
  }
  return {
    task,
    key,
    deliver_after: delay === undefined ? undefined : `${millis(delay, "delay")}ms`,
    deliver_at: at === undefined ? undefined : timeText(at, "at"),
    expires: expires === undefined ? undefined : `${millis(expires, "expires")}ms`,
    unique,
    replace,
    headers: withLimits(headers === undefined ? undefined : checkedHeaders(headers), limitsHeader(options)),
  };
}

function withLimits(headers: JobMembers["headers"], limits: string | undefined): JobMembers["headers"] {
  return limits === undefined ? headers : { ...headers, [LIMITS_HEADER]: limits };
}

/** Sorts the headers, so that their order does not matter for a repeat. */
function checkedHeaders(headers: Readonly<Record<string, unknown>>): Record<string, string> | undefined {
  if (Object.prototype.toString.call(headers) !== "[object Object]") {
    throw new TypeError('headers must be a plain object, such as { tenant: "acme" }.');
  }
  const entries = Object.entries(headers).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries) {
    if (typeof value !== "string") throw new TypeError(`The header "${name}" must be a text.`);
    if (/^keptlog-/i.test(name)) throw new TypeError(`The header "${name}" has a name that is reserved for Keptlog.`);
  }
  entries.sort(([one], [other]) => (one < other ? -1 : 1));
  return entries.length === 0 ? undefined : (Object.fromEntries(entries) as Record<string, string>);
}
