// SPDX-License-Identifier: Apache-2.0
// Hooks around each try, and jobs that run in another queue than their task's.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { test } from "node:test";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { drain } from "keptlog/testing";
import { api, Fixture, gate, PATIENCE } from "./support/fixture.js";

test("hooks nest in the order of their declaration around every try, and share the handler's context", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const tenant = new AsyncLocalStorage<string | undefined>();
  const steps: string[] = [];
  queue.around((job, run) => {
    steps.push(`outer ${job.task} ${JSON.stringify(job.headers)}`);
    return tenant.run(job.headers.tenant, run);
  });
  queue.around(async (_, run) => {
    try {
      return await run();
    } catch (error) {
      steps.push(`inner ${String(tenant.getStore())} ${String(error)}`);
      throw error;
    }
  });
  queue.task("flaky", { backoff: 0 }, async (_, { deliveryCount }) => {
    await sleep(1);
    if (deliveryCount === 1) throw new Error("once");
    return tenant.getStore();
  });
  await drain(queue);
  const path = `${f.topicPath()}/events?task=flaky`;
  const receipt = await api<{ confirmations: [{ message_id: string }] }>(
    "POST",
    path,
    {},
    { "Keptlog-Header-Tenant": "acme" },
  );
  await drain(queue);
  assert.deepEqual(steps, ['outer flaky {"tenant":"acme"}', "inner acme Error: once", 'outer flaky {"tenant":"acme"}']);
  assert.equal(await queue.job(receipt.confirmations[0].message_id).result(), "acme");
});

test("a hook can skip or mend a try, and one that forgets to await it loses neither its result nor its error", async (t) => {
  const queue = new Fixture(t).queue({ maxDeliveries: 1 });
  queue.around(({ key }, run) => {
    if (key === "skips") return "skipped";
    if (key === "mends") return run().catch(() => "mended");
    if (key === "throws") throw new Error("in the hook");
    if (key === "detaches") run().catch(() => undefined);
    else void run();
    return key === "outlasts" ? sleep(50) : undefined;
  });
  const atOnce = queue.task("at once", () => assert.fail("at once"));
  const task = queue.task("slow", async ({ fails }: { fails: boolean }) => {
    await sleep(5);
    if (fails) throw new Error("in the handler");
    return "finished";
  });
  const jobs = await Promise.all([
    ...["skips", "mends", "throws", "forgets"].map((key) => task.send({ fails: true }, { key })),
    task.send({ fails: false }, { key: "forgets" }),
    task.send({ fails: true }, { key: "outlasts" }),
    atOnce.send({}, { key: "forgets" }),
    atOnce.send({}, { key: "detaches" }),
  ]);
  await drain(queue);
  const statuses = await Promise.all(jobs.map((job) => job.status()));
  assert.deepEqual(
    statuses.map(({ result, reason }) => result ?? reason),
    [
      "skipped",
      "mended",
      "Error: in the hook",
      "Error: in the handler",
      "finished",
      "Error: in the handler",
      "AssertionError: at once",
      "AssertionError: at once",
    ],
  );
});

test("only an error that a hook has caught is forgiven, also if the hook outlasts the handler", async (t) => {
  const queue = new Fixture(t).queue({ maxDeliveries: 1 });
  type Hook = (run: () => Promise<unknown>, failed: Promise<unknown>) => unknown;
  const nothing = () => undefined;
  const inTry = async (action: () => Promise<unknown>) => {
    try {
      await action();
    } catch {
      await setImmediate();
    }
  };
  const dropping: Record<string, Hook> = {
    then: (run, failed) => (void run().then(nothing), failed),
    finally: (run, failed) => (void run().finally(nothing), failed),
    rethrow: (run, failed) => (void run().catch((error: unknown) => Promise.reject(error as Error)), failed),
    resolve: (run, failed) => (void Promise.resolve(run()).then(nothing), failed),
    race: (run, failed) => Promise.race([run(), Promise.resolve()]).then(() => failed),
    allSettled: (run, failed) => Promise.allSettled([run(), failed]).then(nothing),
    twice: (run) => (void run(), run().catch(nothing)),
  };
  const catching: Record<string, Hook> = {
    await: (run) => inTry(run),
    chain: (run) => inTry(() => run().then(nothing).finally(nothing)),
    nested: (run) => inTry(async () => run()),
    catch: (run) => Promise.resolve(run()).finally(nothing).catch(nothing),
    callback: (run) => new Promise((resolve) => void run().then(resolve, () => resolve(undefined))),
    beforeRace: (run, failed) => Promise.race([run().catch(nothing), failed]),
    again: (run) => inTry(run).then(() => inTry(run)),
  };
  const hooks = { ...dropping, ...catching };
  let failing = gate();
  queue.around(({ key = "" }, run) => {
    failing = gate();
    const failed = failing.opened.then(() => setImmediate());
    return hooks[key]?.(run, failed);
  });
  const task = queue.task("fail", async () => {
    await setImmediate();
    failing.open();
    throw new Error("in the handler");
  });
  const sent = await queue.sendMany(Object.keys(hooks).map((key) => task.prepare({}, { key })));
  await drain(queue);
  assert.deepEqual(
    (await sent.statuses()).map(({ key, state, reason }) => [key, reason ?? state]),
    Object.keys(hooks).map((key) => [key, key in catching ? "done" : "Error: in the handler"]),
  );
});

