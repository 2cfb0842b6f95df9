// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { InvalidInput, KeptlogError } from "keptlog";
import { drain } from "keptlog/testing";
import { api, Fixture, SERVER } from "./support/fixture.js";
import { LOSSY, Order, Point, Values } from "./support/values.js";

/** Posts the text of a payload as a sender in another language would. */
async function post(f: Fixture, body: string, type = "application/json") {
  const request = { method: "POST", headers: { "Content-Type": type }, body };
  const reply = await fetch(`${SERVER}${f.topicPath()}/events?task=echo`, request);
  return ((await reply.json()) as { message_id: string }).message_id;
}

test("a value that would lose data is refused with advice, and as a result it is not kept", async (t) => {
  const queue = new Fixture(t).queue();
  const task = queue.task("lossy", ({ index }: { index: number }) => ({ value: LOSSY[index]?.[0] }));
  for (const [value, message] of LOSSY) {
    await assert.rejects(queue.send("lossy", { value }), { name: "InvalidInput", message });
  }
  await assert.rejects(queue.send("lossy", new Order()), (error) =>
    [InvalidInput, TypeError, KeptlogError].every((kind) => error instanceof kind),
  );
  const jobs = await Promise.all(LOSSY.map(async ([, reason], index) => ({ reason, job: await task.send({ index }) })));
  await drain(queue);
  for (const { job, reason } of jobs) await assert.rejects(job.result(), { name: "ResultGone", message: reason });
});

test("toJSON, undefined members, own getters and instances with only public fields pass", async (t) => {
  const queue = new Fixture(t).queue();
  const job = await queue
    .task("echo", (input: object) => input)
    .send({
      time: new Date(0),
      order: Object.assign(new Order(), { toJSON: () => "9.50" }),
      missing: undefined,
      "": undefined,
      get own() {
        return 1;
      },
      point: new Point(2),
      realm: runInNewContext("({ list: [3] })") as object,
      bare: Object.assign(Object.create(null) as object, { n: 4 }),
    });
  await drain(queue);
  const rest = { own: 1, point: { x: 2 }, realm: { list: [3] }, bare: { n: 4 } };
  assert.deepEqual(await job.result(), { time: "1970-01-01T00:00:00.000Z", order: "9.50", ...rest });
});

test("a getter that a package has added to all objects, as Chai's should does, is no data", async (t) => {
  const addGetter = "Object.defineProperty(Object.prototype, 'should', { get() {} });";
  const queue = new Fixture(t).queue();
  const job = await queue.send("echo", runInNewContext(`${addGetter} ({ id: 7 })`) as object);
  assert.deepEqual((await job.status()).input, { id: 7 });
});

test("a whole number that JavaScript would round makes a dead letter, and its neighbours run", async (t) => {
  const f = new Fixture(t);
  await f.createPlainQueue({ max_deliveries: 3 });
  const queue = f.queue();
  queue.task("echo", (input: object) => input);
  const exact =
    '{"a":9007199254740991,"b":1000000000000000000,"c":"\\":1234567890123456789","d":1.2345678901234567e18}';
  const good = await post(f, exact);
  const bad = [
    ["1234567890123456789", await post(f, '{"id":1234567890123456789}')],
    ["-9007199254740993", await post(f, '{"a": {"ids": [1, -9007199254740993]}}', "text/plain")],
    // A number can hold 2^60, but prints it with other digits.
    ["1152921504606846976", await post(f, '{"id":1152921504606846976}')],
  ] as const;
  await drain(queue);

  assert.deepEqual(await queue.job(good).result(), JSON.parse(exact));
  for (const [digits, id] of bad) {
    await assert.rejects(queue.job(id).result(), { state: "dead", reason: new RegExp(`${digits}.*string`) });
    assert.ok(JSON.stringify((await queue.job(id).status()).input).includes(`"${digits}"`));
  }
});

test("a deeply nested input arrives although it has an exact number and a text with 16 digits", async (t) => {
  const f = new Fixture(t);
  await f.createPlainQueue({ max_deliveries: 3 });
  const queue = f.queue();
  queue.task("echo", ({ time, note }: { time: number; note: string }) => [time, note]);
  const nested = "[".repeat(10_000) + "]".repeat(10_000);
  const id = await post(f, `{"time":1700000000000000,"note":"no. 9007199254740993","nested":${nested}}`, "text/plain");
  await drain(queue);

  assert.deepEqual(await queue.job(id).result(), [1700000000000000, "no. 9007199254740993"]);
});

test("result refuses to round a whole number, and status shows its digits", async (t) => {
  const f = new Fixture(t);
  const job = await f.queue().send("other");
  const claim = await api<{ claim_id: string }>("POST", `${f.groupPath()}/claims`);
  const body = '{"offsets":[0],"results":[{"offset":0,"result":{"id":1234567890123456789}}]}';
  const request = { method: "POST", headers: { "Content-Type": "application/json" }, body };
  await fetch(`${SERVER}${f.groupPath()}/claims/${claim.claim_id}/ack`, request);

  await assert.rejects(job.result({ timeout: 0 }), { name: "KeptlogError", message: /1234567890123456789/ });
  assert.deepEqual((await job.status()).result, { id: "1234567890123456789" });
});

test("each generated value arrives and returns as it was sent, or is refused", async (t) => {
  const seed = Number(process.env.TEST_SEED ?? 1);
  const values = new Values(seed);
  const f = new Fixture(t);
  const queue = f.queue();
  const arrived = new Map<string, unknown>();
  const echo = queue.task("echo", (input: object, job) => (arrived.set(job.id, input), input));
  const sends = Array.from({ length: 200 }, async () => {
    const before = values.lossy;
    const input = { value: values.next(3) };
    const mayBeRefused = values.lossy > before;
    try {
      return [{ input, job: await echo.send(input) }];
    } catch (error) {
      assert.ok(mayBeRefused && error instanceof InvalidInput, `TEST_SEED=${seed} ${inspect([input, error])}`);
      return [];
    }
  });
  const sent = (await Promise.all(sends)).flat();
  await drain(queue);

  assert.ok(sent.length > 100 && sent.length < 200, `${sent.length} values were sent`);
  const shown = (value: unknown) => inspect(value, { depth: null, showHidden: true });
  for (const { input, job } of sent) {
    assert.equal(shown(arrived.get(job.id)), shown(input));
    const { state, result, resultError: reason = "" } = await job.status();
    // The server may refuse a result with half a surrogate pair.
    const isRefused = reason.includes("half a surrogate pair") && JSON.stringify(input).includes("\\ud800");
    if (!isRefused) assert.equal(shown(result), shown(input), `${state} ${reason} ${f.warnings.join()}`);
  }
});
