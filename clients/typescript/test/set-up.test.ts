// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Queue } from "keptlog";
import { drain } from "keptlog/testing";
import { z } from "zod";
import { api, eventually, Fixture, gate, inState, PATIENCE } from "./support/fixture.js";
import { claimsJobs, startProxy } from "./support/proxy.js";

test("a worker's start sets the options and schedules that differ, and keeps the rest", async (t) => {
  const f = new Fixture(t);
  await f.createPlainQueue({ paused: true, lease: "45s", max_deliveries: 3 });
  await api("POST", `/streams/${f.stream}/queues`, { name: "dead" });
  const schedules = `${f.topicPath()}/schedules`;
  await api("PUT", `${schedules}/nightly`, { cron: "0 1 * * *", payload: "{}", task: "report", paused: true });
  await api("PUT", `${schedules}/by-hand`, { cron: "0 1 1 1 *", payload: "{}", task: "report" });
  const proxy = await startProxy(t);
  const start = async () => {
    const options = {
      maxDeliveries: 5,
      backoff: 90_000,
      rateLimit: "600/60s",
      rateLimitPerKey: "5/s",
      maxInFlightPerKey: 2,
      resultExpiry: "48h",
      deadLetterQueue: "dead",
    };
    const queue = f.queue({ ...options, client: f.client({ url: proxy.url }) });
    queue
      .task("report", ({ kind }: { kind: string }) => kind)
      .schedule("nightly", { cron: "0 3 * * *", zone: "Europe/Berlin", input: { kind: "night" } })
      .schedule("rare", { every: "70 days", input: { kind: "rare" } });
    const stop = f.work(queue);
    await eventually(() => proxy.seen.some(claimsJobs));
    await stop();
    return proxy.seen.splice(0).filter((request) => request.body !== "" && !claimsJobs(request));
  };

  assert.equal((await start()).length, 1);
  assert.deepEqual(await f.options("max_deliveries", "lease", "paused"), ["5", "45s", "true"]);
  const { cron, zone, payload, paused } = await api("GET", `${schedules}/nightly`);
  assert.deepEqual([cron, zone, payload, paused], ["0 3 * * *", "Europe/Berlin", '{"kind":"night"}', true]);
  assert.equal((await api("GET", `${schedules}/by-hand`)).paused, false);
  assert.equal(f.warningsWith("has changed max_deliveries from 3 to 5").length, 1);
  f.warnings.splice(0);
  await start();
  assert.deepEqual(f.warnings, []);
});

test("a worker logs the limit of an operator that it undoes, and those that its code does not name", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxInFlight: 50 });
  queue.task("quick", () => 1);
  await drain(queue);
  assert.deepEqual(f.warnings, []);
  await api("PUT", f.groupPath(), { options: { max_in_flight: 1, rate_limit: "5/s", max_deliveries: 2 } });
  await drain(queue);
  assert.equal(f.warningsWith("has changed max_in_flight from 1 to 50,").length, 1);
  assert.match(f.warningsWith("does not name").join(), /name: max_deliveries=2 rate_limit=5\/1?s$/);
});

test("a worker's start leaves the schedules alone that were set at run time, and takes no later declaration", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("report", () => 1);
  task.schedule("nightly", { cron: "@yearly" }).schedule("taken", { cron: "@yearly" });
  const job = await task.send();
  const schedules = `${f.topicPath()}/schedules`;
  for (const name of ["acme", "taken"]) {
    await api("PUT", `${schedules}/${name}`, {
      cron: "0 1 1 1 *",
      payload: "{}",
      task: "report",
      declared_by: "runtime",
    });
  }
  const before = await api("GET", schedules);
  f.work(queue);
  assert.throws(() => task.schedule("late", { cron: "@yearly" }), { name: "TypeError", message: /use setSchedule/ });
  await job.result(PATIENCE);
  assert.deepEqual(await api("GET", `${schedules}?declared_by=runtime`), before);
  assert.equal((await api("GET", `${schedules}/nightly`)).declared_by, "code");
  assert.match(f.warnings.join("\n"), /^.*'taken' that the code declares is not set.*$/);
});

test("a renamed schedule is paused, and an old worker does not undo that", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const pausedAfterStart = async (reports: string[], sweeps: string[]) => {
    const queue = f.queue({ client: f.client({ url: proxy.url }) });
    const [report, sweep] = [queue.task("report", () => 1), queue.task("sweep", () => 1)];
    for (const name of reports) report.schedule(name, { cron: "@yearly" });
    for (const name of sweeps) sweep.schedule(name, { cron: "@yearly" });
    proxy.seen.splice(0);
    const stop = f.work(queue);
    await eventually(() => proxy.seen.some(claimsJobs));
    await stop();
    const all = (await api("GET", `${f.topicPath()}/schedules`)) as unknown as { name: string; paused: boolean }[];
    return all.filter(({ paused }) => paused).map(({ name }) => name);
  };

  assert.deepEqual(await pausedAfterStart(["nightly"], ["early", "late"]), []);
  assert.deepEqual(await pausedAfterStart(["daily"], []), ["nightly"]);
  assert.equal(f.warningsWith("does not declare: early, late.").length, 1);
  assert.deepEqual(await pausedAfterStart(["nightly"], []), ["nightly"]);
});

