// SPDX-License-Identifier: Apache-2.0
import { Outbox, Queue } from "keptlog";
import pg from "pg";

export const pool = new pg.Pool();
export const outbox = new Outbox(pool);
await outbox.createTable(); // Or put Outbox.sql into a migration.

export const orders = new Queue("orders", { outbox });
export const ship = orders.task("ship", ({ n }: { n: number }) => `Shipped the order ${n}.`);

export function placeOrder(n: number) {
  return orders.transaction(async (client) => {
    const job = await ship.send({ n });
    await client.query("INSERT INTO orders (n, job_id) VALUES ($1, $2)", [n, job.id]);
    return job;
  });
}
