// SPDX-License-Identifier: Apache-2.0
// test/run.js starts the server of all tests with the same helper, so this file only gives it one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { JobNotFound, Queue } from "keptlog";
import { drain, startServer } from "keptlog/testing";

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
