// SPDX-License-Identifier: Apache-2.0
// One side of bench/tasks.py, which describes the loads. The argument is "keptlog" or "bullmq".
import { createInterface } from "node:readline";

const SENDERS = 64;
const CONCURRENCY = 16;
/** 100 bytes of JSON. */
const INPUT = { text: "x".repeat(89) };

/** What the handlers call for each job. */
let onJob = () => {};

async function handle(input) {
  onJob();
  return { length: input.text.length };
}

async function keptlog() {
  const { Queue } = await import("keptlog");
  const queue = new Queue("bench");
  const task = queue.task("measure", handle);
  return {
    send: () => task.send(INPUT),
    result: (job) => job.result(),
    work() {
      const stopping = new AbortController();
      const working = queue.work({ concurrency: CONCURRENCY, signal: stopping.signal });
      return () => (stopping.abort(), working);
    },
  };
}

async function bullmq() {
  const { Queue, QueueEvents, Worker } = await import("bullmq");
  const { hostname, port, pathname } = new URL(process.env.REDIS_URL);
  const connection = { host: hostname, port: Number(port), db: Number(pathname.slice(1)) };
  const queue = new Queue("bench", { connection });
  let events;
  return {
    send: () => queue.add("measure", INPUT),
    result: (job) => job.waitUntilFinished(events),
    work() {
      const worker = new Worker("bench", (job) => handle(job.data), { connection, concurrency: CONCURRENCY });
      return () => worker.close();
    },
    // BullMQ's results arrive as events. Reading those during the other loads would slow them down.
    async listen() {
      events = new QueueEvents("bench", { connection });
      await events.waitUntilReady();
      return () => events.close();
    },
  };
}

const side = await { keptlog, bullmq }[process.argv[2]]();
let backlog = 0;

async function sendFor(seconds, senders) {
  const [began, before] = [performance.now(), backlog];
  const sender = async () => {
    while (performance.now() - began < seconds * 1000) {
      await side.send();
      backlog++;
    }
  };
  await Promise.all(Array.from({ length: senders }, sender));
  return ((backlog - before) * 1000) / (performance.now() - began);
}

async function drain() {
  const jobs = backlog;
  let began;
  const elapsed = new Promise((resolve) => {
    onJob = () => {
      began ??= performance.now();
      if (--backlog === 0) resolve(performance.now() - began);
    };
  });
  const stop = side.work();
  const rate = (jobs * 1000) / (await elapsed);
  onJob = () => {};
  await stop();
  return rate;
}

async function latency(seconds) {
  const stopListening = await side.listen?.();
  const stop = side.work();
  await side.result(await side.send());
  const times = [];
  for (const end = performance.now() + seconds * 1000; performance.now() < end; ) {
    const began = performance.now();
    await side.result(await side.send());
    times.push(performance.now() - began);
  }
  await stop();
  await stopListening?.();
  return times.sort((one, other) => one - other)[times.length >> 1];
}

const loads = { one: (seconds) => sendFor(seconds, 1), many: (seconds) => sendFor(seconds, SENDERS), drain, latency };
// The first send connects, and creates the queue.
await side.send();
backlog++;
for await (const line of createInterface(process.stdin)) {
  const [load, seconds] = line.split(" ");
  console.log(await loads[load](Number(seconds)));
}
