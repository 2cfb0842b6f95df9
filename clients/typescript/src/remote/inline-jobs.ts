// SPDX-License-Identifier: Apache-2.0
import { JobNotFound, TimeoutError } from "../base/errors.js";
import { hasEnded } from "../base/status.js";
import type { WireJob } from "../base/wire.js";
import type { JobAddress } from "./job-address.js";

export interface InlineAddress extends JobAddress {
  /** The job itself, if the address is from its send. */
  inline?: WireJob;
}

/** A handle from a send has its own job, so this limits only how far back `queue.job(id)` reaches. */
const REMEMBERED_MAX = 10_000;

/** Remembers the jobs of the inline mode in the server's form, so that their handles work without a server. */
export class InlineJobs {
  /** By their ids, oldest first. */
  readonly #jobs = new Map<string, WireJob>();
  #nextOffset = 0;

  add(id: string, members: Omit<WireJob, "id" | "partition_id" | "offset" | "time">): WireJob {
    const position = { partition_id: 0, offset: this.#nextOffset++ };
    const job = { ...members, ...position, id: "0", message_id: id, time: new Date().toISOString() };
    this.#jobs.set(id, job);
    const [oldest = id] = this.#jobs.keys();
    if (this.#jobs.size > REMEMBERED_MAX) this.#jobs.delete(oldest);
    return job;
  }

  find(addresses: readonly InlineAddress[]): WireJob[] {
    return addresses.map(({ id = "", inline }) => {
      const job = inline ?? this.#jobs.get(id.toLowerCase());
      if (job === undefined) throw new JobNotFound(`The inline mode knows no job ${JSON.stringify(id)}.`);
      return job;
    });
  }

  cancel(addresses: readonly JobAddress[]): WireJob[] {
    const jobs = this.find(addresses);
    for (const job of jobs) if (!hasEnded(job) && job.state !== "running") job.state = "skipped";
    return jobs;
  }

  /** Throws at once for a job that has not ended, because only its own send could run it. */
  ended(addresses: readonly JobAddress[]): WireJob[] {
    const jobs = this.find(addresses);
    const open = jobs.find((job) => !hasEnded(job));
    if (open === undefined) return jobs;
    throw new TimeoutError(`The job ${String(open.message_id)} is ${open.state}, and the inline mode does not wait.`);
  }
}
