// SPDX-License-Identifier: Apache-2.0
// How committed rows reach the server, through outages, crashes and refusals.
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { describe, test } from "node:test";
import { context, metrics, trace } from "@opentelemetry/api";
import { MeterProvider, MetricReader } from "@opentelemetry/sdk-metrics";
import { drain } from "keptlog/testing";
import { api, eventually, inState, PATIENCE, SERVER } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";
import { onlyOnce } from "./support/proxy.js";
import { Shop } from "./support/shop.js";
import { startTracing } from "./support/telemetry.js";

void describe("the relay", { concurrency: 4 }, () => {
  test("sends the commits of its process without a sweep, and does not hold them up", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, proxy } = await shop.cutOffProcess();
    proxy.fault = () => undefined;
    const transaction = await shop.begin();
    await ship.send({ n: 2 }, { transaction });
    await queue.transaction(() => ship.send({ n: 1 }));
    await shop.emptied();
    await transaction.query("COMMIT");
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [1, 2]);
    proxy.fault = () => "hang";
    await queue.transaction(() => ship.send({ n: 3 }));
    assert.equal((await shop.rows()).length, 1);
    proxy.fault = () => 503;
  });

  test("lets transactions commit while the server is away, and sends their jobs once when it is back", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, proxy, outbox } = await shop.process();
    proxy.fault = () => 503;
    const job = await queue.transaction(() => ship.send({ n: 1 }));
    await eventually(() => shop.warningsWith("wait in the outbox").length === 1);
    assert.deepEqual([(await ship.job(job.id).status()).state, (await outbox.health()).refused], ["ready", 0]);
    await assert.rejects(job.result({ timeout: 0 }), { name: "TimeoutError", message: /still in the outbox/ });
    const result = job.result(PATIENCE);
    proxy.fault = onlyOnce(/\/events/, "lose reply");
    shop.work(queue);
    assert.equal(await result, 1);
    assert.deepEqual(
      [await shop.stored(), await outbox.health()],
      [[1], { rows: 0, refused: 0, age: 0, error: undefined }],
    );
  });

  test("sends the last rows when its process ends, and sweeps up those of one that was killed", async (t) => {
    const shop = await Shop.open(t);
    const start = (end: string, n: number, url = SERVER) => {
      const command = [process.execPath, inPackage("build/programs/order.js"), end, String(n)];
      return new Program(shop, command, { ...shop.variables, KEPTLOG_CLIENT_URL: url });
    };
    for (const [n, end] of ["pool", "caller", "exit"].entries()) {
      assert.equal(await start(end, n).succeeded(), "");
      assert.deepEqual(await shop.rows(), [], end);
    }
    assert.equal(await start("kill", 3).exited, "SIGKILL");
    assert.equal((await shop.rows()).length, 1);
    await shop.process();
    await shop.emptied();
    assert.deepEqual(await shop.stored("orders"), [0, 1, 2, 3]);
  });

  test("keeps each transaction's order, and stores each job once, if several relays take one backlog", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.cutOffProcess();
    const numbers = Array.from({ length: 1_200 }, (_, n) => n);
    for (const some of Map.groupBy(numbers, (n) => Math.floor(n / 3)).values()) {
      await queue.transaction(() => queue.sendMany(some.map((n) => ship.prepare({ n }, { unique: String(n) }))));
    }
    await Promise.all([shop.process(), shop.process()]);
    await shop.emptied();
    const stored = await shop.stored();
    assert.deepEqual(
      stored.toSorted((one, other) => Math.floor(one / 3) - Math.floor(other / 3)),
      numbers,
    );
  });

  test("holds only the later rows of a refused row's transaction, until somebody deletes that row", async (t) => {
    const shop = await Shop.open(t);
    const first = await shop.cutOffProcess();
    const { queue, ship } = first;
    await queue.transaction(async () => {
      await ship.send({ n: 1 });
      await ship.send({ n: 2 }, { delay: "400d" });
      await ship.send({ n: 3 });
    });
    // More rows than a round reads wait behind a row of a newer library.
    const insert = `INSERT INTO keptlog_outbox (id, tx, stream, queue, kind, body)
      SELECT gen_random_uuid(), 'new', $1, 'jobs', 'future', '{}' FROM generate_series(1, 1100)`;
    await shop.pool.query(insert, [shop.stream]);
    await queue.transaction(() => ship.send({ n: 4 }));
    const second = await shop.process();
    await eventually(async () => (await shop.rows()).length === 1_102);
    assert.deepEqual(await shop.stored(), [1, 4]);
    const health = await second.outbox.health();
    assert.deepEqual([health.rows, health.refused, health.age > 0], [1_102, 2, true]);
    assert.match(String((await shop.rows())[0]?.error), /\(400\).*366/);
    assert.match(String(health.error), /366|"future"/);
    await drain(second.queue);
    assert.equal(shop.warningsWith("stays in the outbox").length, 2, shop.warnings.join("\n"));

    await shop.pool.query("DELETE FROM keptlog_outbox WHERE tx = 'new' OR body LIKE '%\"n\":2%'");
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [1, 4, 3]);
  });

  test("tries a refused row again, and creates a queue that was deleted", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, proxy } = await shop.process();
    await ship.send({ n: 1 });
    proxy.fault = onlyOnce(/\/events/, 413);
    await queue.transaction(() => ship.send({ n: 2 }));
    await eventually(async () => (await shop.rows())[0]?.error ?? undefined);
    await api("DELETE", shop.topicPath());
    await drain(queue);
    assert.deepEqual([await shop.rows(), await shop.stored()], [[], [2]]);
  });

  test("runs no unsent job that a later call has replaced or cancelled", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.cutOffProcess();
    const send = (n: number, options: object = {}) => queue.transaction(() => ship.send({ n }, options));
    const ended = [
      await send(1, { replace: "a" }),
      await send(2, { unique: "b" }),
      await send(3),
      await send(4, { unique: "c" }),
      await send(5),
      await send(6, { replace: "d" }),
    ];
    await send(10, { replace: "a", key: "other" });
    await send(11, { replace: "a" });
    await queue.transaction(() => ship.cancelWaiting("b"));
    await send(12, { unique: "b" });
    await queue.transaction(() => ended[2]?.cancel());
    // Calls outside a transaction must not overtake the rows.
    assert.equal(await ship.cancelWaiting("c"), 1);
    assert.equal((await ended[4]?.cancel())?.state, "skipped");
    await ship.send({ n: 13 }, { replace: "d" });
    for (const n of [14, 14]) await send(n, { replace: "e", idempotencyKey: "e" });

    const relaying = await shop.process();
    shop.work(relaying.queue);
    await shop.emptied();
    await eventually(async () => (await relaying.queue.counts()).done >= 5);
    assert.deepEqual(relaying.ran.sort(), [10, 11, 12, 13, 14]);
    for (const { id } of ended) await inState(relaying.ship.job(id), "skipped");
  });

  test("lets a cancelled reminder replace the stored one", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const remind = (n: number) => ship.send({ n }, { replace: "a", delay: "1h" });
    const old = await remind(1);
    const cancelled = await queue.transaction(async () => {
      const job = await remind(2);
      await job.cancel();
      return job;
    });
    await shop.emptied();
    for (const job of [old, cancelled]) await inState(job, "skipped");
  });

  test("lets neither a late row nor a late cancellation undo a newer call", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, proxy, ran } = await shop.process();
    await ship.send({ n: 0 });
    proxy.fault = ({ url }) => (url.includes("/events") ? 503 : undefined);
    await queue.transaction(() => ship.send({ n: 1 }, { replace: "a" }));
    await eventually(() => shop.warningsWith("wait in the outbox").length === 1);
    const [row] = await shop.rows();
    proxy.fault = () => undefined;
    await queue.transaction(() => ship.cancelWaiting("a"));
    await shop.emptied();
    await queue.transaction(() => ship.send({ n: 2 }, { replace: "a" }));
    await shop.emptied();

    // A paused relay wakes up, and makes the two earlier requests.
    const headers = { "Content-Type": "application/vnd.keptlog.events+json", "Idempotency-Key": row?.id };
    await api("POST", `${shop.topicPath()}/events`, JSON.parse(String(row?.body)) as object, headers);
    const cancellation = proxy.seen.find(({ url }) => url.endsWith("/cancel-waiting"));
    await api("POST", String(cancellation?.url), JSON.parse(String(cancellation?.body)) as object);
    await drain(queue);
    assert.deepEqual(ran.sort(), [0, 2]);
  });

  test("writes the rows as the other libraries read them", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.cutOffProcess();
    const transaction = await shop.begin();
    const job = await ship.send({ n: 1 }, { replace: "größe", key: "acme", transaction });
    await queue.sendMany([ship.prepare({ n: 2 }), ship.prepare({ n: 3 })], { transaction, idempotencyKey: "é" });
    await job.cancel({ transaction });
    const columns = "kind, subject, key_hash, idempotency_key, body::json";
    const { rows } = await transaction.query({
      text: `SELECT ${columns} FROM keptlog_outbox ORDER BY seq`,
      rowMode: "array",
    });
    const hashOf = (text: string) => hash("sha256", text).slice(0, 32);
    const event = { id: job.id, task: "ship", key: "acme", replace: "größe", data: { n: 1 } };
    assert.match(job.id, /^.{14}7.{4}[89ab].{12}0000$/);
    assert.deepEqual(rows, [
      ["replace", hashOf(`${shop.stream}\0jobs\0ship\0größe`), hashOf("acme"), null, { events: [event] }],
      ["jobs", null, null, ":batch:%C3%A9", { events: [2, 3].map((n) => ({ task: "ship", data: { n } })) }],
      ["cancel_job", job.id, null, null, { jobs: [{ id: job.id }], batch: true }],
    ]);
  });
});

