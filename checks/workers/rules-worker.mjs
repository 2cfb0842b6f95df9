// SPDX-License-Identifier: Apache-2.0
// The TypeScript library's worker of scenarios.py, which describes its task. The argument is the URL of the library's module.
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const { Queue, Reject, Snooze } = await import(process.argv[2]);
const queue = new Queue("rules");
const schema = {
  "~standard": {
    version: 1,
    vendor: "checks",
    validate: (value) => ("newer" in value ? { issues: [{ message: "The member newer is unknown." }] } : { value }),
  },
};

async function onDead({ name }, job) {
  console.log(`@hook ${name}`);
  while (process.env.HOOK === "waits" && !job.signal.aborted) await sleep(100);
}

const options = {
  schema,
  timeLimit: `${process.env.TIME_LIMIT}s`,
  afterFailures: "AFTER_FAILURES" in process.env,
  ...(process.env.HOOK && { onDead }),
};

queue.task("act", options, async ({ name, action, value }, job) => {
  console.log(`@began ${name} ${job.deliveryCount}`);
  switch (action) {
    case "throw":
      throw new Error(value);
    case "reject":
      throw new Reject(value);
    case "snooze":
      throw new Snooze("1h");
    case "no-json":
      job.progress(new Map());
      return value ? new Map() : undefined;
    case "work":
    case "linger":
      job.progress(name);
      for (let tick = 0; tick < (job.deliveryCount === 1 ? 10 * value : 3); tick++) {
        console.log(`@runs ${name} ${job.deliveryCount}`);
        await sleep(100);
        if (job.signal.aborted) {
          console.log(`@told ${name}`);
          if (action === "work") break;
        }
      }
      break;
    case "deaf":
      while (!existsSync(value)) await sleep(100);
      break;
    case "save":
      while (!job.stopping) await sleep(100);
      throw new Snooze(0);
    case "send": {
      const queues = new Map(value.map((one) => [one, new Queue(one)]));
      await Promise.all(value.map((one) => queues.get(one).send("other", {})));
      break;
    }
    case "await":
      return queue.job(value).result();
  }
  return value;
});

await queue.work({ concurrency: 4, shutdownTimeout: `${process.env.SHUTDOWN_TIMEOUT}s` });
