// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../base/errors.js";
import { taskOf, uuidOf } from "../base/wire.js";
import type { Transport } from "../http/transport.js";
import { failed, goesBack, type Outcome, putOff, type Release, UNSTARTED } from "../tasks/outcome.js";
import { Cells } from "./cells.js";
import { Delivery } from "./delivery.js";
import type { Probed } from "./health.js";
import { type CrashRisk, crashRiskOf, Isolation } from "./isolation.js";
import { type Leased, Leases } from "./leases.js";
import type { FromKeeper, Interruption, Jobs, KeeperSettings, PoolSettings, QueueTasks } from "./messages.js";
import { OutcomeRing } from "./outcome-ring.js";
import { HOLD_TIME } from "./prefetch.js";
import { type Ended, Source } from "./source.js";
import type { Work } from "./work-call.js";

/**
 * A claim waits this long for the next job of a busy queue. A shutdown must wait for its reply, so an idle worker then
 * changes to a wait that claims nothing.
 */
const CLAIM_WAIT = 10;

interface Pool {
  concurrency: number;
  /** The number of slots. After the concurrency was lowered, it is higher until enough running jobs have ended. */
  size: number;
  readonly queues: HeldQueue[];
  /** The jobs without an outcome. They are more than `size` while prefetched ones wait. */
  busy: number;
  /** The jobs that the calls under way may bring. */
  asked: number;
}

interface HeldQueue {
  readonly index: number;
  readonly pool: Pool;
  readonly source: Source<Job>;
  readonly leases: Leases<Job>;
  /** How many jobs have ended here. */
  ended: number;
}

/** The jobs that came in one reply. */
interface Arrival {
  readonly queue: HeldQueue;
  readonly message: Jobs;
  readonly cells: Cells;
  readonly jobs: Job[];
  /** By `performance.now()`. */
  readonly time: number;
  /** The queue's count of ended jobs when this reply arrived. */
  readonly endedBefore: number;
  withoutOutcome: number;
  /** Ends after `HOLD_TIME`, or when a job has waited in vain to run alone. */
  timer: NodeJS.Timeout | undefined;
}

interface Job extends Ended, Leased {
  readonly number: number;
  readonly arrival: Arrival;
  /** The message's id as a decimal number. */
  readonly id: string;
  readonly task: string;
  readonly delivery: Delivery;
  readonly risk: CrashRisk;
  isAdmitted: boolean;
  hasEnded: boolean;
  /** It means nothing before the job has ended. */
  outcome: Outcome;
  progress: string | undefined;
  /** Ends at the time limit, and then again when the job must be given up. */
  timer: NodeJS.Timeout | undefined;
  /** Set when `onDead` begins. The job is dead for this reason even if the hook passes the time limit. */
  rejection: Release | undefined;
  /** Set at the time limit. It replaces any later outcome but `done`, which comes if the handler cannot have noticed. */
  failure: Release | undefined;
}

/**
 * Follows each job of a worker from its claim to its confirmed outcome. It runs on the keeper's thread and makes all
 * requests there, so a handler that blocks the event loop loses no lease and delays no finished job.
 *
 * 1. `#step` begins a call when outcomes are ready or slots are free, and `#call` makes it.
 * 2. `#receive` leases the jobs of the reply, and gives back those that must not run here now.
 * 3. `#handOver` passes the others to the main thread, whose `Slots` run them.
 * 4. `#checkStarts` soon takes back the jobs that have not started, and counts the time of the others.
 * 5. `#end` gets a job's outcome from the `OutcomeRing` and queues it for the next call, after which `#forget` drops the job.
 */
export class Dispatcher implements Probed {
  gaveUpAt = 0;
  readonly #transports: readonly Transport[];
  readonly #settings: KeeperSettings;
  readonly #post: (message: FromKeeper) => void;
  readonly #pools: Pool[];
  readonly #queues: HeldQueue[];
  readonly #ring: OutcomeRing;
  readonly #isolation = new Isolation();
  /** The jobs whose outcomes the server does not have yet, by their numbers, oldest first. */
  readonly #jobs = new Map<number, Job>();
  #nextNumber = 0;
  /** A job that runs alone, or waits until it can. The worker claims nothing meanwhile. */
  #alone: Job | undefined;
  /** Whether the main thread has left jobs unstarted and has not answered since, so that it may be blocked. */
  #isStalled = false;
  /** The number of the next job at the time when a drain last began to look through all queues. */
  #roundBeganAt = 0;
  /** Reads the ring while jobs run, because a main thread that is blocked sends no reminder. */
  #ringTimer: NodeJS.Timeout | undefined;
  #isScheduled = false;
  #state: "working" | "stopping" | "stopped" = "working";

