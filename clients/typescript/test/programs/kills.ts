// SPDX-License-Identifier: Apache-2.0
// The sender and the worker of checks/task_kills.py, which describes them. The argument is "send" or "work".
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue } from "keptlog";

const queue = new Queue("kills", { lease: "2s", backoff: "100ms", backoffMax: "1s", maxDeliveries: 100 });

const square = queue.task("square", async ({ n }: { n: number }, job) => {
  if (n % 500 === 1 && job.deliveryCount === 1) throw new Error("the first delivery fails");
  if (n % 100 === 0) await sleep(50);
  return n * n;
});

if (process.argv[2] === "work") {
  await queue.work();
} else {
  const sends = [];
  for await (const n of createInterface(process.stdin))
    sends.push(square.send({ n: Number(n) }).then((job) => ({ n, job })));
  const jobs = await Promise.all(sends);
  await Promise.all(jobs.map(async ({ n, job }) => console.log(`${n} ${job.id} ${await job.result()}`)));
}