test("a job is done if its hook has run the handler again after an error, and that has returned", async (t) => {
  const queue = new Fixture(t).queue({ maxDeliveries: 1 });
  queue.around(async ({ key }, run) => {
    if (key === "together") return await Promise.allSettled([run(), run()]);
    const withTimeout = () => Promise.race([run(), gate().opened]);
    return await withTimeout().catch(withTimeout);
  });
  let calls = 0;
  const task = queue.task("flaky", async () => {
    const fails = ++calls % 2 === 1;
    await setImmediate();
    if (fails) throw new Error("in the handler");
    return "charged";
  });
  const sent = await queue.sendMany(["again", "together"].map((key) => task.prepare({}, { key })));
  await drain(queue);
  assert.deepEqual(
    (await sent.statuses()).map(({ result, reason }) => result ?? reason),
    ["charged", "Error: in the handler"],
  );
});

test("a generator is refused as a handler and as onDead, because its body would never run", (t) => {
  const queue = new Fixture(t).queue();
  function* plain() {
    yield 1;
  }
  async function* asynchronous() {
    yield await setImmediate(1);
  }
  for (const generator of [plain, asynchronous] as (() => unknown)[]) {
    assert.throws(() => queue.task("own", generator), { name: "TypeError", message: /handler .* a generator/ });
    const declare = () => queue.task("hook", { onDead: generator }, () => 1);
    assert.throws(declare, { name: "TypeError", message: /onDead .* a generator/ });
  }
});

test("a task with onDead does not run in another queue that has only one delivery", async (t) => {
  const f = new Fixture(t);
  const [urgent, docs] = [f.queue({ maxDeliveries: 1 }, "urgent"), f.queue({}, "docs")];
  const task = docs.task("ocr", { onDead: () => undefined }, () => "read");
  const message = /"ocr" needs 2 deliveries.*"urgent" allows only 1/;
  await assert.rejects(drain(urgent), { name: "RangeError", message });

  // Most queues with tasks of their own never get such a job, so their workers start.
  const [own, guest] = [await urgent.task("own", () => 1).send(), await task.send({}, { queue: urgent })];
  await drain(urgent);
  assert.equal(await own.result(), 1);
  const { state, reason = "" } = await guest.status();
  assert.equal(state, "retrying");
  assert.match(reason, message);
});

test("a worker of another queue runs an imported task, with the hooks and the limit of the task's own", async (t) => {
  const f = new Fixture(t);
  const [urgent, docs] = [f.queue({ maxDeliveries: 3 }, "urgent"), f.queue({}, "docs")];
  urgent.around(() => "the wrong hook");
  docs.around(async (_, run) => `${String(await run())} in docs' hook`);
  docs.task("ocr", () => "read");
  new Fixture(t).queue({}, "other").task("ocr", () => "a task of another stream");
  f.work(urgent);
  assert.equal(await (await urgent.send("ocr")).result(PATIENCE), "read in docs' hook");

  // This task is declared after the start, and wants more deliveries than this queue has.
  const steps: unknown[] = [];
  const options = { maxDeliveries: 5, timeLimit: 20, backoff: 0, onDead: () => steps.push("dead") };
  docs.task("slow", options, (_, { signal, lastDelivery }) => (steps.push(lastDelivery), sleep(60_000, 0, { signal })));
  await assert.rejects((await urgent.send("slow")).result(PATIENCE), { reason: /time limit of 20 ms/ });
  assert.deepEqual(steps, [false, true, "dead"]);
});

test("a name that two other queues declare is never guessed", async (t) => {
  const f = new Fixture(t);
  const [urgent, docs, mails] = [f.queue({}, "urgent"), f.queue({}, "docs"), f.queue({}, "mails")];
  await assert.rejects(drain(urgent), { name: "TypeError", message: /has no tasks/ });
  for (const queue of [docs, mails]) queue.task("sweep", () => queue.name);
  const ambiguous = /"sweep" is ambiguous, because the queues "docs" and "mails"/;
  await assert.rejects(urgent.work(), { name: "TypeError", message: ambiguous });

  urgent.task("own", () => 1);
  const [own, guest] = [await mails.send("sweep"), await urgent.send("sweep")];
  await drain(urgent, docs, mails);
  assert.equal(await own.result(), "mails");
  assert.match((await guest.status()).reason ?? "", ambiguous);
});

test("a hook sees the input and the result of its job", async (t) => {
  const queue = new Fixture(t).queue();
  const seen: unknown[] = [];
  queue.around(async (job, run) => void seen.push(job.input, await run()));
  await queue.task("double", ({ n }: { n: number }) => 2 * n).send({ n: 21 });
  await drain(queue);
  assert.deepEqual(seen, [{ n: 21 }, 42]);
});
