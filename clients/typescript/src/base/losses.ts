// SPDX-License-Identifier: Apache-2.0
// Finds what `JSON.stringify` would silently drop or change in a value.
import { types } from "node:util";

const COPY_IT = "Send a plain object with the members that you need, or add a toJSON method.";
const ADVICE: Record<string, string | undefined> = {
  BigInt: "Send it as a string.",
  Map: "Convert it with Object.fromEntries.",
  Set: "Convert it with Array.from.",
  Promise: "Await it first.",
};

/** A value that contains itself reaches this depth at once. */
const PLAIN_DEPTH_MAX = 64;
const DATE_TO_JSON: unknown = Reflect.get(Date.prototype, "toJSON");

/** What the instances of each prototype lose, or an empty text if they lose nothing. */
const inheritedLosses = new WeakMap<object, string>();

/**
 * Whether a whole value has only plain objects, arrays, dates, texts and exact numbers, which lose nothing. This is much
 * faster than `lossOf` for each member. It also returns false for some values that are fine, such as instances.
 */
export function isPlain(value: unknown, depth = 0): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER && !Object.is(value, -0);
  if (typeof value !== "object") return typeof value === "string" || typeof value === "boolean";
  if (value === null) return true;
  if (depth === PLAIN_DEPTH_MAX) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  const { toJSON } = value as { toJSON?: unknown };
  if (toJSON !== undefined) return toJSON === DATE_TO_JSON && types.isDate(value) && !Number.isNaN(value.getTime());
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) if (!isPlain(value[index], depth + 1)) return false;
    return Object.keys(value).length === value.length;
  }
  if (prototype !== Object.prototype) return false;
  const members = Object.values(value);
  for (const member of members) if (member !== undefined && !isPlain(member, depth + 1)) return false;
  return (
    Object.getOwnPropertyNames(value).length === members.length && Object.getOwnPropertySymbols(value).length === 0
  );
}

/**
 * Describes a value that JSON cannot carry and gives advice, or returns undefined if it can. Its members are checked
 * in their own turn.
 *
 * @param value what `toJSON` has returned for the original, if it has that method
 */
export function lossOf(value: unknown, original: unknown): string | undefined {
  if (ArrayBuffer.isView(original)) return "binary data. Send it in base64.";
  if (value === null && types.isDate(original)) return "an invalid Date. Send a valid one, or null.";
  if (value === null || typeof value === "string" || typeof value === "boolean") return;
  if (typeof value === "number") return Number.isFinite(value) ? undefined : `${value}. Send null or a string instead.`;
  if (value === undefined) return "undefined. Send null instead.";
  if (Array.isArray(value)) {
    // The indexes come first. A hole is refused in its own turn.
    const extra = Object.keys(value)[value.length];
    return extra === undefined ? undefined : `an array with the member "${extra}". Copy it with Array.from.`;
  }
  const tag = Object.prototype.toString.call(value);
  if (tag !== "[object Object]") {
    const type = tag.slice("[object ".length, -1);
    return `of the type ${type}. ${ADVICE[type] ?? "Convert it to a string or a plain object."}`;
  }
  const lost = ownLoss(value) || inheritedLoss(Object.getPrototypeOf(value) as object | null);
  return lost === "" ? undefined : `an object with ${lost}, which would be lost. ${COPY_IT}`;
}

/** Methods are no data, and neither are the hidden symbols with which frameworks mark objects. */
function ownLoss(object: object): string {
  const keys = Reflect.ownKeys(object);
  if (keys.length === Object.keys(object).length) return "";
  for (const key of keys) {
    const member = Object.getOwnPropertyDescriptor(object, key);
    if (member === undefined || typeof member.value === "function") continue;
    if (typeof key === "symbol" && member.enumerable) return `the key ${String(key)}`;
    if (typeof key === "string" && !member.enumerable) return `a member "${key}" that is not enumerable`;
  }
  return "";
}

function inheritedLoss(prototype: object | null): string {
  if (prototype === null) return "";
  let lost = inheritedLosses.get(prototype);
  if (lost === undefined) {
    lost = lossIn(prototype) || inheritedLoss(Object.getPrototypeOf(prototype) as object | null);
    inheritedLosses.set(prototype, lost);
  }
  return lost;
}

function lossIn(prototype: object): string {
  // This is the Object.prototype of some realm. What a package such as Chai has added there is no object's data.
  if (Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, "isPrototypeOf")) return "";
  const members = Object.getOwnPropertyDescriptors(prototype);
  for (const [name, member] of Object.entries(members)) {
    if (typeof member.value === "function") continue;
    if (member.get !== undefined) return `the getter "${name}"`;
    if (member.value !== undefined) return `the inherited member "${name}"`;
  }
  // Only the source of a class shows its private fields.
  const type: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
  const field = typeof type === "function" ? /\bthis\.(#[\w$]+)(?![\w$(])/.exec(String(type))?.[1] : undefined;
  return field === undefined ? "" : `the private field ${field}`;
}
