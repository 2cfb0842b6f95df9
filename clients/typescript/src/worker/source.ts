// SPDX-License-Identifier: Apache-2.0
import { parseDuration } from "../duration.js";
import { RequestFailed } from "../errors.js";
import type { Log } from "../http/log.js";
import { Backoff, pause } from "../http/retry.js";
import type { Queue } from "../queue.js";
import type { Place, RemoteQueue } from "../remote-queue.js";
import { TASK_HEADER, textOf, type WireEvent } from "../wire.js";
import type { ClaimRequest, Claims } from "./claims.js";
import { Prefetch } from "./prefetch.js";

/** One of a worker's queues, after it has been set up on the server. */
export class Source {
  readonly log: Log;
  readonly prefetch = new Prefetch();
  /** The least pause before a retry, if the queue has no back-off. A job that always fails would otherwise spin. */
  readonly minDelay: string | undefined;
  readonly #groupPath: string;
  readonly #backoff: Backoff;
  /** After a failed claim, the next one waits until this time, by `performance.now()`. */
  #retryAt = 0;
  #waiting: Promise<void> | undefined;

  /** @param workerQueues all queues of the worker, including this one */
  constructor(
    readonly queue: Queue,
    readonly claims: Claims,
    place: Place,
    readonly workerQueues: readonly RemoteQueue[],
  ) {
    this.log = claims.transport.log;
    this.minDelay = parseDuration(place.options.backoff ?? "") > 0 ? undefined : "1s";
    this.#groupPath = place.groupPath;
    this.#backoff = new Backoff(this.log);
  }

  /** Whether the last claim has failed, and it is too early for the next. */
  get isBackingOff(): boolean {
    return performance.now() < this.#retryAt;
  }

  /** Whether the last claim has failed, so that the queue may have jobs although it gave none. */
  get hasFailed(): boolean {
    return this.#retryAt > 0;
  }

  request(freeSlots: number, wait: number): ClaimRequest {
    return { groupPath: this.#groupPath, minDelay: this.minDelay, count: this.prefetch.count(freeSlots), wait };
  }

  /** A job without a known task ends at once, so any limit will do for it. */
  timeLimitOf(event: WireEvent): number {
    return this.queue.tasks.get(textOf(event.headers?.[TASK_HEADER]) ?? "")?.timeLimit ?? 60_000;
  }

  claimSucceeded(): void {
    this.claims.outage.succeeded();
    this.#backoff.reset();
    this.#retryAt = 0;
  }

  /** Throws the error unless the worker should outlast it. */
  claimFailed(error: unknown): void {
    if (!(error instanceof RequestFailed && this.claims.outage.mayPass(error))) throw error;
    this.#retryAt = performance.now() + this.#backoff.failed(error);
  }

  /** Waits until a claim is worth trying. A request that an earlier call has left waiting is used again. */
  awaitJobs(signal: AbortSignal): Promise<void> {
    if (this.hasFailed) return pause(this.#retryAt - performance.now(), signal);
    // If the wait fails, the claim that follows fails too, and reports why.
    const forget = (): void => (this.#waiting = undefined);
    return (this.#waiting ??= this.claims.awaitJobs(this.#groupPath, signal).then(forget, forget));
  }
}
