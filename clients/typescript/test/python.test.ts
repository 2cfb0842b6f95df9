// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { InvalidInput, Reject } from "keptlog";
import { z } from "zod";
import { eventually, Fixture, PATIENCE } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";
import { Values } from "./support/values.js";

const python = process.env.TEST_PYTHON;
const skip = !python && !process.env.FAIL_ON_SKIP && "TEST_PYTHON does not name a Python with the library.";

test("each language runs the jobs that the other has sent, and reads their results", { skip }, async (t) => {
  assert.ok(python, "Set TEST_PYTHON.");
  const f = new Fixture(t);
  const [ours, theirs] = [f.queue({}, "typescript"), f.queue({}, "python")];
  ours.task("shout", ({ text }: { text: string }, job) => {
    if (text === "") throw new Reject("nothing to shout");
    return { text: text.toUpperCase(), id: job.id, key: job.key };
  });
  f.work(ours);
  const program = new Program(f, [python, inPackage("test/programs/other_language.py")]);
  await program.printed(/TypeScript has run Python's jobs/);

  const job = await theirs.send("resize", { url: "猫.png" }, { key: "acme" });
  assert.deepEqual(await job.result(PATIENCE), { url: "猫.png?w=200", id: job.id, key: "acme" });
  const refused = await theirs.send("resize", { url: "cat.txt" });
  await assert.rejects(refused.result(PATIENCE), { name: "JobFailed", state: "dead", reason: "not a photo" });
  program.child.stdin.end();
  await program.succeeded();
});

test("values travel between the languages as plain JSON, and both follow one rule for members", { skip }, async (t) => {
  assert.ok(python, "Set TEST_PYTHON.");
  const f = new Fixture(t);
  const [ours, theirs] = [f.queue({}, "typescript"), f.queue({}, "python")];
  const meeting = z.strictObject({ at: z.iso.datetime({ offset: true }), minutes: z.int().default(30) });
  ours.task("echo", { schema: z.object({ value: z.unknown() }) }, ({ value }) => value);
  const schema = z.object({ value: meeting.strip() });
  ours.task("book", { schema }, ({ value }) => `${new Date(value.at).toISOString()} ${value.minutes}`);
  f.work(ours);
  const program = new Program(f, [python, inPackage("test/programs/other_values.py")]);
  const [, newerId = ""] = await program.printed(/The newer job is ([\w-]+)/);
  const reasonOf = (job: ReturnType<typeof ours.job>) => eventually(async () => (await job.status()).reason);
  assert.match(await reasonOf(ours.job(newerId)), /has value.dry_run/);

  const seed = Number(process.env.TEST_SEED ?? 1);
  const values = new Values(seed);
  const echo = theirs.task("echo", { schema: z.object({ value: z.unknown() }) }, () => 0);
  const prepared = Array.from({ length: 150 }, () => ({ value: values.next(3) })).flatMap((input) => {
    try {
      // The server refuses a result with half a surrogate pair.
      return JSON.stringify(input).includes("\\ud800") ? [] : { input, job: echo.prepare(input) };
    } catch (error) {
      // Only JSON.stringify throws a plain TypeError, for a BigInt.
      assert.ok(error instanceof InvalidInput || String(error).includes("BigInt"), String(error));
      return [];
    }
  });
  const results = await (await theirs.sendMany(prepared.map(({ job }) => job))).results(PATIENCE);
  assert.ok(results.length > 30);
  // Python reads -0 as the whole number 0.
  const shown = (value: unknown) => JSON.stringify(value);
  assert.deepEqual(
    results.map(shown),
    prepared.map(({ input }) => shown(input)),
    `TEST_SEED=${seed}`,
  );

  const book = (value: z.ZodType) =>
    f
      .queue({}, "python")
      .task("book", { schema: z.object({ meeting: value, room: z.string().default("") }) }, () => ({}))
      .send({ meeting: { at: "2026-10-24T07:00:00Z", dry_run: true } });
  const booked = await (await book(meeting.strip())).result(PATIENCE);
  assert.deepEqual(meeting.parse(booked), { at: "2026-10-24T09:00:00+02:00", minutes: 30 });
  assert.match(await reasonOf(await book(meeting.extend({ dry_run: z.boolean() }))), /has meeting.dry_run/);
  program.child.stdin.end();
  await program.succeeded();
});
