// SPDX-License-Identifier: Apache-2.0
// Runs the guide's recipes with the real packages. package.test.ts checks that the guide quotes them as they are.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as Sentry from "@sentry/node";
import { Snooze } from "keptlog";
import { reportToSentry } from "./recipes/sentry.js";
import { eventually, Fixture, gate, inState } from "./support/fixture.js";
import { Program } from "./support/program.js";

test("Sentry hears once of each failed try, with that job's own user, also when jobs run at once", async (t) => {
  const events: Sentry.Event[] = [];
  Sentry.init({
    dsn: "http://key@127.0.0.1/1",
    transport: () => ({
      send([, items]) {
        for (const [{ type }, event] of items) if (type === "event") events.push(event as Sentry.Event);
        return Promise.resolve({});
      },
      flush: () => Promise.resolve(true),
    }),
  });
  t.after(() => Sentry.close());
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1 }).around(reportToSentry);
  const all = gate();
  let started = 0;
  const fail = queue.task("fail", async ({ user }: { user?: string }) => {
    if (user !== undefined) Sentry.setUser({ id: user });
    if (++started === 3) all.open();
    await all.opened;
    throw new Error(`failed for ${user ?? "nobody"}`);
  });
  const snoozed = await queue.task("snooze", () => Promise.reject(new Snooze("1h"))).send();
  const jobs = [await fail.send({ user: "ann" }), await fail.send({ user: "ben" }), await fail.send()];
  f.work(queue, { onFailure: (error) => Sentry.captureException(error) });
  await Promise.all([inState(snoozed, "retrying"), ...jobs.map((job) => inState(job, "dead"))]);
  await eventually(() => events.length >= 3);

  const heard = events.map(({ exception, user, tags }) => [exception?.values?.[0]?.value, user?.id, tags?.job]);
  assert.deepEqual(heard.sort(), [
    ["failed for ann", "ann", jobs[0]?.id],
    ["failed for ben", "ben", jobs[1]?.id],
    ["failed for nobody", undefined, jobs[2]?.id],
  ]);
});

test("a NestJS application injects providers into its handlers, and finishes its jobs before it closes them", async (t) => {
  const f = new Fixture(t);
  const app = Program.start(f, "nest");
  const [[, id = ""]] = await Promise.all([app.printed(/id=(\S+)\s/), app.printed(/sending/)]);
  app.child.kill("SIGTERM");
  assert.equal(await app.exited, "SIGTERM");
  assert.match(app.output, /sent\nclosed/);
  assert.equal(await f.queue({}, "mails").job(id).result({ timeout: 0 }), "Welcome! ann");
});
