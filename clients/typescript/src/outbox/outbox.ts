// SPDX-License-Identifier: Apache-2.0
import { isPool, type Pool } from "./database.js";
import type { OutboxHealth } from "./health.js";
import { Relay } from "./relay.js";
import { TABLE_SQL } from "./table.js";
import { UnsentJobs } from "./unsent.js";

/**
 * Lets jobs commit with your data in PostgreSQL. A transaction writes its jobs into a table, and this process sends
 * them after the commit. Every process with an outbox also sends the rows that a crashed one has left.
 */
export class Outbox {
  /** The statements that create the table, for your own migrations. */
  static readonly sql: string = TABLE_SQL;
  /** @internal */
  readonly pool: Pool;
  /** @internal */
  readonly relay: Relay;
  /** @internal */
  readonly unsent: UnsentJobs;

  /** @param pool a `Pool` of node-postgres. The outbox opens up to two further connections with the same settings */
  constructor(pool: Pool) {
    if (!isPool(pool)) throw new TypeError("An outbox needs a Pool of node-postgres, such as new pg.Pool().");
    this.pool = pool;
    this.relay = new Relay(pool);
    this.unsent = new UnsentJobs(pool, this.relay);
  }

  /** Creates the table unless it exists. Several processes may call this at once. */
  createTable(): Promise<void> {
    return this.relay.table.create();
  }

  /** Counts the rows that wait, from all processes. It throws if the database or the table is missing. */
  health(): Promise<OutboxHealth> {
    return this.relay.table.health();
  }

  /**
   * Sends this process's committed rows for up to 5 s, ends its sweeps, and closes its connections. A process that
   * ends by itself needs no such call, but one that calls `process.exit` would leave its last rows to the others.
   */
  close(): Promise<void> {
    return this.relay.close();
  }
}
