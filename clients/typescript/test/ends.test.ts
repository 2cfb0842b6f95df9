// SPDX-License-Identifier: Apache-2.0
// Work that nobody could stop counts.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { RunningJob } from "keptlog";
import { eventually, Fixture, gate, inState, PATIENCE } from "./support/fixture.js";
import { extendsLeases, startProxy } from "./support/proxy.js";

void describe("a handler that has not taken its signal", { concurrency: true }, () => {
  test("is done if it returns after its time limit, but not if it throws or reads the signal late", async (t) => {
    const f = new Fixture(t);
    const queue = f.queue();
    const steps: string[] = [];
    const ends: Record<string, (job: RunningJob) => unknown> = {
      returns: () => "charged",
      throws: () => assert.fail("too late"),
      looks: (job) => job.signal.aborted,
    };
    const onDead = (_: object, { key }: RunningJob) => steps.push(`onDead of ${key}`);
    const task = queue.task("charge", { timeLimit: 20, maxDeliveries: 1, onDead }, async (_, job) => {
      await eventually(() => f.warningsWith(job.id).length > 0);
      return ends[job.key ?? ""]?.(job);
    });
    const sent = await queue.sendMany(Object.keys(ends).map((key) => task.prepare({}, { key })));
    f.work(queue, { shutdownTimeout: "1m", onFailure: (_, { key }) => steps.push(`onFailure of ${key}`) });

    const reason = "The handler has passed its time limit of 20 ms.";
    assert.deepEqual(
      (await sent.statuses(PATIENCE)).map((status) => status.result ?? status.reason),
      ["charged", reason, reason],
    );
    assert.deepEqual(steps.sort(), [
      "onDead of looks",
      "onDead of throws",
      "onFailure of looks",
      "onFailure of throws",
    ]);
  });

  test("is done if it returns after its job was cancelled, and is skipped if it throws", async (t) => {
    const f = new Fixture(t);
    const proxy = await startProxy(t);
    const queue = f.queue({ client: f.client({ url: proxy.url }), lease: "3s" });
    const end = gate();
    const dead: unknown[] = [];
    const options = { maxDeliveries: 1, onDead: (input: object) => dead.push(input) };
    const task = queue.task("charge", options, async ({ fails }: { fails: boolean }) => {
      await end.opened;
      return fails ? assert.fail("declined") : "charged";
    });
    const jobs = [await task.send({ fails: false }), await task.send({ fails: true })] as const;
    f.work(queue);
    await Promise.all(jobs.map((job) => inState(job, "running")));
    // A job that is cancelled before its handler has started would only go back.
    await eventually(() => proxy.seen.some(extendsLeases));
    await Promise.all(jobs.map((job) => job.cancel()));
    // The second extension begins after the worker has read the reply to the first.
    proxy.seen.length = 0;
    await eventually(() => proxy.seen.filter(extendsLeases).length >= 2);
    end.open();

    assert.equal(await jobs[0].result(PATIENCE), "charged");
    await assert.rejects(jobs[1].result(PATIENCE), { state: "skipped" });
    assert.deepEqual(dead, []);
  });
});
