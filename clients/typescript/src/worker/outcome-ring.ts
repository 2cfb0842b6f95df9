// SPDX-License-Identifier: Apache-2.0
import type { Outcome } from "../tasks/outcome.js";

// The memory begins with these counters, which wrap around.
const WRITTEN = 0;
const READ = 1;
/** How many outcomes are on their way as messages. */
const DETOURS = 2;
const COUNTERS = 4;

/** A power of two, so that the counters can wrap around. */
const ENTRIES = 2_048;
/** An entry has the job's number as a double, the length of its result in one byte, and the result. */
const ENTRY_BYTES = 256;
const LENGTH_AT = 8;
const RESULT_AT = 9;

/**
 * A ring in shared memory, through which the main thread passes the outcomes of jobs to the keeper. A message for each
 * job would wake the keeper each time, which costs more than a short job. A message for many would have to wait, and
 * a handler that blocks the event loop would then keep the outcomes of its neighbours from the server.
 *
 * Failures and long results still go as messages. No later outcome enters the ring until the keeper has that message,
 * so all outcomes keep their order.
 */
export class OutcomeRing {
  readonly #counters: Int32Array;
  readonly #entries: Buffer;

  constructor(readonly memory = new SharedArrayBuffer(4 * COUNTERS + ENTRIES * ENTRY_BYTES)) {
    this.#counters = new Int32Array(memory, 0, COUNTERS);
    this.#entries = Buffer.from(memory, 4 * COUNTERS);
  }

  /** Returns false if the outcome must go as a message, for which the keeper then calls `detourEnded`. */
  write(job: number, outcome: Outcome): boolean {
    const written = Atomics.load(this.#counters, WRITTEN);
    const isOpen =
      Atomics.load(this.#counters, DETOURS) === 0 && ((written - Atomics.load(this.#counters, READ)) | 0) < ENTRIES;
    const result = outcome.outcome === "done" && outcome.resultError === undefined ? (outcome.result ?? "") : undefined;
    if (!isOpen || result === undefined || Buffer.byteLength(result) > ENTRY_BYTES - RESULT_AT) {
      Atomics.add(this.#counters, DETOURS, 1);
      return false;
    }
    const at = placeOf(written);
    this.#entries.writeDoubleLE(job, at);
    this.#entries[at + LENGTH_AT] = this.#entries.write(result, at + RESULT_AT);
    Atomics.add(this.#counters, WRITTEN, 1);
    return true;
  }

  /** Passes on all outcomes in the ring, oldest first. */
  read(ended: (job: number, outcome: Outcome) => void): void {
    const written = Atomics.load(this.#counters, WRITTEN);
    for (let read = Atomics.load(this.#counters, READ); read !== written; read = (read + 1) | 0) {
      const at = placeOf(read);
      const end = at + RESULT_AT + this.#entries.readUInt8(at + LENGTH_AT);
      const result = this.#entries.toString("utf8", at + RESULT_AT, end) || undefined;
      ended(this.#entries.readDoubleLE(at), { outcome: "done", result });
    }
    Atomics.store(this.#counters, READ, written);
  }

  detourEnded(): void {
    Atomics.sub(this.#counters, DETOURS, 1);
  }
}

function placeOf(counter: number): number {
  return (counter & (ENTRIES - 1)) * ENTRY_BYTES;
}
