// SPDX-License-Identifier: Apache-2.0
import { AsyncLocalStorage } from "node:async_hooks";
import { messageOf } from "../base/errors.js";
import { Batcher } from "../http/batcher.js";
import { pause } from "../http/retry.js";
import { type Client, defaultClient } from "../remote/client.js";
import { RemoteQueue } from "../remote/remote-queue.js";
import type { NodePool, Queryable } from "./database.js";
import { registerGauges } from "./gauges.js";
import { OpenTransactions } from "./open-transactions.js";
import { type Pass, Round } from "./round.js";
import { PAGE_ROWS, Table } from "./table.js";
import { Transaction } from "./transaction.js";

const SWEEP_INTERVAL = 5_000;
const REFUSED_INTERVAL = 60_000;
const CLOSE_TIMEOUT = 5_000;
const CLOSE_PAUSE = 10;
/** The transactions that commit during a round share the next one. A second round lets them pass a slow queue. */
const OWN_ROUNDS = { requests: 2, items: 500 };
/** A sweep finds the rows of any further transaction. */
const OWN_TRANSACTIONS_MAX = 10_000;
const OTHER_QUEUES_MAX = 1_000;
const DRAINED_ROWS_MAX = 100_000;

/** A queue that has this outbox. Its client can change, as it does between tests. */
interface AttachedQueue {
  readonly name: string;
  readonly client: Client;
  readonly remote: RemoteQueue;
}

/** Runs the relay's work outside the trace and the transaction of the call that has woken it. */
const detached = AsyncLocalStorage.snapshot();

/** Decides when rounds run: after each commit of this process, and in a sweep for what any process has left. */
export class Relay {
  readonly table: Table;
  /** The rows that `drain` has sent although their transactions are open. */
  readonly drained = new Set<string>();
  /** How many transactions with rows this process has reported so far. */
  reported = 0;
  readonly #pool: NodePool;
  readonly #open: OpenTransactions;
  /** The queues that have this outbox, by their names. The first one's client also serves those that they lack. */
  readonly #queues = new Map<string, AttachedQueue>();
  readonly #otherQueues = new Map<string, RemoteQueue>();
  /** The committed transactions of this process that wait for a round, or are in one. */
  readonly #own = new Set<string>();
  readonly #ownRounds = new Batcher<string>(OWN_ROUNDS, (txs) => this.#sendOwn(txs));
  #sweepTimer: NodeJS.Timeout | undefined;
  #isClosed = false;
  #refusedAt = -Infinity;
  #removeGauges: (() => void) | undefined;

