// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { type JobStatus, Reject } from "keptlog";
import { drain } from "keptlog/testing";
import { adminOf } from "./recipes/admin.js";
import { eventually, Fixture, gate, PATIENCE } from "./support/fixture.js";

async function listed(jobs: AsyncIterable<JobStatus>) {
  const all = [];
  for await (const job of jobs) all.push(job);
  return all;
}

test("the guide's admin page works for a user who has only manage_jobs", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const fail = () => Promise.reject(new Reject("no server"));
  const [mail, digest] = [queue.task("mail", fail), queue.task("mail_digest", fail)];
  const { jobs } = await queue.sendMany([mail.prepare(), mail.prepare(), mail.prepare(), digest.prepare()]);
  await drain(queue);
  const admin = adminOf(f.queue({ client: f.client(await f.user("manage_jobs")) }));

  await admin.setPaused(true);
  const { counts, workers, dead } = await admin.overview();
  assert.deepEqual([counts.dead, counts.ready, counts.paused], [4, 0, true]);
  assert.match(workers[0]?.name ?? "", new RegExp(String(process.pid)));
  assert.deepEqual(
    dead.map(({ id, reason }) => [id, reason]),
    jobs.map(({ id }) => [id, "no server"]),
  );
  const shown = [jobs[0]?.id ?? ""];
  assert.deepEqual([await admin.retry(shown), await admin.retry(shown), await admin.retryAll("mail")], [1, 0, 2]);
  await admin.setPaused(false);
  const after = await admin.overview();
  assert.deepEqual([after.counts.paused, after.dead.map(({ task }) => task)], [false, ["mail_digest"]]);
});

test("lists have all pages and match a task exactly, and skip needs a state", async (t) => {
  const queue = new Fixture(t).queue();
  const keyed = (n: number) => queue.prepare("mail", {}, { key: n < 30 ? "acme" : "globex" });
  await queue.sendMany(Array.from({ length: 230 }, (_, n) => keyed(n)));
  await queue.send("mail_digest", {}, { delay: "1h" });
  const lengths = await Promise.all(
    [{}, { task: "mail" }, { key: "acme" }, { limit: 105 }, { state: "scheduled" as const }].map(
      async (options) => (await listed(queue.jobs(options))).length,
    ),
  );
  assert.deepEqual(lengths, [231, 230, 30, 105, 1]);

  await assert.rejects(queue.skip({ key: "acme" } as never), /needs a state/);
  assert.equal(await queue.skip({ state: "ready", key: "acme" }), 30);
  const { ready, scheduled, skipped } = await queue.counts();
  assert.deepEqual([ready, scheduled, skipped], [200, 1, 30]);
});

test("a schedule that was set at run time sends jobs, and a worker's start leaves it alone", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const ran = gate<unknown>();
  const sync = queue.task("sync", ({ customer }: { customer: string }, job) =>
    ran.open([customer, job.headers.tenant]),
  );
  sync.schedule("nightly", { cron: "@daily", input: { customer: "all" }, unique: true, expires: "1h" });
  await sync.setSchedule("acme", { every: "1s", input: { customer: "acme" }, headers: { tenant: "a" } });
  f.work(queue);
  assert.deepEqual(await ran.opened, ["acme", "a"]);

  const schedules = await eventually(() => queue.schedules().then((all) => all.length === 2 && all));
  assert.deepEqual(
    schedules.map(({ name, declaredBy, paused, unique, input }) => [name, declaredBy, paused, unique, input]).sort(),
    [
      ["acme", "runtime", false, false, { customer: "acme" }],
      ["nightly", "code", false, true, { customer: "all" }],
    ],
  );
  assert.deepEqual(f.warnings, []);

  const taken = { code: "schedule_name_taken" };
  const other = f.queue().task("other", () => undefined);
  await assert.rejects(sync.setSchedule("nightly", { every: "1h", input: { customer: "x" } }), taken);
  await Promise.all(["acme", "nightly"].map((name) => assert.rejects(other.setSchedule(name, { every: "1h" }), taken)));
  await assert.rejects(other.deleteSchedule("acme"), taken);
  assert.deepEqual([await sync.deleteSchedule("acme"), await sync.deleteSchedule("acme")], [true, false]);
});