// These tests change the process's clock and its providers, so they run alone.
test("a job is found by its id if it is relayed after a day, or its sender's clock is five minutes off", async (t) => {
  const shop = await Shop.open(t);
  const { queue, ship } = await shop.process();
  await ship.send({ n: 0 });
  const now = Date.now.bind(Date);
  for (const n of [-86_400_000, -300_000, 300_000]) {
    const clock = t.mock.method(Date, "now", () => now() + n);
    const { id } = await queue.transaction(() => ship.send({ n }));
    clock.mock.restore();
    await shop.emptied();
    assert.deepEqual((await shop.queue().job(id).status()).input, { n });
  }
});

test("a job continues its sender's trace, and the gauges count the rows", async (t) => {
  class Reader extends MetricReader {
    onShutdown = () => Promise.resolve();
    onForceFlush = () => Promise.resolve();
  }
  const reader = new Reader();
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  startTracing();
  const shop = await Shop.open(t);
  const { queue, ship } = await shop.process();
  const traced = queue.task("traced", () => trace.getSpanContext(context.active())?.traceId);
  await trace.getTracer("shop").startActiveSpan("order", async (span) => {
    const job = await queue.transaction(() => traced.send());
    await drain(queue);
    assert.equal(await job.result(PATIENCE), span.spanContext().traceId);
  });
  await queue.transaction(() => ship.send({ n: 1 }, { delay: "400d" }));
  const values = await eventually(async () => {
    const gauges = (await reader.collect()).resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
    const values = Object.fromEntries(
      gauges.map(({ descriptor, dataPoints }) => [descriptor.name, dataPoints[0]?.value]),
    );
    return values["keptlog.outbox.refused"] === 1 && values;
  });
  assert.ok(values["keptlog.outbox.rows"] === 1 && Number(values["keptlog.outbox.age"]) >= 0);
});
