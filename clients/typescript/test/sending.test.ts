// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { InvalidInput, Queue, SendUnconfirmed } from "keptlog";
import { drain } from "keptlog/testing";
import { z } from "zod";
import { api, Fixture, SERVER } from "./support/fixture.js";
import { Program } from "./support/program.js";
import { onlyOnce, startProxy } from "./support/proxy.js";

interface Stored {
  key?: string;
  deliver_at?: string;
  data: object;
  headers: Record<string, string>;
}

async function stored(f: Fixture) {
  return (await api<{ events: Stored[] }>("GET", `${f.topicPath()}/events?limit=1000`)).events;
}

test("the first send creates a synced and fair queue, and stores an event that names its task", async (t) => {
  const f = new Fixture(t);
  const job = await f.queue({ lease: "5s" }).send("größe ändern", { url: "猫.png" }, { key: "a&b ü" });

  assert.deepEqual([job.partition, job.offset], [0, 0]);
  const [event] = await stored(f);
  assert.deepEqual(
    [event?.data, event?.key, event?.headers],
    [{ url: "猫.png" }, "a&b ü", { "keptlog-task": "größe ändern" }],
  );
  assert.deepEqual(await f.options("fair", "backoff", "max_deliveries", "lease"), ["true", "1s", "10", "5s"]);
  assert.equal((await api("GET", `/streams/${f.stream}/queues/jobs`)).durability, "persisted");
  assert.deepEqual(f.warnings, []);
});

test("a queue that the library has created refuses a job that is no JSON object", async (t) => {
  const f = new Fixture(t);
  await f.queue().send("quick", { n: 1 });
  const reply = await fetch(`${SERVER}${f.topicPath()}/events?task=quick`, { method: "POST", body: "n\n2" });
  assert.equal(reply.status, 400);
  assert.match(await reply.text(), /must be a JSON object/);
  assert.equal((await stored(f)).length, 1);
});

test("a stream cannot have a name of digits", async () => {
  await assert.rejects(async () => new Queue("jobs", { stream: "2027" }).send("quick", {}), /read as an id/);
});

test("clients that use a new queue at the same time all succeed", async (t) => {
  const f = new Fixture(t);
  await Promise.all([1, 2, 3, 4].map((n) => f.queue().send("quick", { n })));
  assert.equal((await stored(f)).length, 4);
});

test("a send creates its queue again after somebody has deleted it", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  await queue.send("quick", { n: 1 });
  await api("DELETE", `/streams/${f.stream}`);
  await queue.send("quick", { n: 2 });
  assert.deepEqual(
    (await stored(f)).map((event) => event.data),
    [{ n: 2 }],
  );
});

test("declaring makes no request, and mistakes in a declaration fail at once", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const task = queue.task("one", () => 1).schedule("nightly", { cron: "@daily" });

  assert.throws(() => queue.task("one", () => 2), /already has a task "one"/);
  assert.throws(() => task.schedule("nightly", { every: "1h" }), /already has a schedule "nightly"/);
  assert.throws(() => new Queue("jobs", { attempts: 3 } as object), /no option "attempts".*maxDeliveries/);
  for (const backoff of ["2", "2 sex", "", -1, NaN]) {
    assert.throws(() => new Queue("jobs", { backoff }), /backoff must be a number of milliseconds or a text/);
  }
  await assert.rejects(task.send({}, { jobId: "7" } as object), /no option "jobId"/);
  await assert.rejects(task.send({}, { delay: 1, at: new Date() }), /either delay or at/);
  await assert.rejects(f.queue().work(), /has no tasks/);
  await assert.rejects(queue.work({ concurrency: 0 }), /concurrency must be/);
  assert.deepEqual(proxy.seen, []);
});

test("a delay or a time makes a job wait", async (t) => {
  const queue = new Fixture(t).queue();
  const at = new Date(Date.now() + 86_400_000);
  const jobs = await Promise.all([queue.send("a", {}, { delay: "1h 30 min" }), queue.send("a", {}, { at })]);
  const [delayed, timed] = await Promise.all(jobs.map((job) => job.status()));
  assert.equal(delayed?.state, "scheduled");
  assert.equal(Math.round((Number(delayed.dueAt) - Date.now()) / 600_000), 9);
  assert.deepEqual(timed?.dueAt, at);
});

test("a send whose reply is lost is repeated, and stores one job", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  proxy.fault = onlyOnce(/\/events/, "lose reply");
  const alone = await queue.send("quick", { n: 0 });
  proxy.fault = onlyOnce(/^\/calls/, "lose reply");
  const shared = await Promise.all([1, 2, 3].map((n) => queue.send("quick", { n })));

  assert.deepEqual([alone, ...shared].map((job) => job.offset).sort(), [0, 1, 2, 3]);
  assert.equal((await stored(f)).length, 4);
});

