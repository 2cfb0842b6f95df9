// SPDX-License-Identifier: Apache-2.0
// One job never affects another.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Job, Reject, Snooze, work } from "keptlog";
import { drain } from "keptlog/testing";
import { z } from "zod";
import { api, eventually, Fixture, gate, inState, PATIENCE } from "./support/fixture.js";

test("each job starts from a clean context", async (t) => {
  const queue = new Fixture(t).queue();
  const tenant = new AsyncLocalStorage<number>();
  const inherited: unknown[] = [];
  const task = queue.task("enter", async ({ n }: { n: number }) => {
    inherited.push(tenant.getStore());
    tenant.enterWith(n);
    if (n % 10 === 0) await sleep(1);
    return tenant.getStore();
  });
  const numbers = [...Array(40).keys()];
  const jobs = await Promise.all(numbers.map((n) => task.send({ n })));
  await tenant.run(-1, () => drain(queue));
  assert.deepEqual(new Set(inherited), new Set([undefined]));
  assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), numbers);
});

test("after a time limit, the key's next job waits until the handler has ended", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1, maxInFlightPerKey: 1 });
  const steps: string[] = [];
  const slow = queue.task("slow", { timeLimit: 50 }, async (_, { signal }) => {
    await once(signal, "abort");
    await sleep(500);
    steps.push("slow has ended");
  });
  const next = queue.task("next", () => steps.push("next has begun"));
  const [first, second] = [await slow.send({}, { key: "a" }), await next.send({}, { key: "a" })];
  f.work(queue, { shutdownTimeout: "1m" });
  await second.result(PATIENCE);
  assert.deepEqual(steps, ["slow has ended", "next has begun"]);
  await assert.rejects(first.result(), { state: "dead", reason: /time limit of 50 ms/ });
  assert.equal(f.warningsWith("has failed:").length, 1);
});

test("a try that has passed its time limit counts, even if a shutdown gives its job back", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1 });
  const started = gate();
  const task = queue.task("hang", { timeLimit: 200 }, () => {
    started.open();
    return gate().opened;
  });
  const stop = f.work(queue, { shutdownTimeout: "1500ms" });
  const job = await task.send();
  await started.opened;
  await stop();
  await assert.rejects(job.result({ timeout: 0 }), { state: "dead", reason: /time limit/ });
});

test("a job that does not fit the schema is logged and put off, because newer code may take it", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1 });
  queue.task("paint", { schema: z.object({ colour: z.enum(["red"]) }) }, () => "painted");
  const inputs = [{ colour: "blue" }, { coats: 2 }];
  const jobs = await Promise.all(inputs.map((input) => f.queue().send("paint", input)));
  await drain(queue);
  for (const job of jobs) {
    const { state, reason } = await job.status();
    assert.equal(state, "retrying");
    assert.match(reason ?? "", /does not fit the schema of paint/);
  }
  assert.equal(f.warningsWith("does not fit").length, 1);
});

test("a handler may not wait for an open job of its own worker's queues", async (t) => {
  const f = new Fixture(t);
  const [first, second] = [f.queue({ maxDeliveries: 1 }), f.queue({}, "second")];
  const elsewhere = f.queue({}, "elsewhere");
  const [own, foreign] = [second.task("quick", () => 1), elsewhere.task("quick", () => 2)];
  const wait = first.task("wait", async ({ queue, id }: { queue: string; id: string }) => {
    await sleep(1);
    return f.queue({}, queue).job(id).result({ timeout: "5s" });
  });
  f.work([first, second], { concurrency: 1 });
  f.work(elsewhere);
  const waitFor = async (queue: string, { id }: Job) => (await wait.send({ queue, id })).result(PATIENCE);

  const open = await own.send({}, { delay: "1h" });
  await assert.rejects(waitFor("second", open), { reason: /must not wait.*"second".*batch/ });
  const ended = await own.send();
  await ended.result(PATIENCE);
  assert.equal(await waitFor("second", ended), 1);
  assert.equal(await waitFor("elsewhere", await foreign.send({}, { delay: 200 })), 2);
});

test("code that a handler has left behind may wait for any job", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const [go, result] = [gate(), gate<Promise<number>>()];
  const quick = queue.task("quick", () => 1);
  const leave = queue.task("leave", () => {
    result.open(go.opened.then(async () => (await quick.send({}, { delay: 200 })).result(PATIENCE)));
  });
  f.work(queue);
  await (await leave.send()).result(PATIENCE);
  go.open();
  assert.equal(await result.opened, 1);
});

test("an error's control characters reach the log escaped, and its stack keeps its lines", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1 });
  const cause = new Error("inner\r\nKeptlog: forged");
  await queue.task("fail", () => Promise.reject(new Error("a\nKeptlog: forged \x1b[2J\x9b\u2028", { cause }))).send();
  await drain(queue);
  const [first = "", ...others] = f.warningsWith("has failed").join().split("\n");
  assert.ok(first.endsWith(String.raw`Error: a\nKeptlog: forged \u001b[2J\u009b\u2028`), first);
  assert.ok(others.includes(String.raw`    Caused by: Error: inner\r\nKeptlog: forged`));
  for (const line of others) assert.match(line, /^ {4}(at|Caused by:) \P{Cc}*$/u);
});

test("Snooze and Reject keep their meaning inside an AggregateError that has no other error", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: "1h" });
  const errors = [[new Snooze("1d"), new Snooze("1d")], [new Reject("never")], [new Snooze("1d"), new Error("broken")]];
  const task = queue.task("any", ({ n }: { n: number }) =>
    Promise.any(errors[n]?.map((one) => Promise.reject(one)) ?? []),
  );
  const jobs = await Promise.all(errors.map((_, n) => task.send({ n })));
  await drain(queue);
  const [snoozed, rejected, failed] = await Promise.all(jobs.map((job) => job.status()));
  assert.deepEqual([snoozed?.reason, rejected?.state], ["snoozed", "dead"]);
  assert.match(failed?.reason ?? "", /^AggregateError/);
  assert.equal(f.warningsWith("has failed:").length, 2);
});

test("lastDelivery follows a limit that is changed while the worker runs", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 2, backoff: 10 });
  const seen: boolean[] = [];
  const task = queue.task("fail", (_, job) => {
    seen.push(job.lastDelivery);
    throw new Error("always");
  });
  f.work(queue);
  await inState(await task.send(), "dead");
  for (const max_deliveries of [1, 3]) {
    await api("PUT", f.groupPath(), { options: { max_deliveries } });
    await inState(await task.send(), "dead");
  }
  assert.deepEqual(seen, [false, true, true, false, false, true]);
});

test("a process refuses to work on two Queue objects of one name that would get each other's jobs", async (t) => {
  const f = new Fixture(t);
  const [mails, reports, twin] = [f.queue(), f.queue(), f.queue()];
  const mail = mails.task("mail", () => 1);
  twin.task("mail", () => 1);
  const report = reports.task("report", () => 2);
  const refusal = { name: "TypeError", message: /two Queue objects named "jobs"/ };
  await assert.rejects(work([mails, reports], { signal: AbortSignal.timeout(2_000) }), refusal);

  const stops = [f.work(mails), f.work(twin)];
  await assert.rejects(reports.work({ signal: AbortSignal.timeout(2_000) }), refusal);
  assert.equal(await (await mail.send()).result(PATIENCE), 1);
  await Promise.all(stops.map((stop) => stop()));
  f.work(reports);
  const job = await report.send();
  await eventually(async () => (await job.status()).result === 2);
});
