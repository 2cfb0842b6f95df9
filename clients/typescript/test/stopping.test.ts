// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, test, type TestContext } from "node:test";
import { type JobFailed, type RunningJob, Snooze } from "keptlog";
import { drain } from "keptlog/testing";
import { z } from "zod";
import { eventually, Fixture, gate, PATIENCE } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";
import { reportsOutcomes, startProxy } from "./support/proxy.js";

// These tests mostly wait for leases and for the timers of a shutdown, so they run at once.
void describe("the end of a worker", { concurrency: true }, () => {
  test("at SIGTERM a worker takes no more jobs, finishes its own for a while, and returns the rest uncounted", async (t) => {
    const f = new Fixture(t);
    const queue = f.queue({ maxDeliveries: 2 });
    const [finishing, endless] = [await queue.send("finish after SIGTERM"), await queue.send("endless")];
    const worker = Program.start(f, "worker", '{"concurrency": 2, "shutdownTimeout": "1s"}');
    await Promise.all([worker.printed(/waiting for SIGTERM/), worker.printed(/endless/)]);
    const waiting = await queue.send("quick", { n: 1 });
    worker.child.kill("SIGTERM");

    assert.match(await worker.succeeded(), /aborted: The worker is shutting down[^]*stopped/);
    assert.equal(await finishing.result(), "finished");
    for (const name of ["endless", "quick"]) queue.task(name, (_, job) => `here, try ${job.deliveryCount}`);
    await drain(queue);
    assert.deepEqual([await endless.result(), await waiting.result()], ["here, try 1", "here, try 1"]);
  });

  test("a last try that outlasts the shutdown has failed, and only its onDead runs in the next worker", async (t) => {
    const f = new Fixture(t);
    const [single, queue] = [f.queue({ maxDeliveries: 1 }, "single"), f.queue()];
    const steps: string[] = [];
    const hang = (_: object, { task }: RunningJob) => (steps.push(task), gate().opened);
    const onDead = (_: object, { reason }: RunningJob) => steps.push(`onDead: ${reason}`);
    const jobs = [
      await single.task("a", hang).send(),
      await queue.task("b", { maxDeliveries: 1 }, hang).send(),
      await queue.task("c", { maxDeliveries: 1, onDead }, hang).send(),
    ];
    const heard: string[] = [];
    const stop = f.work([single, queue], { onFailure: (_, { task }) => heard.push(task) });
    await eventually(() => steps.length === 3);
    await stop();
    f.work([single, queue]);

    const reason = "The worker has shut down during the job's last try.";
    for (const job of jobs) await assert.rejects(job.result(PATIENCE), { state: "dead", reason });
    assert.deepEqual(steps.sort(), ["a", "b", "c", `onDead: ${reason}`]);
    assert.deepEqual(heard.sort(), ["a", "b", "c"]);
  });

  test("a handler sees that its worker is stopping, and can hand its only try over with a Snooze", async (t) => {
    const f = new Fixture(t);
    const queue = f.queue({ maxDeliveries: 1 });
    const seen: boolean[] = [];
    const task = queue.task("save", async (_, job) => {
      if (seen.push(job.stopping) > 1) return job.deliveryCount;
      await eventually(() => job.stopping);
      seen.push(job.signal.aborted);
      throw new Snooze(0);
    });
    const job = await task.send();
    const stop = f.work(queue, { shutdownTimeout: "1m" });
    await eventually(() => seen.length === 1);
    await stop();
    await drain(queue);
    assert.deepEqual([seen, await job.result()], [[false, false, false], 1]);
  });

  test("a job that has begun never expires, but one that went back before its handler started does", async (t) => {
    const f = new Fixture(t);
    const queue = f.queue();
    const [checking, began] = [gate(), new Set<string>()];
    const first = ({ task }: RunningJob) => !began.has(task) && !!began.add(task);
    let isChecking = false;
    const schema = z.object({}).refine(() => ((isChecking = true), checking.opened.then(() => true)));
    queue.task("hang", (_, job) => first(job) && gate().opened);
    queue.task("snooze", (_, job) => first(job) && Promise.reject(new Snooze("1h")));
    queue.task("check", { schema }, (_, job) => first(job));
    const stop = f.work(queue);
    const send = (task: string, expires: string) => f.queue().send(task, {}, { expires });
    // The jobs must get their first delivery in time.
    await eventually(async () => (await queue.workers()).length > 0);
    const jobs = await Promise.all(["hang", "snooze", "check", "unknown"].map((task) => send(task, "4s")));
    const expiry = Date.now() + 4_000;
    await eventually(async () => began.size === 2 && isChecking && (await queue.counts()).retrying === 2);
    await stop();
    checking.open();
    await eventually(() => Date.now() > expiry);
    await queue.retry({ state: "retrying", task: "snooze" });
    f.work(queue);

    const ends = jobs.map((job) => job.result(PATIENCE).catch((error: unknown) => (error as JobFailed).skipReason));
    assert.deepEqual(await Promise.all(ends), [false, false, "expired", "expired"]);
    assert.equal(began.has("check"), false);
  });

  void describe("SIGTERM ends a process that something else keeps alive", { concurrency: true }, () => {
    /** Runs these tasks in a worker that has leaked a timer, and then sends it SIGTERM. */
    async function terminated(t: TestContext, launcher: string[], ...tasks: string[]) {
      const f = new Fixture(t);
      const worker = new Program(f, [...launcher, process.execPath, inPackage("build/programs/worker.js")]);
      for (const task of ["leak a timer", ...tasks, "terminate"]) await (await f.queue().send(task)).result(PATIENCE);
      await worker.printed(/stopped/);
      await eventually(() => worker.child.stdout.closed);
      return worker;
    }

    test("by default", async (t) => {
      assert.equal(await (await terminated(t, [])).exited, "SIGTERM");
    });

    test("beside signal-exit, whose hooks run", async (t) => {
      const worker = await terminated(t, [], "use signal-exit");
      assert.equal(await worker.exited, "SIGTERM");
      assert.match(worker.output, /stopped\nexit hook/);
    });

    const asProcessOne = ["--user", "--map-root-user", "--pid", "--kill-child"];
    const skip = spawnSync("unshare", [...asProcessOne, "true"]).status !== 0 && "unshare cannot make a namespace here";
    test("as process 1", { skip }, async (t) => {
      assert.equal(await (await terminated(t, ["unshare", ...asProcessOne])).exited, 143);
    });
  });

  test("a job that kills its workers becomes a dead letter, and its neighbours do not", async (t) => {
    const f = new Fixture(t);
    const queue = f.queue({ lease: "1s", maxDeliveries: 2, backoff: 10 });
    const neighbours = [await queue.send("slow", { n: 0 }), await queue.send("slow", { n: 1 })];
    const killer = await queue.send("kill");
    neighbours.push(await queue.send("slow", { n: 2 }), await queue.send("slow", { n: 3 }));

    let worker = Program.start(f, "worker");
    const states = await eventually(async () => {
      if (worker.child.signalCode !== null) worker = Program.start(f, "worker");
      const all = await Promise.all([killer, ...neighbours].map(async (job) => (await job.status()).state));
      return all.every((state) => state === "done" || state === "dead") && all;
    });
    assert.deepEqual(states, ["dead", "done", "done", "done", "done"]);
  });

  test("a worker that stops while the server is silent warns that its last jobs may run again", async (t) => {
    const f = new Fixture(t);
    const proxy = await startProxy(t);
    proxy.fault = (request) => (reportsOutcomes(request) ? "hang" : undefined);
    const queue = f.queue({ client: f.client({ url: proxy.url }) });
    await queue.task("quick", () => 1).send();
    const stop = f.work(queue);
    await eventually(() => proxy.seen.some(reportsOutcomes));
    await stop();
    assert.equal(f.warningsWith("may run again").length, 1);
  });
});
