// SPDX-License-Identifier: Apache-2.0
import { KeptlogError, RequestFailed, SendUnconfirmed, TimeoutError } from "../base/errors.js";
import { checkName, checkOptions } from "../base/options.js";
import { checkInput } from "../base/schema.js";
import { type JobStatus, resultOf, statusOf } from "../base/status.js";
import { tracedSend } from "../base/tracing.js";
import { NO_ID } from "../base/wire.js";
import type { JobQueue } from "../jobs/job-queue.js";
import { awaitEnds, Job, type ResultOptions, type SentJob, statuses } from "../jobs/job.js";
import { writeJobs } from "../jobs/outbox-calls.js";
import type { TransactionOptions } from "../outbox/database.js";
import { Parts } from "../outbox/rows.js";
import { throughOutbox, type Write } from "../outbox/writer.js";
import {
  EVENTS_TYPE,
  ownHeaders,
  partKey,
  type Post,
  REQUEST_MAX_BYTES,
  REQUEST_MAX_JOBS,
  sharedList,
} from "../remote/encoded-job.js";
import type { JobAddress } from "../remote/job-address.js";
import { isSameQueue } from "../remote/job-context.js";
import { runInline } from "./inline.js";
import { PreparedJob } from "./prepared-job.js";
import { cancelledRepeat, store, storeOne } from "./send.js";

export interface SendManyOptions extends TransactionOptions {
  /**
   * A job that runs when all others are done. If one has failed, it becomes a dead letter without running, unless its
   * task has `afterFailures`. With it, all jobs are stored or none.
   */
  last?: PreparedJob | undefined;
  /** Within the queue's `idempotency_window`, another call with this key and the same jobs returns the first jobs. */
  idempotencyKey?: string | undefined;
}

// The member is declared here, so that the errors need not import the layers above them.
declare module "../base/errors.js" {
  interface KeptlogError {
    /** After `sendMany` without a last job, this has each job that is confirmed, and undefined for the others. */
    stored?: readonly (SentJob | undefined)[];
  }
}

/** The jobs that `sendMany` has stored. */
export class SentJobs<Result = unknown, Last = undefined> {
  /** The jobs in their order, without the last job of a batch. */
  readonly jobs: readonly SentJob<Result>[];
  /** The job that runs after the others. */
  readonly last: Last;
  readonly #queue: JobQueue;

  /** @internal */
  constructor(queue: JobQueue, jobs: readonly SentJob<Result>[], last: Last) {
    this.#queue = queue;
    this.jobs = jobs;
    this.last = last;
  }

