// SPDX-License-Identifier: Apache-2.0
// test/run.js starts the server of all tests with the same helper, so this file only gives it one.
import assert from "node:assert/strict";
import { readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { runInThisContext } from "node:vm";
import { JobNotFound, Queue } from "keptlog";
import { drain, startServer } from "keptlog/testing";
import { Fixture, PATIENCE, temporaryDirectory } from "./support/fixture.js";

const [orders, mails] = [new Queue("orders"), new Queue("mails")];
const mail = mails.task("mail", () => "sent");
const order = orders.task("order", async () => (await mail.send()).id);

test("drain runs the due jobs and those that they send, and reset hides them from the next test", async () => {
  const before = process.env.KEPTLOG_CLIENT_STREAM;
  const server = await startServer();
  const [job, later] = [await order.send(), await order.send({}, { delay: "1h" })];
  await drain(mails, orders);
  assert.equal((await mail.job(await job.result({ timeout: 0 })).status()).result, "sent");
  assert.equal((await later.status()).state, "scheduled");

  server.reset();
  await assert.rejects(orders.job(job.id).status(), JobNotFound);
  await server.stop();
  assert.equal(process.env.KEPTLOG_CLIENT_STREAM, before);
});

test("a server that cannot start says why", async () => {
  await assert.rejects(startServer({ url: "", command: "./missing" }), /Set KEPTLOG_TEST_COMMAND/);
  await assert.rejects(
    startServer({ url: "", command: process.execPath }),
    /exited with the code 1[^]*Cannot find module/,
  );
});

test("the server's command is a path with spaces, or a command line", async (t) => {
  const path = join(temporaryDirectory(t), "it's a server");
  writeFileSync(path, '#!/bin/sh\nIFS=,\necho "KEPTLOG_CLIENT_URL=$*" | tr " " _\nexec sleep 60\n', { mode: 0o755 });
  for (const [command, given] of [
    [path, ""],
    [`sh "${path}"  'a b' c\\ d --e="f \\"g\\"" ''`, 'a_b,c_d,--e=f_"g",,'],
  ]) {
    const server = await startServer({ url: "", command });
    await server.stop();
    assert.equal(server.url, `${String(given)}dev,--port,0`);
  }
});

test("sends and drain work while the global timers stand still, as under Jest's fake timers", async (t) => {
  const queue = new Fixture(t).queue();
  const task = queue.task("quick", () => 1);
  const never = () => undefined;
  const timers = [t.mock.method(globalThis, "setImmediate", never), t.mock.method(globalThis, "setTimeout", never)];
  // Jest gives a test a copy of `process`, so that Node's own code keeps the real nextTick.
  const real = process;
  globalThis.process = Object.create(real, { nextTick: { value: never } }) as NodeJS.Process;
  const working = (async () => {
    const jobs = await Promise.all(Array.from({ length: 3 }, () => task.send()));
    await Promise.all(Array.from({ length: 600 }, () => task.send({}, { delay: "1h" })));
    await drain(queue);
    return jobs.at(-1)?.result({ timeout: 0 });
  })();
  const over = new AbortController();
  const result = await Promise.race([working, sleep(PATIENCE.timeout, "blocked", over)]).finally(() => {
    over.abort();
    globalThis.process = real;
    for (const timer of timers) timer.mock.restore();
  });
  assert.equal(result, 1);
});

test("a module that is loaded again replaces its tasks and schedules, but a second declaration fails", async (t) => {
  const queue = new Fixture(t).queue();
  const [file, other] = ["tasks.js", "other.js"].map((name) => join(temporaryDirectory(t), name)) as [string, string];
  const declare = (result: number) => `queue.task("t", () => ${result}).schedule("s", { every: "1h" });\n`;
  const save = (path: string, code: string) => writeFileSync(path, `async (queue) => { await null;\n${code} }`);
  // Vite runs a module as a function, and other loaders add a query to its URL.
  const load = (path: string, filename = path) =>
    (runInThisContext(readFileSync(path, "utf8"), { filename }) as (queue: Queue) => Promise<void>)(queue);

  save(file, declare(1));
  await load(file);
  await load(file, `${pathToFileURL(file).href}?t=2`);
  save(file, `\n\n${declare(2)}`);
  utimesSync(file, 1, 1);
  await load(file);
  const job = await queue.send("t");
  await drain(queue);
  assert.equal(await job.result(), 2);

  save(other, declare(3));
  await assert.rejects(load(other), /already has a task "t"/);
  for (const twice of [
    `for (const n of [1, 2]) ${declare(4)}`,
    `${declare(5)} await null; await null; ${declare(6)}`,
  ]) {
    save(file, twice);
    await assert.rejects(load(file), /already has a task "t"/);
  }
});
