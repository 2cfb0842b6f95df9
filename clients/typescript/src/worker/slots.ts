// SPDX-License-Identifier: Apache-2.0
import { tryParse } from "../base/json.js";
import { taskOf, textOf, type WireWork } from "../base/wire.js";
import { type Outcome, UNSTARTED } from "../tasks/outcome.js";
import { Cells } from "./cells.js";
import { Delivery } from "./delivery.js";
import { type ClaimedJob, Execution, type ExecutionListener } from "./execution.js";
import type { Interruption, Jobs, PoolSettings } from "./messages.js";
import type { WorkedQueue } from "./worked-queue.js";

/** A test's fake timers may replace this function later. */
const nextTick = process.nextTick.bind(process);

interface SlotsListener extends ExecutionListener {
  ended(job: number, outcome: Outcome): void;
  readonly logsJobs: boolean;
}

interface Waiting extends ClaimedJob {
  /** The next job of its key, which may start when this one is done. */
  successor: Waiting | undefined;
}

interface Pool {
  busy: number;
  /** The jobs that only wait for a slot, oldest first. */
  readonly ready: Waiting[];
}

/** Runs the jobs that the keeper hands over, as many at a time as their pool allows. It makes no requests. */
export class Slots {
  readonly #listener: SlotsListener;
  readonly #pools = new Map<PoolSettings, Pool>();
  /** By the jobs' numbers. */
  readonly #running = new Map<number, { job: Waiting; pool: Pool; execution: Execution }>();
  #isStopped = false;
  #isScheduled = false;

  constructor(listener: SlotsListener) {
    this.#listener = listener;
  }

  add(queue: WorkedQueue, { text, first, memory }: Jobs): void {
    const pool = this.#pools.get(queue.pool) ?? { busy: 0, ready: [] };
    this.#pools.set(queue.pool, pool);
    const reply = tryParse(text) as WireWork;
    const cells = new Cells(memory);
    let index = 0;
    for (const claim of reply.claims) {
      const order = claim.prefetched ? reply.order : "none";
      const lastOfKey = new Map<string | undefined, Waiting>();
      for (const event of claim.events) {
        const task = queue.task(taskOf(event));
        const delivery = new Delivery(reply, claim, event, queue.rules, task);
        const job = {
          number: first + index,
          queue,
          event,
          task,
          delivery,
          cells,
          index: index++,
          successor: undefined,
        };
        const key = order === "none" ? undefined : order === "key" ? textOf(event.key) : order;
        const earlier = key === undefined ? undefined : lastOfKey.get(key);
        if (earlier === undefined) pool.ready.push(job);
        else earlier.successor = job;
        if (key !== undefined) lastOfKey.set(key, job);
      }
    }
    this.#schedule();
  }

  interrupt(number: number, why: Interruption): void {
    this.#running.get(number)?.execution.interrupt(why);
  }

  /** Frees the slot of a handler that may never end. The keeper has already reported the failure of its try. */
  giveUp(number: number): void {
    const execution = this.#running.get(number)?.execution;
    if (execution !== undefined) this.#end(number, execution.abandon());
  }

  /** Starts no more jobs, and lets the running ones know. The keeper gives back those that are waiting. */
  stop(): void {
    this.#isStopped = true;
    for (const { execution } of this.#running.values()) execution.announceShutdown();
  }

  /** Aborts the handlers that are still running, and ends their tries without waiting for them. */
  abandon(): void {
    for (const [number, { execution }] of this.#running) this.#end(number, execution.abandon());
  }

  /**
   * Starts the next job once all pending promise callbacks have run. A handler that waits for nothing has then ended,
   * so the keeper knows its outcome even if the next handler blocks the event loop.
   */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => nextTick(this.#startNext));
  }

  readonly #startNext = (): void => {
    this.#isScheduled = false;
    if (this.#isStopped) return;
    for (const [{ concurrency }, pool] of this.#pools) {
      const job = pool.busy < concurrency ? pool.ready.shift() : undefined;
      if (job === undefined) continue;
      if (job.cells.start(job.index)) this.#run(job, pool);
      return this.#schedule();
    }
  };

  #run(job: Waiting, pool: Pool): void {
    const execution = new Execution(job, this.#listener);
    pool.busy++;
    this.#running.set(job.number, { job, pool, execution });
    void execution.run().then((outcome) => this.#end(job.number, outcome));
  }

  #end(number: number, outcome: Outcome): void {
    const running = this.#running.get(number);
    if (running === undefined) return;
    const { job, pool, execution } = running;
    this.#running.delete(number);
    pool.busy--;
    this.#listener.ended(number, outcome);
    if (this.#listener.logsJobs) execution.logEnd(outcome);
    if (outcome.outcome === "done") {
      if (job.successor !== undefined) pool.ready.push(job.successor);
    } else {
      for (let later = job.successor; later !== undefined; later = later.successor) {
        this.#listener.ended(later.number, UNSTARTED);
      }
    }
    this.#schedule();
  }
}
