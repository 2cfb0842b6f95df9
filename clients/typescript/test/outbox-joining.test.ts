// SPDX-License-Identifier: Apache-2.0
// What a call does inside a transaction, and what its handle shows until the server has the job.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { Outbox, Queue } from "keptlog";
import { drain } from "keptlog/testing";
import pg from "pg";
import { z } from "zod";
import { atEnd, eventually, gate, inState, PATIENCE } from "./support/fixture.js";
import { inPackage } from "./support/program.js";
import { Shop } from "./support/shop.js";

const ROLLBACK = new Error("The order is invalid.");
const isRollback = (error: unknown) => error === ROLLBACK;

void describe("a transaction", { concurrency: 4 }, () => {
  test("that commits runs its job under the id that it has stored, and one that rolls back sends nothing", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, ran } = await shop.process();
    let lost = ship.job("");
    const failing = queue.transaction(async () => {
      lost = await ship.send({ n: 1 });
      throw ROLLBACK;
    });
    await assert.rejects(failing, isRollback);
    const job = await queue.transaction(async (client: pg.PoolClient) => {
      const job = await ship.send({ n: 2 });
      await client.query("INSERT INTO orders VALUES (2, $1)", [job.id]);
      return job;
    });
    shop.work(queue);
    assert.equal(await job.result(PATIENCE), 2);
    const { rows } = await shop.pool.query<{ job_id: string }>("SELECT job_id FROM orders");
    assert.equal(await shop.queue().job(String(rows[0]?.job_id)).result(PATIENCE), 2);
    assert.deepEqual([ran, await shop.stored(), job.offset], [[2], [2], 0]);
    await assert.rejects(lost.status(), { name: "JobNotFound", message: /rolled back/ });
  });

  test("shows a hook the ids of its jobs, and counts the hook's headers towards a row's size", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const ids: unknown[] = [];
    queue.beforeSend((job) => {
      ids.push(job.id);
      job.headers.note = "x".repeat(200);
    });
    const many = Array.from({ length: 3_000 }, (_, n) => ship.prepare({ n }));
    const jobs = await queue.transaction(async (client: pg.PoolClient) => {
      const jobs = [
        await ship.send({ n: -1 }, { unique: "a", maxDeliveries: 2 }),
        ...(await queue.sendMany(many)).jobs,
      ];
      const { rows } = await client.query<{ body: string }>("SELECT body FROM keptlog_outbox ORDER BY seq");
      assert.deepEqual(
        rows.map(({ body }) => body.length < 1_000_000),
        [true, true, true],
      );
      assert.match(String(rows[0]?.body), /"note":"x+","keptlog-limits":/);
      assert.equal((await queue.job(String(ids.at(-1))).status()).state, "ready");
      return jobs;
    });
    assert.deepEqual(
      ids,
      jobs.map(({ id }) => id),
    );
    await shop.emptied();
    assert.deepEqual((await queue.job(String(ids.at(-1))).status()).input, { n: 2_999 });
  });

  test("that never commits runs its jobs in the inline mode, whose own transactions see its data", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, ran } = await shop.process({ client: shop.client({ url: "inline" }) });
    const count = queue.task("count", () =>
      queue.transaction(async (client: pg.PoolClient) => {
        await ship.send({ n: 7 });
        return (await client.query("SELECT * FROM orders")).rowCount;
      }),
    );
    const sending = queue.transaction(async (client) => {
      await client.query("INSERT INTO orders VALUES (1, '')", []);
      const { id } = await count.send({}, { transaction: client });
      assert.equal(await queue.job(id).result(), 1);
      throw ROLLBACK;
    });
    await assert.rejects(sending, isRollback);
    assert.deepEqual([ran, await shop.rows(), shop.warnings], [[7], [], []]);
  });

  test("sends nothing of a savepoint that is rolled back", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const lost = await queue.transaction(async (client) => {
      await client.query("SAVEPOINT mine");
      const lost = await ship.send({ n: 1 }, { idempotencyKey: "one" });
      await client.query("ROLLBACK TO mine");
      const nested = (n: number) =>
        queue.transaction(async () => {
          await ship.send({ n });
          if (n === 3) throw ROLLBACK;
        });
      await Promise.allSettled([nested(2), nested(3), ship.send({ n: 4 }), nested(5)]);
      return lost;
    });
    await assert.rejects(lost.result(PATIENCE), { name: "JobNotFound" });
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [2, 4, 5]);
  });

  test("refuses a call after it has turned to a table that no relay reads", async (t) => {
    const [shop, tenant] = [await Shop.open(t), await Shop.open(t)];
    const { queue, ship } = await shop.process();
    await queue.transaction(async (client) => {
      await ship.send({ n: 1 });
      await client.query(`SET LOCAL search_path = ${tenant.schema}`);
      await assert.rejects(ship.send({ n: 2 }), /search path differs/);
    });
    await shop.emptied();
    assert.deepEqual([await shop.stored(), await tenant.rows()], [[1], []]);
  });

  test("that has rolled back refuses the calls of its unfinished work", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const outlive = async (isGiven: boolean) => {
      const ended = Promise.withResolvers<undefined>();
      let late: Promise<unknown> = Promise.resolve();
      const failing = queue.transaction((client) => {
        late = ended.promise.then(async () => {
          await ship.send({ n: 1 }, { transaction: false });
          const nested = queue.transaction(() => ship.send({ n: 4 }));
          await assert.rejects(nested, /nested in one/);
          await ship.send({ n: 2 }, isGiven ? { transaction: client } : {});
        });
        return Promise.all([late, Promise.reject(ROLLBACK)]);
      });
      await assert.rejects(failing, isRollback);
      ended.resolve(undefined);
      await assert.rejects(late, { name: "KeptlogError", message: /has rolled back/ });
    };
    await outlive(false);
    await outlive(true);
    await queue.transaction(async () => {
      await outlive(false);
      await ship.send({ n: 3 });
    });
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [1, 1, 1, 3]);
  });

  test("of the caller takes the sends that are given to it, through any object with query", async (t) => {
    const shop = await Shop.open(t);
    const { ship } = await shop.process();
    const [kept, dropped] = [await shop.begin(), await shop.begin()];
    const ofOrm = { query: async (text: string, values?: unknown[]) => (await kept.query<object>(text, values)).rows };
    await ship.send({ n: 1 }, { transaction: kept });
    await ship.send({ n: 2 }, { transaction: dropped });
    const job = await ship.send({ n: 3 }, { transaction: ofOrm });
    assert.equal((await job.status()).state, "ready");
    await assert.rejects(job.result(), /after the commit/);
    await dropped.query("ROLLBACK");
    await kept.query("COMMIT");
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [1, 3]);
  });

  test("keeps the order of its calls, and waits for those that nobody awaits", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const slow = z.object({ n: z.number() }).refine(async () => (await shop.pool.query("SELECT 1")).rowCount === 1);
    const checked = queue.task("checked", { schema: slow }, () => undefined);
    const failing = queue.transaction(() => {
      void checked.send({ n: 0 });
      throw ROLLBACK;
    });
    await assert.rejects(failing, isRollback);
    await queue.transaction(() => {
      void checked.send({ n: 1 });
      void queue.sendMany([ship.prepare({ n: 2 }), ship.prepare({ n: 3 }, { unique: "3" }), checked.prepare({ n: 4 })]);
      void ship.send({ n: 5 }, { idempotencyKey: "5" });
    });
    await shop.emptied();
    const transaction = await shop.begin();
    await Promise.all([checked.send({ n: 6 }, { transaction }), ship.send({ n: 7 }, { transaction })]);
    await transaction.query("COMMIT");
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [1, 2, 3, 4, 5, 6, 7]);
  });

  test("is not joined with transaction: false, if it is read-only, or after its commit", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const ended = gate();
    let late: Promise<unknown> | undefined;
    await queue.transaction(async (client) => {
      assert.equal((await ship.send({ n: 1 }, { transaction: false })).offset, 0);
      await client.query("SET TRANSACTION READ ONLY");
      assert.equal((await ship.send({ n: 2 })).offset, 1);
      late = ended.opened.then(async () => (await ship.send({ n: 3 })).offset);
    });
    ended.open();
    assert.equal(await late, 2);
    assert.equal((await ship.send({ n: 4 }, { transaction: await shop.begin("BEGIN READ ONLY") })).offset, 3);
  });

  test("of another database is refused if it is given, and otherwise not joined", async (t) => {
    const [shop, other] = [await Shop.open(t), await Shop.open(t)];
    const [{ ship }, { queue }] = [await shop.process(), await other.process()];
    await assert.rejects(ship.send({ n: 1 }, { transaction: await other.begin() }), /but the outbox has postgres\./);
    assert.equal((await queue.transaction(() => ship.send({ n: 2 }))).offset, 0);
  });

  test("takes every option of a send, with absolute times", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, outbox, proxy } = await shop.cutOffProcess();
    const urgent = shop.queue({ outbox, client: shop.client({ url: proxy.url }) }, "urgent");
    const before = Date.now();
    const [later, expiring, moved] = await queue.transaction(async () => [
      await ship.send({ n: 1 }, { delay: "1h", key: "acme", unique: "one", headers: { Tenant: "Köln" } }),
      await ship.send({ n: 2 }, { expires: 1 }),
      await ship.send({ n: 3 }, { queue: urgent }),
    ]);
    const after = Date.now();
    const unsent = await later.status();
    assert.deepEqual([unsent.state, unsent.id, unsent.key, unsent.input], ["scheduled", later.id, "acme", { n: 1 }]);
    const due = Number(unsent.dueAt) - 3_600_000;
    assert.ok(before <= due && due <= after);
    assert.match(String((await shop.rows())[0]?.body), /"headers":{"Tenant":"Köln"}/);

    const next = await shop.process();
    await shop.emptied();
    await drain(next.queue);
    const sent = await next.ship.named("one", { key: "acme" }).status();
    assert.deepEqual([sent.state, sent.id, sent.dueAt], ["scheduled", later.id, unsent.dueAt]);
    assert.equal((await next.ship.job(expiring.id).status()).skipReason, "expired");
    assert.equal((await shop.queue({}, "urgent").job(moved.id).status()).state, "ready");
  });

  test("takes a batch, and more jobs than one row holds", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const sum = queue.task("sum", async (_, job) => (await job.batch?.results<number>())?.reduce((a, b) => a + b));
    const batch = await queue.transaction(async () => {
      const sent = await queue.sendMany([ship.prepare({ n: 1 }), ship.prepare({ n: 2 })], { last: sum.prepare() });
      const [last, others] = [await sent.last.status(), await sent.statuses()];
      assert.deepEqual(
        [last.state, last.batch?.open, others.map(({ input }) => input)],
        ["held", 2, [{ n: 1 }, { n: 2 }]],
      );
      const named = queue.sendMany([ship.prepare({ n: 0 }, { unique: "0" })], { last: sum.prepare() });
      await assert.rejects(named, /cannot have unique/);
      return sent;
    });
    const stop = shop.work(queue);
    assert.deepEqual([await batch.last.result(PATIENCE), await batch.results(PATIENCE)], [3, [1, 2]]);
    await stop();

    const transaction = await shop.begin();
    const jobs = Array.from({ length: 5_001 }, (_, n) => ship.prepare({ n }));
    const many = await queue.sendMany(jobs, { transaction });
    const rows = await transaction.query<{ bytes: number }>("SELECT octet_length(body) AS bytes FROM keptlog_outbox");
    assert.ok(rows.rows.length === 2 && rows.rows.every(({ bytes }) => bytes <= 1_000_000));
    await transaction.query("COMMIT");
    await shop.emptied();
    for (const n of [0, 4_000, 5_000])
      assert.deepEqual((await ship.job(String(many.jobs[n]?.id)).status()).input, { n });
  });

  test("has no id for a job with an idempotency key, whose handle still finds it, whoever has sent it", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, proxy } = await shop.cutOffProcess();
    const send = (n: number) => queue.transaction(() => ship.send({ n }, { idempotencyKey: "größe" }));
    const [first, repeat] = [await send(1), await send(1)];
    const many = await queue.transaction(() =>
      queue.sendMany([ship.prepare({ n: 2 }), ship.prepare({ n: 3 })], { idempotencyKey: "2" }),
    );
    assert.throws(() => first.id, /has no id while it is in the outbox/);
    assert.equal((await first.status()).state, "ready");
    shop.work((await shop.process()).queue);
    await shop.emptied();
    proxy.fault = () => undefined;
    assert.deepEqual([await first.result(PATIENCE), await many.results(PATIENCE)], [1, [2, 3]]);
    assert.equal((await repeat.status()).id, first.id);

    await assert.rejects((await send(4)).result(PATIENCE), { code: "idempotency_key_reused" });
    assert.equal(shop.warningsWith("already has another job").length, 1);
    assert.equal((await ship.send({ n: 1 }, { idempotencyKey: "größe" })).id, first.id);
    assert.deepEqual((await shop.stored()).sort(), [1, 2, 3]);
  });

  test("shows its job as waiting, and refuses to wait for it, even if it holds the pool's only connection", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process({}, shop.newPool({ max: 1 }));
    await queue.transaction(async () => {
      const job = await queue.send("ship", { n: 1, long: "x".repeat(5_000) }, { unique: "one" });
      for (const handle of [job, ship.job(job.id), ship.named("one")]) {
        const { state, id, task } = await handle.status();
        assert.deepEqual([state, id, task], ["ready", job.id, "ship"]);
        await assert.rejects(handle.result(), { name: "KeptlogError", message: /after the commit/ });
      }
    });
  });

  test("cancels only if it commits, and returns no count", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    const [one, two, three] = [
      await ship.send({ n: 1 }),
      await ship.send({ n: 2 }, { unique: "2" }),
      await ship.send({ n: 3 }, { unique: "3" }),
    ];
    const cancelAll = async () => [await one.cancel(), await ship.cancelWaiting("2"), await ship.named("3").cancel()];
    const failing = queue.transaction(async () => {
      await cancelAll();
      throw ROLLBACK;
    });
    await assert.rejects(failing, isRollback);
    assert.equal((await queue.counts()).ready, 3);
    assert.deepEqual(await queue.transaction(cancelAll), [undefined, undefined, undefined]);
    await Promise.all([one, two, three].map((job) => inState(job, "skipped")));

    const [transaction, four] = [await shop.begin(), await ship.send({ n: 4 })];
    await ship.job(crypto.randomUUID()).cancel({ transaction });
    await assert.rejects(ship.job("7").cancel({ transaction }), { name: "JobNotFound" });
    await four.cancel({ transaction });
    await transaction.query("COMMIT");
    await inState(four, "skipped");
  });

  test("throws if a failed statement or a lost connection has rolled it back", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship } = await shop.process();
    for (const statement of ["SELECT 1 / 0", "SELECT pg_terminate_backend(pg_backend_pid())"]) {
      const failing = queue.transaction(async (client) => {
        await ship.send({ n: 1 });
        await assert.rejects(client.query(statement));
      });
      await assert.rejects(failing, /was rolled back|Connection terminated|connection error/);
    }
    await queue.transaction(() => ship.send({ n: 2 }));
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [2]);
  });

  test("fails with the SQL if the table is missing, which several processes may then create at once", async (t) => {
    const shop = await Shop.open(t);
    await shop.pool.query("DROP TABLE keptlog_outbox");
    const all = [await shop.process(), await shop.process(), await shop.process()] as const;
    const [{ queue, ship, outbox, proxy }] = all;
    const hasSql = (error: Error) => error.message.includes(Outbox.sql);
    await assert.rejects(
      queue.transaction(() => ship.send({ n: 1 })),
      hasSql,
    );
    await assert.rejects(outbox.health(), hasSql);
    assert.deepEqual(proxy.seen, []);
    await Promise.all(all.map((one) => one.outbox.createTable()));
    await queue.transaction(async () => {
      await ship.send({ n: 2 });
      await outbox.createTable();
    });
    await shop.emptied();
    assert.deepEqual(await shop.stored(), [2]);
    assert.ok(readFileSync(inPackage("../../docs/reference/outbox.md"), "utf8").includes(Outbox.sql));
  });

  test("that never commits still has its jobs run by drain, with those that their handlers commit", async (t) => {
    const shop = await Shop.open(t);
    const { queue, ship, ran } = await shop.process();
    const next = queue.task("next", () => queue.transaction(() => ship.send({ n: 3 })).then(() => "sent"));
    const failing = queue.transaction(async () => {
      const job = await ship.send({ n: 1 });
      await drain(queue);
      assert.equal(await job.result({ timeout: 0 }), 1);
      throw ROLLBACK;
    });
    await assert.rejects(failing, isRollback);
    const transaction = await shop.begin();
    await ship.send({ n: 2 }, { transaction });
    await next.send({}, { transaction });
    await drain(queue);
    assert.deepEqual(ran, [1, 2, 3]);
  });

  test("works with a subclass of Pool that sets its search path when it connects", async (t) => {
    const shop = await Shop.open(t);
    class Database extends pg.Pool {
      constructor(config?: pg.PoolConfig) {
        assert.equal(config?.max, 7, "Only the application knows this constructor's parameters.");
        super(config);
        this.on("connect", (client) => void client.query(`SET search_path = ${shop.schema}`));
      }
    }
    const { queue, ship } = await shop.process({}, shop.newPool({ max: 7, options: "" }, Database));
    const job = await queue.transaction(() => ship.send({ n: 1 }));
    await eventually(async () => (await job.status()).state === "ready" && job.offset === 0);
  });

  test("cannot be left out by a mistake in the set-up", async (t) => {
    const shop = await Shop.open(t);
    const [{ queue, ship }, plain] = [await shop.process(), shop.queue({}, "plain")];
    const transaction = await shop.pool.connect();
    atEnd(t, () => transaction.release());
    await assert.rejects(
      plain.transaction(() => 1),
      /new Outbox\(pool\)/,
    );
    await assert.rejects(plain.send("ship", {}, { transaction }), /new Outbox\(pool\)/);
    await assert.rejects(ship.send({ n: 1 }, { queue: plain }), /that outbox too/);
    await assert.rejects(ship.send({ n: 1 }, { transaction: null as never }), /object with query/);
    assert.throws(() => queue.prepare("ship", {}, { transaction }), /to sendMany/);
    assert.throws(() => new Outbox(transaction as never), /needs a Pool/);
    assert.throws(() => new Queue("jobs", { outbox: shop.pool as never }), /must be an Outbox/);
  });
});
