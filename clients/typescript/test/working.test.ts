// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Retry, type RunningJob, Snooze, work } from "keptlog";
import { drain } from "keptlog/testing";
import { api, eventually, Fixture, gate, inState, PATIENCE, SERVER } from "./support/fixture.js";
import { claimsJobs, onlyOnce, reportsOutcomes, startProxy } from "./support/proxy.js";

test("a failure is retried, and its reason and stack reach the server without the error's other members", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: 10, maxDeliveries: 3 });
  const task = queue.task("fail", function flaky() {
    throw Object.assign(new TypeError("fetch failed", { cause: new Error("refused") }), { token: "a-secret" });
  });
  const heard: string[] = [];
  const onFailure = (_: unknown, { deliveryCount, lastDelivery }: RunningJob) => {
    heard.push(`${deliveryCount} ${lastDelivery}`);
    return Promise.reject(new Error("the error tracker is broken"));
  };
  f.work(queue, { onFailure });
  const job = await task.send();

  await assert.rejects(job.result(PATIENCE), { state: "dead", reason: "TypeError: fetch failed (Error: refused)" });
  assert.deepEqual(heard, ["1 false", "2 false", "3 true"]);
  // The server stores a failure's detail just after the release.
  await eventually(async () => (await job.status()).failures.length === 3);
  const failures = JSON.stringify((await job.status()).failures);
  assert.match(failures, /flaky.*Caused by: Error: refused/);
  assert.doesNotMatch(failures + f.warnings.join(), /a-secret/);
  assert.equal(f.warningsWith(`A job has failed: queue=jobs task="fail" id=${job.id}`).length, 3);
});

test("a handler may throw anything", async (t) => {
  const queue = new Fixture(t).queue({ maxDeliveries: 1 });
  const thrown: unknown[] = [undefined, "a text", Object.create(null), new Error(`\ud83d${"é".repeat(9_000)}`)];
  const task = queue.task("throw", ({ index }: { index: number }) => {
    throw thrown[index];
  });
  const jobs = await Promise.all(thrown.map((_, index) => task.send({ index })));
  await drain(queue);
  const reasons = await Promise.all(jobs.map(async (job) => (await job.status()).reason));
  assert.deepEqual(reasons, ["undefined", "a text", "[Object: null prototype] {}", `Error: \ufffd${"é".repeat(122)}`]);
});

test("Retry and Snooze choose when a job comes again, and a snooze is not counted", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: "1h", maxDeliveries: 2 });
  const tries: number[] = [];
  const task = queue.task("wait", (_, job) => {
    if (tries.push(job.deliveryCount) <= 3) throw new Snooze(10);
    if (job.deliveryCount === 1) throw new Retry("rate limited", { delay: "10ms" });
    return tries;
  });
  const later = queue.task("later", () => Promise.reject(new Snooze("2d")));
  f.work(queue);

  assert.deepEqual(await (await task.send()).result(PATIENCE), [1, 1, 1, 1, 2]);
  const { dueAt } = await inState(await later.send(), "retrying");
  assert.equal(Math.round((Number(dueAt) - Date.now()) / 86_400_000), 2);
});

test("on a queue that names no back-off and no limit, a failure waits a second and the worker warns once", async (t) => {
  const f = new Fixture(t);
  await f.createPlainQueue({ backoff: "0s", max_deliveries: 0 });
  const queue = f.queue();
  const times: number[] = [];
  const task = queue.task("flaky", () => {
    if (times.push(performance.now()) === 1) throw new Error("not yet");
  });
  f.work(queue);
  await (await task.send()).result(PATIENCE);
  assert.ok(Number(times[1]) - Number(times[0]) >= 990);
  assert.equal(f.warningsWith("retried for ever").length, 1);
});

test("a job with an unknown task goes back uncounted, until it has been due for an hour", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1 });
  queue.task("known", () => 1);
  const fresh = await queue.send("new");
  await drain(queue);
  const { state, reason, dueAt } = await fresh.status();
  assert.deepEqual([state, reason], ["retrying", 'The worker does not know the task "new".']);
  assert.ok(Number(dueAt) - Date.now() <= 10_000);
  await fresh.cancel();

  const old = await queue.send("new");
  const now = Date.now();
  t.mock.method(Date, "now", () => now + 3_700_000);
  await drain(queue);
  await assert.rejects(old.result(), { state: "dead", reason: /does not know the task/ });
});

test("a job from curl runs, unless it names no task or has no JSON object", async (t) => {
  const f = new Fixture(t);
  await f.createPlainQueue({ max_deliveries: 5 });
  const queue = f.queue();
  queue.task("double", ({ n }: { n: number }) => 2 * n);
  const post = async (query: string, body: string) => {
    const reply = await fetch(`${SERVER}${f.topicPath()}/events${query}`, { method: "POST", body });
    const { confirmations } = (await reply.json()) as { confirmations: [{ message_id: string }] };
    return queue.job(confirmations[0].message_id);
  };
  const [good, list, unnamed] = [
    await post("?task=double", '{"n":4}'),
    await post("?task=double", "[4]"),
    await post("", "{}"),
  ];
  await drain(queue);
  assert.equal(await good.result(), 8);
  await assert.rejects(list.result(), { state: "dead", reason: /not a JSON object/ });
  await assert.rejects(unnamed.result(), { state: "dead", reason: /names no task/ });
});

