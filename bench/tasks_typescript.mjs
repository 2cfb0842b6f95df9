// SPDX-License-Identifier: Apache-2.0
// One side of bench/tasks.py, which describes the loads. The argument is "keptlog" or "bullmq".
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const SENDERS = 64;
const CONCURRENCY = 16;
/** 100 bytes of JSON. */
const INPUT = { text: "x".repeat(89) };
const LARGE_RESULT = "x".repeat(40_000);
/** Each has about 100 bytes of JSON. */
const ROWS = Array.from({ length: 1_000 }, (_, id) => ({ id, name: `customer-${id}`, price: id / 8, paid: id % 2 === 0, note: "x".repeat(28) }));
const BATCH_JOBS = 1_000;
const SENDS_PER_NAME = 100;

/** Each side makes a queue with the same methods, which do the same work in the way that its manual advises. */
async function keptlog() {
  const { Queue, work } = await import("keptlog");
  return {
    queue(name, handler, options) {
      const queue = new Queue(name, options);
      const task = queue.task("measure", (input) => handler(input));
      return {
        queue,
        task,
        open: () => queue.counts(),
        running: async () => (await queue.counts()).running,
        send: (input = INPUT) => task.send(input),
        sendMany: async (options) => (await queue.sendMany(options.map((own) => task.prepare(INPUT, own)))).jobs,
        sendBatch: (count) =>
          queue.sendMany(times(count, () => task.prepare(INPUT)), { last: task.prepare(INPUT) }),
        result: (job) => job.result(),
        status: (id) => queue.job(id).status(),
        cancel: (id) => queue.job(id).cancel(),
      };
    },
    work(queues, concurrency) {
      const stopping = new AbortController();
      const all = queues.map(({ queue }) => queue);
      const working = work(all, { concurrency: concurrency * all.length, signal: stopping.signal });
      return () => (stopping.abort(), working);
    },
  };
}

async function bullmq() {
  const { FlowProducer, Queue, QueueEvents, Worker } = await import("bullmq");
  const { hostname, port, pathname } = new URL(process.env.REDIS_URL);
  const connection = { host: hostname, port: Number(port), db: Number(pathname.slice(1)) };
  const flows = new FlowProducer({ connection });
  // BullMQ replaces only a delayed job, and has no keys.
  const optionsOf = ({ delay, replace }) =>
    replace === undefined ? { delay } : { delay: 1, deduplication: { id: replace, ttl: 600_000, extend: true, replace: true } };
  return {
    queue(name, handler) {
      const queue = new Queue(name, { connection });
      const job = { name: "measure", queueName: name, data: INPUT };
      let events;
      return {
        name,
        handler,
        open: () => queue.waitUntilReady(),
        running: () => queue.getActiveCount(),
        send: (input = INPUT) => queue.add("measure", input),
        sendMany: (options) => queue.addBulk(options.map((own) => ({ ...job, opts: optionsOf(own) }))),
        sendBatch: (count) => flows.add({ ...job, children: times(count, () => job) }),
        result: (sent) => sent.waitUntilFinished(events),
        status: (id) => Promise.all([queue.getJob(id), queue.getJobState(id)]),
        cancel: (id) => queue.remove(id),
        // Results arrive as events. Reading those during the other loads would slow them down.
        async listen() {
          events = new QueueEvents(name, { connection });
          events.setMaxListeners(0);
          queue.setMaxListeners(0);
          await events.waitUntilReady();
          return () => events.close();
        },
        // Without this, Redis would grow with each load, and rewrite ever larger files.
        async close() {
          await queue.obliterate({ force: true });
          await queue.close();
        },
      };
    },
    work(queues, concurrency) {
      const workers = queues.map(({ name, handler }) => new Worker(name, (job) => handler(job.data), { connection, concurrency }));
      return () => Promise.all(workers.map((worker) => worker.close()));
    },
  };
}

const side = await { keptlog, bullmq }[process.argv[2]]();
const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));
const plain = (count) => times(count, () => ({}));
const median = (numbers) => numbers.toSorted((one, other) => one - other)[numbers.length >> 1];
const lengthOf = async (input) => ({ length: input.text.length });

async function timed(action) {
  const began = performance.now();
  await action();
  return performance.now() - began;
}

