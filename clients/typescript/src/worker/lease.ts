// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../errors.js";
import { Backoff } from "../http/retry.js";
import { REQUEST_TIMEOUT } from "../http/server.js";
import { Cells } from "./cells.js";
import type { Claims, Done } from "./claims.js";
import type { Held, Interruption } from "./messages.js";
import { failed, type Outcome, RETURNED } from "./outcome.js";

/** The longest time for which a slow job can keep finished jobs unacknowledged, or waiting ones from other workers. */
const HOLD_TIME = 100;
/** The reply to an extension is how a worker hears that a job was cancelled. */
const EXTEND_AT_LEAST_EVERY = 2_000;
const EXTENSIONS_PER_LEASE = 3;

export interface LeaseListener {
  interrupt(job: number, why: Interruption): void;
  givenUp(job: number): void;
  /** @param byKeeper false if the main thread has acknowledged the claim itself */
  closed(byKeeper: boolean): void;
}

/** A job that has no outcome yet. */
interface OpenJob {
  readonly offset: number;
  progress?: string;
  /** Ends at the time limit, and then again when the job must be given up. */
  timer?: NodeJS.Timeout;
  /** Set at the time limit. It replaces whatever outcome comes later. */
  failure?: Outcome;
}

/**
 * One claim on the keeper's thread. At first the lease only collects outcomes, because the main thread may still
 * acknowledge the whole claim itself. It takes over when every job has an outcome, or after `HOLD_TIME`. From then on
 * it extends the claim, watches the time limits, and reports each outcome to the server as it comes.
 */
export class Lease {
  readonly #held: Held;
  readonly #cells: Cells;
  readonly #claims: Claims;
  readonly #stopTimeout: number;
  readonly #listener: LeaseListener;
  /** The jobs without an outcome, by their index in the claim. */
  readonly #open: Map<number, OpenJob>;
  /** The outcomes that the server has not been told, oldest first. */
  readonly #unsettled: { offset: number; outcome: Outcome }[] = [];
  readonly #backoff: Backoff;
  #state: "waiting" | "kept" | "closed" = "waiting";
  #isSettling = false;
  /** Calls `takeOver` at first, and after that each extension of the lease. */
  #timer: NodeJS.Timeout;

  /** @param stopTimeout how many milliseconds a handler has to end after its time limit */
  constructor(held: Held, claims: Claims, stopTimeout: number, listener: LeaseListener) {
    this.#held = held;
    this.#cells = new Cells(held.memory);
    this.#claims = claims;
    this.#stopTimeout = stopTimeout;
    this.#listener = listener;
    this.#open = new Map(held.offsets.map((offset, job) => [job, { offset }]));
    this.#backoff = new Backoff(claims.transport.log);
    this.#timer = setTimeout(() => this.takeOver(), HOLD_TIME);
  }

  /** Gives back the jobs that have not started, and looks after the others from now on. */
  takeOver(): void {
    if (this.#state !== "waiting") return;
    clearTimeout(this.#timer);
    if (!this.#cells.giveToKeeper()) return this.#close(false);
    for (const job of this.#open.keys()) {
      if (this.#cells.takeBack(job)) this.#record(job, RETURNED);
    }
    this.#state = "kept";
    this.watchTimeLimits();
    this.#extendAfter(this.#interval - HOLD_TIME);
    void this.#settle();
  }

  /** Begins to count the time of the jobs that have started. A job can get up to `HOLD_TIME` more than its limit. */
  watchTimeLimits(): void {
    if (this.#state !== "kept") return;
    for (const [job, open] of this.#open) {
      const limit = this.#cells.timeLimit(job);
      if (limit === undefined) continue;
      open.timer ??= setTimeout(() => this.#timeIsUp(job, open, limit), limit);
    }
  }

  /** The try has failed, but the job keeps its lease while the handler runs, so that limits and order still hold. */
  #timeIsUp(job: number, open: OpenJob, limit: number): void {
    const failure = failed(`The handler has passed its time limit of ${limit} ms.`, this.#held.minDelay);
    open.failure = failure;
    this.#listener.interrupt(job, "timeLimit");
    open.timer = setTimeout(() => {
      this.#listener.givenUp(job);
      this.ended(job, failure);
    }, this.#stopTimeout);
  }

  progress(job: number, json: string): void {
    const open = this.#open.get(job);
    if (open !== undefined) open.progress = json;
  }

  /** Only the first outcome of a job counts. */
  ended(job: number, outcome: Outcome): void {
    this.#record(job, outcome);
    if (this.#state === "kept") void this.#settle();
    else if (this.#open.size === 0) this.takeOver();
  }

  #record(job: number, outcome: Outcome): void {
    const open = this.#open.get(job);
    if (open === undefined) return;
    clearTimeout(open.timer);
    this.#open.delete(job);
    this.#unsettled.push({ offset: open.offset, outcome: open.failure ?? outcome });
  }

  /** Makes one request at a time, because the server takes the acknowledgements of a key only in their order. */
  async #settle(): Promise<void> {
    if (this.#isSettling) return;
    this.#isSettling = true;
    while (this.#unsettled.length > 0) {
      const done: Done[] = [];
      const releases = new Map<string, { release: Exclude<Outcome, { outcome: "done" }>; offsets: number[] }>();
      for (const { offset, outcome } of this.#unsettled.splice(0)) {
        if (outcome.outcome === "done") {
          done.push({ offset, result: outcome.result });
        } else {
          const text = JSON.stringify(outcome);
          if (!releases.has(text)) releases.set(text, { release: outcome, offsets: [] });
          releases.get(text)?.offsets.push(offset);
        }
      }
      // Successes go first, so that the server does not count dead letters as consecutive when they were not.
      if (done.length > 0) await this.#claims.acknowledge(this.#held, done);
      for (const { release, offsets } of releases.values()) await this.#claims.release(this.#held, offsets, release);
    }
    this.#isSettling = false;
    if (this.#open.size === 0) this.#close(true);
  }

  get #interval(): number {
    return Math.min(EXTEND_AT_LEAST_EVERY, this.#held.lease / EXTENSIONS_PER_LEASE);
  }

  #extendAfter(time: number): void {
    if (this.#state === "kept") this.#timer = setTimeout(() => void this.#extend(), Math.max(0, time));
  }

  async #extend(): Promise<void> {
    const began = performance.now();
    // All progress goes out every time, because the server forgets it when it restarts.
    const progress = [...this.#open.values()].flatMap(({ offset, progress: json }) => (json ? { offset, json } : []));
    const timeout = Math.min(REQUEST_TIMEOUT, Math.max(1_000, Math.ceil(this.#held.lease / EXTENSIONS_PER_LEASE)));
    try {
      const cancelled = await this.#claims.extend(this.#held, progress, timeout);
      for (const [job, { offset }] of this.#open) {
        if (cancelled.includes(offset)) this.#listener.interrupt(job, "cancelled");
      }
      this.#backoff.reset();
      this.#extendAfter(began + this.#interval - performance.now());
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      if (this.#claims.outage.mayPass(error)) {
        // After a restart, a claim gets its whole lease again, so an outage alone is no reason to stop the handlers.
        this.#extendAfter(Math.min(this.#interval, this.#backoff.failed(error)));
      } else {
        for (const job of this.#open.keys()) this.#listener.interrupt(job, "leaseLost");
      }
    }
  }

  #close(byKeeper: boolean): void {
    this.#state = "closed";
    clearTimeout(this.#timer);
    this.#listener.closed(byKeeper);
  }
}
