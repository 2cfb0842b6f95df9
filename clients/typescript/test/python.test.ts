// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { Reject } from "keptlog";
import { Fixture, PATIENCE } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";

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
