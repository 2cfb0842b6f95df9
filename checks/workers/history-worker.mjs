// SPDX-License-Identifier: Apache-2.0
// The TypeScript library's worker of history.py, which describes its tasks. The argument is the URL of the library's module.
import { existsSync, openSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const { Queue, Reject, Snooze, work } = await import(process.argv[2]);
const queues = { jobs: new Queue("jobs"), single: new Queue("single") };
const ledger = openSync(process.env.LEDGER, "a");
const worker = Number(process.env.WORKER);
let runs = 0;

function write(what, members) {
  writeSync(ledger, `${JSON.stringify({ at: Date.now() / 1000, what, ...members })}\n`);
}

/** Writes the beginning and the end of a run, and returns its name and how it has ended. */
async function recorded(prefix, members, body) {
  const run = `${worker}.${++runs}`;
  write(`${prefix}begins`, { run, worker, ...members });
  const how = await body();
  write(`${prefix}ends`, { run, how });
  return { run, how };
}

async function wait(job, action, gate, seconds) {
  const deadline = performance.now() + 1000 * seconds;
  while (!existsSync(gate) && performance.now() < deadline) {
    await sleep(50);
    // A handler that has taken the signal has stopped once that is aborted, so the signal is the last thing that it looks at.
    if (action !== "deaf" && job.signal.aborted) return "stopped";
    if (action === "save" && job.stopping) return "snoozed";
  }
  return "returned";
}

function act(job, { action, gate, seconds }) {
  if (action === "call" && !existsSync(gate)) return "failed";
  if (action === "snooze" && !existsSync(gate)) return "snoozed";
  if (action === "reject") return "rejected";
  return wait(job, action, action === "call" ? "" : gate, seconds);
}

async function handle(input, job) {
  const scheduled = job.scheduledFor && { id: job.id, schedule: input.label, time: job.scheduledFor.getTime() / 1000 };
  const { run, how } = await recorded("", { job: input.label, try: job.deliveryCount, ...scheduled }, () => act(job, input));
  if (how === "failed") throw new Error("The provider is down.");
  if (how === "rejected") throw new Reject("The handler rejects the job.");
  if (how === "snoozed") throw new Snooze("300ms");
  return input.action === "odd" ? new Map() : run;
}

async function onDead({ label, action, gate }, job) {
  await recorded("hook-", { job: label }, () => wait(job, "work", gate, action === "reject" ? 3600 : 0));
}

const tasks = {};
for (const { name, queue, tries, limit = 3600, hook, after_failures: afterFailures } of JSON.parse(process.env.TASKS)) {
  const options = { maxDeliveries: tries, timeLimit: 1000 * limit, ...(hook && { onDead }), ...(afterFailures && { afterFailures }) };
  tasks[name] = queues[queue].task(name, options, handle);
}

function schedule(task, name, label) {
  tasks[task].schedule(name, { every: "1s", input: { label, action: "work", gate: "", seconds: 0 } });
}

schedule("tock", `tock-${process.env.RELEASE}`, "tock");
for (let release = 1; release <= Number(process.env.RELEASE); release++) schedule("tick", `tick-${release}`, `tick-${release}`);

await work(Object.values(queues), {
  concurrency: Number(process.env.CONCURRENCY),
  shutdownTimeout: `${process.env.SHUTDOWN_TIMEOUT}s`,
});
