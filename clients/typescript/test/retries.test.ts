// SPDX-License-Identifier: Apache-2.0
// A task's own limit, back-off and hook for its last failure.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Reject, Retry, type RunningJob, Snooze } from "keptlog";
import { drain } from "keptlog/testing";
import { z } from "zod";
import { api, eventually, Fixture, gate, inState, PATIENCE } from "./support/fixture.js";
import { Program } from "./support/program.js";

test("a task's limit decides its last delivery, and onDead gets the input and the reason once", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: "1h" });
  const steps: unknown[] = [];
  const schema = z.object({ n: z.coerce.number() });
  const onDead = ({ n }: { n: number }, { id, reason }: RunningJob) => {
    steps.push([n, id, reason]);
    throw new Error("the hook is broken");
  };
  const task = queue.task("fail", { schema, maxDeliveries: 3, backoff: 0, onDead }, (_, job) => {
    steps.push(job.lastDelivery);
    throw new Error(`try ${job.deliveryCount}`);
  });
  const job = await task.send({ n: "7" });
  await drain(queue);
  assert.deepEqual(steps, [false, false, true, [7, job.id, "Error: try 3"]]);
  const { state, reason, deliveryCount } = await job.status();
  assert.deepEqual([state, reason, deliveryCount], ["dead", "Error: try 3", 3]);
  assert.match(f.warningsWith("onDead has thrown").join(), /the hook is broken/);
});

test("a task's back-off doubles up to the queue's longest, and yields to the delay of a Retry", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: "1h", backoffMax: "10h" });
  const task = queue.task("fail", { backoff: "3h" }, (_, { deliveryCount }) => {
    throw deliveryCount === 4 ? new Retry("later", { delay: "1d" }) : new Error("always");
  });
  const job = await task.send();
  for (const least of [3, 6, 10, 24]) {
    await drain(queue);
    const hours = (Number((await job.status()).dueAt) - Date.now()) / 3_600_000;
    assert.ok(hours > least - 0.1 && hours <= least * 1.2, `${hours} hours instead of ${least}`);
    await api("POST", `${f.groupPath()}/jobs/retry`, { state: "retrying" });
  }
});

test("an error that retryOn refuses, a Reject and a bad result each make a dead letter at once, and run onDead", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: "1h" });
  const dead: string[] = [];
  const retryOn = (error: unknown) => (error as Error).message.startsWith("busy");
  const ends = {
    busy: () => Promise.reject(new Error("busy")),
    retry: () => Promise.reject(new Retry("asked for")),
    snooze: () => Promise.reject(new Snooze("1h")),
    breaksRetryOn: () => Promise.reject(undefined as unknown as Error),
    other: () => Promise.reject(new Error("no such user")),
    reject: () => Promise.reject(new Reject("busy for ever")),
    result: () => new Map(),
  };
  type End = { end: keyof typeof ends };
  const task = queue.task("end", { retryOn, onDead: ({ end }) => dead.push(end) }, ({ end }: End) => ends[end]());
  const jobs = await Promise.all(Object.keys(ends).map((end) => task.send({ end } as End)));
  await drain(queue);
  const states = await Promise.all(jobs.map(async (job) => (await job.status()).state));
  assert.deepEqual(states, ["retrying", "retrying", "retrying", "retrying", "dead", "dead", "dead"]);
  assert.deepEqual(dead.sort(), ["other", "reject", "result"]);
  assert.equal(f.warningsWith("retryOn has thrown").length, 1);
});

