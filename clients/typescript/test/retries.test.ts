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

test("an error that retryOn refuses and a Reject each make a dead letter at once, and run onDead", async (t) => {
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
  };
  type End = { end: keyof typeof ends };
  const task = queue.task("end", { retryOn, onDead: ({ end }) => dead.push(end) }, ({ end }: End) => ends[end]());
  const jobs = await Promise.all(Object.keys(ends).map((end) => task.send({ end } as End)));
  await drain(queue);
  const states = await Promise.all(jobs.map(async (job) => (await job.status()).state));
  assert.deepEqual(states, ["retrying", "retrying", "retrying", "retrying", "dead", "dead"]);
  assert.deepEqual(dead.sort(), ["other", "reject"]);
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
  await second.printed(/A job has failed.*"kill once".*try=1.*crashed[^]*onDead of 7: .*lease/);
  await eventually(async () => (await api("GET", f.groupPath())).done === 300);
  assert.doesNotMatch(second.output, /killing/);
});

test("after a crash, a job runs alone in its task's last delivery and not at all beyond it, and onFailure hears of it", async (t) => {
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
  const heard: string[] = [];
  const onFailure = (error: unknown, { task, deliveryCount, lastDelivery }: RunningJob) =>
    heard.push(`${task} ${deliveryCount} ${lastDelivery} ${/crashed/.test(String(error))}`);
  f.work(queue, { onFailure });
  await Promise.all([jobs[0].result(PATIENCE), jobs[1].result(PATIENCE), inState(jobs[2], "dead")]);
  assert.deepEqual(steps, ["twice begins 2", "twice ends", "twice begins 2", "twice ends"]);
  assert.deepEqual(heard.sort(), ["once 1 true true", "twice 1 false true", "twice 1 false true"]);
});

test("if shutdowns interrupt onDead, the next workers run the hook again, but not the handler", async (t) => {
  const f = new Fixture(t);
  // With two queues, a worker waits for jobs without claiming them.
  const [queue, idle] = [f.queue({ maxDeliveries: 2 }), f.queue({}, "idle")];
  const roomy = f.queue({}, "roomy");
  const steps: unknown[] = [];
  const onDead = (_: object, job: RunningJob) => steps.push(job.reason) < 4 && gate().opened;
  const task = queue.task("fail", { onDead }, () => {
    steps.push("handler");
    throw new Reject("broken");
  });
  for (const host of [queue, roomy]) {
    steps.length = 0;
    const job = await task.send({}, { queue: host });
    for (const count of [2, 3]) {
      const stop = f.work([host, idle]);
      await eventually(() => steps.length === count);
      await stop();
    }
    await drain(host);
    assert.deepEqual(steps, ["handler", "broken", "broken", "broken"]);
    await assert.rejects(job.result({ timeout: 0 }), { state: "dead", reason: "broken" });
  }
});

test("onDead runs if somebody lowers the queue's limit below the tries of a waiting or a running job", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 5 });
  const steps: string[] = [];
  const [paused, lowered] = [gate(), gate()];
  const onDead = (_: object, { key, reason }: RunningJob) => steps.push(`${key} is dead: ${reason}`);
  const task = queue.task("fail", { onDead, backoff: 0 }, async (_, { key, deliveryCount }) => {
    steps.push(`${key} ${deliveryCount}`);
    if (deliveryCount === 2 && key === "running") await lowered.opened;
    if (deliveryCount === 2 && key === "waiting") await paused.opened;
    throw new Error("broken");
  });
  const jobs = [await task.send({}, { key: "waiting" }), await task.send({}, { key: "running" })] as const;
  f.work(queue);
  await eventually(() => steps.length === 4);
  await queue.pause();
  paused.open();
  await eventually(async () => (await jobs[0].status()).state !== "running");
  await api("PUT", f.groupPath(), { options: { max_deliveries: 2 } });
  lowered.open();
  await queue.resume();
  await Promise.all(jobs.map((job) => inState(job, "dead")));
  assert.deepEqual(steps.slice(4).sort(), ["running is dead: Error: broken", "waiting is dead: Error: broken"]);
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
    await assert.rejects(drain(queue), {
      name: "RangeError",
      message: /'greedy' needs \d deliveries.*max_deliveries=/,
    });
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
    { afterFailures: "yes" },
  ];
  for (const options of wrong) {
    assert.throws(() => queue.task("t", options as object, () => 1), new RegExp(`${Object.keys(options).join()} must`));
  }
});
