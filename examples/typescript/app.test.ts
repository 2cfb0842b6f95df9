// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { drain, startServer } from "keptlog/testing";
import { app } from "./app.ts";
import { reindex, render, reports } from "./tasks.ts";

const server = await startServer();
after(() => server.stop());

test("a report is rendered", async () => {
  const job = await render.send({ customer: "acme", pages: 2 });
  await drain(reports);
  assert.deepEqual(await job.result(), { customer: "acme", pages: 2 });
});

test("a report can be cancelled", async () => {
  const job = await render.send({ customer: "acme", pages: 100 });
  await app.request(`/jobs/${job.id}/cancel`, { method: "POST" });
  assert.match(await (await app.request(`/jobs/${job.id}`)).text(), /skipped/);
});

test("cancelling a batch cancels its reports", async () => {
  const reply = await app.request("/batches?customer=acme&customer=globex", { method: "POST" });
  await app.request(`${reply.headers.get("Location") ?? ""}/cancel`, { method: "POST" });
  const { ready, held } = await reports.counts();
  assert.deepEqual([ready, held], [0, 0]);
});

test("many changes of a customer leave one job, which its name finds", async () => {
  for (let change = 0; change < 3; change++) await app.request("/customers/acme", { method: "PUT" });
  const reply = await app.request("/customers/acme/index");
  assert.match(await (await app.request(reply.headers.get("Location") ?? "")).text(), /scheduled/);
  assert.equal(await reindex.cancelWaiting("acme"), 1);
});

test("the pages of a batch are counted", async () => {
  const reply = await app.request("/batches?customer=acme&customer=globex", { method: "POST" });
  await drain(reports);
  assert.match(await (await app.request(reply.headers.get("Location") ?? "")).text(), /done<\/h1>4/);
});