test("a send that never gets an answer gives up, and says that the job may be stored", async (t) => {
  const f = new Fixture(t);
  await f.queue().send("quick");
  for (const [pattern, fault] of [
    [/events/, "lose reply"],
    [/events/, "hang"],
    [/queues/, "hang"],
  ] as const) {
    const proxy = await startProxy(t);
    proxy.fault = ({ url }) => (pattern.test(url) ? fault : undefined);
    const queue = f.queue({ client: f.client({ url: proxy.url, retryTimeout: "500ms" }) });
    await assert.rejects(
      queue.send("quick"),
      (error) => error instanceof SendUnconfirmed && /may be stored/.test(error.message),
    );
  }
});

test("a caller's idempotency key returns the first job, but only for the same task", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const options = { idempotencyKey: "order 7\nü" };
  const first = await queue.send("charge", { n: 1 }, options);

  assert.equal((await f.queue().send("charge", { n: 1 }, options)).id, first.id);
  assert.notEqual((await queue.send("ship", { n: 1 }, options)).id, first.id);
  await assert.rejects(queue.send("charge", { n: 2 }, options), {
    name: "RequestFailed",
    code: "idempotency_key_reused",
  });
});

test("concurrent sends share requests, each gets its own answer, and a lone send goes alone", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  await queue.send("quick", { n: -1 });
  assert.match(proxy.seen.splice(0).at(-1)?.url ?? "", /\/events\?task=quick$/);

  const refused = assert.rejects(queue.send("quick", {}, { delay: "400d" }), { name: "RequestFailed", status: 400 });
  const jobs = await Promise.all(Array.from({ length: 700 }, (_, n) => queue.send("quick", { n, text: "é\n\n" })));
  await refused;

  assert.ok(proxy.seen.length < 40, `${proxy.seen.length} requests`);
  const events = await stored(f);
  jobs.forEach((job, n) => assert.deepEqual(events[job.offset]?.data, { n, text: "é\n\n" }));
});

test("sends go alone if they are large, or if a proxy refuses shared requests", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  await Promise.all([1, 2, 3].map(() => queue.send("quick", { text: "猫".repeat(300_000) })));
  proxy.fault = ({ url }) => (url === "/calls" ? 404 : undefined);
  const jobs = await Promise.all([1, 2, 3].map(() => queue.send("quick")));
  assert.deepEqual(jobs.map((job) => job.offset).sort(), [3, 4, 5]);
});

test("input that cannot be JSON or is too large fails before any request", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const cycle: Record<string, unknown> = {};
  cycle.self = cycle;
  const inputs: [unknown, RegExp][] = [
    [{ n: 1n }, /"n" is of the type BigInt/],
    [{ n: NaN }, /"n" is NaN/],
    [{ ids: new Set([1]) }, /"ids" is of the type Set/],
    [{ user: Promise.resolve() }, /"user" is of the type Promise/],
    [{ file: Buffer.from("x") }, /"file" is binary data/],
    [{ list: [undefined] }, /"0" is undefined/],
    [cycle, /circular/],
    [[1], /must be an object/],
    [null, /must be an object/],
    [{ text: "x".repeat(1 << 20) }, /at most 1048576/],
  ];
  for (const [input, message] of inputs) {
    await assert.rejects(queue.send("quick", input as object), { name: "InvalidInput", message });
  }
  assert.deepEqual(proxy.seen, []);
});

test("a schema stops bad input at the sender and at the worker, and the handler gets its output", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const schema = z.object({ day: z.iso.date().transform((day) => new Date(day)), width: z.number().default(200) });
  const task = queue.task("report", { schema }, ({ day, width }) => `${day.getUTCFullYear()} ${width}`);

  await assert.rejects(
    task.send({ day: "soon" }),
    (error) => error instanceof InvalidInput && /day: /.test(error.message),
  );
  const good = await task.send({ day: "2027-01-04" });
  const bad = await f.queue().send("report", { day: 7 });
  await drain(queue);

  assert.deepEqual((await stored(f))[0]?.data, { day: "2027-01-04" });
  assert.equal(await good.result(), "2027 200");
  assert.match((await bad.status()).reason ?? "", /schema of report: day: /);
});

test("a program that only sends exits by itself, and so do the children that it forks", async (t) => {
  const f = new Fixture(t);
  const ids = (await Program.start(f, "forks").succeeded()).trim().split("\n");
  assert.equal(new Set(ids).size, 3);
  assert.equal((await stored(f)).length, 3);
});

test("an invalid Date is refused, although JSON would turn it into null", async (t) => {
  const sending = new Fixture(t).queue().send("quick", { due: new Date("31.12.2026") });
  await assert.rejects(sending, { name: "InvalidInput", message: /"due" is an invalid Date/ });
});
