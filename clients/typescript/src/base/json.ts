// SPDX-License-Identifier: Apache-2.0
import { isPlain, lossOf } from "./losses.js";

/** The type that a value has after it has travelled as JSON. A `Date`, for example, arrives as a string. */
export type AsJson<Value> = unknown extends Value
  ? Value
  : Value extends { toJSON(): infer Json }
    ? Json
    : Value extends object
      ? { [Key in keyof Value]: AsJson<Value[Key]> }
      : Value;

/** TypeScript has no declarations yet for writing and reading a number's own text. */
const exactJson = JSON as unknown as {
  rawJSON(text: string): object;
  parse(text: string, revive: (key: string, value: unknown, context: { source?: string }) => unknown): unknown;
};
/** Every whole number with fewer digits is exact. */
const LONG_NUMBER = /[:,[\s]-?\d{16}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Like `JSON.stringify`, but throws for the values that it would silently change, such as a `Map` or `NaN`.
 *
 * @param sorts whether an object's own members are written in the order of their names. Nested objects keep theirs
 * @throws TypeError whose message can follow a subject, such as "The result "
 */
export function toJson(value: unknown, maxBytes: number, sorts = false): string {
  let isRoot = true;
  function replace(this: Record<string, unknown>, key: string, member: unknown): unknown {
    const wasRoot = isRoot;
    isRoot = false;
    // An undefined member is left out, as everybody expects. In an array it would become null.
    if (member === undefined && !wasRoot && !Array.isArray(this)) return member;
    const loss = lossOf(member, this[key]);
    if (loss !== undefined) throw new TypeError(`${wasRoot ? "it" : `"${key}"`} is ${loss}`);
    if (wasRoot && sorts && isObject(member)) return sorted(member);
    const text = typeof member === "number" ? exactText(member) : undefined;
    return text === undefined ? member : exactJson.rawJSON(text);
  }
  let json: string;
  try {
    // A replacer makes JSON.stringify several times as slow, so only the values that need it get it.
    if (!isPlain(value)) json = JSON.stringify(value, replace);
    else json = JSON.stringify(sorts && isObject(value) && value.toJSON === undefined ? sorted(value) : value);
  } catch (error) {
    throw new TypeError(`cannot be JSON: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
  }
  const bytes = Buffer.byteLength(json);
  if (bytes > maxBytes) throw new TypeError(`has ${bytes} bytes of JSON, but at most ${maxBytes} are allowed.`);
  return json;
}

function sorted(object: object): object {
  return Object.fromEntries(Object.entries(object).sort(([one], [other]) => (one < other ? -1 : 1)));
}

/** The text for a number that `JSON.stringify` would write as another one. It pads 2^60 with zeros, for example. */
function exactText(number: number): string | undefined {
  if (Object.is(number, -0)) return "-0";
  return Math.abs(number) > Number.MAX_SAFE_INTEGER && isRounded(String(number)) ? number.toExponential() : undefined;
}

/** Whether this is the text of a whole number that JavaScript would compute with or print as another one. */
function isRounded(text: string): boolean {
  if (!/^-?\d{16,}$/.test(text)) return false;
  const number = Number(text);
  return String(number) !== text || BigInt(number) !== BigInt(text);
}

/** Describes a whole number in a parsed value that JavaScript would round, or returns undefined if there is none. */
export function roundingIn(parsed: unknown): string | undefined {
  for (const open = [parsed]; open.length > 0;) {
    const value = open.pop();
    if (typeof value === "bigint") {
      return `has the whole number ${String(value).slice(0, 60)}, which JavaScript would round. Make it a string.`;
    }
    if (typeof value === "object" && value !== null) for (const member of Object.values(value)) open.push(member);
  }
  return undefined;
}

/** A parsed value in which each whole number that JavaScript would round is a string of its digits. */
export function withDigits(parsed: unknown): unknown {
  if (roundingIn(parsed) === undefined) return parsed;
  return JSON.parse(JSON.stringify(parsed, (_, value: unknown) => (typeof value === "bigint" ? String(value) : value)));
}

/** Whether a parsed value is a JSON object, and not an array or a plain value. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Parses JSON, and returns undefined if the text is something else. A whole number that JavaScript would round becomes
 * a `bigint`, which {@link roundingIn} finds.
 */
export function tryParse(text: string): unknown {
  try {
    const parsed: unknown = JSON.parse(text);
    // A reviver is slow, and overflows the stack in a deeply nested value, so it is used only where it is needed.
    if (!LONG_NUMBER.test(text) || !text.matchAll(STRING_OR_NUMBER).some(([token]) => isRounded(token))) return parsed;
    return exactJson.parse(text, (_, value, { source }) =>
      typeof value === "number" && source !== undefined && isRounded(source) ? BigInt(source) : value,
    );
  } catch {
    return undefined;
  }
}
