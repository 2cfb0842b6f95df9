// SPDX-License-Identifier: Apache-2.0
// A send's own limits. They travel in a header, and replace those of the task for this one job.
import { inspect } from "node:util";
import { type Duration, millis, TIMER_MAX } from "./duration.js";
import { isObject, tryParse } from "./json.js";

export interface LimitOptions {
  /** Replaces the task's limit of tries for this job. It cannot exceed the queue's limit. */
  maxDeliveries?: number | undefined;
  /** Replaces the task's pause before the first retry for this job. */
  backoff?: Duration | undefined;
  /** Replaces the task's time limit for this job. */
  timeLimit?: Duration | undefined;
}

/** @internal The limits that a job has, with times in milliseconds. */
export type Limits = Partial<Record<keyof LimitOptions, number>>;

/** @internal */
export const LIMITS_HEADER = "keptlog-limits";
/** @internal */
export const LIMIT_OPTIONS = ["maxDeliveries", "backoff", "timeLimit"] as const;

const MEMBERS = {
  maxDeliveries: { member: "max_deliveries", min: 1, max: 2 ** 31 - 1, range: "a whole number from 1 to 2147483647" },
  backoff: { member: "backoff_ms", min: 0, max: 30 * 86_400_000, range: "from 0 to 30 days" },
  timeLimit: { member: "time_limit_ms", min: 1, max: Number.MAX_SAFE_INTEGER, range: "at least 1 ms" },
};

function fits(option: keyof LimitOptions, value: unknown): value is number {
  const { min, max } = MEMBERS[option];
  return typeof value === "number" && Number.isInteger(value) && value >= min && value <= max;
}

/** @internal Returns the header for these options, or undefined if they name no limit. */
export function limitsHeader(options: LimitOptions): string | undefined {
  let members: Record<string, number> | undefined;
  for (const option of LIMIT_OPTIONS) {
    const given = options[option];
    if (given === undefined) continue;
    const value = option === "maxDeliveries" ? given : millis(given, option);
    const { member, range } = MEMBERS[option];
    if (!fits(option, value)) throw new RangeError(`${option} must be ${range}, but is ${inspect(given)}.`);
    (members ??= {})[member] = value;
  }
  return members && JSON.stringify(members);
}

/** @internal Returns the limits in a header, or undefined if it cannot be read. */
export function readLimits(header: string): Limits | undefined {
  const members = tryParse(header);
  if (!isObject(members)) return undefined;
  const limits: Limits = {};
  for (const option of LIMIT_OPTIONS) {
    const value = members[MEMBERS[option].member];
    if (value === undefined) continue;
    if (!fits(option, value)) return undefined;
    limits[option] = option === "timeLimit" ? Math.min(value, TIMER_MAX) : value;
  }
  return limits;
}