  /** Waits until all of `jobs` have ended, and returns their results in order. It throws as `Job.result` does. */
  async results(options: ResultOptions = {}): Promise<Result[]> {
    const ended = await awaitEnds(this.#queue, this.#addresses(), options);
    return ended.map((job, index) => resultOf(job, job.message_id ?? this.jobs[index]?.id) as Result);
  }

  /** Returns the present statuses of `jobs`. With a timeout, it first waits up to that long for their ends. */
  async statuses(options: ResultOptions = {}): Promise<JobStatus<Result>[]> {
    checkOptions(options, ["timeout", "signal"], "statuses");
    const addresses = this.#addresses();
    try {
      if (options.timeout) await awaitEnds(this.#queue, addresses, options);
    } catch (error) {
      // The statuses say which jobs are late.
      if (!(error instanceof TimeoutError)) throw error;
    }
    const found = await statuses(this.#queue, addresses);
    return found.map((job, index) => statusOf(job, addresses[index]?.id));
  }

  #addresses(): JobAddress[] {
    return this.jobs.map((job) => job.address);
  }
}

/** @internal */
export async function sendMany(
  queue: JobQueue,
  given: Iterable<PreparedJob>,
  options: SendManyOptions,
): Promise<SentJobs<unknown, SentJob | undefined>> {
  checkOptions(options, ["last", "idempotencyKey", "transaction"], "sendMany");
  const { last, idempotencyKey: key } = options;
  if (key !== undefined) checkName(key, "idempotencyKey");
  const jobs = last === undefined ? [...given] : [...given, last];
  for (const job of jobs) check(queue, job, last === undefined && key === undefined);
  let stored: SentJob[] = [];
  await throughOutbox(queue, options.transaction, async (write) => {
    for (const job of jobs) {
      if (job.schema !== undefined) job.listed = await checkInput(job.schema, job.data, job.members.task);
    }
    await tracedSend({ queue: queue.name, count: jobs.length }, async (trace): Promise<undefined> => {
      stored = await storeMany(queue, write, jobs, options, trace);
    });
  });
  return last === undefined
    ? new SentJobs(queue, stored, last)
    : new SentJobs(queue, stored.slice(0, -1), stored.at(-1));
}

/** Runs the jobs' hooks, and then takes the jobs to their handlers in the inline mode, to the outbox or to the server. */
async function storeMany(
  queue: JobQueue,
  write: Write | undefined,
  given: readonly PreparedJob[],
  { last, idempotencyKey: key }: SendManyOptions,
  trace: Post["traceHeaders"],
): Promise<SentJob[]> {
  const isBatch = last !== undefined;
  const parts = new Parts<PreparedJob>(trace, key, isBatch);
  const hooked = given.some((job) => job.hooks.length > 0) ? await parts.divideWithHooks(given) : undefined;
  const jobs = hooked?.flatMap((part) => part.jobs) ?? given;
  const addresses = queue.inline
    ? await runInline(queue, queue.inline, jobs, trace, isBatch)
    : write && (await writeJobs(queue, write, jobs, () => hooked ?? parts.divide(jobs), trace));
  if (addresses !== undefined) return addresses.map((address) => new Job(queue, address) as SentJob);
  const sending = new Sending(queue, jobs);
  try {
    if (isBatch) await sending.asBatch(key, trace);
    else if (jobs.some((job) => job.idempotencyKey !== undefined)) await sending.eachAlone(trace);
    else await sending.inParts(key, trace);
  } catch (error) {
    throw !isBatch && error instanceof KeptlogError ? withStored(error, sending.stored) : error;
  }
  return sending.stored as SentJob[];
}

function check(queue: JobQueue, job: PreparedJob, takesOwnKeys: boolean): void {
  if (!(job instanceof PreparedJob)) throw new TypeError("sendMany takes the jobs that prepare returns.");
  if (job.idempotencyKey !== undefined && !takesOwnKeys) {
    throw new TypeError("With last or idempotencyKey, all jobs have one key. Give none of them its own.");
  }
  const { remote } = job.queue;
  if (remote !== queue && !isSameQueue(remote, queue)) {
    throw new TypeError(
      `A job is for the queue "${remote.name}", and not for "${queue.name}". Call sendMany once for each queue, ` +
        "or prepare all jobs with the same option queue.",
    );
  }
}

/** Stores the jobs of one call, and notes which of them are confirmed. */
class Sending {
  readonly stored: (SentJob | undefined)[];
  readonly #queue: JobQueue;
  readonly #jobs: readonly PreparedJob[];
  readonly #sharedList: string | undefined;

  constructor(queue: JobQueue, jobs: readonly PreparedJob[]) {
    this.stored = jobs.map(() => undefined);
    this.#queue = queue;
    this.#jobs = jobs;
    this.#sharedList = sharedList(jobs);
  }

  async asBatch(key: string | undefined, traceHeaders: Post["traceHeaders"]): Promise<void> {
    const post = { query: "ids=true&last=true", key: partKey(key, 0), traceHeaders };
    const cancelled = await this.#store(
      0,
      this.#jobs.map((job) => eventOf(job, this.#sharedList)),
      post,
    );
    // A last job may run although others are cancelled, so only its own cancellation fails a repeat.
    if (cancelled.includes(this.#jobs.length - 1)) throw cancelledRepeat(this.stored.at(-1)?.id ?? NO_ID);
  }

  /** Makes one request at a time, so that the jobs keep their order. */
  async inParts(key: string | undefined, traceHeaders: Post["traceHeaders"]): Promise<void> {
    for (let first = 0, part = 0; first < this.#jobs.length; part++) {
      const events = this.#partFrom(first);
      const post = { query: "ids=true", key: partKey(key, part), traceHeaders };
      const cancelled = (await this.#store(first, events, post)).map((index) => first + index);
      const [id] = cancelled.map((index) => this.stored[index]?.id);
      for (const index of cancelled) this.stored[index] = undefined;
      if (id !== undefined) throw cancelledRepeat(id);
      first += events.length;
    }
  }

  /** An idempotency key belongs to a whole send, so these jobs go as concurrent sends, which share requests. */
  async eachAlone(traceHeaders: Post["traceHeaders"]): Promise<void> {
    const latest = new Map<string | undefined, Promise<void>>();
    const sends = this.#jobs.map((job, index) => {
      const { key, unique, replace } = job.members;
      // The jobs of a key, and those of a name, keep their order.
      const lines = [key, unique ?? replace].filter((line) => line !== undefined);
      const sent = Promise.all(lines.flatMap((line) => latest.get(line) ?? [])).then(async () => {
        this.stored[index] = await storeOne(this.#queue, job, traceHeaders);
      });
      for (const line of lines) latest.set(line, sent);
      return sent;
    });
    const errors = (await Promise.allSettled(sends)).flatMap((sent) =>
      sent.status === "rejected" ? [sent.reason as Error] : [],
    );
    // The caller must learn if any of the jobs that are not confirmed may be stored.
    for (const error of errors) if (error instanceof SendUnconfirmed) throw error;
    if (errors[0] !== undefined) throw errors[0];
  }

  #partFrom(first: number): string[] {
    const events: string[] = [];
    let bytes = 0;
    for (const job of this.#jobs.slice(first, first + REQUEST_MAX_JOBS)) {
      const event = eventOf(job, this.#sharedList);
      bytes += Buffer.byteLength(event) + 1;
      if (events.length > 0 && bytes > REQUEST_MAX_BYTES) break;
      events.push(event);
    }
    return events;
  }

  /** Returns the indexes of the events that only repeat a cancelled job. */
  async #store(first: number, events: string[], post: Omit<Post, "body" | "type" | "listed">): Promise<number[]> {
    const body = `{"events":[${events.join()}]}`;
    const receipt = await store(this.#queue, { ...post, type: EVENTS_TYPE, body, listed: this.#sharedList });
    receipt.offsets.forEach((offset, index) => {
      const position = { partition: receipt.partition_ids[index] as number, offset };
      this.stored[first + index] = new Job(this.#queue, {
        id: receipt.message_ids[index] ?? NO_ID,
        position,
      }) as SentJob;
    });
    return receipt.cancelled ?? [];
  }
}

function eventOf(job: PreparedJob, shared: string | undefined): string {
  const members = { ...job.members, headers: ownHeaders(job, shared) };
  return `${JSON.stringify(members).slice(0, -1)},"data":${job.data}}`;
}

function withStored(cause: KeptlogError, stored: readonly (SentJob | undefined)[]): KeptlogError {
  // Other callers may have the same RequestFailed, from a request that they have shared.
  const error = cause instanceof RequestFailed ? new RequestFailed(cause.message, cause, { cause }) : cause;
  const count = stored.filter((job) => job !== undefined).length;
  error.message += ` ${count} of ${stored.length} jobs are confirmed, which the member "stored" lists.`;
  error.stored = stored;
  return error;
}
