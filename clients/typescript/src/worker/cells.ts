// SPDX-License-Identifier: Apache-2.0

const OWNER = 0;
const UNDECIDED = 0;
const MAIN_THREAD = 1;
const KEEPER = 2;

// A job's cell has one of these values, or else the time limit of the handler that is running it.
const WAITING = 0;
const RESERVED = -1;
const TAKEN_BACK = -2;

/**
 * The decisions about a claim on which the main thread and the keeper must agree without waiting for each other. They
 * are in shared memory, and whichever thread comes first wins: a job is either started or taken back, and the claim
 * is acknowledged by only one of the two.
 */
export class Cells {
  readonly #cells: Int32Array;

  constructor(readonly memory: SharedArrayBuffer) {
    this.#cells = new Int32Array(memory);
  }

  static forJobs(count: number): Cells {
    return new Cells(new SharedArrayBuffer((1 + count) * Int32Array.BYTES_PER_ELEMENT));
  }

  /** Lets the main thread acknowledge the claim. Returns false if the keeper has already taken it over. */
  giveToMainThread(): boolean {
    return this.#change(OWNER, UNDECIDED, MAIN_THREAD);
  }

  /** Lets the keeper's thread acknowledge the claim. Returns false if the main thread is already doing that. */
  giveToKeeper(): boolean {
    return this.#change(OWNER, UNDECIDED, KEEPER);
  }

  /**
   * Marks a job as started. Returns false if the keeper's thread is already returning it to the queue.
   *
   * @param timeLimit in milliseconds, and at least 1
   */
  start(job: number, timeLimit: number): boolean {
    return this.#change(1 + job, WAITING, timeLimit) || this.#change(1 + job, RESERVED, timeLimit);
  }

  /** Keeps the keeper from taking back a job that will start later. Returns false if it has already done so. */
  reserve(job: number): boolean {
    return this.#change(1 + job, WAITING, RESERVED);
  }

  /**
   * Marks a waiting job for return to the queue, so that this worker never starts it. Returns false if the main thread
   * has already started or reserved the job.
   */
  takeBack(job: number): boolean {
    return this.#change(1 + job, WAITING, TAKEN_BACK);
  }

  /** The time limit of a job that has started. */
  timeLimit(job: number): number | undefined {
    const value = Atomics.load(this.#cells, 1 + job);
    return value > 0 ? value : undefined;
  }

  #change(cell: number, from: number, to: number): boolean {
    return Atomics.compareExchange(this.#cells, cell, from, to) === from;
  }
}
