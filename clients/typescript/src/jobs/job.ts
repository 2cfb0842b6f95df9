// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis, TIMER_MAX } from "../base/duration.js";
import { KeptlogError, TimeoutError } from "../base/errors.js";
import { checkOptions } from "../base/options.js";
import { hasEnded, type JobStatus, resultOf, statusOf } from "../base/status.js";
import type { WireJob } from "../base/wire.js";
import { FIRST_TRY_TIME, unanswered } from "../http/retry.js";
import type { Queryable, TransactionOptions } from "../outbox/database.js";
import { throughOutbox, type Write } from "../outbox/writer.js";
import type { JobAddress } from "../remote/job-address.js";
import { JobContext } from "../remote/job-context.js";
import type { JobQueue } from "./job-queue.js";
import { type LookupKind, type Question, UUID } from "./lookups.js";
import { writeCancelJob } from "./outbox-calls.js";

export interface ResultOptions {
  /** How long to wait. Without it, `result` waits until the job has ended. */
  timeout?: Duration | undefined;
  /** Ends the wait, and makes `result` throw the signal's reason. The job goes on. */
  signal?: AbortSignal | undefined;
}

/** @internal How many milliseconds after its timeout a call still waits for the server's last answer. */
export const GRACE = 1_000;
/** A last answer about many jobs gets so many milliseconds more for each of them. */
const GRACE_PER_JOB = 0.2;
/** A read of many jobs gets so many milliseconds more for each of them. */
const TIME_PER_JOB = 1;
const TIME_IS_UP = Symbol("The time is up.");

/** A handle for one job, in any process. Each of its methods asks the server, and concurrent calls share requests. */
export class Job<Result = unknown> {
  /**
   * The UUID by which the handler, the commands and the console know the job. If a send with an `idempotencyKey` has
   * joined a transaction, reading it throws until `status` or `result` has found the job on the server.
   */
  declare readonly id: string;
  readonly #queue: JobQueue;
  readonly #address: JobAddress;

  /** @internal */
  constructor(queue: JobQueue, address: JobAddress) {
    if (address.id === undefined) Object.defineProperty(this, "id", { get: () => knownId(address.id) });
    else this.id = address.id;
    this.#queue = queue;
    this.#address = address;
  }

  /** @internal */
  get address(): JobAddress {
    return this.#address;
  }

  /** The partition that stores the job. A handle from `queue.job(id)` knows it after its first call. */
  get partition(): number | undefined {
    return this.#address.position?.partition;
  }

  /** The job's offset in its partition. */
  get offset(): number | undefined {
    return this.#address.position?.offset;
  }

