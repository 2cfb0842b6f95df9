// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Job, type Queue, Snooze } from "keptlog";
import { drain } from "keptlog/testing";
import { eventually, Fixture, PATIENCE } from "./support/fixture.js";
import { claimsJobs, onlyOnce, startProxy } from "./support/proxy.js";

test("Temporal's instants and durations serve wherever a Date or a duration does", async (t) => {
  const f = new Fixture(t);
  const [minute, long] = [Temporal.Duration.from("PT1M"), Temporal.Duration.from({ weeks: 1, days: 1, hours: 1 })];
  const queue = f.queue({ client: f.client({ retryTimeout: minute }), backoff: minute });
  const task = queue.task("timed", { timeLimit: minute }, (input: { at?: Temporal.Instant }) => input.at);
  const instant = Temporal.Now.instant().add({ hours: 1 }).round("second");
  for (const at of [instant, instant.toZonedDateTimeISO("Europe/Vienna")]) {
    const { dueAt } = await (await task.send({}, { at, expires: minute })).status();
    assert.equal(dueAt?.getTime(), instant.epochMilliseconds);
  }
  const { sentAt, dueAt } = await (await task.send({}, { delay: long })).status();
  assert.equal(Math.round((Number(dueAt) - Number(sentAt)) / 3_600_000), 8 * 24 + 1);
  assert.equal(new Snooze(minute).delay, 60_000);
  await task.setSchedule("often", { every: minute });

  const job = await task.send({ at: instant.toJSON() });
  await drain(queue);
  assert.equal(await job.result({ timeout: minute }), instant.toString());
  await assert.rejects(task.send({}, { delay: Temporal.Duration.from("P1M") }), /delay must not have months/);
  await assert.rejects(task.send({}, { delay: minute.negated() }), RangeError);
  // @ts-expect-error A time without a zone is no instant.
  await assert.rejects(task.send({}, { at: Temporal.Now.plainDateTimeISO() }), /at must be a valid Date/);
});

type Call = (queue: Queue, job: Job) => Promise<unknown>;
const READS: Call[] = [
  (_, job) => job.status(),
  (queue) => queue.counts(),
  (queue) => queue.workers(),
  (queue) => queue.schedules(),
  (queue) => Array.fromAsync(queue.jobs({ state: "ready" })),
  (queue) => queue.named("t", "a").status(),
];
const CHANGES: Call[] = [
  (_, job) => job.cancel(),
  (queue) => queue.named("t", "a").cancel(),
  (queue, job) => queue.skip({ state: "ready", ids: [job.id] }),
];

test("only a read gives up at the read timeout, and not in a handler", async (t) => {
  const [f, proxy] = [new Fixture(t), await startProxy(t)];
  const queue = f.queue({ client: f.client({ url: proxy.url, readTimeout: 1 }), maxDeliveries: 1 });
  const job = await queue.send("t", {}, { unique: "a", delay: "1h" });
  proxy.fault = () => "hang";
  await Promise.all(READS.map((read) => assert.rejects(read(queue, job), { code: "no_reply" })));
  proxy.fault = () => 503;
  const changed = Promise.all(CHANGES.map((change) => change(queue, job)));
  await assert.rejects(job.status(), { status: 503 });
  proxy.fault = onlyOnce(/\/workers$/, 503);
  await changed;

  const counting = await queue.task("count", async () => (await queue.workers()).length).send();
  await drain(queue);
  assert.equal(await counting.result(PATIENCE), 1);
});

test("an idle worker stops without waiting for the server", async (t) => {
  const [f, proxy] = [new Fixture(t), await startProxy(t)];
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  queue.task("t", () => 1);
  const stopping = new AbortController();
  const working = queue.work({ signal: stopping.signal });
  t.after(() => stopping.abort());
  await eventually(() => proxy.seen.some(({ url }) => url.includes("wait_only")));
  proxy.fault = () => "hang";
  stopping.abort();
  await working;

  assert.deepEqual(f.warnings, []);
  for (const { url } of proxy.seen.filter(claimsJobs)) assert.ok(Number(/wait=(\d+)ms/.exec(url)?.[1]) < 50, url);
});
