// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once, setMaxListeners } from "node:events";
import { test } from "node:test";
import { JobNotFound, Reject, ResultGone, TimeoutError } from "keptlog";
import { drain } from "keptlog/testing";
import { api, atEnd, eventually, Fixture, gate, inState, PATIENCE, SERVER } from "./support/fixture.js";
import { extendsLeases, startProxy } from "./support/proxy.js";

test("the sender, the handler and another client know a job by the same id", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("who", (_, { id, key, task, deliveryCount }) => ({ id, key, task, deliveryCount }));
  const job = await task.send({}, { key: "acme" });
  f.work(queue);

  const expected = { id: job.id, key: "acme", task: "who", deliveryCount: 1 };
  assert.deepEqual(await job.result(PATIENCE), expected);
  const { state, ended, input, result, key } = await f.queue().job(job.id.toUpperCase()).status();
  assert.deepEqual([state, ended, input, result, key], ["done", true, {}, expected, "acme"]);
});

test("results keep their values, and a handler may return nothing", async (t) => {
  const queue = new Fixture(t).queue();
  const values = [undefined, null, 0, false, "", "é\u2028😀", "half \ud83d", [1, { a: null }], 2 ** 53 - 1];
  const task = queue.task("echo", ({ index }: { index: number }) => values[index]);
  const jobs = await Promise.all(values.map((_, index) => task.send({ index })));
  await drain(queue);
  assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), values);
});

test("many results can be awaited at once, even if together they exceed one acknowledgement", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const textOf = (n: number) => `${n}`.padEnd(n >= 200 ? 25_000 : 1, "x");
  const task = queue.task("text", ({ n }: { n: number }) => textOf(n));
  const jobs = await Promise.all(Array.from({ length: 300 }, (_, n) => task.send({ n })));
  const results = Promise.all(jobs.map((job) => job.result(PATIENCE)));
  f.work(queue, { concurrency: 300 });
  (await results).forEach((result, n) => assert.equal(result, textOf(n)));
});

test("a job is done whatever its handler returns, and its status and result say why it has no result", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = ({ body }) => (body.includes("too much for the proxy") ? 413 : undefined);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const deep = Array.from({ length: 300 }).reduce((inner) => [inner], 0);
  const mail = () => Promise.resolve();
  const cases: [() => unknown, RegExp][] = [
    [() => Promise.all(["ann", "ben"].map(mail)), /cannot be JSON: "0" is undefined/],
    [() => fetch(`${SERVER}/ping`), /cannot be JSON: it is of the type Response/],
    [() => ({ toJSON: () => assert.fail("broken") }), /cannot be JSON: broken/],
    [() => "x".repeat(70_000), /has 70002 bytes/],
    [() => deep, /300 levels/],
    [() => "too much for the proxy", /refused as too large/],
  ];
  let runs = 0;
  const onDead = () => runs++;
  const task = queue.task("bad", { onDead }, ({ index }: { index: number }) => (runs++, cases[index]?.[0]()));
  const jobs = await Promise.all(cases.map(async ([, why], index) => ({ why, job: await task.send({ index }) })));
  const empty = await task.send({ index: -1 });
  await drain(queue);

  assert.equal(runs, cases.length + 1);
  for (const { job, why } of jobs) {
    const { state, resultGone, resultError = "" } = await job.status();
    assert.deepEqual([state, resultGone], ["done", true]);
    assert.match(resultError, why);
    await assert.rejects(job.result(), { name: "ResultGone", message: why });
  }
  assert.deepEqual([await empty.result(), (await empty.status()).resultGone], [undefined, false]);
  assert.equal(f.warningsWith("done without its result").length, 2);
  assert.equal(f.warningsWith("result_not_kept").length, 1);
});

test("result says why a job has no result, and never waits for one that cannot come", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ resultExpiry: "1s" });
  const dead = await queue.task("reject", () => Promise.reject(new Reject("not a photo"))).send();
  const done = await queue.task("done", () => 1).send();
  const cancelled = await queue.send("done", {}, { delay: "1h" });
  assert.equal((await cancelled.cancel()).state, "skipped");
  await drain(queue);

  await assert.rejects(dead.result(), { name: "JobFailed", state: "dead", reason: "not a photo" });
  await assert.rejects(cancelled.result(), { name: "JobFailed", state: "skipped" });
  for (const id of [randomUUID(), "7", "../x"]) await assert.rejects(queue.job(id).result(), JobNotFound);
  await assert.rejects(f.queue({}, "other").job(done.id).status(), JobNotFound);
  await eventually(async () => (await done.status()).result === undefined);
  assert.equal((await done.status()).resultGone, true);
  await assert.rejects(done.result(), ResultGone);
});

