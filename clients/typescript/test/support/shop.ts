// SPDX-License-Identifier: Apache-2.0
import type { TestContext } from "node:test";
import { Outbox, type QueueOptions } from "keptlog";
import pg from "pg";
import { api, atEnd, eventually, Fixture } from "./fixture.js";
import { startProxy } from "./proxy.js";

type Variables = Record<"PGHOST" | "PGPORT" | "PGUSER" | "PGDATABASE", string>;
const POSTGRES = JSON.parse(process.env.TEST_POSTGRES ?? "") as Variables;

export interface Order {
  n: number;
}

/** An application with a schema of its own in PostgreSQL, which has the outbox's table and a table of orders. */
export class Shop extends Fixture {
  readonly schema = this.stream.replace("-", "_");
  /** The variables with which a child process finds the same tables. */
  readonly variables = { ...POSTGRES, PGOPTIONS: `-c search_path=${this.schema}` };
  readonly pool = this.newPool();

  static async open(t: TestContext) {
    const shop = new Shop(t);
    await shop.pool.query(`CREATE SCHEMA ${shop.schema}; CREATE TABLE orders (n int, job_id text); ${Outbox.sql}`);
    return shop;
  }

  newPool(options: pg.PoolConfig = {}, Pool = pg.Pool) {
    const { PGHOST: host, PGPORT, PGUSER: user, PGDATABASE: database, PGOPTIONS } = this.variables;
    const pool = new Pool({ host, port: Number(PGPORT), user, database, options: PGOPTIONS, ...options });
    atEnd(this.t, () => pool.ending || pool.end());
    return pool;
  }

  /** Stands for one process of the application, which reaches the server through a proxy. */
  async process(options: QueueOptions = {}, pool = this.pool) {
    const proxy = await startProxy(this.t);
    const outbox = new Outbox(pool);
    atEnd(this.t, () => outbox.close());
    const queue = this.queue({ outbox, client: this.client({ url: proxy.url }), ...options });
    const ran: number[] = [];
    const ship = queue.task("ship", ({ n }: Order) => {
      ran.push(n);
      return n;
    });
    return { proxy, outbox, queue, ship, ran };
  }

  /** A process that never sweeps, and whose server is away. So its rows stay, as if it had crashed. */
  async cutOffProcess() {
    const process = await this.process();
    process.proxy.fault = () => 503;
    await process.outbox.close();
    return process;
  }

  /** Returns a connection with an open transaction. */
  async begin(statement = "BEGIN", pool = this.pool) {
    const client = await pool.connect();
    atEnd(this.t, () => client.release(true));
    await client.query(statement);
    return client;
  }

  async rows() {
    type Row = Record<"id" | "tx" | "kind" | "body", string> & Record<"subject" | "key_hash" | "error", string | null>;
    return (await this.pool.query<Row>("SELECT * FROM keptlog_outbox ORDER BY seq")).rows;
  }

  emptied() {
    return eventually(async () => (await this.rows()).length === 0);
  }

  /** The orders of the jobs that the server has stored, in their order. */
  async stored(name = "jobs") {
    const path = `${this.topicPath(name)}/events?limit=10000`;
    return (await api<{ events: { data: Order }[] }>("GET", path)).events.map(({ data }) => data.n);
  }
}
