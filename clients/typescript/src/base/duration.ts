// SPDX-License-Identifier: Apache-2.0
import { inspect } from "node:util";

/** A number of milliseconds, a `Temporal.Duration`, or a text with units, such as `"2s"`, `"1h 30m"` or `"7 days"`. */
export type Duration = number | string | TemporalDuration;

/** A `Date`, a `Temporal.Instant` or a `Temporal.ZonedDateTime`. */
export type Time = Date | { readonly epochMilliseconds: number };

/** This type does not name `Temporal`, so that applications compile without that part of TypeScript's library. */
interface TemporalDuration {
  readonly years: number;
  readonly months: number;
  readonly weeks: number;
  with(members: { weeks: number }): { total(unit: "milliseconds"): number };
}

/** Node's timers fire at once if they are given a longer time. This is almost 25 days. */
export const TIMER_MAX = 2 ** 31 - 1;

const DAY = 86_400_000;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|msecs?|millis|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, DAY],
  [/^(w|weeks?)$/, 7 * DAY],
];

/** The milliseconds in a text, or NaN if it is no duration. */
export function parseDuration(text: string): number {
  let total = 0;
  const rest = text.replace(/\s*(\d+(?:\.\d+)?|\.\d+)\s*([a-z]+)\s*/gy, (_, count: string, name: string) => {
    total += Number(count) * (UNITS.find(([names]) => names.test(name))?.[1] ?? NaN);
    return "";
  });
  return text !== "" && rest === "" ? total : NaN;
}

/**
 * Converts a duration to whole milliseconds.
 *
 * @param option the name that the error uses for an invalid duration
 */
export function millis(duration: Duration, option: string): number {
  const value = anyMillis(duration, option);
  if (!(value >= 0 && Number.isFinite(value))) {
    const given = typeof duration === "string" ? `"${duration}"` : inspect(duration);
    throw new RangeError(
      `${option} must be a number of milliseconds or a text such as "2s", or a Temporal.Duration, but is ${given}.`,
    );
  }
  return Math.round(value);
}

function anyMillis(duration: Duration, option: string): number {
  if (typeof duration === "number") return duration;
  if (typeof duration === "string") return parseDuration(duration);
  // The tag also fits a polyfill's durations, and those of another realm.
  if (Object.prototype.toString.call(duration) !== "[object Temporal.Duration]") return NaN;
  if (duration.years !== 0 || duration.months !== 0) {
    throw new RangeError(`${option} must not have months or years, because their length varies. Give it days.`);
  }
  return duration.with({ weeks: 0 }).total("milliseconds") + duration.weeks * 7 * DAY;
}

/** Converts a time to the text that the server takes. */
export function timeText(time: Time, option: string): string {
  const epoch: unknown = (time as { epochMilliseconds?: unknown } | null)?.epochMilliseconds ?? dateMillis(time);
  if (typeof epoch !== "number" || Number.isNaN(epoch)) {
    throw new TypeError(`${option} must be a valid Date, a Temporal.Instant or a Temporal.ZonedDateTime.`);
  }
  return new Date(epoch).toISOString();
}

/** Also reads the objects of Day.js and Moment, which convert like a `Date`. */
function dateMillis(time: unknown): number {
  return typeof time === "object" && time !== null && "toISOString" in time ? Number(time) : NaN;
}
