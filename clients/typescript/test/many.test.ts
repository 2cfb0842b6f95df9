// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { InvalidInput, JobFailed, JobNotFound, KeptlogError, Reject, RequestFailed, SendUnconfirmed } from "keptlog";
import { drain } from "keptlog/testing";
import { z } from "zod";
import { api, eventually, Fixture, inState, PATIENCE } from "./support/fixture.js";
import { onlyOnce, startProxy } from "./support/proxy.js";

const range = (count: number) => Array.from({ length: count }, (_, n) => n);
const isSend = ({ url }: { url: string }) => url.includes("/events");

async function behindProxy(f: Fixture, options = {}) {
  const proxy = await startProxy(f.t);
  const queue = f.queue({ client: f.client({ url: proxy.url, ...options }) });
  await queue.counts();
  proxy.seen.length = 0;
  return { proxy, queue };
}

test("sendMany stores each job once and in order with a few requests, also after a lost reply", async (t) => {
  const f = new Fixture(t);
  const { proxy, queue } = await behindProxy(f);
  proxy.fault = onlyOnce(isSend, "lose reply");
  const sent = await queue.sendMany(range(6_000).map((n) => queue.prepare("echo", { n }, { key: `key-${n % 7}` })));

  assert.equal(proxy.seen.length, 3);
  assert.deepEqual(
    sent.jobs.map((job) => job.offset),
    range(6_000),
  );
  assert.equal((await queue.counts()).ready, 6_000);
  const { input, key } = await f
    .queue()
    .job(sent.jobs[5_999]?.id ?? "")
    .status();
  assert.deepEqual([input, key, sent.last], [{ n: 5_999 }, "key-0", undefined]);
  assert.deepEqual(await (await queue.sendMany([])).results(), []);
});

test("each job of sendMany has its own task and options, and its input arrives unchanged", async (t) => {
  const queue = new Fixture(t).queue();
  const show = queue.task("show", (input: { text: string }, job) => [input.text, job.key, job.headers]);
  const [text, headers] = ["é\n half \ud83d", { Tenant: "Müller" }];
  const jobs = [show.prepare({ text }, { key: "ü", headers }), queue.prepare("later", {}, { delay: "1h" })];
  const sent = await queue.sendMany(jobs);
  const alone = await show.send({ text }, { key: "ü", headers });
  await drain(queue);

  const [shown, later] = await sent.statuses();
  assert.deepEqual([shown?.result, later?.task, later?.state], [[text, "ü", headers], "later", "scheduled"]);
  assert.deepEqual(await alone.result(), [text, "ü", headers]);
  assert.throws(() => show.prepare({ text }, { headers: { "Keptlog-Task": "other" } }), /reserved/);
});

test("a job that does not fit fails sendMany before anything is sent", async (t) => {
  const f = new Fixture(t);
  const { proxy, queue } = await behindProxy(f);
  const task = queue.task("sized", { schema: z.object({ width: z.number().min(1) }) }, () => undefined);
  const good = task.prepare({ width: 1 });

  await assert.rejects(queue.sendMany([good, task.prepare({ width: 0 })]), InvalidInput);
  await assert.rejects(queue.sendMany([good, f.queue({}, "other").prepare("quick")]), /for the queue "other"/);
  await assert.rejects(queue.sendMany([good, { width: 1 } as never]), /takes the jobs that prepare returns/);
  assert.deepEqual(proxy.seen, []);
});

test("the error of sendMany says which jobs are stored", async (t) => {
  const f = new Fixture(t);
  const { proxy, queue } = await behindProxy(f, { retryTimeout: "2s" });
  const large = queue.prepare("quick", { text: "x".repeat(600_000) });
  const offsetsIn = (error: unknown) => (error as KeptlogError).stored?.map((job) => job?.offset);
  const failure = (jobs: (typeof large)[]) => queue.sendMany(jobs).catch((error: unknown) => error);

  const refused = await failure([large, queue.prepare("quick", { text: "x".repeat(600_000) }, { delay: "400d" })]);
  assert.ok(refused instanceof RequestFailed && /1 of 2 jobs are confirmed/.test(refused.message));
  assert.deepEqual(offsetsIn(refused), [0, undefined]);
  proxy.seen.length = 0;
  proxy.fault = () => (proxy.seen.length > 1 ? 502 : undefined);
  const unconfirmed = await failure([large, large]);
  assert.ok(unconfirmed instanceof SendUnconfirmed);
  assert.deepEqual(offsetsIn(unconfirmed), [1, undefined]);
});