test("a handle does not mistake a later job at its offset for its own", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const old = await queue.send("quick");
  await api("DELETE", `${f.topicPath()}/purge`);
  assert.equal((await queue.send("quick")).offset, old.offset);
  await assert.rejects(old.status(), JobNotFound);
});

test("a wait for a result ends at its timeout or with its signal, even if the server is silent", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const job = await f.queue({ client: f.client({ url: proxy.url }) }).send("quick");
  await assert.rejects(job.result({ timeout: 50 }), TimeoutError);
  proxy.fault = () => "hang";
  await assert.rejects(job.result({ timeout: 0 }), { name: "TimeoutError", message: /has not answered/ });
  const leaving = new AbortController();
  const waiting = job.result({ signal: leaving.signal });
  leaving.abort(new Error("the user has left"));
  await assert.rejects(waiting, /the user has left/);
});

test("progress makes no request, and the next extension carries the newest value", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }), lease: "3s" });
  const end = gate();
  queue.task("count", (_, { progress }) => {
    for (let step = 1; step <= 1_000; step++) progress({ step });
    progress("x".repeat(2_000));
    return end.opened;
  });
  f.work(queue, { concurrency: 1 });
  const job = await f.queue().send("count");

  const status = await eventually(() => job.status().then((one) => one.progress !== undefined && one));
  end.open();
  assert.deepEqual([status.state, status.progress], ["running", { step: 1_000 }]);
  assert.ok(status.startedAt instanceof Date);
  const reports = proxy.seen.filter(({ body }) => body.includes("step"));
  assert.ok(reports.length < 20 && reports.every(extendsLeases));
  assert.equal(f.warningsWith("progress of count is dropped").length, 1);
});

test("a running job that is cancelled is told so, and is skipped whatever it returns", async (t) => {
  const f = new Fixture(t);
  // With such a lease, only the rule of an extension every 2 s can tell the handler within the test's patience.
  const queue = f.queue({ lease: "1h" });
  const told = gate<unknown>();
  const task = queue.task("long", async (_, { signal }) => {
    await once(signal, "abort");
    told.open(signal.reason);
    return "ignored";
  });
  f.work(queue);
  const job = await task.send();
  await inState(job, "running");

  const { state, cancelled } = await f.queue().job(job.id).cancel();
  assert.deepEqual([state, cancelled], ["running", true]);
  await assert.rejects(job.result(PATIENCE), { name: "JobFailed", state: "skipped" });
  assert.match(String(await told.opened), /AbortError: The job was cancelled/);
  assert.deepEqual(f.warnings, []);
});

test("a job that finishes before its worker hears of the cancelling is done", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = ({ url }) => (url.endsWith("/extend") ? 503 : undefined);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const task = queue.task("late", async (_, { id }): Promise<boolean> => (await queue.job(id).cancel()).cancelled);
  const job = await task.send();
  await drain(queue);
  assert.equal(await job.result(), true);
});

test("a client finds jobs by their ids after somebody else has created its queue again", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  await queue.send("quick");
  await api("DELETE", `/streams/${f.stream}/queues/jobs`);
  await f.queue({}, "other").send("quick");
  await f.queue().send("quick");
  const { id } = await queue.send("quick");
  assert.equal((await queue.job(id).status()).state, "ready");
});

test("many long waits for results do not hold up the answer about another job", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const [late, cancelled] = [await queue.send("quick", {}, { delay: "1h" }), await queue.send("quick")];
  await cancelled.cancel();
  const leaving = new AbortController();
  setMaxListeners(0, leaving.signal);
  const waits = Promise.allSettled(Array.from({ length: 256 }, () => late.result({ signal: leaving.signal })));
  atEnd(t, () => {
    leaving.abort();
    return waits;
  });
  await assert.rejects(cancelled.result({ timeout: "8s" }), { name: "JobFailed" });
});
