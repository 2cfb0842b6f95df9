// SPDX-License-Identifier: Apache-2.0
import { AsyncLocalStorage } from "node:async_hooks";
import { KeptlogError } from "../base/errors.js";
import type { Pool, Queryable } from "./database.js";

/** The members of a pool's client that a transaction needs. */
interface PoolClient extends Queryable {
  query(text: string): Promise<{ command: string }>;
  on(event: "error", listener: () => void): unknown;
  off(event: "error", listener: () => void): unknown;
  release(isBroken: boolean): void;
}

/** A relay, which sends a transaction's rows when it hears of the commit. */
interface CommitListener {
  committed(tx: string): void;
}

/** The transactions that surround the caller, innermost first. Each pool can have one, with its savepoints. */
const surrounding = new AsyncLocalStorage<readonly Transaction[]>();

/** A transaction of `queue.transaction`, or a savepoint within one. The calls that its function makes join it. */
export class Transaction {
  /** The ids of the transactions that have rows, with the relay of each. A savepoint shares those of its transaction. */
  readonly written: Map<string, CommitListener>;
  /** Whether a call has found that this transaction can write. */
  isWritable = false;
  readonly #pool: Pool;
  readonly #outer: Transaction | undefined;
  #isOpen = true;
  /** Whether it rolls back, or has done so. */
  #hasFailed = false;
  #lastCall: Promise<unknown> = Promise.resolve();

  private constructor(
    pool: Pool,
    readonly client: PoolClient,
    outer?: Transaction,
  ) {
    this.#pool = pool;
    this.#outer = outer;
    this.written = outer?.written ?? new Map<string, CommitListener>();
  }

  /** The open transaction of this pool around the caller. A timer that outlives its transaction finds none. */
  static current(pool: Pool): Transaction | undefined {
    return surrounding.getStore()?.find((one) => one.#pool === pool && one.#isOpen);
  }

  /**
   * The transaction or savepoint of this pool that has begun the caller's work, if it has rolled back. Such work goes on
   * when another branch of a `Promise.all` has thrown.
   */
  static rolledBack(pool: Pool): Transaction | undefined {
    let one = surrounding.getStore()?.find((other) => other.#pool === pool);
    while (one !== undefined && !one.#hasFailed) one = one.#outer;
    return one;
  }

  /** Returns a function that runs the action inside the caller's transactions, in whatever context it is called. */
  static carriedInto<Value>(action: () => Value): () => Value {
    const transactions = surrounding.getStore() ?? [];
    return () => surrounding.run(transactions, action);
  }

  /** Commits if the function returns, and rolls back if it throws. Inside another transaction, it uses a savepoint. */
  static async run<Result>(pool: Pool, action: (client: Queryable) => Result): Promise<Awaited<Result>> {
    if (Transaction.rolledBack(pool) !== undefined) {
      throw new KeptlogError("This transaction is nested in one that has rolled back. Begin it outside that function.");
    }
    const outer = Transaction.current(pool);
    if (outer !== undefined) return await outer.inTurn(() => outer.#runSavepoint(action));
    const client = (await pool.connect()) as PoolClient;
    const transaction = new Transaction(pool, client);
    let isBroken = false;
    // Without a listener, a lost connection would end the process. The next statement reports the loss.
    const noteBroken = (): void => void (isBroken = true);
    client.on("error", noteBroken);
    try {
      await client.query("BEGIN");
      const result = await transaction.#call(action);
      try {
        if ((await client.query("COMMIT")).command === "COMMIT") return result;
      } finally {
        // A commit whose reply is lost may have happened too.
        for (const [tx, relay] of transaction.written) relay.committed(tx);
      }
      throw new KeptlogError("The transaction was rolled back, because one of its statements has failed.");
    } catch (error) {
      transaction.#hasFailed = true;
      await client.query("ROLLBACK").catch(noteBroken);
      throw error;
    } finally {
      client.off("error", noteBroken);
      client.release(isBroken);
    }
  }

  /** Runs a call after the earlier ones. The transaction waits for it before it ends, even if its caller does not. */
  inTurn<Value>(call: () => Promise<Value>): Promise<Value> {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    const earlier = this.#lastCall;
    this.#lastCall = promise;
    return earlier.then(call).finally(() => resolve(undefined));
  }

  async #runSavepoint<Result>(action: (client: Queryable) => Result): Promise<Awaited<Result>> {
    await this.client.query("SAVEPOINT keptlog");
    const savepoint = new Transaction(this.#pool, this.client, this);
    try {
      const result = await savepoint.#call(action);
      await this.client.query("RELEASE SAVEPOINT keptlog");
      return result;
    } catch (error) {
      savepoint.#hasFailed = true;
      await this.client.query("ROLLBACK TO SAVEPOINT keptlog; RELEASE SAVEPOINT keptlog");
      throw error;
    }
  }

  async #call<Result>(action: (client: Queryable) => Result): Promise<Awaited<Result>> {
    const open = surrounding.getStore()?.filter((one) => one.#isOpen) ?? [];
    try {
      return await surrounding.run([this, ...open], action, this.client);
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      // A call that ends may let its caller make the next one.
      for (let last; last !== this.#lastCall;) await (last = this.#lastCall);
      this.#isOpen = false;
    }
  }
}
