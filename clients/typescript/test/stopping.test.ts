// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, test, type TestContext } from "node:test";
import { drain } from "keptlog/testing";
import { eventually, Fixture, PATIENCE } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";
import { reportsOutcomes, startProxy } from "./support/proxy.js";

// These tests mostly wait for leases and for the timers of a shutdown, so they run at once.
void describe("the end of a worker", { concurrency: true }, () => {
  test("at SIGTERM a worker takes no more jobs, finishes its own for a while, and returns the rest uncounted", async (t) => {
    const f = new Fixture(t);
    const queue = f.queue({ maxDeliveries: 1 });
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
