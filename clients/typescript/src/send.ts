// SPDX-License-Identifier: Apache-2.0
import { randomUUID } from "node:crypto";
import { type Duration, millis } from "./duration.js";
import { InvalidInput, JobFailed, JobNotFound, messageOf, RequestFailed, SendUnconfirmed } from "./errors.js";
import { bodyOf, changedNothing, isRefusal, isTransient } from "./http/replies.js";
import { retrying } from "./http/retry.js";
import { NotSent } from "./http/server.js";
import { Job, type JobStatus } from "./job.js";
import { toJson } from "./json.js";
import { checkName, checkOptions } from "./options.js";
import type { RemoteQueue } from "./remote-queue.js";
import { type Schema, validate } from "./schema.js";
import { tracedSend } from "./tracing.js";
import type { WireReceipt } from "./wire.js";

export interface SendOptions {
  /**
   * Whom or what the job is for, such as a customer. Keys take turns, so that one backlog does not delay the others.
   * In a queue whose name ends in `.fifo`, the jobs of a key also run one at a time, in their order.
   */
  key?: string | undefined;
  /** The job runs no sooner than this long after the send. */
  delay?: Duration | undefined;
  /** The job runs no sooner than this time. */
  at?: Date | undefined;
  /** Within the queue's `idempotency_window`, another send of this task with this key returns the first job. */
  idempotencyKey?: string | undefined;
}

/** A job as `send` returns it, which also knows where it is stored. */
export interface SentJob<Result = unknown> extends Job<Result> {
  readonly partition: number;
  readonly offset: number;
}

const OPTIONS: (keyof SendOptions)[] = ["key", "delay", "at", "idempotencyKey"];
const INPUT_MAX_BYTES = 1 << 20;
/** The id for a repeated send whose first job no longer exists. The send has succeeded, but nothing finds that job. */
const NIL_UUID = "00000000-0000-0000-0000-000000000000";

/** @internal Stores one job. Every try has the same idempotency key, so a lost reply stores no second job. */
export async function send(
  queue: RemoteQueue,
  task: { name: string; schema?: Schema | undefined },
  input: unknown,
  options: SendOptions,
): Promise<SentJob> {
  const body = encodeInput(input, task.name, options.idempotencyKey !== undefined);
  // The schema checks the parsed JSON, because that is what a worker will check.
  if (task.schema !== undefined) await validate(task.schema, JSON.parse(body), task.name);
  const query = queryOf(task.name, options);
  const headers = { "Idempotency-Key": idempotencyKeyOf(task.name, options.idempotencyKey) };
  return tracedSend({ task: task.name, queue: queue.name }, headers, async () => {
    const { receipt, isRepeat } = await store(queue, query, headers, body);
    const [{ partition_id: partition, base_offset: offset, message_id: id = NIL_UUID }] = receipt.confirmations;
    const job = new Job(queue, id, { partition, offset }) as SentJob;
    if (isRepeat && options.idempotencyKey !== undefined && id !== NIL_UUID) await refuseIfCancelled(job, queue);
    return job;
  });
}

/** The server treats a cancelled job's key like any other, so the caller would wait for a job that never runs. */
async function refuseIfCancelled(job: Job, queue: RemoteQueue): Promise<void> {
  let status: JobStatus;
  try {
    status = await job.status();
  } catch (cause) {
    if (cause instanceof JobNotFound) return;
    const message = `A send has repeated the job ${job.id}, and cannot see whether that is cancelled. ${messageOf(cause)}`;
    if (!isRefusal(cause, 403)) throw new SendUnconfirmed(message, { cause });
    // A user who may only send must still be able to repeat a send.
    queue.transport.log.atTimes("repeat", message);
    return;
  }
  if (status.state === "skipped" || (status.cancelled && !status.ended)) {
    const reason = "It was cancelled, and this send only repeats it. Use another idempotencyKey for a new job.";
    throw new JobFailed(job.id, status.state, reason);
  }
}

/**
 * The payload of a job with this input.
 *
 * @param sorts makes the payload the same for any order of the input's members, so that the server sees a repeat
 * @throws InvalidInput
 */
export function encodeInput(input: unknown, task: string, sorts = false): string {
  let json: string;
  try {
    json = toJson(input, INPUT_MAX_BYTES, sorts);
  } catch (cause) {
    throw new InvalidInput(`The input of ${task} ${messageOf(cause)}`, { cause });
  }
  if (!json.startsWith("{")) throw new InvalidInput(`The input of ${task} must be an object, such as { id: 7 }.`);
  return json;
}

function queryOf(task: string, options: SendOptions): string {
  checkOptions(options, OPTIONS, "send");
  const { key, delay, at } = options;
  let query = `task=${encodeURIComponent(task)}`;
  if (key !== undefined) {
    checkName(key, "key");
    query += `&key=${encodeURIComponent(key)}`;
  }
  if (delay !== undefined) query += `&deliver_after=${millis(delay, "delay")}ms`;
  if (at !== undefined) {
    if (delay !== undefined) throw new TypeError("Give a job either delay or at, but not both.");
    if (typeof at !== "object" || Number.isNaN(Number(at))) throw new TypeError("at must be a valid Date.");
    query += `&deliver_at=${at.toISOString()}`;
  }
  return query;
}

function idempotencyKeyOf(task: string, given: string | undefined): string {
  if (given === undefined) return randomUUID();
  checkName(given, "idempotencyKey");
  // A header can only hold printable ASCII. The percent sign is encoded too, so that different keys stay different.
  return `${task}:${given}`.replace(/[^!-$&-~]/gu, encodeURIComponent);
}

interface Stored {
  readonly receipt: WireReceipt;
  /** Whether an earlier request had stored the job. */
  readonly isRepeat: boolean;
}

async function store(
  queue: RemoteQueue,
  query: string,
  headers: Record<string, string>,
  body: string,
): Promise<Stored> {
  const deadline = performance.now() + queue.client.retryTimeout;
  let mayBeStored = false as boolean;
  const post = async (): Promise<Stored> => {
    const { topicPath } = queue.knownPlace ?? (await queue.place(AbortSignal.timeout(timeLeft(deadline))));
    try {
      const path = `${topicPath}/events?${query}`;
      const reply = await queue.sends.post({ path, headers, body, deadline });
      return { receipt: bodyOf(reply) as WireReceipt, isRepeat: reply.status === 200 };
    } catch (error) {
      mayBeStored ||= error instanceof RequestFailed && !(error instanceof NotSent) && !changedNothing(error);
      throw error;
    }
  };
  try {
    return await retrying(queue.transport.log, { deadline }, post).catch((error: unknown) => {
      if (!isRefusal(error, 404)) throw error;
      // Somebody has deleted the queue, so this send is a first use again.
      queue.forget();
      return retrying(queue.transport.log, { deadline }, post);
    });
  } catch (cause) {
    const gaveUp = cause instanceof RequestFailed ? isTransient(cause) : performance.now() >= deadline;
    if (!gaveUp && !mayBeStored) throw cause;
    throw new SendUnconfirmed(`The send has given up, and the job may be stored. ${messageOf(cause)}`, { cause });
  }
}

function timeLeft(deadline: number): number {
  return Math.max(0, Math.ceil(deadline - performance.now())) + 1;
}