test("a filter that is null or undefined selects no jobs instead of all", async (t) => {
  const queue = new Fixture(t).queue();
  await queue.send("bill", {}, { key: "acme" });
  for (const name of ["key", "task", "ids"]) {
    await assert.rejects(queue.skip({ state: "ready", [name]: null }), TypeError);
    await assert.rejects(queue.skip({ state: "ready", [name]: undefined }), TypeError);
  }
  assert.equal((await queue.counts()).ready, 1);
});

test("a job that is sent to another queue runs there", async (t) => {
  const f = new Fixture(t);
  const [bulk, urgent] = [f.queue({}, "bulk"), f.queue({}, "urgent")];
  const job = await bulk.task("thumbnail", () => "made").send({}, { queue: urgent });
  await drain(urgent);
  assert.equal(await urgent.job(job.id).result(), "made");
  await assert.rejects(bulk.send("thumbnail", {}, { queue: "urgent" as never }), /must be a Queue/);
});

test("no job goes to a queue of another stream, or to one whose own task of that name would get it", async (t) => {
  const f = new Fixture(t);
  const [photos, files] = [f.queue({}, "photos"), f.queue({}, "files")];
  const task = photos.task("delete", () => "a photo");
  files.task("delete", () => "a file");
  for (const [queue, message] of [
    [files, /"files" has another task "delete"/],
    [new Fixture(t).queue(), /in another stream/],
  ] as const) {
    await assert.rejects(task.send({}, { queue }), message);
    await assert.rejects(task.cancelWaiting("name", { queue }), message);
    await assert.rejects(task.setSchedule("name", { every: "1h", queue }), message);
    assert.throws(() => task.prepare({}, { queue }), message);
    assert.throws(() => task.schedule("name", { every: "1h", queue }), message);
  }
});

test("counts has the figures of each task, and zeros for a task without jobs", async (t) => {
  const queue = new Fixture(t).queue();
  const mail = queue.task("mail", ({ ok }: { ok: boolean }) => ok || Promise.reject(new Reject("no server")));
  await queue.sendMany([true, true, true, false].map((ok) => mail.prepare({ ok })));
  await drain(queue);
  const { tasks, countedSince } = await eventually(async () => {
    const counts = await queue.counts();
    return counts.tasks.mail?.done === 3 && counts.tasks.mail.died === 1 && counts;
  });
  assert.deepEqual([Object.keys(tasks), tasks.mail?.failed, tasks.mail?.failureShare], [["mail"], 1, 0.25]);
  assert.ok(tasks.mail?.run !== undefined && tasks.mail.run.p95 >= tasks.mail.run.median);
  assert.ok(countedSince.getFullYear() > 2020 && countedSince <= new Date());
  const none = { done: 0, failed: 0, died: 0, perSecond: 0, failureShare: 0, wait: undefined, run: undefined };
  assert.deepEqual(tasks.other, none);
});

test("a pause with a duration ends by itself, and lifts no other pause", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("t", () => 1);
  await queue.pause({ duration: "1h" });
  const job = await task.send();
  await drain(queue);
  const { paused, pausedUntil, ready } = await queue.counts();
  assert.deepEqual([paused, Number(pausedUntil) > Date.now(), ready], [true, true, 1]);
  await queue.resume();
  await queue.pause({ duration: "50ms" });
  f.work(queue);
  await job.result(PATIENCE);

  await queue.pause();
  await queue.pause({ duration: "1ms" });
  await eventually(async () => (await queue.counts()).pausedUntil === undefined);
  assert.equal((await queue.counts()).paused, true);
  for (const wrong of [30_000, "30s", { duration: undefined }])
    await assert.rejects(queue.pause(wrong as never), /duration/);
});