test("a task's limit and onDead hold through time limits, also if the handler never ends", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 3, backoff: "1h" });
  const steps: string[] = [];
  const onDead = (_: object, { task, reason, signal }: RunningJob) => steps.push(`${task} ${signal.aborted} ${reason}`);
  const stops = (_: object, job: RunningJob) => once(job.signal, "abort").then(() => steps.push(job.task));
  const hangs = (_: object, job: RunningJob) => (steps.push(job.task), gate().opened);
  const tasks = [
    queue.task("a", { timeLimit: 20, maxDeliveries: 1 }, stops),
    queue.task("b", { timeLimit: 20, backoff: 10, onDead }, stops),
    queue.task("c", { timeLimit: 20, maxDeliveries: 1, onDead }, hangs),
    queue.task("d", { timeLimit: 20, onDead: hangs }, () => Promise.reject(new Reject("the first reason"))),
  ];
  f.work(queue, { shutdownTimeout: 200 });
  const statuses = await Promise.all(tasks.map(async (task) => inState(await task.send(), "dead")));
  const reason = "The handler has passed its time limit of 20 ms.";
  assert.deepEqual(steps.sort(), ["a", "b", "b", `b false ${reason}`, "c", `c false ${reason}`, "d"]);
  assert.deepEqual(
    statuses.map((status) => status.reason),
    [reason, reason, reason, "the first reason"],
  );
});

test("a job with one delivery kills only one worker even among prefetched jobs, and its onDead runs in the next", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ lease: "1s" });
  const quick = () => Promise.all(Array.from({ length: 150 }, (_, n) => queue.send("quick", { n })));
  const [, killer] = [await quick(), await queue.send("kill once", { n: 7 }), await quick()];
  const first = Program.start(f, "worker", '{"concurrency": 1}');
  assert.equal(await first.exited, "SIGKILL");
  const second = Program.start(f, "worker");

  assert.match((await inState(killer, "dead")).reason ?? "", /lease/);
  await second.printed(/onDead of 7: .*lease/);
  await eventually(async () => (await api("GET", f.groupPath())).done === 300);
  assert.doesNotMatch(second.output, /killing/);
});

test("after a crash, a job runs alone in its task's last delivery, and not at all beyond it", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const steps: string[] = [];
  const run = async (_: object, { task, deliveryCount }: RunningJob) => {
    steps.push(`${task} begins ${deliveryCount}`);
    await sleep(50);
    steps.push(`${task} ends`);
  };
  const [twice, single] = [
    queue.task("twice", { maxDeliveries: 2 }, run),
    queue.task("once", { maxDeliveries: 1 }, run),
  ];
  const jobs = [await twice.send(), await twice.send(), await single.send()] as const;
  // This claim stands for a worker that has been killed.
  await api("POST", `${f.groupPath()}/claims?lease=1s&max_messages=3`);
  f.work(queue);
  await Promise.all([jobs[0].result(PATIENCE), jobs[1].result(PATIENCE), inState(jobs[2], "dead")]);
  assert.deepEqual(steps, ["twice begins 2", "twice ends", "twice begins 2", "twice ends"]);
});

test("if a shutdown interrupts onDead, the next worker runs the hook again, but not the handler", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const steps: unknown[] = [];
  const onDead = (_: object, job: RunningJob) => steps.push(job.reason) === 2 && gate().opened;
  const task = queue.task("fail", { maxDeliveries: 1, onDead }, () => {
    steps.push("handler");
    throw new Error("broken");
  });
  const job = await task.send();
  const stop = f.work(queue);
  await eventually(() => steps.length === 2);
  await stop();
  await drain(queue);
  assert.deepEqual(steps, ["handler", "Error: broken", "Error: broken"]);
  await assert.rejects(job.result({ timeout: 0 }), { state: "dead", reason: "Error: broken" });
});

test("a worker does not start if a task needs more deliveries than its queue allows", async (t) => {
  const onDead = () => undefined;
  for (const [maxDeliveries, options] of [
    [3, { maxDeliveries: 4 }],
    [3, { maxDeliveries: 3, onDead }],
    [1, { onDead }],
  ] as const) {
    const queue = new Fixture(t).queue({ maxDeliveries });
    queue.task("greedy", options, () => 1);
    await assert.rejects(drain(queue), { name: "RangeError", message: /"greedy" needs \d deliveries.*allows only/ });
  }
});

test("a task refuses options that cannot work", (t) => {
  const queue = new Fixture(t).queue();
  const wrong = [
    { maxDeliveries: 0 },
    { maxDeliveries: "3" },
    { backoff: "soon" },
    { retryOn: TypeError },
    { onDead: 1 },
  ];
  for (const options of wrong) {
    assert.throws(() => queue.task("t", options as object, () => 1), new RegExp(`${Object.keys(options).join()} must`));
  }
});
