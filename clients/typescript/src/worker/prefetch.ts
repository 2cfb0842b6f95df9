// SPDX-License-Identifier: Apache-2.0

/** A job that has not started this long after the keeper has handed it over goes back to its queue. */
export const HOLD_TIME = 100;
/** A reply should have about as many jobs as the worker finishes in this time. */
const REPLY_TIME = 20;
const JOBS_MAX = 1_000;
const GROWTH = 4;
/** How long a queue is not prefetched after it had a job that allows only one delivery. */
const SUSPENSION = 10_000;

/** Chooses how many jobs to claim beyond one for each free slot. That is none unless the jobs are short. */
export class Prefetch {
  /** Whether the last reply with jobs had prefetched ones. The server ignores the wish if the queue has limits. */
  isGranted = false;
  /** How many jobs the worker finishes in `REPLY_TIME`, estimated from the speed of the last reply. */
  #inTime = 0;
  /** The most jobs for the next reply. It grows only step by step, because the next jobs may be much slower. */
  #limit = 0;
  #suspendedUntil = 0;

  count(slots: number): number {
    if (slots === 0 || performance.now() < this.#suspendedUntil) return 0;
    return Math.max(0, Math.min(this.#limit, this.#inTime) - slots);
  }

  /** Records a reply whose last job has ended. */
  record(jobs: number, elapsed: number): void {
    this.#inTime = Math.floor((jobs * REPLY_TIME) / Math.max(elapsed, 0.001));
    this.#limit = elapsed < HOLD_TIME ? Math.min(JOBS_MAX, Math.max(this.#limit, GROWTH * jobs)) : 0;
  }

  /** Begins without prefetching again, after the queue was empty. */
  reset(): void {
    this.#limit = 0;
  }

  suspend(): void {
    this.#suspendedUntil = performance.now() + SUSPENSION;
  }
}
