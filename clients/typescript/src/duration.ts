// SPDX-License-Identifier: Apache-2.0

/** A number of milliseconds, or a text with units, such as `"500ms"`, `"2s"`, `"1h 30m"` or `"7 days"`. */
export type Duration = number | string;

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
  const value = typeof duration === "number" ? duration : typeof duration === "string" ? parseDuration(duration) : NaN;
  if (!(value >= 0 && Number.isFinite(value))) {
    const given = typeof duration === "string" ? `"${duration}"` : String(duration);
    throw new RangeError(`${option} must be a number of milliseconds or a text such as "2s", but is ${given}.`);
  }
  return Math.round(value);
}