test("a worker does not start without a limit or a schedule that it may not set", async (t) => {
  const f = new Fixture(t);
  await f.createPlainQueue({ max_deliveries: 3 });
  const client = f.client(await f.user("poll_messages"));
  const [limited, scheduled] = [f.queue({ client, rateLimit: "5/s" }), f.queue({ client })];
  limited.task("a", () => 1);
  scheduled.task("a", () => 1).schedule("nightly", { cron: "@daily" });
  await assert.rejects(limited.work(), { status: 403, message: /lacks the limit rate_limit/ });
  await assert.rejects(scheduled.work(), { status: 403, message: /lacks the schedule 'nightly'/ });
});

test("a schedule's job has its input and its time", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const ran = gate<[string, Date | undefined]>();
  queue
    .task("tick", ({ clock }: { clock: string }, job) => ran.open([clock, job.scheduledFor]))
    .schedule("often", { every: "1s", input: { clock: "wall" } });
  f.work(queue);
  const [clock, time] = await ran.opened;
  await api("DELETE", `${f.topicPath()}/schedules/often`);
  assert.deepEqual([clock, time?.getMilliseconds()], ["wall", 0]);
});

test("a worker does not start with an invalid schedule", async (t) => {
  const f = new Fixture(t);
  const [badCron, badInput] = [f.queue(), f.queue()];
  badCron.task("a", () => 1).schedule("s", { cron: "every day" });
  badInput.task("a", { schema: z.object({ n: z.int() }) }, () => 1).schedule("s", { every: "1h", input: { n: 0.5 } });
  await assert.rejects(badCron.work(), { name: "RequestFailed", field: "cron" });
  await assert.rejects(badInput.work(), { name: "InvalidInput" });
});

test("a sender needs only send_messages, and a worker with only poll_messages warns of differences", async (t) => {
  const f = new Fixture(t);
  await f.createPlainQueue({ max_deliveries: 3 });
  for (const name of ["nightly", "yearly"]) {
    await api("PUT", `${f.topicPath()}/schedules/${name}`, { cron: "@yearly", payload: "{}", task: "quick" });
  }
  const [sending, polling] = [f.client(await f.user("send_messages")), f.client(await f.user("poll_messages"))];
  const sender = f.queue({ client: sending });
  const worker = f.queue({ client: polling, maxDeliveries: 5 });
  worker
    .task("quick", () => 1)
    .schedule("nightly", { cron: "@daily" })
    .schedule("yearly", { cron: "@yearly" });
  f.work(worker);

  const job = await sender.send("quick");
  assert.equal(await worker.job(job.id).result(PATIENCE), 1);
  await assert.rejects(job.status(), { name: "RequestFailed", status: 403 });
  assert.equal(f.warningsWith("max_deliveries from 3 to 5").length, 1);
  assert.equal(f.warningsWith("'nightly' of the queue jobs does not run as the code says").length, 1);
  assert.equal(f.warningsWith("'yearly'").length, 0);
  await assert.rejects(f.queue({ client: sending }, "missing").send("quick"), { status: 403, message: /missing/ });
  sender.task("quick", () => 1);
  await assert.rejects(sender.work(), { status: 403, message: /poll_messages/ });
});

/** Runs one job of a task that always fails for each limit, and returns how often the handlers and hooks have run. */
async function failForGood(f: Fixture, queue: Queue, limits: Record<string, number | undefined>) {
  const calls: Record<string, number> = {};
  const count = (name: string) => void (calls[name] = (calls[name] ?? 0) + 1);
  for (const [name, maxDeliveries] of Object.entries(limits)) {
    queue.task(name, { maxDeliveries, backoff: 1, onDead: () => count(`${name} is dead`) }, () => {
      count(name);
      throw new Error("The provider is down.");
    });
  }
  f.work(queue);
  for (const name of Object.keys(limits)) await inState(await queue.send(name), "dead");
  return calls;
}

test("a job of a queue from elsewhere fails for good, whether or not the worker may set the defaults", async (t) => {
  for (const maySet of [true, false]) {
    const f = new Fixture(t);
    await f.createPlainQueue();
    const queue = f.queue(maySet ? {} : { client: f.client(await f.user("poll_messages", "send_messages")) });
    assert.deepEqual(await failForGood(f, queue, { charge: undefined }), { charge: 9, "charge is dead": 1 });
    assert.deepEqual(await f.options("max_deliveries"), [maySet ? "10" : "0"]);
  }
});

test("a task may have a higher limit than the default, and the others keep that", async (t) => {
  const f = new Fixture(t);
  const calls = await failForGood(f, f.queue(), { patient: 12, usual: undefined });
  assert.deepEqual(calls, { patient: 12, "patient is dead": 1, usual: 9, "usual is dead": 1 });
});

test("a FIFO queue is fair, as it is from Python", async (t) => {
  const f = new Fixture(t);
  await f.queue({}, "steps.fifo").send("step", {}, { key: "k" });
  const { group } = await api("GET", `/streams/${f.stream}/queues/steps.fifo`);
  assert.equal((group as { options: { fair: { value: string } } }).options.fair.value, "true");
});
