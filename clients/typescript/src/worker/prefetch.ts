// SPDX-License-Identifier: Apache-2.0

/** A claim should have about as many jobs as the worker finishes in this time. */
const CLAIM_TIME = 20;
const JOBS_MAX = 1_000;
const GROWTH = 4;

/** Chooses how many jobs to claim at once: one for each free slot, or more if the jobs are short. */
export class Prefetch {
  /** How many jobs the worker finishes in `CLAIM_TIME`, estimated from the speed of its last claim. */
  #inTime = 1;
  /** The most jobs for the next claim. It grows only step by step, because the next jobs may be much slower. */
  #limit = 1;

  count(freeSlots: number): number {
    return Math.min(this.#limit, Math.max(freeSlots, this.#inTime));
  }

  /**
   * Records a claim whose last handler has ended.
   *
   * @param done how many of its jobs were done
   * @param allStarted false if jobs had to be given back
   */
  record(done: number, allStarted: boolean, elapsed: number): void {
    this.#inTime = Math.floor((done * CLAIM_TIME) / Math.max(elapsed, 0.001));
    const limit = allStarted && done > 0 ? Math.max(this.#limit, GROWTH * done) : done;
    this.#limit = Math.max(1, Math.min(JOBS_MAX, limit));
  }

  /** Begins with one job again, after the queue was empty. */
  reset(): void {
    this.#limit = 1;
  }
}
