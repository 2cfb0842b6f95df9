// SPDX-License-Identifier: Apache-2.0
import { KeptlogError, Reject } from "../base/errors.js";
import { failureOf, hasEnded, type JobStatus, resultOf, statusOf } from "../base/status.js";
import type { JobAddress } from "../remote/job-address.js";
import type { JobQueue } from "./job-queue.js";
import { lookUp } from "./job.js";

/** The other jobs of a batch, as its last job sees them in `job.batch`. All of them have ended. */
export class Batch {
  readonly total: number;
  /** How many jobs are dead letters, or have ended without being done. */
  readonly failed: number;
  readonly #queue: JobQueue;
  readonly #addressOf: (index: number) => JobAddress;

  /** @internal */
  constructor(queue: JobQueue, batch: Pick<Batch, "total" | "failed">, addressOf: (index: number) => JobAddress) {
    this.total = batch.total;
    this.failed = batch.failed;
    this.#queue = queue;
    this.#addressOf = addressOf;
  }

  /**
   * Returns the results in the order of the send.
   *
   * @throws Reject if a job has failed, so that the last job becomes a dead letter too. Its cause is a `JobFailed`
   * @throws ResultGone
   */
  async results<Result = unknown>(): Promise<Result[]> {
    const jobs = await lookUp(this.#queue, "outcome", this.#addresses());
    // The server holds the last job's next try until that job has ended again.
    if (!jobs.every(hasEnded)) throw new KeptlogError("Somebody has retried a job of this batch, which is open again.");
    // A failure comes first, because a result that is gone would only make the last job try again.
    for (const job of jobs) {
      const cause = failureOf(job);
      if (cause !== undefined) throw new Reject(`A job of its batch has failed. ${cause.message}`, { cause });
    }
    return jobs.map((job) => resultOf(job) as Result);
  }

  /** Returns the statuses in the order of the send, also if jobs have failed. */
  async statuses<Result = unknown>(): Promise<JobStatus<Result>[]> {
    return (await lookUp(this.#queue, "status", this.#addresses())).map((job) => statusOf(job));
  }

  #addresses(): JobAddress[] {
    return Array.from({ length: this.total }, (_, index) => this.#addressOf(index));
  }
}
