// SPDX-License-Identifier: Apache-2.0

/** A job that has not started this long after the keeper has handed it over goes back to its queue. */
export const HOLD_TIME = 100;
/** A worker prefetches about as many jobs as it finishes in this time. */
const PREFETCH_TIME = 20;
const JOBS_MAX = 1_000;
const GROWTH = 4;
/** How long a queue is not prefetched after it had a job that allows only one delivery. */
const SUSPENSION = 10_000;

/** Chooses how many jobs to claim beyond one for each free slot. That is none unless the jobs are short. */
export class Prefetch {
  /** Whether the last reply with jobs had prefetched ones. The server ignores the wish if the queue has limits. */
  isGranted = false;
  /** Whether that reply may have left jobs behind. If not, prefetching would only keep a crash from counting. */
  hasBacklog = false;
  /** How many jobs the worker finishes in `PREFETCH_TIME`, estimated from its speed during the last reply. */
  #inTime = 0;
  /** The most jobs to prefetch. It grows only step by step, because the next jobs may be much slower. */
  #limit = 0;
  #suspendedUntil = 0;

  get count(): number {
    const count = Math.min(this.#limit, this.#inTime);
    return this.hasBacklog && performance.now() >= this.#suspendedUntil ? count : 0;
  }

  /** The next claim begins when fewer jobs than this wait for a slot, so that no slot idles until its reply. */
  get lead(): number {
    return this.isGranted ? Math.ceil(this.count / 2) : 0;
  }

  /** Records that so many of the queue's jobs have ended between a reply and the end of its last job. */
  record(jobs: number, elapsed: number): void {
    this.#inTime = Math.floor((jobs * PREFETCH_TIME) / Math.max(elapsed, 0.001));
    this.#limit = elapsed < HOLD_TIME ? Math.min(JOBS_MAX, Math.max(this.#limit, GROWTH * jobs)) : 0;
  }

  /** Begins without prefetching again, after the queue was empty. */
  reset(): void {
    this.#limit = 0;
    this.hasBacklog = false;
  }

  suspend(): void {
    this.#suspendedUntil = performance.now() + SUSPENSION;
  }
}
