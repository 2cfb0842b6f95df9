// SPDX-License-Identifier: Apache-2.0
import type { WireClaim } from "../base/wire.js";
import type { Delivery } from "./delivery.js";

/**
 * Whether a job may have crashed a worker, or cannot afford a crash:
 * - `lastDelivery`: a crash would make it a dead letter.
 * - `suspect`: one of its leases has run out, so it may have killed a worker.
 * - `isolated`: a suspect that is about to become a dead letter, or keeps coming back. It runs alone.
 */
export type CrashRisk = "none" | "lastDelivery" | "suspect" | "isolated";

const SHARED_DELIVERIES_MAX = 3;
const DELAY_MIN = 250;
const DELAY_MAX = 30_000;
/** Forgetting a job only makes it wait longer. */
const REMEMBERED_MAX = 10_000;

export function crashRiskOf({ lease_expired, prefetched }: WireClaim, delivery: Delivery): CrashRisk {
  const { count, isSpent } = delivery;
  // Such a job is rejected without running any of the application's code.
  if (isSpent && !delivery.task.hasOnDead) return "none";
  const isLast = isSpent ? count >= delivery.queueLimit : delivery.isLast;
  // A crash does not count for prefetched jobs.
  if (!lease_expired) return isLast && !prefetched ? "lastDelivery" : "none";
  return isLast || count > SHARED_DELIVERIES_MAX ? "isolated" : "suspect";
}

/**
 * Knows the risks of a worker's jobs, and decides what a busy worker does with one that must not run beside them. At
 * first it gives the job back for an idle worker. If the job keeps coming, it claims nothing else and waits for its
 * handlers, at most for as long as it has known the job. Those waits grow, so the job does run in the end.
 */
export class Isolation {
  /** Counts the admitted jobs of each risk. A job counts until the server has confirmed its outcome. */
  readonly #admitted: Record<CrashRisk, number> = { none: 0, lastDelivery: 0, suspect: 0, isolated: 0 };
  /** When each job first came, oldest first. */
  readonly #firstSeen = new Map<string, number>();
  #lastFailedWait = performance.now();

  /** Whether a job with this risk may run beside the admitted ones. */
  allows(risk: CrashRisk): boolean {
    const { none, lastDelivery, suspect, isolated } = this.#admitted;
    if (risk === "isolated") return none + lastDelivery + suspect + isolated === 0;
    return isolated === 0 && (risk === "none" || (risk === "suspect" ? lastDelivery : suspect) === 0);
  }

  admit(risk: CrashRisk): void {
    this.#admitted[risk]++;
  }

  forget(risk: CrashRisk): void {
    this.#admitted[risk]--;
  }

  /**
   * Returns how long to wait for the other jobs, and for how long to give the job back if they have not ended by then.
   *
   * @param job names one delivery of a job
   * @param busySince when the oldest of the worker's other jobs came, by `performance.now()`
   */
  plan(job: string, busySince: number): { wait: number; delay: number } {
    const now = performance.now();
    if (!this.#firstSeen.has(job)) this.#firstSeen.set(job, now);
    const known = now - (this.#firstSeen.get(job) ?? now);
    const [oldest = job] = this.#firstSeen.keys();
    if (this.#firstSeen.size > REMEMBERED_MAX) this.#firstSeen.delete(oldest);
    // A handler that was already running when the job first came, or when a wait failed, is too long to wait for.
    const hasLongJob = now - busySince >= Math.min(known, now - this.#lastFailedWait);
    // A crash during the wait would use up this delivery, which may be the last.
    const mayCrash = this.#admitted.suspect + this.#admitted.isolated > 0;
    return { wait: hasLongJob || mayCrash ? 0 : known, delay: Math.min(DELAY_MAX, Math.max(DELAY_MIN, known)) };
  }

  waitFailed(): void {
    this.#lastFailedWait = performance.now();
  }
}
