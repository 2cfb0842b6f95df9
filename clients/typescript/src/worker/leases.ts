// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../base/errors.js";
import type { Log } from "../http/log.js";
import { Backoff } from "../http/retry.js";
import type { Interruption } from "./messages.js";
import type { JobRef, WorkCall } from "./work-call.js";

/** The reply to an extension is how a worker hears that a job was cancelled. */
const EXTEND_AT_LEAST_EVERY = 2_000;
const EXTENSIONS_PER_LEASE = 3;
const TIMEOUT_MIN = 1_000;
const TIMEOUT_MAX = 30_000;

export interface Leased extends JobRef {
  /** The JSON of the newest progress. */
  readonly progress: string | undefined;
}

/**
 * Extends all claims of one queue until the server has the outcomes of their jobs. It makes a request of its own for
 * that, which never waits behind outcomes.
 */
export class Leases<Job extends Leased> {
  readonly #call: WorkCall;
  readonly #backoff: Backoff;
  readonly #interrupt: (job: Job, why: Interruption) => void;
  /** Each claim's lease in milliseconds and its jobs, by the claim's id. */
  readonly #claims = new Map<string, { lease: number; jobs: Set<Job> }>();
  #timer: NodeJS.Timeout | undefined;
  /** The time of the next extension, by `performance.now()`. */
  #dueAt = Infinity;
  #isExtending = false;

  constructor(call: WorkCall, log: Log, interrupt: (job: Job, why: Interruption) => void) {
    this.#call = call;
    this.#backoff = new Backoff(log);
    this.#interrupt = interrupt;
  }

  add(claimId: string, lease: number, jobs: readonly Job[]): void {
    if (jobs.length === 0) return;
    this.#claims.set(claimId, { lease, jobs: new Set(jobs) });
    this.#extendBy(performance.now() + intervalOf(lease));
  }

  remove(job: Job): void {
    const jobs = this.#claims.get(job.claimId)?.jobs;
    if (jobs?.delete(job) && jobs.size === 0) this.#claims.delete(job.claimId);
  }

  #extendBy(time: number): void {
    if (time >= this.#dueAt) return;
    this.#dueAt = time;
    clearTimeout(this.#timer);
    if (!this.#isExtending) this.#timer = setTimeout(() => void this.#extend(), Math.max(0, time - performance.now()));
  }

  async #extend(): Promise<void> {
    this.#dueAt = Infinity;
    if (this.#claims.size === 0) return;
    const began = performance.now();
    const [ids, claims] = [[...this.#claims.keys()], [...this.#claims.values()]];
    const lease = claims.reduce((least, claim) => Math.min(least, claim.lease), Infinity);
    const timeout = Math.min(TIMEOUT_MAX, Math.max(TIMEOUT_MIN, Math.ceil(lease / EXTENSIONS_PER_LEASE)));
    // All progress goes out every time, because the server forgets it when it restarts.
    const progress = claims
      .flatMap(({ jobs }) => [...jobs])
      .flatMap(({ claimId, offset, progress: json }) => (json === undefined ? [] : { claimId, offset, json }));
    let next = began + intervalOf(lease);
    this.#isExtending = true;
    try {
      const { refused, cancelled } = await this.#call.extend(ids, progress, timeout);
      this.#backoff.reset();
      for (const { claim_id, offset } of refused) if (offset === undefined) this.#lose(claim_id);
      for (const { claim_id, offset } of cancelled) {
        const job = [...(this.#claims.get(claim_id)?.jobs ?? [])].find((one) => one.offset === offset);
        if (job !== undefined) this.#interrupt(job, "cancelled");
      }
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      // After a restart, a claim gets its whole lease again, so an outage alone is no reason to stop the handlers.
      if (this.#call.outage.mayPass(error)) next = Math.min(next, performance.now() + this.#backoff.failed(error));
      else for (const id of ids) this.#lose(id);
    }
    this.#isExtending = false;
    // A claim that has come meanwhile may need an earlier extension.
    [next, this.#dueAt] = [Math.min(next, this.#dueAt), Infinity];
    this.#extendBy(next);
  }

  #lose(claimId: string): void {
    for (const job of this.#claims.get(claimId)?.jobs ?? []) this.#interrupt(job, "leaseLost");
    this.#claims.delete(claimId);
  }
}

function intervalOf(lease: number): number {
  return Math.min(EXTEND_AT_LEAST_EVERY, lease / EXTENSIONS_PER_LEASE);
}
