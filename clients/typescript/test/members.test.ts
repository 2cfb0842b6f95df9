// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { drain } from "keptlog/testing";
import { z } from "zod";
import { api, eventually, Fixture } from "./support/fixture.js";

type Schema = z.ZodType | ReturnType<typeof strictLine>;

const line = z.object({ sku: z.string() });
const newLine = line.extend({ gift: z.boolean().optional() });
const GIFT = { sku: "a", gift: true };
const copied = (schema: z.ZodType) => z.preprocess((input) => ({ ...(input as object) }), schema);
const inList = (item: z.ZodType) => z.object({ lines: z.array(item) });
const inRecord = (item: z.ZodType) => z.object({ lines: z.record(z.string(), item) });
const asMap = (item: z.ZodType) => z.record(z.string(), item).transform((all) => new Map(Object.entries(all)));
const many = (value: unknown) => Object.fromEntries(Array.from({ length: 2_000 }, () => [randomUUID(), value]));
const named = (count: number, value: unknown) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`member_${index}`, value]));
const withEvent = (item: z.ZodObject) => z.object({ order: item.extend({ event: z.unknown() }) });
const BESIDE_EVENT = { order: { ...GIFT, event: named(4, named(4, named(4, named(4, named(4, 1))))) } };
const withoutNulls = (item: z.ZodType) =>
  inList(item.nullable()).transform(({ lines }) => ({ lines: lines.filter(Boolean) }));
const strictUnion = z.union([line.strict(), line.extend({ note: z.string().optional() }).strict()]);

/** A strict object that reports one unknown member at a time, as Valibot does with "never" and ArkType with "removed". */
function strictLine(expected: string) {
  const validate = (value: unknown) => {
    const key = Object.keys(value as object).find((name) => name !== "sku");
    return key === undefined ? { value } : { issues: [{ message: "unknown", expected, path: [{ key }] }] };
  };
  return { "~standard": { validate } };
}

/** Sends a job with one schema, and lets a worker with another have it. */
async function statusAfter(f: Fixture, sender: Schema | undefined, input: object, worker: Schema, ignores?: string[]) {
  const [name, sending, working] = [randomUUID(), f.queue(), f.queue()];
  if (sender) sending.task(name, { schema: sender }, () => 0);
  working.task(name, { schema: worker, ignores }, () => 1);
  const job = await sending.send(name, input);
  await drain(working);
  const status = await job.status();
  await job.cancel();
  return status;
}

async function storedLists(f: Fixture) {
  const { events } = await api<{ events: { headers: Record<string, string> }[] }>("GET", `${f.topicPath()}/events`);
  return events.map(({ headers }) => headers["keptlog-members"]);
}

test("a member that only the sender's schema produces is left to newer code, unless the task ignores it", async (t) => {
  const f = new Fixture(t);
  const cases: [Schema, object, Schema, string][] = [
    [newLine, GIFT, line, "gift"],
    [newLine, GIFT, line.strict(), "gift"],
    [newLine, GIFT, strictLine("never"), "gift"],
    [newLine, GIFT, strictLine("removed"), "gift"],
    [copied(newLine), GIFT, copied(line), "gift"],
    [newLine, GIFT, z.union([z.object({ gift: z.string() }), line]), "gift"],
    [line.extend({ gift: z.boolean().default(true) }), { sku: "a" }, line, "gift"],
    [line.extend({ constructor: z.string() }), { sku: "a", constructor: "b" }, line, "constructor"],
    [line.extend({ größe: z.int() }), { sku: "a", größe: 1 }, line, "größe"],
    [newLine.transform((item) => ({ item })), GIFT, line.transform((item) => ({ item })), "item.gift"],
    [inList(newLine), { lines: [{ sku: "b" }, GIFT] }, inList(line), "lines.*.gift"],
    [inList(newLine), { lines: [GIFT, GIFT] }, inList(line.strict()), "lines.*.gift"],
    [inRecord(newLine), { lines: many(GIFT) }, inRecord(line), "lines.*.gift"],
    [asMap(newLine), { a: GIFT }, asMap(line), "*.gift"],
    [withEvent(newLine), BESIDE_EVENT, withEvent(line), "order.gift"],
    [withoutNulls(newLine), { lines: [null, GIFT] }, withoutNulls(line), "lines.*.gift"],
  ];
  for (const [sender, input, worker, path] of cases) {
    const { state, reason = "", deliveryCount } = await statusAfter(f, sender, input, worker, ["other"]);
    assert.deepEqual([state, deliveryCount, reason.split(",")[0]], ["retrying", 0, `The job has ${path}`]);
    assert.equal((await statusAfter(f, sender, input, worker, [path])).state, "done", path);
    assert.equal((await statusAfter(f, sender, input, sender)).state, "done", path);
  }
  assert.equal(f.warningsWith("name it in the task's ignores").length, cases.length);
});

