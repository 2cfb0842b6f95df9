// SPDX-License-Identifier: Apache-2.0

const WAITING = 0;
const STARTED = 1;
const TAKEN_BACK = 2;
const TIMED_OUT = 3;
const GIVEN_UP = 4;

/**
 * The states of one reply's jobs, on which the main thread and the keeper must agree without waiting for each other.
 * They are in shared memory, and whichever thread comes first decides whether a job starts or goes back.
 */
export class Cells {
  readonly #cells: Int8Array;

  /** @param memory has one byte for each job */
  constructor(readonly memory: SharedArrayBuffer) {
    this.#cells = new Int8Array(memory);
  }

  /** Returns false if the keeper has already taken the job back. */
  start(index: number): boolean {
    return Atomics.compareExchange(this.#cells, index, WAITING, STARTED) === WAITING;
  }

  /** Returns false if the main thread has already started the job. */
  takeBack(index: number): boolean {
    return Atomics.compareExchange(this.#cells, index, WAITING, TAKEN_BACK) === WAITING;
  }

  timeOut(index: number): void {
    Atomics.store(this.#cells, index, TIMED_OUT);
  }

  /** A handler that blocks the event loop can end before the keeper's message about its time limit is read. */
  hasTimedOut(index: number): boolean {
    return Atomics.load(this.#cells, index) >= TIMED_OUT;
  }

  /** The handler has not ended after its time limit, and the keeper has reported its try as failed. */
  giveUp(index: number): void {
    Atomics.store(this.#cells, index, GIVEN_UP);
  }

  isGivenUp(index: number): boolean {
    return Atomics.load(this.#cells, index) === GIVEN_UP;
  }
}
