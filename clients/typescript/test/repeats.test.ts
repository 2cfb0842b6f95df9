// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { api, Fixture } from "./support/fixture.js";

test("the order of an input's members does not matter for a repeat, and neither does another time", async (t) => {
  const queue = new Fixture(t).queue();
  const first = await queue.send("charge", { b: 1, a: 2 }, { idempotencyKey: "7", delay: "1h" });
  assert.equal((await queue.send("charge", { a: 2, b: 1 }, { idempotencyKey: "7", delay: "2h" })).id, first.id);
});

test("a repeat may have a later at, also with headers and in a batch", async (t) => {
  const queue = new Fixture(t).queue();
  const send = async (hours: number) => {
    const options = { at: new Date(Date.now() + hours * 3_600_000), headers: { tenant: "acme" } };
    const job = queue.prepare("remind", {}, options);
    const sent = [
      await queue.send("remind", {}, { ...options, idempotencyKey: "one" }),
      ...(await queue.sendMany([job], { idempotencyKey: "many" })).jobs,
      (await queue.sendMany([job], { last: job, idempotencyKey: "batch" })).last,
    ];
    return Promise.all(sent.map(async ({ id }) => (await queue.job(id).status()).id));
  };
  assert.deepEqual(await send(1), await send(2));
});

test("a send with the idempotency key of a cancelled job fails, and names the cancellation", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const send = (idempotencyKey: string, through = queue) => through.send("remind", {}, { idempotencyKey });
  const [running, waiting, other] = [await send("running"), await send("waiting"), await send("other")];
  await api("POST", `${f.groupPath()}/claims?max_messages=1`);
  assert.deepEqual([(await running.cancel()).state, (await waiting.cancel()).state], ["running", "skipped"]);

  const refusal = { name: "JobFailed", message: /cancelled.*another idempotencyKey/ };
  await Promise.all(["running", "waiting"].map((key) => assert.rejects(send(key), refusal)));
  assert.equal((await api<{ events: object[] }>("GET", `${f.topicPath()}/events`)).events.length, 3);
  const sender = f.queue({ client: f.client(await f.user("send_messages")) });
  assert.equal((await send("other", sender)).id, other.id);
  await assert.rejects(send("waiting", sender), refusal);
});