test("send and sendMany recognise each other's idempotency keys, and the jobs of a key keep their order", async (t) => {
  const queue = new Fixture(t).queue();
  const optionsOf = (n: number) => ({ key: "acme", idempotencyKey: `order-${n}` });
  const first = await queue.send("charge", { n: 0 }, optionsOf(0));
  const sent = await queue.sendMany(range(20).map((n) => queue.prepare("charge", { n }, optionsOf(n))));
  assert.deepEqual([sent.jobs[0]?.id, sent.jobs.map((job) => job.offset)], [first.id, range(20)]);
});

test("results come in order with a few requests, and a failure makes results throw but not statuses", async (t) => {
  const f = new Fixture(t);
  const { proxy, queue } = await behindProxy(f);
  const worked = f.queue();
  worked.task("double", ({ n }: { n: number }) => (n < 0 ? Promise.reject(new Reject("negative")) : 2 * n));
  const sent = await queue.sendMany(range(600).map((n) => queue.prepare("double", { n })));
  await assert.rejects(sent.results({ timeout: 10 }), { name: "TimeoutError", message: /is still ready/ });
  const [all, each] = [sent.results(PATIENCE), Promise.all(sent.jobs.map((job) => job.result(PATIENCE)))];
  f.work(worked);

  const doubled = range(600).map((n) => 2 * n);
  assert.deepEqual([await all, await each], [doubled, doubled]);
  assert.ok(proxy.seen.length < 200, `${proxy.seen.length} requests`);
  const mixed = await queue.sendMany([1, -1].map((n) => queue.prepare("double", { n })));
  await assert.rejects(mixed.results(PATIENCE), { name: "JobFailed", reason: "negative" });
  assert.deepEqual(
    (await mixed.statuses(PATIENCE)).map((status) => status.state),
    ["done", "dead"],
  );
});

test("concurrent statuses and cancellations by id share a request, and each gets its own answer", async (t) => {
  const f = new Fixture(t);
  const { proxy, queue } = await behindProxy(f);
  const { jobs } = await f.queue().sendMany(range(300).map((n) => queue.prepare("quick", { n }, { queue: f.queue() })));
  const missing = [randomUUID(), "7", undefined as never].map((id) =>
    assert.rejects(queue.job(id).status(), JobNotFound),
  );
  const statuses = await Promise.all(jobs.map(({ id }) => queue.job(id).status()));
  const cancelled = await Promise.all(jobs.slice(100).map(({ id }) => queue.job(id).cancel()));
  await Promise.all(missing);

  assert.deepEqual(
    statuses.map((status) => status.input),
    range(300).map((n) => ({ n })),
  );
  assert.ok(cancelled.every(({ state }) => state === "skipped"));
  assert.equal(proxy.seen.length, 2);
  assert.equal((await queue.counts()).ready, 100);
});

test("handles from before a purge neither read nor cancel the jobs that have their offsets now", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const send = () => queue.sendMany(range(3).map(() => queue.prepare("quick")));
  const old = await send();
  await api("DELETE", `${f.topicPath()}/purge`);
  await send();
  await assert.rejects(old.statuses(), JobNotFound);
  await Promise.all(old.jobs.map((job) => assert.rejects(job.cancel(), JobNotFound)));
  assert.equal((await queue.counts()).ready, 3);
});

test("a result comes although more jobs were awaited before it than there are requests", async (t) => {
  const f = new Fixture(t);
  const { proxy, queue } = await behindProxy(f);
  const { jobs } = await queue.sendMany(range(12).map(() => queue.prepare("quick")));
  const ends: Promise<unknown>[] = [];
  for (const job of jobs) {
    ends.push(job.result(PATIENCE).catch((error: unknown) => error));
    const before = proxy.seen.length;
    await eventually(() => proxy.seen.length > before);
  }
  await Promise.all(jobs.map((job) => job.cancel()));
  assert.ok((await Promise.all(ends)).every((end) => end instanceof JobFailed));
});

test("a job that has not begun when it expires is skipped, and says so", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("ping", () => "pong");
  const [late, timely] = [await task.send({}, { expires: 1 }), await task.send({}, { expires: "1h" })];
  f.work(queue);
  assert.equal(await timely.result(PATIENCE), "pong");
  await assert.rejects(late.result(PATIENCE), { state: "skipped", skipReason: "expired" });
});

