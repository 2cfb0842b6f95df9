// SPDX-License-Identifier: Apache-2.0
// The tries, the back-off and the time limit of one send.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { RunningJob } from "keptlog";
import { api, eventually, Fixture, inState, PATIENCE } from "./support/fixture.js";

const fail = () => Promise.reject(new Error("broken"));

test("a send's tries replace those of its task in both directions, up to the queue's limit", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 5, backoff: "1ms" });
  const tries = new Map<number, boolean[]>();
  const dead: number[] = [];
  const onDead = ({ asked }: { asked: number }) => dead.push(asked);
  const task = queue.task("t", { maxDeliveries: 2, onDead }, ({ asked }: { asked: number }, job: RunningJob) => {
    tries.getOrInsert(asked, []).push(job.lastDelivery);
    return fail();
  });
  const jobs = await Promise.all([1, 3, 50].map((asked) => task.send({ asked }, { maxDeliveries: asked })));
  f.work(queue);
  for (const job of jobs) await inState(job, "dead");
  assert.deepEqual(Object.fromEntries(tries), { 1: [true], 3: [false, false, true], 50: [false, false, false, true] });
  assert.deepEqual(dead.toSorted(), [1, 3, 50]);
  assert.equal(f.warningsWith("A job asks for").length, 1);
  assert.equal(f.warningsWith("A job asks for 50 tries, but the queue jobs allows it only 4.").length, 1);
});

test("a send's back-off and time limit replace those of its task, also in a schedule", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const slow = queue.task("slow", { backoff: "1h" }, (_, { signal }) => once(signal, "abort"));
  const patient = queue.task("patient", { timeLimit: "1ms" }, (_, job) =>
    eventually(() => isOver && !job.signal.aborted),
  );
  let isOver = false;
  const limits = { maxDeliveries: 2, backoff: 0, timeLimit: "10ms" };
  const [waiting, job] = [await patient.send({}, { timeLimit: "100 days" }), await slow.send({}, limits)];
  f.work(queue);
  await assert.rejects(job.result(PATIENCE), /time limit of 10 ms/);
  // The server stores a failure's detail just after the release.
  await eventually(async () => (await job.status()).failures.length === 2);
  isOver = true;
  assert.equal(await waiting.result(PATIENCE), true);

  await slow.setSchedule("s", { cron: "@yearly", ...limits });
  const { headers } = await api<{ headers: object }>("GET", `${f.topicPath()}/schedules/s`);
  assert.deepEqual(headers, { "keptlog-limits": '{"max_deliveries":2,"backoff_ms":0,"time_limit_ms":10}' });
});

test("a sender refuses wrong limits, and a worker leaves a job with unreadable ones to newer code", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("t", (_, { headers }) => headers);
  for (const wrong of [{ maxDeliveries: 0 }, { maxDeliveries: 1.5 }, { backoff: "31d" }, { timeLimit: 0 }]) {
    await assert.rejects(task.send({}, wrong), RangeError);
  }
  await queue.counts();
  const post = async (limits: string) => {
    const own = { "Keptlog-Header-keptlog-limits": limits };
    return queue.job((await api<{ message_id: string }>("POST", `${f.topicPath()}/events?task=t`, {}, own)).message_id);
  };
  const [unreadable, newer] = [await post('{"max_deliveries":"2"}'), await post('{"priority":1}')];
  f.work(queue);
  assert.deepEqual(await newer.result(PATIENCE), {});
  await eventually(async () => (await unreadable.status()).reason === "The header keptlog-limits cannot be read.");
});
