// SPDX-License-Identifier: Apache-2.0
// The TypeScript sender and worker of transactions.py, which describes them.
// The arguments are the URL of the library's module, that of a package which has node-postgres, and "send" or "work".
import { writeSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [, , library, withPostgres, role] = process.argv;
const { Outbox, Queue } = await import(library);
const { Pool } = createRequire(withPostgres)("pg");

const pool = new Pool({ max: 4 });
const outbox = role === "send" ? new Outbox(pool) : undefined;
const queue = new Queue("orders", { outbox });
const record = queue.task("record", ({ n }, job) => void writeSync(1, `@ran ${n} ${job.id}\n`));
const ROLLBACK = new Error("This transaction rolls back.");

async function order(client, n, kind, options) {
  if (kind === "savepoint") {
    await client.query("SAVEPOINT before");
    await record.send({ n: -n }, options);
    await client.query("ROLLBACK TO before");
  }
  const job = await record.send({ n }, options);
  await client.query("INSERT INTO orders VALUES ($1, $2)", [n, job.id]);
}

async function inLibrarysTransaction(n, kind) {
  try {
    await queue.transaction(async (client) => {
      await order(client, n, kind, {});
      if (kind === "rollback") throw ROLLBACK;
    });
  } catch (error) {
    if (error !== ROLLBACK) throw error;
  }
}

async function inOwnTransaction(n, kind) {
  const client = await pool.connect();
  await client.query("BEGIN");
  await order(client, n, kind, { transaction: client });
  await client.query(kind === "rollback" ? "ROLLBACK" : "COMMIT");
  client.release();
}

if (role === "work") {
  await queue.work();
} else {
  await outbox.createTable();
  const transactions = [];
  for await (const line of createInterface(process.stdin)) {
    const [n, kind] = line.split(" ");
    const run = n % 3 === 0 ? inOwnTransaction : inLibrarysTransaction;
    transactions.push(run(Number(n), kind).then(() => writeSync(1, `@ended ${n}\n`)));
  }
  await Promise.all(transactions);
  await pool.end();
}
