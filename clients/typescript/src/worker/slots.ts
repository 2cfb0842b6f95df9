// SPDX-License-Identifier: Apache-2.0
import type { RunningJob } from "../task.js";
import type { WireEvent } from "../wire.js";
import type { Claim } from "./claim.js";
import type { Finished } from "./claims.js";
import { Execution } from "./execution.js";
import { Isolation, mayRunBeside } from "./isolation.js";
import type { Interruption, ToKeeper } from "./messages.js";
import { type Outcome, putOff, RETURNED } from "./outcome.js";

/** A test's fake timers may replace this function later. */
const nextTick = process.nextTick.bind(process);

export interface SlotsListener {
  post(message: ToKeeper): void;
  failure(error: unknown, job: RunningJob, claim: Claim): void;
  /** Whether the worker is about to claim, and could acknowledge a finished claim in the same request. */
  canAcknowledge(): boolean;
  /** All jobs of this claim are done. The worker must acknowledge it, because the keeper's thread no longer will. */
  finished(claim: Finished): void;
  /** All jobs that could start have started, so the worker can decide whether to claim more. */
  settled(): void;
}

/** Runs the jobs of a worker's claims, at most `concurrency` at a time. It makes no requests. */
export class Slots {
  readonly #concurrency: number;
  readonly #listener: SlotsListener;
  readonly #isolation = new Isolation();
  /** The claims whose outcomes the server does not have yet, by their ids, oldest first. */
  readonly #open = new Map<string, Claim>();
  /** The open claims that have jobs that may start. */
  readonly #ready = new Set<Claim>();
  /** A claim that runs alone, or waits until it can. In the second case, it has a timer. */
  #alone: { claim: Claim; timer?: NodeJS.Timeout } | undefined;
  #running = 0;
  #isStopped = false;
  #isScheduled = false;

  constructor(concurrency: number, listener: SlotsListener) {
    this.#concurrency = concurrency;
    this.#listener = listener;
  }

  get free(): number {
    return this.#concurrency - this.#running;
  }

  get openClaims(): number {
    return this.#open.size;
  }

  /** Whether the worker should claim. It should not while the server is slow to take the outcomes of earlier claims. */
  get wantsJobs(): boolean {
    return this.free > 0 && this.#ready.size === 0 && !this.#alone && this.#open.size < 2 * this.#concurrency;
  }

  add(claim: Claim): void {
    const others = claim.risk === "none" ? [] : [...this.#open.values()];
    this.#open.set(claim.held.id, claim);
    if (others.every((other) => mayRunBeside(claim.risk, other.risk))) {
      if (claim.risk === "isolated") this.#alone = { claim };
      this.#ready.add(claim);
    } else if (!this.#isStopped && claim.cells.reserve(0)) {
      this.#waitUntilAlone(claim, others);
    }
    this.#schedule();
  }

  /** Forgets a claim all of whose outcomes the server has. */
  close(id: string): void {
    const claim = this.#open.get(id);
    this.#open.delete(id);
    if (claim !== undefined) this.#ready.delete(claim);
    if (this.#alone?.claim === claim) {
      this.#alone = undefined;
    } else if (this.#alone?.timer !== undefined && this.#open.size === 1) {
      clearTimeout(this.#alone.timer);
      this.#alone = { claim: this.#alone.claim };
      this.#ready.add(this.#alone.claim);
    }
    this.#schedule();
  }

  interrupt(id: string, job: number, why: Interruption): void {
    const claim = this.#open.get(id);
    // The keeper fails a try at its time limit even if the handler has ended meanwhile, and that must be reported.
    (why === "timeLimit" ? claim?.started : claim?.executions)?.get(job)?.interrupt(why);
  }

  /** Frees the slot of a handler that may never end. The keeper has already reported the failure of its try. */
  giveUp(id: string, job: number): void {
    const claim = this.#open.get(id);
    claim?.started.get(job)?.giveUp();
    if (claim !== undefined) this.#end(claim, job, RETURNED);
  }

  /** Starts no more jobs. The keeper gives back those that are waiting. */
  stop(): void {
    this.#isStopped = true;
    const alone = this.#alone;
    clearTimeout(alone?.timer);
    // The keeper does not take back a job that is reserved.
    if (alone && (alone.timer !== undefined || alone.claim.hasReadyJobs)) this.#giveBack(alone.claim, RETURNED);
  }

  /** Aborts the handlers that are still running, and gives their jobs back without counting. */
  abandon(): void {
    for (const claim of this.#open.values()) {
      for (const [job, execution] of claim.executions) {
        execution.interrupt("shutdown");
        this.#end(claim, job, RETURNED);
      }
    }
  }

  #waitUntilAlone(claim: Claim, others: Claim[]): void {
    const { partition_id, offset, delivery_count } = claim.events[0] as WireEvent;
    const job = [claim.held.groupPath, partition_id, offset, delivery_count].join(" ");
    const { wait, delay } = this.#isolation.plan(job, others);
    const release = putOff("waits for an idle worker after an expired lease", delay);
    if (wait === 0) return this.#giveBack(claim, release);
    const timer = setTimeout(() => {
      this.#isolation.waitFailed();
      this.#giveBack(claim, release);
    }, wait);
    this.#alone = { claim, timer };
  }

  /** Gives back a claim of one job that has not started. */
  #giveBack(claim: Claim, outcome: Outcome): void {
    if (this.#alone?.claim === claim) this.#alone = undefined;
    this.#listener.post({ type: "ended", id: claim.held.id, job: 0, outcome });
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
    const [claim] = this.#ready;
    if (claim === undefined || this.free === 0 || this.#isStopped) return this.#listener.settled();
    const job = claim.startNext();
    if (!claim.hasReadyJobs) this.#ready.delete(claim);
    if (job !== undefined) this.#run(claim, job);
    this.#schedule();
  };

  #run(claim: Claim, job: number): void {
    const { id } = claim.held;
    const execution = new Execution(claim.events[job] as WireEvent, claim.isLastDelivery(job), claim.source, {
      progress: (json) => this.#listener.post({ type: "progress", id, job, json }),
      failure: (error, running) => this.#listener.failure(error, running, claim),
    });
    claim.executions.set(job, execution);
    claim.started.set(job, execution);
    this.#running++;
    if (this.#alone?.claim === claim) this.#listener.post({ type: "started", id });
    void execution.run().then((outcome) => this.#end(claim, job, outcome));
  }

  #end(claim: Claim, job: number, outcome: Outcome): void {
    if (!claim.executions.has(job)) return;
    this.#running--;
    claim.ended(job, outcome);
    if (claim.hasReadyJobs) this.#ready.add(claim);
    const finished = this.#open.size === 1 && this.#listener.canAcknowledge() && claim.tryFinish();
    if (finished) {
      this.#listener.finished(finished);
      this.close(claim.held.id);
    } else {
      this.#listener.post({ type: "ended", id: claim.held.id, job, outcome });
    }
    this.#schedule();
  }
}
