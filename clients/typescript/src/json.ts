// SPDX-License-Identifier: Apache-2.0
import { types } from "node:util";

/** The type that a value has after it has travelled as JSON. A `Date`, for example, arrives as a string. */
export type AsJson<Value> = unknown extends Value
  ? Value
  : Value extends { toJSON(): infer Json }
    ? Json
    : Value extends object
      ? { [Key in keyof Value]: AsJson<Value[Key]> }
      : Value;

/**
 * Like `JSON.stringify`, but throws for the values that it would silently change, such as a `Map` or `NaN`.
 *
 * @throws TypeError whose message can follow a subject, such as "The result "
 */
export function toJson(value: unknown, maxBytes: number): string {
  let json: string;
  try {
    json = JSON.stringify(value, refuseLoss);
  } catch (error) {
    throw new TypeError(`cannot be JSON: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
  }
  const bytes = Buffer.byteLength(json);
  if (bytes > maxBytes) throw new TypeError(`has ${bytes} bytes of JSON, but at most ${maxBytes} are allowed.`);
  return json;
}

/** A replacer for `JSON.stringify`. `value` is what `toJSON` has returned, and `this[key]` is the original. */
function refuseLoss(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // An undefined member is left out, as everybody expects. In an array it would become null.
  if (value === undefined && key !== "" && !Array.isArray(this)) return value;
  const kind = lossyKind(value, this[key]);
  if (kind !== undefined) throw new TypeError(`${key === "" ? "it" : `"${key}"`} is ${kind}.`);
  return value;
}

function lossyKind(value: unknown, original: unknown): string | undefined {
  if (ArrayBuffer.isView(original)) return "binary data";
  if (value === null && types.isDate(original)) return "an invalid Date";
  if (value === null || typeof value === "string" || typeof value === "boolean" || Array.isArray(value)) return;
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (value === undefined) return "undefined";
  const tag = Object.prototype.toString.call(value);
  return tag === "[object Object]" ? undefined : `of the type ${tag.slice("[object ".length, -1)}`;
}

/** Whether a parsed value is a JSON object, and not an array or a plain value. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Parses JSON, and returns undefined if the text is something else. */
export function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