  constructor(settings: KeeperSettings, transports: readonly Transport[], post: (message: FromKeeper) => void) {
    this.#settings = settings;
    this.#transports = transports;
    this.#post = post;
    this.#ring = new OutcomeRing(settings.ring);
    const pools = new Map<PoolSettings, Pool>();
    this.#queues = settings.queues.map((own, index) => {
      const { concurrency } = own.pool;
      const pool = pools.get(own.pool) ?? { concurrency, size: concurrency, queues: [], busy: 0, asked: 0 };
      const source = new Source<Job>(own, transports[own.client] as Transport, this.#schedule);
      const queue = { index, pool, source, leases: new Leases(source.call, source.log, this.#interrupt), ended: 0 };
      pools.set(own.pool, pool);
      pool.queues.push(queue);
      return queue;
    });
    this.#pools = [...pools.values()];
  }

  get isConnected(): boolean {
    return this.#transports.every((transport) => transport.isConnected);
  }

  get isBusy(): boolean {
    return this.#pools.some((pool) => pool.busy > 0);
  }

  /** The first call of this method starts the work. */
  setTasks(tasks: readonly QueueTasks[]): void {
    for (const { source, index } of this.#queues)
      ({ rules: source.rules, tasks: source.tasks } = tasks[index] ?? source);
    this.#schedule();
  }

  /** @param pools has the pool of each queue */
  setConcurrency(pools: readonly PoolSettings[]): void {
    for (const { pool, index } of this.#queues) pool.concurrency = (pools[index] as PoolSettings).concurrency;
    this.#schedule();
  }

  /** Collects all messages and replies of one turn of the event loop, so that they share calls. */
  readonly #schedule = (): void => {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#step);
  };

  readonly #step = (): void => {
    this.#isScheduled = false;
    const isClaiming = this.#pools.some((pool) => pool.asked > 0);
    if (this.#alone?.isAdmitted === false && this.#jobs.size === 1 && !isClaiming) this.#runAlone(this.#alone);
    if (this.#jobs.size === 0 && !isClaiming) this.#whenIdle();
    const mayClaim = this.#state === "working" && !this.#isStalled && this.#alone === undefined;
    for (const pool of this.#pools) {
      pool.size = Math.max(pool.concurrency, Math.min(pool.size, pool.busy));
      // A server that is slow to take the outcomes of a queue is asked for no more of its jobs.
      const first = pool.queues.find(({ source }) => source.mayHaveJobs && source.repeats < 2 * pool.size);
      for (const queue of pool.queues) this.#beginCalls(queue, mayClaim && queue === first);
    }
  };

  #beginCalls(queue: HeldQueue, mayClaim: boolean): void {
    const { pool, source } = queue;
    while (source.mayCall) {
      const free = pool.size - pool.busy - pool.asked;
      const wantsJobs = mayClaim && source.mayHaveJobs && free + source.prefetch.lead > 0;
      // While prefetched jobs wait, the next claim is near, and the outcomes can go with it.
      if (!wantsJobs && pool.busy > pool.size && !source.isFull) return;
      const ended = source.takeEnded();
      // The server prefetches only for a call that has a slot.
      const slots = wantsJobs && !source.isFull ? Math.max(1, free) : 0;
      if (ended.length === 0 && slots === 0) return;
      void this.#call(queue, ended, slots);
    }
  }

  async #call(queue: HeldQueue, ended: Job[], slots: number): Promise<void> {
    const { pool, source } = queue;
    const { drains } = this.#settings;
    // With several queues, a claim that waits in one would hold the slots that another may need.
    const mayWait = this.#queues.length === 1 && !drains;
    const prefetch = slots === 0 ? 0 : source.prefetch.count;
    const asked = slots + (source.prefetch.isGranted ? prefetch : 0);
    const wanted = { slots, prefetch, wait: mayWait && ended.length === 0 ? CLAIM_WAIT : 0 };
    pool.asked += asked;
    const work = await source.work(ended, wanted).catch(this.#refused);
    pool.asked -= asked;
    this.#schedule();
    if (work === undefined) await source.repeat(ended);
    for (const job of ended) this.#forget(job);
    if (work !== undefined && work.reply.claims.length > 0) {
      this.#receive(queue, work, slots);
      if (mayWait && !source.prefetch.hasBacklog) void source.linger();
    } else if (work !== undefined && slots > 0) {
      source.prefetch.reset();
      source.isEmpty = !mayWait || wanted.wait > 0;
      if (source.isEmpty && !drains) void source.watch();
    }
    this.#schedule();
  }

  #receive(queue: HeldQueue, { reply, text }: Work, slots: number): void {
    const { source, pool, leases } = queue;
    const count = reply.claims.reduce((sum, { events }) => sum + events.length, 0);
    const memory = new SharedArrayBuffer(count);
    const message = { type: "jobs", queue: queue.index, text, first: this.#nextNumber, memory } as const;
    const [cells, time] = [new Cells(memory), performance.now()];
    const arrival: Arrival = {
      queue,
      message,
      cells,
      jobs: [],
      time,
      endedBefore: queue.ended,
      withoutOutcome: count,
      timer: undefined,
    };
    pool.busy += count;
    source.prefetch.isGranted = reply.claims.some(({ prefetched }) => prefetched);
    // In an ordered queue, the slots get only one job of each key.
    source.prefetch.hasBacklog = count >= slots || reply.order !== "none";
    for (const claim of reply.claims) {
      const jobs = claim.events.map((event): Job => {
        const task = taskOf(event);
        const delivery = new Delivery(reply, claim, event, source.rules, source.tasks.get(task));
        return {
          number: this.#nextNumber++,
          claimId: claim.claim_id,
          offset: event.offset,
          isOrdered: claim.prefetched === true && reply.order !== "none",
          arrival,
          id: event.id,
          task,
          delivery,
          risk: crashRiskOf(claim, delivery),
          isAdmitted: false,
          hasEnded: false,
          outcome: UNSTARTED,
          progress: undefined,
          timer: undefined,
          rejection: undefined,
          failure: undefined,
        };
      });
      arrival.jobs.push(...jobs);
      leases.add(claim.claim_id, claim.lease_ms, jobs);
      // A crash does not count for a prefetched job, so one that may run only once must come in an ordinary claim.
      const hasSingleTry = jobs.some(({ delivery }) => delivery.limit === 1);
      if (hasSingleTry) source.prefetch.suspend();
      const mustGoBack = this.#state !== "working" || this.#alone !== undefined || (hasSingleTry && claim.prefetched);
      for (const job of jobs) {
        this.#jobs.set(job.number, job);
        if (mustGoBack) this.#takeBack(job);
        else if (job.risk !== "isolated" && this.#isolation.allows(job.risk)) this.#admit(job);
        else this.#isolate(job);
      }
    }
    if (arrival.jobs.some((job) => job.isAdmitted)) this.#handOver(arrival);
  }

  #admit(job: Job): void {
    job.isAdmitted = true;
    this.#isolation.admit(job.risk);
  }

  /** Lets a job wait until it is the worker's only one, or leaves it to an idle worker. */
  #isolate(job: Job): void {
    const { arrival, delivery } = job;
    // The calls under way may still bring jobs, which a crash would hit. `#step` waits for them.
    if (this.#isolation.allows(job.risk)) return void (this.#alone = job);
    const [oldest = job] = this.#jobs.values();
    const name = [arrival.queue.index, job.id, job.offset, delivery.count].join(" ");
    const { wait, delay } = this.#isolation.plan(name, oldest.arrival.time);
    const why =
      job.risk === "lastDelivery"
        ? "waits for another worker, because a job in this one may crash it"
        : "waits for an idle worker after an expired lease";
    // The hook `onDead` still needs the reason of the last try.
    const reason = (delivery.isSpent && delivery.lastReason) || why;
    if (wait === 0) return void this.#takeBack(job, putOff(reason, delay));
    this.#alone = job;
    arrival.timer = setTimeout(() => {
      this.#isolation.waitFailed();
      this.#takeBack(job, putOff(reason, delay));
    }, wait);
  }

  #runAlone(job: Job): void {
    this.#admit(job);
    this.#handOver(job.arrival);
  }

  #handOver(arrival: Arrival): void {
    this.#post(arrival.message);
    clearTimeout(arrival.timer);
    arrival.timer = setTimeout(() => this.#checkStarts(arrival), HOLD_TIME);
    this.#ringTimer ??= setInterval(() => this.readRing(), HOLD_TIME);
  }

  /** A job can get up to `HOLD_TIME` more than its time limit, and in return a short one needs no timer. */
  #checkStarts({ jobs }: Arrival): void {
    this.readRing();
    for (const job of jobs) {
      if (job.hasEnded || job.timer !== undefined) continue;
      if (!this.#takeBack(job)) {
        this.#countTime(job);
      } else if (!this.#isStalled) {
        this.#isStalled = true;
        this.#post({ type: "ping" });
      }
    }
  }

