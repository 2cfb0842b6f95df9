// SPDX-License-Identifier: Apache-2.0
// One side of `bench/transactions.py typescript`, which describes its lines. The argument is "keptlog", or "woken" or "polling" for pg-boss.
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";

const SENDERS = 16;
const CONCURRENCY = 16;
const TEXT = "x".repeat(80);
const PATIENCE_MS = 300_000;

// The further connections are for Keptlog's relay. pg-boss has a pool of its own.
const pool = new Pool({ max: SENDERS + 4, idleTimeoutMillis: 0 });

async function keptlog(handle) {
  const { Outbox, Queue } = await import("keptlog");
  const outbox = new Outbox(pool);
  await outbox.createTable();
  const queue = new Queue("orders", { outbox });
  const task = queue.task("measure", async (input) => handle(input));
  return {
    transaction: (statements) => queue.transaction(statements),
    send: (input) => task.send(input),
    work() {
      const stopping = new AbortController();
      const working = queue.work({ concurrency: CONCURRENCY, signal: stopping.signal });
      return () => (stopping.abort(), working);
    },
  };
}

/** pg-boss is quickest with few workers that fetch and complete their jobs in batches. */
async function pgBoss(handle, notify) {
  const { PgBoss } = await import("pg-boss");
  const { PGHOST: host, PGPORT: port, PGUSER: user, PGDATABASE: database } = process.env;
  const boss = new PgBoss({ host, port: Number(port), user, database, useListenNotify: notify });
  await boss.start();
  await boss.createQueue("orders", { notify });
  const options = { batchSize: 500, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 };
  return {
    async transaction(statements) {
      const client = await pool.connect();
      await client.query("BEGIN");
      await statements(client);
      await client.query("COMMIT");
      client.release();
    },
    send: (input, client) => boss.send("orders", input, { db: { executeSql: (text, values) => client.query(text, values) } }),
    async work() {
      // A worker polls every 500 ms at best, so five of them take turns.
      for (let worker = 0; worker < (notify ? 1 : 5); worker++) {
        await boss.work("orders", options, async (jobs) => jobs.forEach((job) => handle(job.data)));
        await sleep(100);
      }
      return () => boss.offWork("orders", { wait: true });
    },
  };
}

/** When the handler of each job has first started. */
const starts = new Map();
const progress = new EventTarget();
let expected = 0;

function handle({ n }) {
  if (!starts.has(n) && starts.set(n, performance.now()).size === expected) progress.dispatchEvent(new Event("done"));
}

const side = await (process.argv[2] === "keptlog" ? keptlog(handle) : pgBoss(handle, process.argv[2] === "woken"));

async function run(count, pause) {
  starts.clear();
  expected = count;
  const done = once(progress, "done", { signal: AbortSignal.timeout(PATIENCE_MS) });
  const [commits, began] = [new Float64Array(count), performance.now()];
  let next = 0;
  async function sender() {
    while (next < count) {
      const n = next++;
      const early = began + n * pause - performance.now();
      if (early > 0) await sleep(early);
      await side.transaction(async (client) => {
        await client.query("INSERT INTO orders VALUES ($1, $2)", [n, TEXT]);
        await side.send({ n, text: TEXT }, client);
        commits[n] = performance.now();
      });
    }
  }
  await Promise.all([done, ...Array.from({ length: SENDERS }, sender)]);
  const elapsed = performance.now() - began;
  const delays = commits.map((commit, n) => starts.get(n) - commit).sort();
  return `${elapsed} ${delays[count >> 1]} ${delays[Math.floor(count * 0.95)]}`;
}

let stop;
for await (const line of createInterface(process.stdin)) {
  const [command, count, pause] = line.split(" ");
  if (command === "work") stop = await side.work();
  if (command === "rest") await stop();
  console.log(command === "run" ? await run(Number(count), Number(pause)) : "0");
}
