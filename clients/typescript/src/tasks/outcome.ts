// SPDX-License-Identifier: Apache-2.0
import { inspect } from "node:util";
import { messageOf, Reject, Retry, Snooze } from "../base/errors.js";
import { toJson } from "../base/json.js";

/** The outcome of a job that is not done, with its members as they are on the wire. */
export interface Release {
  readonly outcome: "retry" | "reject" | "return" | "unstarted";
  readonly reason?: string | undefined;
  readonly detail?: string | undefined;
  readonly delay?: string;
  readonly min_delay?: string | undefined;
  /** The task's `onDead` has not run to its end. In place of a dead letter, the job comes again for that hook alone. */
  readonly on_dead?: true;
}

/** The outcome of a job whose handler has returned. */
export interface Done {
  readonly outcome: "done";
  /** The JSON of the result, unless the handler has returned nothing or the result cannot be kept. */
  readonly result: string | undefined;
  /** Why the result cannot be kept. */
  readonly resultError?: string;
}

/** How a try has ended. */
export type Outcome = Done | Release;

/** Gives back a job whose handler has started. Its try does not count, but the job has begun, so it never expires. */
export const RETURNED: Release = { outcome: "return" };
/** Gives back a job whose handler has not started. Its delivery does not count, and the job can still expire. */
export const UNSTARTED: Release = { outcome: "unstarted" };

export const PROGRESS_MAX_BYTES = 1 << 10;
const RESULT_MAX_BYTES = 64 << 10;
const REASON_MAX_BYTES = 255;
const DETAIL_MAX_BYTES = 8 << 10;
/** The server refuses a longer delay. */
const DELAY_MAX = 30 * 86_400_000;
/** Causes can form a cycle. */
const CAUSES_MAX = 8;

const scratch = Buffer.alloc(DETAIL_MAX_BYTES);

/** The outcome of a handler that has returned this value. */
export function doneWith(result: unknown): Done {
  try {
    return { outcome: "done", result: result === undefined ? undefined : toJson(result, RESULT_MAX_BYTES) };
  } catch (error) {
    return doneWithoutResult(`The result ${messageOf(error)}`);
  }
}

export function doneWithoutResult(why: string): Done {
  return { outcome: "done", result: undefined, resultError: beginning(why, REASON_MAX_BYTES) };
}

/** Whether the server does not count the delivery that ends with this outcome. */
export function goesBack(end: Outcome): end is Release & { outcome: "return" | "unstarted" } {
  return end.outcome === "return" || end.outcome === "unstarted";
}

export function rejected(reason: string): Release {
  return { outcome: "reject", ...described(reason) };
}

/** The server lists a try among the job's failures only if it has a detail. */
function described(reason: string): Pick<Release, "reason" | "detail"> {
  return { reason: beginning(reason, REASON_MAX_BYTES), detail: beginning(reason, DETAIL_MAX_BYTES) };
}

/** Gives back a job whose handler has not started, for so many milliseconds. */
export function putOff(reason: string, delay: number): Release {
  return { outcome: "unstarted", reason: beginning(reason, REASON_MAX_BYTES), delay: delayText(delay) };
}

export function failed(reason: string): Release {
  return { outcome: "retry", ...described(reason) };
}

/** Lets a failed job come again after so many milliseconds, instead of the queue's back-off. */
export function delayed(failure: Release, delay: number): Release {
  return { ...failure, delay: delayText(delay), min_delay: undefined };
}

/** `Promise.any` wraps what its promises have thrown. A `Snooze`, `Retry` or `Reject` counts if all of them agree. */
export function unwrapped(thrown: unknown, depth = 0): unknown {
  if (!(thrown instanceof AggregateError && Array.isArray(thrown.errors)) || depth === CAUSES_MAX) return thrown;
  const errors = thrown.errors.map((error) => unwrapped(error, depth + 1));
  const agree = [Snooze, Retry, Reject].some((kind) => errors.every((error) => error instanceof kind));
  return agree && errors.length > 0 ? errors[0] : thrown;
}

/** The release for whatever a handler has thrown. */
export function releaseFor(thrown: unknown): Release {
  if (thrown instanceof Snooze) return { ...putOff(thrown.message, thrown.delay), ...RETURNED };
  const chain = causesOf(thrown);
  const detail = beginning(traceOf(thrown), DETAIL_MAX_BYTES);
  if (thrown instanceof Reject) return { ...rejected(thrown.message), detail };
  if (thrown instanceof Retry) {
    const failure = { ...failed(thrown.message), detail };
    return thrown.delay === undefined ? failure : delayed(failure, thrown.delay);
  }
  // The root cause often has the only useful words, as in "fetch failed (connect ECONNREFUSED)".
  const root = chain.length > 1 ? ` (${summaryOf(chain.at(-1))})` : "";
  return { ...failed(summaryOf(thrown) + root), detail };
}

/**
 * The stacks of an error and of its causes. Other members are left out, because everybody who may poll the queue can
 * read this text, and the errors of HTTP clients often have the request's credentials among their members.
 */
export function traceOf(thrown: unknown): string {
  return causesOf(thrown)
    .map((error) => (isError(error) && typeof error.stack === "string" ? error.stack : summaryOf(error)))
    .join("\n    Caused by: ");
}

function causesOf(thrown: unknown): unknown[] {
  const chain = [thrown];
  for (let cause = causeOf(thrown); cause !== undefined && chain.length < CAUSES_MAX; cause = causeOf(cause)) {
    chain.push(cause);
  }
  return chain;
}

/** If Node cannot connect to any address of a host, it throws an `AggregateError` that has no message of its own. */
function causeOf(thrown: unknown): unknown {
  if (!isError(thrown)) return undefined;
  const { name, cause, errors } = thrown as Error & { errors?: unknown };
  return cause ?? (name === "AggregateError" && Array.isArray(errors) ? errors[0] : undefined);
}

function summaryOf(thrown: unknown): string {
  if (isError(thrown)) return typeof thrown.name === "string" ? `${thrown.name}: ${thrown.message}` : thrown.message;
  return typeof thrown === "string" ? thrown : inspect(thrown, { depth: 0 });
}

/** `instanceof` would miss the errors of another realm, such as Node's own under Jest. */
function isError(value: unknown): value is Error {
  return typeof value === "object" && value !== null && "message" in value && typeof value.message === "string";
}

function delayText(delay: number): string {
  return `${Math.min(Math.round(delay), DELAY_MAX)}ms`;
}

/** Cuts a text between two characters. Half a surrogate pair, which the server refuses, becomes U+FFFD. */
function beginning(text: string, maxBytes: number): string {
  return scratch.toString("utf8", 0, scratch.write(text, 0, maxBytes));
}