  /**
   * Waits until the job is done, and returns what its handler has returned. The wait outlasts restarts of the server.
   * If the job gives way to another of its name, it waits for that job instead.
   *
   * @throws JobFailed if the job is dead, was cancelled, or has ended in another way
   * @throws TimeoutError if the job has not ended in time
   * @throws ResultGone if the result has expired, or could not be kept
   * @throws JobNotFound
   * @throws KeptlogError if a handler would wait for a job in one of its own worker's queues, or the job's transaction is open
   */
  async result(options: ResultOptions = {}): Promise<Result> {
    const [job] = await awaitEnds(this.#queue, [this.#address], options);
    return resultOf(job as WireJob, job?.message_id ?? this.id) as Result;
  }

  /**
   * Returns the job's state and progress, without waiting for it.
   *
   * @throws JobNotFound
   */
  async status(): Promise<JobStatus<Result>> {
    const [job] = await statuses(this.#queue, [this.#address]);
    return statusOf(job as WireJob, this.#address.id);
  }

  /** Cancels the job when the transaction has committed. */
  cancel(options: { transaction: Queryable }): Promise<undefined>;
  /**
   * Makes sure that the job never starts again, and aborts the signal of a handler that is running it. A job that has
   * already ended stays as it is. Cancelling the last job of a batch also cancels the batch's open jobs.
   * Inside `queue.transaction`, it joins that transaction, and returns undefined.
   *
   * @throws JobNotFound
   */
  cancel(options?: TransactionOptions): Promise<JobStatus<Result>>;
  async cancel(options: TransactionOptions = {}): Promise<JobStatus<Result> | undefined> {
    checkOptions(options, ["transaction"], "cancel");
    return await throughOutbox(this.#queue, options.transaction, (write) =>
      cancel<Result>(this.#queue, this.#address, write),
    );
  }
}

/**
 * A job as `send` returns it, which also knows where it is stored. A job that went into the outbox knows that only
 * when `status` or `result` has found it on the server.
 */
export interface SentJob<Result = unknown> extends Job<Result> {
  readonly partition: number;
  readonly offset: number;
}

/** @internal */
export function knownId(id: string | undefined): string {
  if (id !== undefined) return id;
  throw new KeptlogError(
    "A job with an idempotencyKey has no id while it is in the outbox, because it may repeat another. " +
      "Leave the key out to get the id at once, or await the job's result first.",
  );
}

/** @internal Returns the job's status, or undefined if the cancellation has joined a transaction. */
export async function cancel<Result>(
  queue: JobQueue,
  address: JobAddress,
  write: Write | undefined,
): Promise<JobStatus<Result> | undefined> {
  if (address.id === undefined) await queue.outbox?.unsent.statuses(queue, [address]);
  const id = knownId(address.id);
  // The server would refuse a malformed id, and its row would then hold the transaction's later ones.
  const written = write && UUID.test(id) ? await writeCancelJob(queue, write, { ...address, id }) : undefined;
  if (written !== undefined && written.behind === undefined) return undefined;
  const [unsent] = (written && (await queue.outbox?.unsent.statuses(queue, [address]))) ?? [];
  if (unsent !== undefined) return statusOf({ ...unsent, state: "skipped" }, id);
  const [job] = await lookUp(queue, "cancel", [address]);
  return statusOf(job as WireJob, id);
}

/** @internal Returns the jobs as they are now, in the outbox or else on the server. */
export async function statuses(queue: JobQueue, addresses: readonly JobAddress[]): Promise<WireJob[]> {
  if (queue.outbox === undefined || queue.inline !== undefined) return await lookUp(queue, "status", addresses);
  const unsent = await queue.outbox.unsent.statuses(queue, addresses);
  const sent = (
    await lookUp(
      queue,
      "status",
      addresses.filter((_, index) => unsent[index] === undefined),
    )
  ).values();
  return unsent.map((job) => job ?? (sent.next().value as WireJob));
}

/** @internal Asks about jobs without waiting for them, and keeps trying for `timeout` milliseconds. */
export async function lookUp(
  queue: JobQueue,
  kind: LookupKind,
  addresses: readonly JobAddress[],
  timeout = kind === "cancel" ? queue.client.retryTimeout : queue.readTimeout,
): Promise<WireJob[]> {
  if (queue.inline !== undefined) return queue.inline[kind === "cancel" ? "cancel" : "find"](addresses);
  const question = queue.lookups(kind).ask(addresses);
  const time = Math.max(FIRST_TRY_TIME, timeout) + TIME_PER_JOB * addresses.length;
  return await answersWithin(question, time, () => question.lastFailure ?? unanswered(timeout));
}

/** @internal Returns the jobs when all of them have ended. It throws as `Job.result` does, but not for a job's failure. */
export async function awaitEnds(
  queue: JobQueue,
  addresses: readonly JobAddress[],
  options: ResultOptions,
  began = performance.now(),
): Promise<WireJob[]> {
  const [timeout, { signal }] = [timeoutOf(options), options];
  if (queue.inline !== undefined) return queue.inline.ended(addresses);
  const deadline = began + timeout;
  if (queue.outbox !== undefined) await queue.outbox.unsent.awaitSent(queue, addresses, deadline, signal);
  const mayWait = !JobContext.worksOn(queue);
  const ask = (kind: LookupKind, grace: number, reason: () => unknown): Promise<WireJob[]> => {
    signal?.throwIfAborted();
    const time = Math.max(0, deadline - performance.now()) + grace;
    return answersWithin(queue.lookups(kind).ask(addresses), time, reason, signal);
  };
  const timedOut = (id: string | undefined, why: string): Error =>
    new TimeoutError(`The job ${String(id)} ${why} after ${timeout} ms.`);
  const silence = (): Error =>
    timedOut(addresses[0]?.id, "is in an unknown state, because the server has not answered");
  const look = (): Promise<WireJob[]> => ask("outcome", GRACE + GRACE_PER_JOB * addresses.length, silence);

  if (mayWait && timeout > 0) {
    // A waiting request would search for an id again in each round.
    const found = addresses.some(({ position }) => position === undefined) ? await look() : undefined;
    if (found?.every(hasEnded)) return found;
    try {
      return await ask("end", 0, () => TIME_IS_UP);
    } catch (error) {
      if (error !== TIME_IS_UP) throw error;
    }
  }
  const jobs = await look();
  const open = jobs.find((job) => !hasEnded(job));
  if (open === undefined) return jobs;
  if (mayWait || timeout === 0) throw timedOut(open.message_id, `is still ${open.state}`);
  throw new KeptlogError(
    `A handler must not wait for a job in "${queue.name}", because its own worker would stop once all slots wait. ` +
      "Use a batch with a last job, or give that job a queue with other workers.",
  );
}

/** @internal Checks the options of a wait, and returns its timeout in milliseconds. */
export function timeoutOf(options: ResultOptions): number {
  checkOptions(options, ["timeout", "signal"], "result");
  const { timeout = Infinity } = options;
  return timeout === Infinity ? timeout : millis(timeout, "timeout");
}

/** @param reason makes the error for a question that has no answers after so many milliseconds */
async function answersWithin(
  question: Question,
  time: number,
  reason: () => unknown,
  signal?: AbortSignal,
): Promise<WireJob[]> {
  const timer = time < TIMER_MAX ? setTimeout(() => question.abandon(reason()), time) : undefined;
  const abort = (): void => question.abandon(signal?.reason);
  signal?.addEventListener("abort", abort);
  try {
    return await question.answers;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }
}
