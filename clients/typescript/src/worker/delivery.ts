// SPDX-License-Identifier: Apache-2.0
import { LIMITS_HEADER, readLimits } from "../base/limits.js";
import { textOf, type WireBatch, type WireClaim, type WireEvent, type WireWork } from "../base/wire.js";
import { delayed, type Release } from "../tasks/outcome.js";
import type { TaskRules } from "../tasks/task-rules.js";

export interface QueueRules {
  /** The least pause before a retry, if the queue has no back-off. A job that always fails would otherwise spin. */
  readonly minDelay: string | undefined;
  /** In milliseconds. */
  readonly backoffMax: number;
  /** The limit for tasks without their own, if the queue does not enforce it. `onDead` takes one of these deliveries. */
  readonly maxDeliveries?: number | undefined;
  /** The back-off for tasks without their own, if the queue does not enforce it. */
  readonly backoff?: number | undefined;
}

/** Stands in until the server has answered a queue's declaration, which is before the first claim. */
export const NO_RULES: QueueRules = { minDelay: undefined, backoffMax: 0 };

/** A job without a known task ends at once, so any time limit will do for it. */
const UNKNOWN_TASK: TaskRules = { timeLimit: 60_000, maxDeliveries: undefined, backoff: undefined, hasOnDead: false };
/** The server adds as much to its own back-off. */
const JITTER = 0.2;

/**
 * One delivery of a job, as its task's own limit and back-off see it. The server knows only the queue's limit, but it
 * counts crashes too. So a task's limit holds if the worker rejects a job that comes once more, instead of running it.
 */
export class Delivery {
  /** The number of this delivery, which is 1 for the first. */
  readonly count: number;
  /** How many tries the handler gets. */
  readonly limit: number;
  /** The task's rules, with the limits of the job's send in place of its own. */
  readonly task: TaskRules;
  /** How many tries the job's send has asked for. */
  readonly askedLimit: number | undefined;
  readonly hasUnreadableLimits: boolean;
  /** The queue's limit at the time of this delivery. */
  readonly queueLimit: number;
  /** The reason with which the job last came back. */
  readonly lastReason: string | undefined;
  /** Only the last job of a batch has this. */
  readonly batch: WireBatch | undefined;
  /** Whether the job's previous try has ended with its lease, as it does when a worker crashes. */
  readonly followsCrash: boolean;
  readonly #hasFailedForGood: boolean;
  readonly #queue: QueueRules;

  constructor(reply: WireWork, claim: WireClaim, event: WireEvent, queue: QueueRules, declared = UNKNOWN_TASK) {
    const header = textOf(event.headers?.[LIMITS_HEADER]);
    const own = header === undefined ? undefined : readLimits(header);
    const task = (this.task = own === undefined ? declared : { ...declared, ...own });
    this.askedLimit = own?.maxDeliveries;
    this.hasUnreadableLimits = header !== undefined && own === undefined;
    this.count = event.delivery_count ?? 1;
    this.queueLimit = reply.max_deliveries || Infinity;
    const wanted = task.maxDeliveries ?? (queue.maxDeliveries ?? Infinity) - Number(task.hasOnDead);
    this.limit = Math.max(1, Math.min(wanted, this.queueLimit - Number(task.hasOnDead)));
    this.lastReason = claim.last_reasons?.[event.offset];
    this.batch = claim.batches?.find(({ offset }) => offset === event.offset);
    this.#hasFailedForGood = claim.failed_for_good?.includes(event.offset) ?? false;
    // `lease_expired` outlasts a snooze, which replaces the reason. A job that has failed for good keeps its reason.
    this.followsCrash = !!claim.lease_expired && (this.#hasFailedForGood || /\blease\b/.test(this.lastReason ?? ""));
    this.#queue = queue;
  }

  get isLast(): boolean {
    return this.#hasFailedForGood || this.count >= this.limit;
  }

  /** Whether the handler's last try has ended without making a dead letter, as after a crash. Only `onDead` may run. */
  get isSpent(): boolean {
    return this.#hasFailedForGood || (this.count > this.limit && this.#hasOwnLimit);
  }

  /** Applies the task's limit and back-off to a failed try. After the last one, the job comes again for `onDead`. */
  afterFailure(failure: Release): Release {
    if (this.isSpent) return asRejection(failure);
    const release = this.isLast && this.#hasOwnLimit ? asRejection(failure) : this.#withBackoff(failure);
    // An earlier try asks for the hook too, because somebody may have lowered the queue's limit while it ran.
    return this.task.hasOnDead ? { ...release, on_dead: true } : release;
  }

  #withBackoff(failure: Release): Release {
    if (failure.delay !== undefined || failure.min_delay !== undefined) return failure;
    const backoff = this.task.backoff ?? this.#queue.backoff;
    if (backoff === undefined) return { ...failure, min_delay: this.#queue.minDelay };
    const doubled = backoff * 2 ** Math.min(this.count - 1, 40);
    return delayed(
      failure,
      Math.min(doubled, Math.max(backoff, this.#queue.backoffMax)) * (1 + JITTER * Math.random()),
    );
  }

  get #hasOwnLimit(): boolean {
    return (this.task.maxDeliveries ?? this.#queue.maxDeliveries) !== undefined || this.task.hasOnDead;
  }
}

export function asRejection({ reason, detail }: Release): Release {
  return { outcome: "reject", reason, detail };
}