test("at its time limit a handler is aborted and its try fails, even if it never returns", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 2, backoff: 10 });
  const signals: AbortSignal[] = [];
  const task = queue.task("hang", { timeLimit: 50 }, (_, job) => {
    signals.push(job.signal);
    return gate().opened;
  });
  f.work(queue, { concurrency: 1, shutdownTimeout: 100 });
  await assert.rejects((await task.send()).result(PATIENCE), { state: "dead", reason: /time limit of 50 ms/ });
  await eventually(() => f.warningsWith("has not stopped").length === 2);
  assert.deepEqual(
    signals.map((signal) => (signal.reason as Error).name),
    ["TimeoutError", "TimeoutError"],
  );
});

test("a handler is aborted when its lease is lost", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ lease: "1s" });
  const reason = gate<unknown>();
  const task = queue.task("long", (_, { signal }) => once(signal, "abort").then(() => reason.open(signal.reason)));
  f.work(queue);
  await inState(await task.send(), "running");
  await api("DELETE", `${f.topicPath()}/purge`);
  assert.match(String(await reason.opened), /lost the job's lease/);
});

test("as many handlers run at once as the concurrency allows", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const full = gate();
  let running = 0;
  let most = 0;
  const task = queue.task("count", async () => {
    most = Math.max(most, ++running);
    if (running === 5) full.open();
    await full.opened.then(() => sleep(1));
    running--;
  });
  const jobs = await Promise.all(Array.from({ length: 60 }, () => task.send()));
  f.work(queue, { concurrency: 5 });
  for (const job of jobs) await job.result(PATIENCE);
  assert.equal(most, 5);
});

test("short jobs are claimed and acknowledged together", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const task = queue.task("quick", () => 1);
  await Promise.all(Array.from({ length: 500 }, () => task.send()));
  proxy.seen.length = 0;
  await drain(queue);
  assert.equal((await api("GET", f.groupPath())).done, 500);
  assert.ok(proxy.seen.length < 150, `${proxy.seen.length} requests`);
});

test("a request reports many outcomes of any kind and fills all free slots, also with one delivery and limits", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }), maxDeliveries: 1, maxInFlightPerKey: 100 });
  const task = queue.task("half", async ({ n }: { n: number }) => {
    await sleep(20);
    if (n % 2 === 1) throw new Error(`odd ${n}`);
    return n;
  });
  const jobs = await Promise.all(Array.from({ length: 300 }, (_, n) => task.send({ n }, { key: `${n % 7}` })));
  f.work(queue, { concurrency: 100 });
  await eventually(async () => {
    const { done, dead } = await api("GET", f.groupPath());
    return done === 150 && dead === 150;
  });
  const calls = proxy.seen.filter(({ url }) => url.includes("/work"));
  assert.ok(calls.length < 100, `${calls.length} requests`);
  assert.ok(calls.some((call) => claimsJobs(call) && reportsOutcomes(call)));
  assert.deepEqual([(await jobs[298]?.status())?.result, (await jobs[299]?.status())?.reason], [298, "Error: odd 299"]);
});

test("the jobs of a claim whose reply is lost come again at once and uncounted", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = onlyOnce(claimsJobs, "lose reply");
  const queue = f.queue({ client: f.client({ url: proxy.url }), maxDeliveries: 1, lease: "1h" });
  const task = queue.task("count", (_, job) => job.deliveryCount);
  const jobs = [await task.send(), await task.send()];
  f.work(queue);
  for (const job of jobs) assert.equal(await job.result(PATIENCE), 1);
});

test("with a concurrency for each queue, a full queue takes no slot of another", async (t) => {
  const f = new Fixture(t);
  const queues = [f.queue({}, "first"), f.queue({}, "second")];
  const end = gate();
  const running: string[] = [];
  const sends = queues.flatMap((queue) => {
    const task = queue.task("wait", () => (running.push(queue.name), end.opened));
    return Array.from({ length: 5 }, () => task.send());
  });
  const jobs = await Promise.all(sends);
  f.work(queues, { concurrency: { first: 1, second: 3 } });
  await eventually(() => running.length >= 4);
  const claimed = await Promise.all(queues.map(async ({ name }) => (await api("GET", f.groupPath(name))).claimed));
  assert.deepEqual(
    [running.sort(), claimed],
    [
      ["first", "second", "second", "second"],
      [1, 3],
    ],
  );
  end.open();
  for (const job of jobs) await job.result(PATIENCE);
  await assert.rejects(work(queues, { concurrency: { frist: 1 } }), /"frist".*first, second/);
  await assert.rejects(work(queues, { concurrency: { first: 0 } }), RangeError);
});

