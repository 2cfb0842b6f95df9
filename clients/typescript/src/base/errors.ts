// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis } from "./duration.js";
import type { JobState, SkipReason } from "./states.js";

/** The base of the errors that the library throws. A wrong argument is a `TypeError` or a `RangeError` instead. */
export class KeptlogError extends Error {
  override name = "KeptlogError";

  /** @internal `InvalidInput` counts as one of these, although it extends `TypeError`. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return super[Symbol.hasInstance](value) || (this === KeptlogError && value instanceof InvalidInput);
  }
}

/** A refusal describes a request that has failed. */
export interface Refusal {
  /** The HTTP status, or 0 if there was no reply. */
  readonly status: number;
  /** The server's error code, or one of `no_reply`, `tls_failed` and `http_error`. The last is a proxy's reply. */
  readonly code: string;
  /** The member, parameter or header at fault. */
  readonly field?: string | undefined;
  /** How many milliseconds the server has asked the client to wait. */
  readonly retryAfter?: number | undefined;
}

/** The server has refused a request, or could not be reached. */
export class RequestFailed extends KeptlogError implements Refusal {
  override name = "RequestFailed";
  readonly status: number;
  readonly code: string;
  readonly field: string | undefined;
  readonly retryAfter: number | undefined;

  constructor(message: string, refusal: Refusal, options?: ErrorOptions) {
    super(message, options);
    this.status = refusal.status;
    this.code = refusal.code;
    this.field = refusal.field;
    this.retryAfter = refusal.retryAfter;
  }
}

/** A send has given up without a receipt, so the job may be stored or not. Every other error of a send stores nothing. */
export class SendUnconfirmed extends KeptlogError {
  override name = "SendUnconfirmed";
}

/** A job's input cannot be JSON, is too large, or does not fit the task's schema. Nothing was sent. It is a `KeptlogError` too. */
export class InvalidInput extends TypeError {
  override name = "InvalidInput";
}

/** A job is a dead letter, or has ended without being done. */
export class JobFailed extends KeptlogError {
  override name = "JobFailed";

  /**
   * @param reason why the job last failed, if the server knows
   * @param skipReason why the server has skipped the job, unless somebody has cancelled it
   */
  constructor(
    id: string,
    readonly state: JobState,
    readonly reason: string | undefined,
    readonly skipReason?: SkipReason,
  ) {
    super(`The job ${id} is ${state}${reason === undefined ? "." : `: ${reason}`}`);
  }
}

/** The queue has no job with this id, or no longer has it. */
export class JobNotFound extends KeptlogError {
  override name = "JobNotFound";
}

/** A job has finished, but its result has expired, was lost or could not be kept. The message says which. */
export class ResultGone extends KeptlogError {
  override name = "ResultGone";
}

/** A job has not ended within the time that `result` was given. The job itself goes on. */
export class TimeoutError extends KeptlogError {
  override name = "TimeoutError";
}

/** Throw this in a handler to make its job a dead letter at once. The message is the reason. */
export class Reject extends Error {
  override name = "Reject";
}

/** Throw this in a handler to fail the try, and to choose when the job comes again. */
export class Retry extends Error {
  override name = "Retry";
  /** In milliseconds. Without it, the job waits for the queue's back-off. */
  readonly delay: number | undefined;

  constructor(reason: string, options: ErrorOptions & { delay?: Duration | undefined } = {}) {
    super(reason, options);
    this.delay = options.delay === undefined ? undefined : millis(options.delay, "delay");
  }
}

/** Throw this in a handler to run its job again later. The try does not count towards `maxDeliveries`. */
export class Snooze extends Error {
  override name = "Snooze";
  /** In milliseconds. */
  readonly delay: number;

  constructor(delay: Duration) {
    super("snoozed");
    this.delay = millis(delay, "delay");
  }
}

/** The message of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
