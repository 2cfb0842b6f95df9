// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { test } from "node:test";
import type { OutgoingJob } from "keptlog";
import { drain } from "keptlog/testing";
import { Fixture } from "./support/fixture.js";
import { onlyOnce, startProxy } from "./support/proxy.js";

test("a hook sees the job's id in its caller's context, and its headers reach the handler", async (t) => {
  const [f, proxy] = [new Fixture(t), await startProxy(t)];
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const echo = queue.task("echo", (_: { n: number }, { id, headers }) => ({ id, headers }));
  const [tenant, seen] = [new AsyncLocalStorage<string>(), [] as OutgoingJob[]];
  queue.beforeSend(async (job) => {
    await Promise.resolve();
    job.headers.tenant = String(tenant.getStore());
  });
  queue.beforeSend((job) => void seen.push({ ...job }));
  proxy.fault = onlyOnce(/\/events/, "lose reply");
  const job = await tenant.run("acme", () => echo.send({ n: 1 }, { headers: { a: "b" }, maxDeliveries: 2 }));
  const headers = { a: "b", tenant: "acme" };
  assert.deepEqual(seen, [{ id: job.id, task: "echo", input: { n: 1 }, headers }]);
  await drain(queue);
  assert.deepEqual(await queue.job(job.id).result(), { id: job.id, headers });
  assert.equal((await queue.counts()).done, 1);
});

test("the hooks of a task's own queue run at each send of a prepared job", async (t) => {
  const f = new Fixture(t);
  const [home, other] = [f.queue(), f.queue({}, "other")];
  const ids: unknown[] = [];
  home.beforeSend(({ id }) => ids.push(id));
  other.beforeSend(() => assert.fail("This queue has no task."));
  const prepared = home.task("t", () => 1).prepare({}, { queue: other });
  assert.equal(ids.length, 0);
  const [many, batch] = [
    await other.sendMany([prepared, prepared]),
    await other.sendMany([prepared], { last: prepared }),
  ];
  assert.deepEqual(
    ids,
    [...many.jobs, ...batch.jobs, batch.last].map(({ id }) => id),
  );
  assert.equal(new Set(ids).size, 4);
});

test("with an idempotency key, a hook sees no id, and a repeat returns the first job", async (t) => {
  const queue = new Fixture(t).queue();
  queue.beforeSend((job) => (job.headers = { id: String(job.id) }));
  const task = queue.task("t", (_, { headers }) => headers.id);
  const options = { idempotencyKey: "once" };
  const send = async () => [await task.send({}, options), ...(await queue.sendMany([task.prepare()], options)).jobs];
  const [first, second] = [await send(), await send()];
  assert.deepEqual(
    second.map(({ id }) => id),
    first.map(({ id }) => id),
  );
  await drain(queue);
  assert.deepEqual(await Promise.all(first.map((job) => job.result())), ["undefined", "undefined"]);
});

test("a hook that throws or leaves a wrong header stores no job of its call", async (t) => {
  const queue = new Fixture(t).queue();
  const refusal = new Error("No tenant.");
  queue.beforeSend(({ task, headers }) => {
    if (task === "refused") throw refusal;
    if (task === "reserved") headers["keptlog-limits"] = "{}";
  });
  await assert.rejects(queue.sendMany([queue.prepare("fine"), queue.prepare("refused")]), (error) => error === refusal);
  await assert.rejects(queue.send("reserved"), /reserved for Keptlog/);
  assert.equal((await queue.counts()).ready, 0);
});