  constructor(pool: NodePool) {
    this.#pool = pool;
    this.table = Table.beside(pool, this.#warn);
    this.#open = new OpenTransactions(this.table, (tx) => this.committed(tx), this.#warn);
  }

  /** The first queue starts the sweeps, because only a queue knows the server. */
  attach(queue: AttachedQueue): void {
    this.#queues.set(queue.name, queue);
    this.#sweepTimer ??= detached(() => setTimeout(() => void this.#sweepAgain(true), 0).unref());
  }

  committed(tx: string): void {
    this.reported++;
    if (this.#own.has(tx) || this.#own.size === OWN_TRANSACTIONS_MAX) return;
    this.#own.add(tx);
    detached(() => this.#ownRounds.add(tx));
  }

  /** Takes a transaction whose caller commits it. */
  watch(tx: string, connection: Queryable): void {
    this.reported++;
    detached(() => this.#open.add(tx, connection));
  }

  /** Sends all rows for a test, also those of this process's open transactions, through their own connections. */
  async drain(): Promise<void> {
    await this.#open.look();
    await this.#sweep(this.#pass(true), true);
    if (this.drained.size > DRAINED_ROWS_MAX) this.drained.clear();
    const open = new Map(this.#open.connections);
    const current = Transaction.current(this.#pool);
    if (current !== undefined) for (const tx of current.written.keys()) open.set(tx, current.client);
    for (const [tx, connection] of open) {
      const { confirmed } = await sendRows({ ...this.#pass(true), table: new Table(inTurns(connection)) }, [tx]);
      for (const id of confirmed) this.drained.add(id);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#sweepTimer);
    this.#removeGauges?.();
    const deadline = performance.now() + CLOSE_TIMEOUT;
    await this.#open.lookLast();
    while (this.#own.size > 0 && performance.now() < deadline) await pause(CLOSE_PAUSE);
    await this.table.close();
  }

  async #sendOwn(txs: string[]): Promise<void> {
    await sendRows(this.#pass(false), txs).catch(this.#warn);
    for (const tx of txs) this.#own.delete(tx);
  }

  async #sweepAgain(isFirst: boolean): Promise<void> {
    if (this.#isClosed) return;
    if (this.#pool.ending) return this.close().catch(this.#warn);
    const began = performance.now();
    const retriesRefused = began - this.#refusedAt >= REFUSED_INTERVAL;
    if (retriesRefused) this.#refusedAt = began;
    try {
      // The application may register its provider of metrics at any time.
      this.#removeGauges ??= registerGauges(() => this.table.health());
      if (!this.#client.isInline) await this.#sweep(this.#pass(retriesRefused), false);
    } catch (error) {
      // At the start, the application may still be creating the table. The next sweep reports a problem that lasts.
      if (!isFirst) this.#warn(error);
    }
    this.#sweepTimer = setTimeout(() => void this.#sweepAgain(false), SWEEP_INTERVAL).unref();
  }

  /** @param takesAll whether to take the rows too that another round is working on */
  async #sweep(pass: Pass, takesAll: boolean): Promise<void> {
    for (let after = 0; takesAll || !this.#isClosed;) {
      const page = await this.table.page(after, pass.away);
      const txs = [...new Set(page.map(({ tx }) => tx))].filter((tx) => takesAll || !this.#own.has(tx));
      const { confirmed, deleted } = await sendRows(pass, txs);
      const last = page[PAGE_ROWS - 1];
      // If another relay has deleted most of these rows, it is working through the same backlog.
      if (last === undefined || (!takesAll && deleted < confirmed.length / 2)) return;
      after = last.seq;
    }
  }

  #pass(retriesRefused: boolean): Pass {
    return {
      table: this.table,
      retriesRefused,
      away: new Set(),
      queueOf: (stream, name) => this.#queueOf(stream, name),
    };
  }

  #queueOf(stream: string, name: string): RemoteQueue {
    const known = this.#queues.get(name)?.remote;
    if (known?.stream === stream) return known;
    const client = known?.client ?? this.#client;
    const place = `${stream}/${name}`;
    let other = this.#otherQueues.get(place);
    if (other?.client !== client) {
      if (this.#otherQueues.size === OTHER_QUEUES_MAX) this.#otherQueues.clear();
      this.#otherQueues.set(place, (other = new RemoteQueue(client, stream, name, [])));
    }
    return other;
  }

  get #client(): Client {
    const [first] = this.#queues.values();
    return first?.client ?? defaultClient();
  }

  readonly #warn = (error: unknown): void => {
    this.#client.log.atTimes("outbox", `The outbox cannot send its rows now. ${messageOf(error)}`);
  };
}

/** Runs rounds for these transactions until none can do more. */
async function sendRows(pass: Pass, txs: readonly string[]): Promise<{ confirmed: string[]; deleted: number }> {
  const total = { confirmed: [] as string[], deleted: 0 };
  for (let left = txs; left.length > 0;) {
    const { confirmed, deleted, again } = await new Round(pass).run(left);
    [total.confirmed, total.deleted, left] = [total.confirmed.concat(confirmed), total.deleted + deleted, again];
  }
  return total;
}

/** Makes a round's statements one at a time, because a client of node-postgres takes no concurrent ones. */
function inTurns(connection: Queryable): () => Queryable {
  let last: Promise<unknown> = Promise.resolve();
  return () => ({
    query: (text, values) => (last = Promise.allSettled([last]).then(() => connection.query(text, values))),
  });
}
