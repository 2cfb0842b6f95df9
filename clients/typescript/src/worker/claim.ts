// SPDX-License-Identifier: Apache-2.0
import { textOf, type WireEvent } from "../wire.js";
import { Cells } from "./cells.js";
import { type Claimed, type Done, type Finished, RESULTS_MAX_CHARACTERS } from "./claims.js";
import type { Execution } from "./execution.js";
import { type CrashRisk, crashRiskOf } from "./isolation.js";
import type { Held } from "./messages.js";
import type { Outcome } from "./outcome.js";
import type { Source } from "./source.js";

/** One claim on the main thread. It knows which of its jobs may start, which are running, and which are done. */
export class Claim {
  readonly held: Held;
  readonly events: readonly WireEvent[];
  readonly cells: Cells;
  readonly risk: CrashRisk;
  /** When it arrived, by `performance.now()`. */
  readonly since = performance.now();
  /** The running jobs, by their index. */
  readonly executions = new Map<number, Execution>();
  /** The jobs that have started, by their index. A handler that blocks can end before it hears of its time limit. */
  readonly started = new Map<number, Execution>();

  /** The indexes of the jobs that may start, oldest first. */
  readonly #ready: number[] = [];
  /** For a job that must be done before another may start, the index of that other one. */
  readonly #successors = new Map<number, number>();
  readonly #done: Done[] = [];
  readonly #hasGaps: boolean;
  /** The delivery count from which a try is its job's last. */
  readonly #lastDelivery: number;
  #resultCharacters = 0;

  constructor(
    readonly source: Source,
    { held, claim, order }: Claimed,
  ) {
    this.held = held;
    this.events = claim.events;
    this.cells = new Cells(held.memory);
    this.risk = crashRiskOf(claim);
    this.#hasGaps = claim.gaps.length > 0;
    // The server knows the present limit, but only says whether any job of the claim has reached it.
    const counts = claim.last_delivery ? claim.events.map((event) => event.delivery_count ?? 1) : [Infinity];
    this.#lastDelivery = Math.max(...counts);
    const lastOfKey = new Map<string | undefined, number>();
    this.events.forEach((event, job) => {
      const key = order === "none" ? undefined : order === "key" ? textOf(event.key) : order;
      const earlier = key === undefined ? undefined : lastOfKey.get(key);
      if (earlier === undefined) this.#ready.push(job);
      else this.#successors.set(earlier, job);
      lastOfKey.set(key, job);
    });
  }

  get hasReadyJobs(): boolean {
    return this.#ready.length > 0;
  }

  isLastDelivery(job: number): boolean {
    return (this.events[job]?.delivery_count ?? 1) >= this.#lastDelivery;
  }

  /** Returns the index of the next job that may start, or undefined if there is none or the keeper has taken it back. */
  startNext(): number | undefined {
    const job = this.#ready.shift();
    if (job === undefined) return undefined;
    if (this.cells.start(job, this.source.timeLimitOf(this.events[job] as WireEvent))) return job;
    this.#ready.length = 0;
    this.#recordIfOver();
    return undefined;
  }

  /** Records the outcome of a job. If it is not done, the later jobs of its key never start, and the keeper returns them. */
  ended(job: number, outcome: Outcome): void {
    this.executions.delete(job);
    if (outcome.outcome === "done") {
      this.#done.push({ offset: this.held.offsets[job] as number, result: outcome.result });
      this.#resultCharacters += outcome.result?.length ?? 0;
      const successor = this.#successors.get(job);
      if (successor !== undefined) this.#ready.push(successor);
    }
    this.#recordIfOver();
  }

  /** Takes the claim away from the keeper, if all its jobs are done and one request can acknowledge it as a whole. */
  tryFinish(): Finished | undefined {
    // The gaps of a claim are messages that could not be read, which must not be acknowledged with the others.
    const isWhole = this.#done.length === this.events.length && !this.#hasGaps;
    const fits = this.#resultCharacters <= RESULTS_MAX_CHARACTERS;
    return isWhole && fits && this.cells.giveToMainThread() ? { held: this.held, jobs: this.#done } : undefined;
  }

  #recordIfOver(): void {
    if (this.executions.size > 0 || this.hasReadyJobs) return;
    this.source.prefetch.record(
      this.#done.length,
      this.started.size === this.events.length,
      performance.now() - this.since,
    );
  }
}
