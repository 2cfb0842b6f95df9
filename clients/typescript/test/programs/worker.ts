// SPDX-License-Identifier: Apache-2.0
// A worker for the tests that block it, signal it or kill it. Its argument is the JSON of its options.
import { once } from "node:events";
import { existsSync, writeSync } from "node:fs";
import { open } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, type WorkOptions } from "keptlog";
import { onExit } from "signal-exit";

const queue = new Queue("jobs");

/** Prints at once, even if the event loop is about to be blocked. */
const print = (line: string) => writeSync(1, `${line}\n`);

queue.task("quick", ({ n }: { n: number }) => n);

queue.task("slow", async ({ n }: { n: number }) => sleep(200, n));

function block({ until }: { until: string }) {
  print("blocking");
  while (!existsSync(until)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  return "unblocked";
}

queue.task("block", (input: { until: string }, job) => {
  job.progress("blocked");
  return block(input);
});

queue.task("block briefly", { timeLimit: "300ms" }, block);

queue.task("block later", async (input: { until: string }) => {
  await sleep(200);
  return block(input);
});

// Both jobs end in one turn of the event loop, long after their start, and the second one then blocks.
let together: Promise<void> | undefined;
queue.task("end together", async (input: { until?: string }) => {
  await (together ??= sleep(300));
  if (input.until === undefined) return "finished";
  for (let step = 0; step < 50; step++) await Promise.resolve();
  return block({ until: input.until });
});

queue.task("finish after SIGTERM", async () => {
  const signalled = new Promise((resolve) => process.once("SIGTERM", resolve));
  print("waiting for SIGTERM");
  await signalled;
  return sleep(50, "finished");
});

queue.task("endless", async (_, { signal }) => {
  print("endless");
  await once(signal, "abort");
  print(`aborted: ${(signal.reason as Error).message}`);
});

queue.task("kill", async () => {
  await sleep(50);
  process.kill(process.pid, "SIGKILL");
});

// As a task of the worker's own queue, this would keep the worker from starting in a queue with one delivery.
new Queue("elsewhere").task(
  "kill once",
  { maxDeliveries: 1, onDead: ({ n }: { n: number }, job) => print(`onDead of ${n}: ${String(job.reason)}`) },
  ({ n }: { n: number }) => {
    print(`killing for ${n}`);
    process.kill(process.pid, "SIGKILL");
  },
);

queue.task("leak a timer", () => void setInterval(() => undefined, 1_000));

queue.task("terminate", () => void process.kill(process.pid, "SIGTERM"));

queue.task("use signal-exit", () => void onExit(() => void print("exit hook")));

// Opening a named pipe occupies a thread of Node's pool until somebody opens its other end.
queue.task("fill the thread pool", async ({ pipe }: { pipe: string }) => {
  const reads = Array.from({ length: 4 }, () => open(pipe, "r"));
  print("filled");
  for (const file of await Promise.all(reads)) await file.close();
});

void queue.work(JSON.parse(process.argv[2] ?? "{}") as WorkOptions).then(() => print("stopped"));