test("a last job is held until its batch has ended, and then reads the results in order", async (t) => {
  const queue = new Fixture(t).queue();
  const square = queue.task("square", ({ n }: { n: number }) => n * n);
  const join = queue.task("join", async (_, { batch }) => [batch?.total, batch?.failed, await batch?.results()]);
  const sent = await queue.sendMany(
    range(4).map((n) => square.prepare({ n })),
    { last: join.prepare() },
  );
  const [empty, plain] = [await queue.sendMany([], { last: join.prepare() }), await join.send()];
  assert.deepEqual((await inState(sent.last, "held")).batch, { total: 4, done: 0, failed: 0, open: 4 });
  await queue.job(plain.id).cancel();
  await drain(queue);

  assert.deepEqual(await sent.last.result(), [4, 0, [0, 1, 4, 9]]);
  assert.deepEqual(await empty.last.result(), [0, 0, []]);
});

test("the last job of a failed batch is dead without running, and a retry of the dead letters completes it", async (t) => {
  const queue = new Fixture(t).queue();
  const steps: unknown[] = [];
  let isPaid = false;
  const charge = queue.task("charge", () => isPaid || Promise.reject(new Reject("declined")));
  const ship = queue.task("ship", { onDead: (_, { reason }) => steps.push(reason) }, () => steps.push("shipped"));
  const { last } = await queue.sendMany([charge.prepare()], { last: ship.prepare() });
  await drain(queue);
  const reason = "1 of the 1 jobs of its batch has failed.";
  await assert.rejects(last.result(), { state: "dead", reason });

  isPaid = true;
  assert.equal(await queue.retry({ state: "dead" }), 2);
  await drain(queue);
  assert.deepEqual([steps, (await last.status()).state], [[reason, "shipped"], "done"]);
});

test("with afterFailures a last job runs, and batch.results then makes it a dead letter", async (t) => {
  const queue = new Fixture(t).queue();
  const step = queue.task("step", ({ ok }: { ok: boolean }) => (ok ? new Map() : Promise.reject(new Reject("broken"))));
  const strict = queue.task("strict", { afterFailures: true }, (_, { batch }) => batch?.results());
  const lenient = queue.task("lenient", { afterFailures: true }, async (_, { batch }) =>
    (await batch?.statuses())?.map(({ state, resultGone }) => `${state} ${resultGone}`),
  );
  const steps = [true, false].map((ok) => step.prepare({ ok }));
  const one = await queue.sendMany(steps, { last: strict.prepare() });
  const other = await queue.sendMany(steps, { last: lenient.prepare() });
  await drain(queue);

  const { state, reason, deliveryCount } = await one.last.status();
  assert.deepEqual([state, deliveryCount], ["dead", 1]);
  assert.match(reason ?? "", /A job of its batch has failed.*broken/);
  assert.deepEqual(await other.last.result(), ["done true", "dead false"]);
});

test("cancelling a last job cancels the open jobs of its batch, and no others", async (t) => {
  const queue = new Fixture(t).queue();
  const step = queue.task("step", () => 1);
  const steps = [step.prepare(), step.prepare({}, { delay: "1h" })];
  const send = () => queue.sendMany(steps, { last: step.prepare() });
  const [cancelled, other] = [await send(), await send()];
  await drain(queue);
  assert.equal((await queue.job(cancelled.last.id).cancel()).state, "skipped");
  assert.deepEqual(
    [...(await cancelled.statuses()), ...(await other.statuses())].map(({ state }) => state),
    ["done", "skipped", "done", "scheduled"],
  );
});

test("a batch is stored once or not at all", async (t) => {
  const queue = new Fixture(t).queue();
  const [job, last] = [queue.prepare("step"), queue.prepare("join")];
  await assert.rejects(queue.sendMany([job, queue.prepare("step", {}, { unique: "a" })], { last }), RequestFailed);
  await assert.rejects(queue.sendMany([queue.prepare("step", {}, { idempotencyKey: "a" })], { last }), TypeError);
  const send = () => queue.sendMany([job, job], { last, idempotencyKey: "import-7" });
  const [first, second] = [await send(), await send()];
  assert.deepEqual([first.jobs[0]?.offset, second.last.id], [0, first.last.id]);
  await first.last.cancel();
  await assert.rejects(send(), { name: "JobFailed", message: /cancelled/ });
});
