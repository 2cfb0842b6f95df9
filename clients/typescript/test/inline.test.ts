// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { test } from "node:test";
import { Client, currentJob, JobFailed, JobNotFound, Queue, ResultGone, TimeoutError } from "keptlog";
import { drain, inline } from "keptlog/testing";
import { z } from "zod";
import { eventually, Fixture } from "./support/fixture.js";
import { Program } from "./support/program.js";

const inlineQueue = (f: Fixture, name?: string) => f.queue({ client: f.client({ url: "inline" }) }, name);

test("a send runs its handler at once, with its hooks and through JSON", async (t) => {
  const queue = inlineQueue(new Fixture(t));
  const sender = new AsyncLocalStorage<string>();
  queue.beforeSend((job) => (job.headers.id = String(job.id)));
  queue.around(async (job, run) => [job.headers.id, await run()]);
  const schema = z.object({ day: z.string(), dpi: z.number().default(300) });
  const ocr = queue.task("ocr", { schema }, (input) => [
    input,
    new Date(0),
    currentJob()?.task,
    sender.getStore() ?? 0,
  ]);
  const job = await sender.run("web", () => queue.send(ocr.name, { day: new Date(0) }, { unique: "a" }));
  const epoch = new Date(0).toISOString();
  assert.deepEqual(await job.result(), [job.id, [{ day: epoch, dpi: 300 }, epoch, "ocr", 0]]);
  const { state, task, input, deliveryCount } = await queue.job(job.id).status();
  assert.deepEqual([state, task, input, deliveryCount], ["done", "ocr", { day: epoch }, 1]);
  await assert.rejects(queue.send("ocr", {}), { name: "InvalidInput" });
  await assert.rejects(ocr.send({ day: "" }, { maxDeliveries: 0 }), RangeError);
  await assert.rejects(queue.send("missing"), /Import the module/);
});

test("a send throws what its handler throws, without a second try", async (t) => {
  const queue = inlineQueue(new Fixture(t));
  const [failure, ids] = [new Error("broken"), [] as string[]];
  const fail = queue.task("fail", (_, { id }) => Promise.reject((ids.push(id), failure)));
  await assert.rejects(fail.send(), (error) => error === failure);
  assert.equal(ids.length, 1);
  await assert.rejects(queue.job(String(ids[0])).result(), JobFailed);
  await assert.rejects((await queue.task("map", () => new Map()).send()).result(), ResultGone);
});

test("a batch runs in its order, and a job for later stays scheduled", async (t) => {
  const queue = inlineQueue(new Fixture(t));
  const ran: number[] = [];
  const page = queue.task("page", ({ n }: { n: number }) => ran.push(n) && n);
  const join = queue.task("join", (_, { batch }) => batch?.results());
  const sent = await queue.sendMany([page.prepare({ n: 2 }), page.prepare({ n: 1 })], { last: join.prepare() });
  assert.deepEqual(
    [await sent.results(), await sent.last.result()],
    [
      [2, 1],
      [2, 1],
    ],
  );
  const late = await queue.sendMany([page.prepare({ n: 3 }, { delay: "1h" })], { last: join.prepare() });
  assert.deepEqual([(await late.statuses())[0]?.state, (await late.last.status()).state], ["scheduled", "held"]);
  await assert.rejects(late.results(), TimeoutError);
  assert.equal((await late.jobs[0]?.cancel())?.state, "skipped");
  await page.send({ n: 4 }, { at: new Date(0) });
  assert.deepEqual(ran, [2, 1, 4]);
});

test("names, pauses, schedules and workers do nothing, and other calls say that they need a server", async (t) => {
  const f = new Fixture(t);
  const queue = inlineQueue(f);
  const task = queue.task("t", () => 1);
  const stop = f.work(queue);
  await Promise.all([queue.pause(), queue.pause({ duration: "1m" }), drain(queue)]);
  assert.equal(await (await task.send({}, { replace: "a" })).result(), 1);
  await queue.resume();
  await task.setSchedule("s", { every: "1s" });
  assert.deepEqual([await task.cancelWaiting("a"), await task.deleteSchedule("s")], [0, false]);
  await assert.rejects(task.named("a").result(), JobNotFound);
  await assert.rejects(queue.counts(), /needs a server/);
  await eventually(() => f.warningsWith("gets no jobs").length === 1);
  await stop();
});

test("inline() holds for every queue and for the sends of handlers, until its function has ended", async (t) => {
  const queue = new Fixture(t).queue();
  const mails = new Queue("mails", { client: new Client({ url: "not a URL" }) });
  const mail = mails.task("mail", () => "sent");
  const order = queue.task("order", async () => (await mail.send()).result());
  const job = await inline(() => order.send());
  assert.equal(await job.result(), "sent");
  assert.equal((await (await order.send()).status()).state, "ready");
});

test("KEPTLOG_CLIENT_URL=inline turns the mode on", async (t) => {
  const code = `const job = await new (await import("keptlog")).Queue("q").task("t", () => 42).send();
    console.log(String(await job.result()));`;
  const command = [process.execPath, "--input-type=module", "-e", code];
  const program = new Program(new Fixture(t), command, { KEPTLOG_CLIENT_URL: "inline" }, import.meta.dirname);
  assert.equal(await program.succeeded(), "42\n");
});
