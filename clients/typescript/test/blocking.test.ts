// SPDX-License-Identifier: Apache-2.0
// A handler that blocks the event loop would block the test too, so these workers run in other processes.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { buildSync } from "esbuild";
import { api, eventually, Fixture, inState, PATIENCE, temporaryDirectory } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";
import { startProxy } from "./support/proxy.js";

/** The input of the tasks that block until a file exists. */
function blocker(f: Fixture) {
  const until = join(temporaryDirectory(f.t), "go");
  return { input: { until }, unblock: () => writeFileSync(until, "") };
}

for (const format of ["esm", "cjs"] as const) {
  test(`a handler that blocks the event loop for three leases keeps its job, in a minified ${format} bundle`, async (t) => {
    const f = new Fixture(t);
    const outfile = join(temporaryDirectory(t), format === "esm" ? "bundle.mjs" : "bundle.cjs");
    const entryPoints = [inPackage("build/programs/worker.js")];
    buildSync({ entryPoints, outfile, format, bundle: true, minify: true, platform: "node" });
    const proxy = await startProxy(t);
    const { input, unblock } = blocker(f);
    const job = await f.queue({ lease: "1s" }).send("block", input);
    const worker = new Program(f, [process.execPath, outfile], { KEPTLOG_CLIENT_URL: proxy.url });
    await worker.printed(/blocking/);

    await eventually(() => proxy.seen.filter(({ url }) => url.endsWith("/extend")).length >= 10);
    assert.equal((await job.status()).progress, "blocked");
    unblock();
    assert.equal(await job.result(PATIENCE), "unblocked");
    assert.equal((await job.status()).deliveryCount, 1);
  });
}

test("while a handler blocks, its claim's finished jobs are acknowledged and the others go back uncounted", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const { input, unblock } = blocker(f);
  // After so many short jobs, the worker claims the job that blocks together with its neighbours.
  const before = await Promise.all(Array.from({ length: 40 }, (_, n) => queue.send("quick", { n })));
  await queue.send("block", input);
  const after = await Promise.all(Array.from({ length: 40 }, (_, n) => queue.send("quick", { n })));
  await Program.start(f, "worker").printed(/blocking/);

  for (const [n, job] of before.entries()) assert.equal(await job.result(PATIENCE), n);
  queue.task("quick", (_, job) => `here, try ${job.deliveryCount}`);
  f.work(queue);
  for (const job of after) assert.equal(await job.result(PATIENCE), "here, try 1");
  unblock();
});

test("a job that arrives for a free slot of a blocked worker goes back uncounted", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ lease: "1h" });
  const { input, unblock } = blocker(f);
  await queue.send("block later", input);
  await Program.start(f, "worker").printed(/blocking/);
  const job = await queue.task("quick", (_, { deliveryCount }) => deliveryCount).send();
  f.work(queue);
  assert.equal(await job.result(PATIENCE), 1);
  unblock();
});

test("the try of a handler that blocks fails at its time limit, and its late result is ignored", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1 });
  const { input, unblock } = blocker(f);
  const job = await queue.send("block briefly", input);
  Program.start(f, "worker");
  assert.match((await inState(job, "dead")).reason ?? "", /time limit of 300 ms/);
  unblock();
  await (await queue.send("quick", { n: 1 })).result(PATIENCE);
  assert.equal((await api("GET", f.groupPath())).dead, 1);
});
