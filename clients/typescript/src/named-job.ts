// SPDX-License-Identifier: Apache-2.0
import { TIMER_MAX } from "./duration.js";
import { JobNotFound, TimeoutError } from "./errors.js";
import { isOutage, isRefusal } from "./http/replies.js";
import { retrying, retryingFor, type RetryPolicy } from "./http/retry.js";
import { awaitEnds, GRACE, Job, type ResultOptions, timeoutOf } from "./job.js";
import type { JobAddress } from "./lookups.js";
import { checkName, checkOptions } from "./options.js";
import { type SendOptions, targetOf } from "./prepared-job.js";
import type { Queue } from "./queue.js";
import type { RemoteQueue } from "./remote-queue.js";
import { hasEnded, type JobStatus, resultOf, statusOf } from "./status.js";
import { NO_ID, type WireJob } from "./wire.js";

/** A name belongs to its task and key, so give the `key` and the `queue` that its jobs were sent with. */
export type NamedOptions = Pick<SendOptions, "key" | "queue">;

/**
 * A handle for the job of a name from `unique` or `replace`. Each call finds that job anew: the name's running job,
 * else its waiting one, else its last one. It throws `JobNotFound` if the server knows none.
 */
export class NamedJob<Result = unknown> {
  readonly #queue: RemoteQueue;
  readonly #query: string;
  readonly #description: string;

  /** @internal */
  constructor(home: Queue, task: string, name: string, options: NamedOptions) {
    checkName(task, "A task's name");
    checkName(name, "A job's name");
    checkOptions(options, ["key", "queue"], "named");
    const { key } = options;
    if (key !== undefined) checkName(key, "key");
    this.#queue = targetOf(home, task, options).remote;
    this.#query = `task=${encodeURIComponent(task)}&name=${encodeURIComponent(name)}`;
    this.#description = `job of ${task} with the name ${JSON.stringify(name)}`;
    if (key === undefined) return;
    this.#query += `&key=${encodeURIComponent(key)}`;
    this.#description += ` and the key ${JSON.stringify(key)}`;
  }

  /** Works like `Job.status`. The status has the job's `id`. */
  async status(): Promise<JobStatus<Result>> {
    return statusOf(await this.#find(this.#queue.readTimeout));
  }

  /** Works like `Job.result`, for the job that has the name now. */
  async result(options: ResultOptions = {}): Promise<Result> {
    const [began, timeout] = [performance.now(), timeoutOf(options)];
    const silence = timeout + GRACE < TIMER_MAX ? AbortSignal.timeout(Math.ceil(timeout) + GRACE) : undefined;
    const signal = AbortSignal.any([options.signal, silence].filter((one) => one !== undefined));
    const found = await this.#find({ deadline: Infinity, mayPass: isOutage, signal }).catch((error: unknown) => {
      options.signal?.throwIfAborted();
      if (!silence?.aborted) throw error;
      throw new TimeoutError(`The server has not answered about the ${this.#description} after ${timeout} ms.`);
    });
    if (hasEnded(found) && found.skip_reason !== "gave_way") return resultOf(found) as Result;
    const [ended] = await awaitEnds(this.#queue, [addressOf(found)], options, began);
    return resultOf(ended as WireJob) as Result;
  }

  /** Works like `Job.cancel`. A job that waits behind the cancelled one stays, and `task.cancelWaiting` ends that. */
  async cancel(): Promise<JobStatus<Result>> {
    const found = await this.#find(this.#queue.client.retryTimeout);
    if (hasEnded(found)) return statusOf(found);
    return new Job<Result>(this.#queue, { ...addressOf(found), id: found.message_id ?? NO_ID }).cancel();
  }

  /** @param limit a policy, or a timeout in milliseconds */
  async #find(limit: RetryPolicy | number): Promise<WireJob> {
    const queue = this.#queue;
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
