// SPDX-License-Identifier: Apache-2.0
import type { Queryable } from "./database.js";
import type { Table } from "./table.js";

const FIRST_PAUSE = 4;
/** This leaves time for the relay within the second after a commit. */
const LONGEST_PAUSE = 500;
/** A sweep finds the rows of any further transaction. */
const TRANSACTIONS_MAX = 10_000;

/** Those that have a last look to take when the process is about to exit. */
const watching = new Set<OpenTransactions>();

function lookBeforeExit(): void {
  for (const open of watching) void open.lookLast();
}

/** Asks PostgreSQL at growing intervals what has become of the transactions that their callers commit. */
export class OpenTransactions {
  /** The connection of each transaction, by its id. */
  readonly connections = new Map<string, Queryable>();
  readonly #table: Table;
  readonly #onCommit: (tx: string) => void;
  readonly #onError: (error: unknown) => void;
  #pause = FIRST_PAUSE;
  #timer: NodeJS.Timeout | undefined;
  #isLooking = false;

  constructor(table: Table, onCommit: (tx: string) => void, onError: (error: unknown) => void) {
    this.#table = table;
    this.#onCommit = onCommit;
    this.#onError = onError;
  }

  add(tx: string, connection: Queryable): void {
    if (this.connections.size === TRANSACTIONS_MAX) return;
    this.connections.set(tx, connection);
    if (watching.size === 0) process.on("beforeExit", lookBeforeExit);
    watching.add(this);
    if (this.#pause > FIRST_PAUSE) this.#stopTimer();
    this.#pause = FIRST_PAUSE;
    this.#schedule();
  }

  /** Reports the transactions that have committed, and forgets all that have ended. It never throws. */
  async look(): Promise<void> {
    if (this.connections.size === 0) return;
    const txs = [...this.connections.keys()];
    try {
      for (const { id, state } of await this.#table.states(txs)) {
        if (state !== "in progress" && this.connections.delete(id) && state === "committed") this.#onCommit(id);
      }
    } catch (error) {
      // After a failover, PostgreSQL may refuse an id for good, so these transactions are left to the sweep.
      for (const tx of txs) this.connections.delete(tx);
      this.#onError(error);
    }
    if (this.connections.size === 0) this.#leave();
  }

  /** Does not keep the process alive for a transaction that is still open. */
  lookLast(): Promise<void> {
    this.#leave();
    return this.look();
  }

  #schedule(): void {
    if (this.#isLooking || this.connections.size === 0) return;
    this.#timer ??= setTimeout(() => void this.#lookAgain(), this.#pause).unref();
  }

  async #lookAgain(): Promise<void> {
    [this.#timer, this.#isLooking] = [undefined, true];
    this.#pause = Math.min(2 * this.#pause, LONGEST_PAUSE);
    await this.look();
    this.#isLooking = false;
    this.#schedule();
  }

  #stopTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #leave(): void {
    watching.delete(this);
    if (watching.size === 0) process.off("beforeExit", lookBeforeExit);
  }
}
