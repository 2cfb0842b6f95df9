// SPDX-License-Identifier: Apache-2.0
import { TIMER_MAX } from "../base/duration.js";
import { JobNotFound, TimeoutError } from "../base/errors.js";
import { checkName, checkOptions } from "../base/options.js";
import { hasEnded, type JobStatus, resultOf, statusOf } from "../base/status.js";
import { NO_ID, type WireJob } from "../base/wire.js";
import { isOutage, isRefusal } from "../http/replies.js";
import { retrying, retryingFor, type RetryPolicy } from "../http/retry.js";
import type { JobQueue } from "../jobs/job-queue.js";
import { awaitEnds, cancel, GRACE, knownId, type ResultOptions, timeoutOf } from "../jobs/job.js";
import type { Queryable, TransactionOptions } from "../outbox/database.js";
import { keyHashOf, subjectOf } from "../outbox/rows.js";
import type { UnsentJobs } from "../outbox/unsent.js";
import { throughOutbox } from "../outbox/writer.js";
import type { JobAddress } from "../remote/job-address.js";
import type { DeclaredQueue } from "./declared-queue.js";
import { type SendOptions, targetOf } from "./prepared-job.js";

/** A name belongs to its task and key, so give the `key` and the `queue` that its jobs were sent with. */
export type NamedOptions = Pick<SendOptions, "key" | "queue">;

/**
 * A handle for the job of a name from `unique` or `replace`. Each call finds that job anew: the name's running job,
 * else its waiting one, else its last one. It throws `JobNotFound` if the server knows none.
 */
export class NamedJob<Result = unknown> {
  readonly #queue: JobQueue;
  readonly #query: string;
  readonly #description: string;
  /** The subject and the hash of the key, by which the outbox knows the name. */
  readonly #inOutbox: () => [subject: string, keyHash: string | null];

  /** @internal */
  constructor(home: DeclaredQueue, task: string, name: string, options: NamedOptions) {
    checkName(task, "A task's name");
    checkName(name, "A job's name");
    checkOptions(options, ["key", "queue"], "named");
    const { key } = options;
    if (key !== undefined) checkName(key, "key");
    this.#queue = targetOf(home, task, options).remote;
    this.#inOutbox = () => [subjectOf(this.#queue, task, name), keyHashOf(name, key)];
    this.#query = `task=${encodeURIComponent(task)}&name=${encodeURIComponent(name)}`;
    this.#description = `job of ${task} with the name ${JSON.stringify(name)}`;
    if (key === undefined) return;
    this.#query += `&key=${encodeURIComponent(key)}`;
    this.#description += ` and the key ${JSON.stringify(key)}`;
  }

  /** Works like `Job.status`. The status has the job's `id`. */
  async status(): Promise<JobStatus<Result>> {
    return statusOf((await this.#unsent()) ?? (await this.#find(this.#queue.readTimeout)));
  }

  /** Works like `Job.result`, for the job that has the name now. */
  async result(options: ResultOptions = {}): Promise<Result> {
    const [began, timeout] = [performance.now(), timeoutOf(options)];
    const silence = timeout + GRACE < TIMER_MAX ? AbortSignal.timeout(Math.ceil(timeout) + GRACE) : undefined;
    const signal = AbortSignal.any([options.signal, silence].filter((one) => one !== undefined));
    await this.#unsentJobs?.awaitNamed(...this.#inOutbox(), began + timeout, options.signal);
    const found = await this.#find({ deadline: Infinity, mayPass: isOutage, signal }).catch((error: unknown) => {
      options.signal?.throwIfAborted();
      if (!silence?.aborted) throw error;
      throw new TimeoutError(`The server has not answered about the ${this.#description} after ${timeout} ms.`);
    });
    if (hasEnded(found) && found.skip_reason !== "gave_way") return resultOf(found) as Result;
    const [ended] = await awaitEnds(this.#queue, [addressOf(found)], options, began);
    return resultOf(ended as WireJob) as Result;
  }

  /** Finds the job that has the name now, and cancels it when the transaction has committed. */
  cancel(options: { transaction: Queryable }): Promise<undefined>;
  /** Works like `Job.cancel`. A job that waits behind the cancelled one stays, and `task.cancelWaiting` ends that. */
  cancel(options?: TransactionOptions): Promise<JobStatus<Result>>;
  async cancel(options: TransactionOptions = {}): Promise<JobStatus<Result> | undefined> {
    checkOptions(options, ["transaction"], "cancel");
    const queue = this.#queue;
    return await throughOutbox(queue, options.transaction, async (write) => {
      const unsent = write && (await this.#unsent());
      if (unsent !== undefined) {
        const id = knownId(unsent.message_id === NO_ID ? undefined : unsent.message_id);
        return await cancel<Result>(queue, { id, position: undefined }, write);
      }
      const found = await this.#find(queue.client.retryTimeout);
      if (hasEnded(found)) return statusOf<Result>(found);
      return await cancel<Result>(queue, { ...addressOf(found), id: found.message_id ?? NO_ID }, write);
    });
  }

  #unsent(): Promise<WireJob | undefined> | undefined {
    return this.#unsentJobs?.named(...this.#inOutbox());
  }

  get #unsentJobs(): UnsentJobs | undefined {
    return this.#queue.inline === undefined ? this.#queue.outbox?.unsent : undefined;
  }

  /** @param limit a policy, or a timeout in milliseconds */
  async #find(limit: RetryPolicy | number): Promise<WireJob> {
    const queue = this.#queue;
    if (queue.inline !== undefined)
      throw new JobNotFound(`The inline mode ignores names, so it has no ${this.#description}.`);
    const { log } = queue.transport;
    const attempt = async (signal: AbortSignal | undefined): Promise<WireJob> => {
      const path = `${(await queue.place(signal)).groupPath}/jobs/named?${this.#query}`;
      return (await queue.transport.call({ method: "GET", path, signal })) as WireJob;
    };
    try {
      if (typeof limit === "number") return await retryingFor(log, limit, attempt);
      return await retrying(log, limit, () => attempt(limit.signal));
    } catch (error) {
      if (!isRefusal(error, 404)) throw error;
      // Somebody may have deleted the queue.
      queue.forget();
      throw new JobNotFound(`The queue "${queue.name}" has no ${this.#description}.`, { cause: error });
    }
  }
}

function addressOf({ message_id: id, partition_id: partition, offset }: WireJob): JobAddress {
  return { id, position: { partition, offset } };
}