/** Counts the tries of a handler. */
class Tries {
  #left = Infinity;
  #began;
  #resolve;

  around(handler) {
    return async (input) => {
      this.#began ??= performance.now();
      try {
        return await handler(input);
      } finally {
        if (--this.#left === 0) this.#resolve(performance.now() - this.#began);
      }
    };
  }

  /** Resolves to the milliseconds from the start of the next try to the end of the last one. */
  next(count) {
    [this.#left, this.#began] = [count, undefined];
    return new Promise((resolve) => (this.#resolve = resolve));
  }
}

const tries = new Tries();
let made = 0;

/** Runs a load on new queues. */
async function onQueues(count, handler, options, load) {
  const queues = times(count, () => side.queue(`typescript-${made++}`, tries.around(handler), options));
  for (const queue of queues) await queue.open();
  const figure = await load(...queues);
  for (const queue of queues) await queue.close?.();
  return figure;
}

/** Returns the milliseconds from the first job's start until the server has the last one's outcome. */
async function run(queues, count, concurrency) {
  const ended = tries.next(count);
  const stop = side.work(queues, concurrency);
  const confirmed = async (queue) => {
    while ((await queue.running()) > 0) await sleep(1);
  };
  const elapsed = (await ended) + (await timed(() => Promise.all(queues.map(confirmed))));
  await stop();
  return elapsed;
}

function backlog(count, concurrency, handler, options = {}, optionsOfJob = () => ({})) {
  return onQueues(1, handler, options, async (queue) => {
    await queue.sendMany(times(count, optionsOfJob));
    return run([queue], count, concurrency);
  });
}

/** Returns the milliseconds for sending jobs and then running so many of them. */
function sendAndRun(runs, send) {
  return onQueues(1, lengthOf, {}, async (queue) => (await timed(() => send(queue))) + (await run([queue], runs, 100)));
}

function byId(count, action) {
  return onQueues(1, lengthOf, {}, async (queue) => {
    const ids = (await queue.sendMany(plain(count))).map((job) => job.id);
    return timed(() => action(queue, ids));
  });
}

/** Returns the milliseconds from a worker's start to the result of a job that has been waiting. */
async function untilFirstResult(queue) {
  const stopListening = await queue.listen?.();
  const job = await queue.send();
  let stop;
  const elapsed = await timed(() => ((stop = side.work([queue], CONCURRENCY)), queue.result(job)));
  await stop();
  await stopListening?.();
  return elapsed;
}

const wait = (milliseconds) => () => sleep(milliseconds);
const timeLoads = {
  wait: (count) => backlog(count, 500, wait(50)),
  once: (count) => backlog(count, 500, wait(50), { maxDeliveries: 1 }),
  limit: (count) => backlog(count, 500, wait(50), { maxInFlightPerKey: 1_000 }, (index) => ({ key: `key-${index % 100}` })),
  few: (count) => backlog(count, 10, wait(20)),
  queues: (count) =>
    onQueues(50, wait(20), {}, async (...queues) => {
      const each = Math.ceil(count / queues.length);
      for (const queue of queues) await queue.sendMany(plain(each));
      return run(queues, each * queues.length, 4);
    }),
  fail: (count) => backlog(count, CONCURRENCY, () => Promise.reject(new Error("The job has failed."))),
  large: (count) => backlog(count, CONCURRENCY, async () => LARGE_RESULT),
  reports: (count) => backlog(count, CONCURRENCY, async () => ROWS.slice(0, 400)),
  objects: (count) =>
    onQueues(1, lengthOf, {}, (queue) =>
      timed(async () => {
        for (let sent = 0; sent < count; sent++) await queue.send({ rows: ROWS });
      }),
    ),
  async start(count) {
    let sum = 0;
    for (let turn = 0; turn < count; turn++) sum += await onQueues(1, lengthOf, {}, untilFirstResult);
    return sum / count;
  },
  delayed: (count) => sendAndRun(count, (queue) => queue.sendMany(times(count, () => ({ delay: 200 })))),
  bulk: (count) => onQueues(1, lengthOf, {}, (queue) => timed(() => queue.sendMany(plain(count)))),
  results: (count) =>
    onQueues(1, lengthOf, {}, async (queue) => {
      const stopListening = await queue.listen?.();
      const stop = side.work([queue], CONCURRENCY);
      await queue.result(await queue.send());
      const elapsed = await timed(async () => Promise.all((await queue.sendMany(plain(count))).map(queue.result)));
      await stop();
      await stopListening?.();
      return elapsed;
    }),
  statuses: (count) =>
    byId(count, async (queue, ids) => {
      for (const id of ids) await queue.status(id);
    }),
  cancel: (count) => byId(count, (queue, ids) => Promise.all(ids.map(queue.cancel))),
  replace(count) {
    const names = Math.ceil(count / SENDS_PER_NAME);
    return sendAndRun(names, async (queue) => {
      for (let round = 0; round < SENDS_PER_NAME; round++) await queue.sendMany(times(names, (name) => ({ replace: `name-${name}` })));
    });
  },
  batches(count) {
    const batches = Math.ceil(count / BATCH_JOBS);
    return sendAndRun(batches * (BATCH_JOBS + 1), async (queue) => {
      for (let batch = 0; batch < batches; batch++) await queue.sendBatch(BATCH_JOBS);
    });
  },
};

const failsIfAsked = (input) => (input.fails ? Promise.reject(new Error("The job has failed.")) : lengthOf(input));
/** Only Keptlog has these. */
const featureLoads = {
  retries: (count) =>
    onQueues(1, failsIfAsked, { backoff: "5m" }, async (own) => {
      const send = (input) => own.queue.sendMany(times(count, (name) => own.task.prepare(input, { replace: `name-${name}` })));
      await send({ fails: true });
      const stop = side.work([own], CONCURRENCY);
      while ((await own.queue.counts()).retrying < count) await sleep(10);
      const elapsed = await timed(async () => Promise.all((await send(INPUT)).jobs.map(own.result)));
      await stop();
      return elapsed;
    }),
  schedules: (count) =>
    onQueues(1, lengthOf, {}, async (own) => {
      times(count, (number) => own.task.schedule(`schedule-${number}`, { cron: "0 3 1 1 *", input: INPUT }));
      const elapsed = await untilFirstResult(own);
      assert.equal((await own.queue.schedules()).length, count);
      return elapsed;
    }),
  figures: (count) =>
    onQueues(1, lengthOf, {}, async (own) => {
      const tasks = times(count, (number) => own.queue.task(`task-${number}`, tries.around(lengthOf)));
      await own.queue.sendMany(tasks.map((task) => task.prepare(INPUT)));
      await run([own], count, CONCURRENCY);
      const reads = [];
      while (reads.length < 21) reads.push(await timed(() => own.queue.counts()));
      return median(reads);
    }),
};

const shared = side.queue("typescript", tries.around(lengthOf), {});
// The first send connects, and creates the queue.
await shared.send();
let waiting = 1;

async function sendFor(seconds, senders) {
  const [began, before] = [performance.now(), waiting];
  const sender = async () => {
    while (performance.now() - began < seconds * 1000) {
      await shared.send();
      waiting++;
    }
  };
  await Promise.all(times(senders, sender));
  return ((waiting - before) * 1000) / (performance.now() - began);
}

const rateLoads = {
  one: (seconds) => sendFor(seconds, 1),
  many: (seconds) => sendFor(seconds, SENDERS),
  async drain() {
    const ended = tries.next(waiting);
    const stop = side.work([shared], CONCURRENCY);
    const rate = (waiting * 1000) / (await ended);
    waiting = 0;
    await stop();
    return rate;
  },
  async latency(seconds) {
    const stopListening = await shared.listen?.();
    const stop = side.work([shared], CONCURRENCY);
    const trip = async () => shared.result(await shared.send());
    await trip();
    const trips = [];
    for (const end = performance.now() + seconds * 1000; performance.now() < end; ) trips.push(await timed(trip));
    await stop();
    await stopListening?.();
    return median(trips);
  },
};

for await (const line of createInterface(process.stdin)) {
  const [load, amount] = line.split(" ");
  const isLacking = load in featureLoads && process.argv[2] !== "keptlog";
  console.log(isLacking ? NaN : await { ...timeLoads, ...featureLoads, ...rateLoads }[load](Number(amount)));
}
