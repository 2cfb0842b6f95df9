// SPDX-License-Identifier: Apache-2.0
import type { WireClaim } from "../wire.js";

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

export function crashRiskOf({ events, lease_expired, last_delivery }: WireClaim): CrashRisk {
  // A crash does not count for the jobs of a claim that has several.
  if (!lease_expired) return last_delivery && events.length === 1 ? "lastDelivery" : "none";
  return last_delivery || (events[0]?.delivery_count ?? 0) > SHARED_DELIVERIES_MAX ? "isolated" : "suspect";
}

export function mayRunBeside(one: CrashRisk, other: CrashRisk): boolean {
  return one !== "isolated" && other !== "isolated" && (one === other || one === "none" || other === "none");
}

/**
 * Decides what a busy worker does with a job that must not run beside its other jobs. At first it gives the job back
 * for an idle worker. If the job keeps coming, it claims nothing else and waits for its handlers, at most for as long
 * as it has known the job. Those waits grow, so the job does run in the end.
 */
export class Isolation {
  /** When each job first came, oldest first. */
  readonly #firstSeen = new Map<string, number>();
  #lastFailedWait = performance.now();

  /**
   * Returns how long to wait for the other claims, and for how long to give the job back if they have not ended by then.
   *
   * @param job names one delivery of a job
   * @param others the worker's other claims, oldest first
   */
  plan(job: string, others: readonly { risk: CrashRisk; since: number }[]): { wait: number; delay: number } {
    const now = performance.now();
    if (!this.#firstSeen.has(job)) this.#firstSeen.set(job, now);
    const known = now - (this.#firstSeen.get(job) ?? now);
    const [oldest = job] = this.#firstSeen.keys();
    if (this.#firstSeen.size > REMEMBERED_MAX) this.#firstSeen.delete(oldest);
    // A handler that was already running when the job first came, or when a wait failed, is too long to wait for.
    const hasLongJob = now - (others[0]?.since ?? now) >= Math.min(known, now - this.#lastFailedWait);
    // A crash during the wait would use up this delivery, which may be the last.
    const mayCrash = others.some((other) => other.risk === "suspect");
    return { wait: hasLongJob || mayCrash ? 0 : known, delay: Math.min(DELAY_MAX, Math.max(DELAY_MIN, known)) };
  }

  waitFailed(): void {
    this.#lastFailedWait = performance.now();
  }
}
