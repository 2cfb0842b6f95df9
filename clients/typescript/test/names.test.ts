// SPDX-License-Identifier: Apache-2.0
// The jobs that are sent with unique or replace.
import assert from "node:assert/strict";
import { test } from "node:test";
import { JobNotFound, Reject, ResultGone, TimeoutError } from "keptlog";
import { drain } from "keptlog/testing";
import { api, eventually, Fixture, gate, inState, PATIENCE } from "./support/fixture.js";
import { startProxy } from "./support/proxy.js";

test("unique runs the oldest waiting job and replace the newest, and all senders get that job's result", async (t) => {
  const queue = new Fixture(t).queue();
  const task = queue.task("reindex", ({ n }: { n: number }, { key }) => key ?? n);
  const [kept, dropped] = [await task.send({ n: 1 }, { unique: "a" }), await task.send({ n: 2 }, { unique: "a" })];
  const keyed = await task.send({ n: 3 }, { unique: "a", key: "acme" });
  const sent = await queue.sendMany([4, 5, 6].map((n) => task.prepare({ n }, { replace: "b" })));
  await drain(queue);

  assert.deepEqual(await Promise.all([kept, dropped, keyed].map((job) => job.result())), [1, 1, "acme"]);
  assert.deepEqual(await sent.results(), [6, 6, 6]);
  // This handle must not take the survivor's position for its own.
  const found = task.job(dropped.id);
  assert.equal(await found.result(), 1);
  const { id, state, skipReason, gaveWayTo, input } = await found.status();
  assert.deepEqual([id, state, skipReason, gaveWayTo, input], [dropped.id, "skipped", "gave_way", kept.id, { n: 2 }]);
});

test("a job whose survivor is forgotten has not failed", async (t) => {
  const queue = new Fixture(t).queue();
  const task = queue.task("reindex", ({ n }: { n: number }) => n);
  const first = await task.send({ n: 0 }, { replace: "a" });
  for (const n of [1, 2]) {
    await queue.sendMany(Array.from({ length: 5_001 }, () => task.prepare({ n }, { replace: "a" })));
  }
  await drain(queue);

  await assert.rejects(first.result(), ResultGone);
});

test("a result that is being awaited follows each replacement, also to a failure", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const task = queue.task("price", ({ n }: { n: number }) => Promise.reject(new Reject(`no price ${n}`)));
  const first = await task.send({ n: 1 }, { replace: "a", delay: "1h" });
  const failure = first.result(PATIENCE).catch((error: unknown) => error);
  f.work(queue);
  await eventually(() => proxy.seen.some(({ url }) => url.includes("/lookup")));
  await task.send({ n: 2 }, { replace: "a", delay: "1h" });
  await inState(first, "skipped");
  const last = await task.send({ n: 3 }, { replace: "a" });
  assert.equal(String(await failure), `JobFailed: The job ${last.id} is dead: no price 3`);
});

test("handles from before a purge do not take the jobs at their offsets for survivors", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("quick", () => 1);
  const send = () => queue.sendMany([1, 2, 3].map(() => task.prepare({}, { replace: "a" })));
  const old = await send();
  await api("DELETE", `${f.topicPath()}/purge`);
  await send();
  await drain(queue);
  await assert.rejects(old.results(), JobNotFound);
});

test("named finds a name's running job, else its waiting one, else its last one", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const end = gate();
  const task = queue.task("reindex", ({ n }: { n: number }) => end.opened.then(() => n));
  const [name, key] = ["a/b & ü", "k=1"];
  const named = task.named(name, { key });
  await assert.rejects(named.status(), { name: "JobNotFound", message: /reindex.*"a\/b & ü".*"k=1"/ });
  const first = await task.send({ n: 1 }, { unique: name, key });
  assert.deepEqual([(await named.status()).id, (await named.status()).state], [first.id, "ready"]);
  await assert.rejects(named.result({ timeout: 0 }), { name: "TimeoutError", message: /still ready/ });
  await assert.rejects(task.named(name).result(), JobNotFound);

  f.work(queue);
  await inState(first, "running");
  const second = await task.send({ n: 2 }, { unique: name, key, delay: "1h" });
  assert.equal((await named.status()).id, first.id);
  end.open();
  await first.result(PATIENCE);
  const { id, state } = await named.cancel();
  assert.deepEqual([id, state], [second.id, "skipped"]);

  await task.send({ n: 3 }, { unique: name, key, delay: 200 });
  assert.equal(await named.result(PATIENCE), 3);
  assert.equal(await f.queue().named<typeof task>("reindex", name, { key }).result(), 3);
});

test("the wait for a name's result ends at its timeout or with its signal, even if the server is silent", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = ({ url }) => (url.includes("/named") ? "hang" : undefined);
  const named = f.queue({ client: f.client({ url: proxy.url }) }).named("reindex", "a");
  await assert.rejects(named.result({ timeout: 0 }), TimeoutError);
  await assert.rejects(named.result({ signal: AbortSignal.abort(new Error("the user has left")) }), /has left/);
});

test("cancelWaiting ends the waiting jobs of one task and name, under any key", async (t) => {
  const queue = new Fixture(t).queue();
  const [task, options] = [queue.task("remind", () => undefined), { replace: "ann", delay: "1h" }];
  const [own, other] = [await task.send({}, options), await queue.send("other", {}, options)];
  await task.send({}, { ...options, key: "acme" });
  assert.deepEqual([await task.cancelWaiting("ann"), await task.cancelWaiting("ann")], [2, 0]);
  assert.deepEqual([(await own.status()).state, (await other.status()).state], ["skipped", "scheduled"]);
});

test("a flag in place of a name is refused", (t) => {
  const queue = new Fixture(t).queue();
  for (const options of [{ unique: true }, { unique: false }, { replace: "true" }]) {
    assert.throws(() => queue.prepare("remind", {}, options as object), /takes a name such as "doc-7"/);
  }
});