test("a schema may pick a few members, convert values, and be newer than the sender's", async (t) => {
  const f = new Fixture(t);
  const loaded = (user: object) => z.object({ user: z.int().transform(() => user) });
  const cases: [Schema | undefined, object, Schema, string[]?][] = [
    [line, GIFT, line],
    [undefined, GIFT, line],
    [line, GIFT, newLine],
    [newLine, { sku: "a" }, line],
    [loaded({ team: { id: 1 } }), { user: 7 }, loaded({ team: null })],
    [inList(newLine), { lines: [GIFT] }, inList(line), ["lines.gift"]],
    [inRecord(newLine), { lines: { a: GIFT } }, inRecord(line), ["lines.*.gift"]],
    [newLine, GIFT, newLine.required(), ["gift"]],
    [inList(newLine), { lines: [GIFT] }, inList(strictUnion), ["lines.gift"]],
  ];
  for (const [index, [sender, input, worker, ignores]] of cases.entries()) {
    assert.equal((await statusAfter(f, sender, input, worker, ignores)).state, "done", `case ${index}`);
  }
  assert.throws(() => f.queue().task("t", { ignores: "dpi" as never }, () => 1), /ignores must be a list/);
});

test("after an hour, a job with a surplus member is a dead letter that names it, and onDead runs", async (t) => {
  const f = new Fixture(t);
  const [sending, working] = [f.queue(), f.queue()];
  const dead: unknown[] = [];
  const jobs = [];
  for (const [name, schema] of Object.entries({ loose: line, strict: line.strict() })) {
    working.task(name, { schema, onDead: (input) => dead.push(input) }, () => 1);
    jobs.push(await sending.task(name, { schema: newLine }, () => 0).send(GIFT));
  }
  const now = Date.now();
  t.mock.method(Date, "now", () => now + 3_700_000);
  await drain(working);

  for (const job of jobs) await assert.rejects(job.result({ timeout: 0 }), { state: "dead", reason: /has gift/ });
  assert.deepEqual(dead, [{ sku: "a" }, { sku: "a" }]);
});

test("every way of sending stores the list, which stays small, and a sender without a schema stores none", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const task = queue.task("pack", { schema: newLine }, () => 1);
  const wide = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`member_${index}`, index]));
  await task.send(GIFT);
  await task.send(GIFT, { headers: { tenant: "acme" } });
  await queue.sendMany([task.prepare(GIFT)], { last: task.prepare(GIFT) });
  await queue.sendMany([task.prepare(GIFT), task.prepare({ sku: "a" })]);
  await queue.task("large", { schema: inRecord(line) }, () => 1).send({ lines: many(GIFT) });
  await queue.task("wide", { schema: z.looseObject({}) }, () => 1).send(wide);
  await f.queue().send("pack", GIFT);

  const lists = await storedLists(f);
  const [both, one] = ['{"gift":{},"sku":{}}', '{"sku":{}}'];
  assert.deepEqual(lists.slice(0, 7), [both, both, both, both, both, one, `{"lines":{"*":${one}}}`]);
  assert.deepEqual([Object.keys(JSON.parse(lists[7] ?? "") as object).length, lists[8]], [100, undefined]);
});

test("a repeat under an idempotency key may have another list", async (t) => {
  const f = new Fixture(t);
  const [plain, typed] = [f.queue(), f.queue()];
  typed.task("pack", { schema: newLine }, () => 1);
  const idsFrom = async (queue: typeof plain) => {
    const one = await queue.send("pack", GIFT, { idempotencyKey: "k" });
    const prepared = [GIFT, { sku: "a" }].map((input) => queue.prepare("pack", input));
    return [one, ...(await queue.sendMany(prepared, { idempotencyKey: "k" })).jobs].map(({ id }) => id);
  };
  assert.deepEqual(await idsFrom(plain), await idsFrom(typed));
});

test("the jobs of schedules have the list", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const ran = new Set<string | undefined>();
  const task = queue.task("pack", { schema: newLine }, (_, job) => void ran.add(job.key));
  task.schedule("code", { every: "1s", input: GIFT, key: "code" });
  await task.setSchedule("runtime", { every: "1s", input: GIFT, key: "runtime" });
  f.work(queue);
  await eventually(() => ran.size === 2);

  assert.deepEqual(new Set(await storedLists(f)), new Set(['{"gift":{},"sku":{}}']));
  for (const { headers } of await queue.schedules()) assert.deepEqual(headers, {});
  await task.deleteSchedule("runtime");
});
