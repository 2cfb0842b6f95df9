// SPDX-License-Identifier: Apache-2.0
// What an operator sees of a worker: its lines in the log, and its health port.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { currentJob, logFields, Reject, Snooze } from "keptlog";
import { atEnd, eventually, Fixture, inState, PATIENCE, temporaryDirectory } from "./support/fixture.js";
import { Program } from "./support/program.js";
import { startProxy } from "./support/proxy.js";

async function occupyPort() {
  const server = createServer();
  await once(server.listen(0), "listening");
  return { server, port: (server.address() as AddressInfo).port };
}

async function freePort() {
  const { server, port } = await occupyPort();
  await once(server.close(), "close");
  return port;
}

/** Waits until the probe has this answer. The port may not be open yet. */
function answers(port: number, status: number, body: object) {
  return eventually(async () => {
    const reply = await fetch(`http://127.0.0.1:${port}/health?from=test`).catch(() => undefined);
    return (await reply?.text()) === JSON.stringify(body) && reply?.status === status;
  });
}

test("logFields names the job in its handler, its hooks and onDead, and nowhere else", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const seen: object[] = [];
  const note = () => void seen.push(logFields());
  const ended = Promise.withResolvers<undefined>();
  let leftBehind: Promise<unknown> | undefined;
  queue.around((_, run) => (note(), run()));
  const task = queue.task("t", { onDead: note }, async () => {
    await Promise.resolve().then(note);
    leftBehind = ended.promise.then(currentJob);
    throw new Reject("no");
  });
  const job = await task.send();
  f.work(queue);
  await inState(job, "dead");
  ended.resolve(undefined);
  assert.deepEqual(seen, Array(3).fill({ keptlog_job: job.id, keptlog_task: "t" }));
  assert.deepEqual([logFields(), await leftBehind], [{}, undefined]);
});

test("logJobs writes one line for each try, with its outcome", async (t) => {
  const f = new Fixture(t);
  const lines: string[] = [];
  const queue = f.queue({
    backoff: "1h",
    client: f.client({ logger: { warn: () => 0, info: (line) => lines.push(line) } }),
  });
  const errors: Record<string, Error> = { failed: new Error(), dead: new Reject(), put_off: new Snooze("1h") };
  const task = queue.task("t", async ({ outcome }: { outcome: string }, job) => {
    if (outcome === "stopped") await once(job.signal, "abort");
    if (errors[outcome]) throw errors[outcome];
  });
  const expected = [];
  for (const outcome of ["done", "failed", "dead", "put_off", "stopped"]) {
    const { id } = await task.send({ outcome }, outcome === "stopped" ? { timeLimit: "1ms" } : {});
    expected.push(`Keptlog: A try has ended: queue=jobs task="t" id=${id} delivery=1 outcome=${outcome} duration_ms=`);
  }
  f.work(queue, { logJobs: true });
  await eventually(() => lines.length === 5);
  assert.deepEqual(lines.map((line) => line.replace(/\d+$/, "")).sort(), expected.sort());
});

test("the log says which job has failed for good", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ backoff: "1h" });
  const task = queue.task("t", () => {
    throw new Error("no");
  });
  const [retried, dead] = [await task.send(), await task.send({}, { maxDeliveries: 1 })];
  f.work(queue);
  await inState(retried, "retrying");
  await inState(dead, "dead");
  assert.deepEqual(f.warningsWith("for good"), [
    `Keptlog: A job has failed for good: queue=jobs task="t" id=${dead.id} try=1 reason="Error: no"`,
  ]);
});

test("the health port answers before the server does, and says whether the worker is connected", async (t) => {
  const [f, proxy, healthPort] = [new Fixture(t), await startProxy(t), await freePort()];
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const task = queue.task("t", () => 1);
  proxy.fault = () => 503;
  const stop = f.work(queue, { healthPort });
  await answers(healthPort, 200, { status: "ok", connected: false });
  proxy.fault = () => undefined;
  await answers(healthPort, 200, { status: "ok", connected: true });
  assert.equal((await fetch(`http://127.0.0.1:${healthPort}/`)).status, 404);
  proxy.fault = ({ url }) => (url.includes("/work") ? 503 : undefined);
  await task.send();
  await answers(healthPort, 200, { status: "ok", connected: false });
  proxy.fault = () => undefined;
  await stop();
  await assert.rejects(fetch(`http://127.0.0.1:${healthPort}/health`));
});

test("a worker whose health port is taken ends before it runs a job", async (t) => {
  const queue = new Fixture(t).queue();
  const { server, port } = await occupyPort();
  atEnd(t, () => server.close());
  const job = await queue.task("t", () => 1).send();
  await assert.rejects(queue.work({ healthPort: port }), /cannot open its healthPort: .*EADDRINUSE/);
  await assert.rejects(queue.work({ healthPort: NaN }), RangeError);
  assert.equal((await job.status()).deliveryCount, 0);
});

test("a handler that blocks the event loop makes its worker stuck only after it was given up", async (t) => {
  const [f, healthPort] = [new Fixture(t), await freePort()];
  const [queue, directory] = [f.queue(), temporaryDirectory(t)];
  const [first, second] = [join(directory, "first"), join(directory, "second")];
  const job = await queue.send("block", { until: first });
  const worker = Program.start(f, "worker", JSON.stringify({ healthPort, shutdownTimeout: 0 }));
  await worker.printed(/blocking/);
  await answers(healthPort, 200, { status: "ok", connected: true });
  writeFileSync(first, "");
  await job.result(PATIENCE);
  await queue.send("block briefly", { until: second }, { maxDeliveries: 1 });
  await answers(healthPort, 503, { status: "stuck", connected: true });
  writeFileSync(second, "");
  await answers(healthPort, 200, { status: "ok", connected: true });
});

test("a worker logs in once, although two threads make its requests", async (t) => {
  const [f, proxy] = [new Fixture(t), await startProxy(t)];
  const job = await f.queue().send("t");
  const queue = f.queue({ client: f.client({ url: proxy.url, ...(await f.user("manage_stream")) }) });
  queue.task("t", () => 1);
  f.work(queue);
  await job.result(PATIENCE);
  assert.equal(proxy.seen.filter(({ url }) => url === "/users/login").length, 1);
});