  /** The main thread has answered, so it can start jobs again. */
  pong(): void {
    this.#isStalled = false;
    this.#schedule();
  }

  /** Gives a job back unless it has started, and returns whether it did. */
  #takeBack(job: Job, outcome = UNSTARTED): boolean {
    const isTakenBack = job.arrival.cells.takeBack(indexOf(job));
    if (isTakenBack) this.#end(job, outcome);
    return isTakenBack;
  }

  #countTime(job: Job): void {
    clearTimeout(job.timer);
    job.timer = setTimeout(() => this.#timeIsUp(job), job.delivery.task.timeLimit);
  }

  /** Tells the handler to stop. The job keeps its lease while the handler runs, so that limits and order still hold. */
  #timeIsUp(job: Job): void {
    this.readRing();
    if (job.hasEnded) return;
    const { arrival, delivery } = job;
    const reason = `The handler has passed its time limit of ${delivery.task.timeLimit} ms.`;
    const failure = (job.failure = job.rejection ?? delivery.afterFailure(failed(reason)));
    arrival.cells.timeOut(indexOf(job));
    this.#interrupt(job, "timeLimit");
    job.timer = setTimeout(() => {
      this.readRing();
      if (job.hasEnded) return;
      const { log, settings } = arrival.queue.source;
      log.warn(
        "A handler has not stopped after its time limit, so its job is given up and may run again beside it: " +
          `queue=${settings.name} task=${JSON.stringify(job.task)} id=${uuidOf(job)}`,
      );
      this.gaveUpAt = performance.now();
      arrival.cells.giveUp(indexOf(job));
      this.#post({ type: "givenUp", job: job.number });
      this.#end(job, failure);
    }, this.#settings.stopTimeout);
  }

  readonly #interrupt = (job: Job, why: Interruption): void => {
    if (!job.hasEnded && !this.#takeBack(job)) this.#post({ type: "interrupt", job: job.number, why });
  };

  progress(number: number, json: string): void {
    const job = this.#jobs.get(number);
    if (job?.hasEnded === false) job.progress = json;
  }

  /** The job has failed for good, and its task's `onDead` begins. The hook gets a whole time limit of its own. */
  onDead(number: number, rejection: Release): void {
    const job = this.#jobs.get(number);
    if (job === undefined || job.hasEnded || job.failure !== undefined) return;
    job.rejection = rejection;
    this.#countTime(job);
  }

  readRing(): void {
    this.#ring.read(this.#endByNumber);
    if (this.#jobs.size > 0) return;
    clearInterval(this.#ringTimer);
    this.#ringTimer = undefined;
  }

  /** Takes an outcome that has come as a message. Those in the ring are older. */
  ended(number: number, outcome: Outcome): void {
    this.readRing();
    this.#endByNumber(number, outcome);
    this.#ring.detourEnded();
  }

  readonly #endByNumber = (number: number, outcome: Outcome): void => {
    const job = this.#jobs.get(number);
    if (job !== undefined) this.#end(job, outcome);
  };

  /** Only the first outcome of a job counts. */
  #end(job: Job, outcome: Outcome): void {
    if (job.hasEnded) return;
    const { arrival, delivery } = job;
    const { pool, source } = arrival.queue;
    job.hasEnded = true;
    job.progress = undefined;
    job.outcome = outcome.outcome === "done" ? outcome : (job.failure ?? outcome);
    // A return without a reason would erase the one that the job came with.
    if (goesBack(job.outcome)) job.outcome = { reason: delivery.lastReason, ...job.outcome };
    clearTimeout(job.timer);
    if (this.#alone === job && !job.isAdmitted) this.#alone = undefined;
    if (job.isAdmitted) arrival.queue.ended++;
    if (--arrival.withoutOutcome === 0) {
      clearTimeout(arrival.timer);
      if (job.isAdmitted)
        source.prefetch.record(arrival.queue.ended - arrival.endedBefore, performance.now() - arrival.time);
    }
    pool.busy--;
    source.add(job);
    this.#schedule();
  }

  #forget(job: Job): void {
    this.#jobs.delete(job.number);
    job.arrival.queue.leases.remove(job);
    if (job.isAdmitted) this.#isolation.forget(job.risk);
    if (this.#alone === job) this.#alone = undefined;
  }

  /** Claims no more jobs, and gives back those that have not started. */
  stop(): void {
    if (this.#state === "working") this.#state = "stopping";
    for (const job of this.#jobs.values()) this.#takeBack(job);
    this.#schedule();
  }

  readonly #refused = (error: unknown): undefined => {
    if (!(error instanceof RequestFailed)) throw error;
    const { message, status, code, field, retryAfter } = error;
    this.#post({ type: "refused", message, refusal: { status, code, field, retryAfter } });
    this.stop();
  };

  /** Ends a shutdown or a drain. A drain's jobs can send others to any queue, so it needs a whole round without a job. */
  #whenIdle(): void {
    if (this.#settings.drains && this.#queues.every(({ source }) => source.isEmpty)) {
      if (this.#roundBeganAt === this.#nextNumber) this.stop();
      this.#roundBeganAt = this.#nextNumber;
      for (const { source } of this.#queues) source.isEmpty = false;
    }
    if (this.#state !== "stopping") return;
    this.#state = "stopped";
    void Promise.all(this.#queues.map(({ source }) => source.call.close())).then(() => this.#post({ type: "stopped" }));
  }
}

/** The place of a job in its reply, and so in its `Cells`. */
function indexOf({ number, arrival }: Job): number {
  return number - arrival.message.first;
}