test("a worker follows a function for its concurrency up and down, and stops no running job", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const ends: (() => void)[] = [];
  const task = queue.task("wait", () => new Promise<void>((end) => ends.push(end)));
  await queue.sendMany(Array.from({ length: 6 }, () => task.prepare()));
  let [wanted, reads] = [1, 0];
  f.work(queue, { concurrency: { jobs: () => (reads++, wanted) } });
  await eventually(() => ends.length === 1);
  wanted = 3;
  await eventually(() => ends.length === 3);

  [wanted, reads] = [1, 0];
  await eventually(() => reads > 0);
  wanted = 0;
  for (const [index, end] of ends.slice(0, 2).entries()) {
    end();
    await eventually(async () => (await queue.counts()).done === index + 1);
  }
  await eventually(() => f.warningsWith("concurrency stays at 1").length === 1);
  assert.deepEqual([ends.length, (await queue.counts()).running], [3, 1]);
  ends[2]?.();
  await eventually(() => ends.length === 4);
});

test("a job that may have killed a worker runs alone in its last delivery, even if the worker is never idle", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 2, backoff: 10 });
  let running = 0;
  const suspect = queue.task("suspect", async (_, job) => {
    const before = running;
    await sleep(150);
    return [job.deliveryCount, before, running];
  });
  queue.task("busy", async () => {
    running++;
    await queue.send("busy", {}, { delay: 20 });
    await sleep(60);
    running--;
  });
  const job = await suspect.send();
  // This claim stands for a worker that the job has killed.
  await api("POST", `${f.groupPath()}/claims?lease=1s`);
  await queue.send("busy");
  f.work(queue, { shutdownTimeout: "1m" });
  assert.deepEqual(await job.result(PATIENCE), [2, 0, 0]);
});

test("in a FIFO queue, the jobs of a key run one at a time and in order, also when some fail", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: 10 }, "jobs.fifo");
  const log: Record<string, string[]> = { a: [], b: [], c: [] };
  const task = queue.task("step", async ({ n }: { n: number }, { key = "", deliveryCount }) => {
    if (n % 7 === 5 && deliveryCount === 1) throw new Error("once");
    log[key]?.push(`start ${n}`);
    await sleep(1);
    log[key]?.push(`end ${n}`);
  });
  const numbers = [...Array(20).keys()];
  let last;
  for (const n of numbers) last = await Promise.all(Object.keys(log).map((key) => task.send({ n }, { key })));
  f.work(queue);
  for (const job of last ?? []) await job.result(PATIENCE);
  const expected = numbers.flatMap((n) => [`start ${n}`, `end ${n}`]);
  assert.deepEqual(log, { a: expected, b: expected, c: expected });
});

test("short and long results of one key reach the server whole and in order", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({}, "jobs.fifo");
  // The results lie on both sides of the length up to which they travel between the threads in shared memory.
  const textOf = (n: number) => "é".repeat(n % 3 === 0 ? 100 + (n % 50) : n % 5);
  const task = queue.task("text", ({ n }: { n: number }) => textOf(n));
  const jobs = await Promise.all(Array.from({ length: 150 }, (_, n) => task.send({ n }, { key: "a" })));
  await drain(queue);
  assert.deepEqual(f.warnings, []);
  const results = await Promise.all(jobs.map((job) => job.result({ timeout: 0 })));
  results.forEach((result, n) => assert.equal(result, textOf(n)));
});

test("a worker claims from its queues in their order, and waits on each when it is idle", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const client = f.client({ url: proxy.url });
  const [urgent, bulk] = [f.queue({ client }, "urgent"), f.queue({ client }, "bulk")];
  const order: string[] = [];
  const hurry = urgent.task("hurry", () => order.push("urgent"));
  const plod = bulk.task("plod", () => order.push("bulk"));
  const jobs = [await plod.send(), await hurry.send(), await plod.send(), await hurry.send()];
  f.work([urgent, bulk], { concurrency: 1 });
  for (const job of jobs) await job.result(PATIENCE);
  assert.deepEqual(order, ["urgent", "urgent", "bulk", "bulk"]);

  const waitsOn = (name: string) => proxy.seen.some(({ url }) => url.includes(name) && url.includes("wait_only=true"));
  await eventually(() => waitsOn("urgent") && waitsOn("bulk"));
  assert.equal(await (await plod.send()).result(PATIENCE), 5);
});

test("a worker ends with an error when its queue is deleted", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("quick", () => 1);
  const ended = assert.rejects(queue.work({ signal: t.signal }), { name: "RequestFailed", status: 404 });
  await (await task.send()).result(PATIENCE);
  await api("DELETE", `/streams/${f.stream}`);
  await ended;
});

test("the reason of a failed connection names its cause, which Node puts into an AggregateError", async (t) => {
  const queue = new Fixture(t).queue({ maxDeliveries: 1 });
  const cause = new AggregateError([new Error("connect ECONNREFUSED ::1:5432")]);
  const job = await queue.task("connect", () => Promise.reject(new TypeError("fetch failed", { cause }))).send();
  await drain(queue);
  await assert.rejects(job.result(), { reason: "TypeError: fetch failed (Error: connect ECONNREFUSED ::1:5432)" });
});
