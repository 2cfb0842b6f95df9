// SPDX-License-Identifier: Apache-2.0
// A schema such as Zod's z.object strips the members that it does not know, and Standard Schema does not report them.
import { isObject } from "./json.js";

/** A member of an object in a task's input. */
interface Member {
  readonly holder: object;
  readonly key: string;
  /** The keys that lead to the member, from the outermost. */
  readonly path: string[];
}

/** Whether the schema's output has each member of the input at its old place. It is cheap, and nearly always true. */
export function keepsAllMembers(input: unknown, output: unknown): boolean {
  return missingMembers(input, output).length === 0;
}

/**
 * Returns the paths of the members that a schema drops. A transform may also rename or convert a member, so a missing
 * one only counts if the schema, when it runs once more, neither reads it nor keeps the object that holds it.
 */
export async function droppedMembers(
  input: unknown,
  output: unknown,
  runSchema: (input: unknown) => unknown,
): Promise<string[]> {
  const copy = structuredClone(input);
  const unread = new Set(missingMembers(copy, output));
  for (const member of unread) {
    let value = Reflect.get(member.holder, member.key) as unknown;
    Object.defineProperty(member.holder, member.key, {
      get: () => (unread.delete(member), value),
      set: (changed: unknown) => (value = changed),
    });
  }
  readAll(await runSchema(copy));
  // Report only the outermost dropped members. Parents come before their children.
  const paths: string[][] = [];
  for (const { path } of unread) {
    if (!paths.at(-1)?.every((key, index) => key === path[index])) paths.push(path);
  }
  return paths.map((path) => path.join("."));
}

function missingMembers(input: unknown, output: unknown, path: string[] = [], found: Member[] = []): Member[] {
  if (typeof input !== "object" || input === null || input === output) return found;
  const kept = (typeof output === "object" && output !== null ? output : {}) as Record<string, unknown>;
  for (const key of Object.keys(input)) {
    const value = (input as Record<string, unknown>)[key];
    const isKept = key in Object.prototype ? Object.hasOwn(kept, key) : key in kept;
    if (!isKept && isObject(input)) found.push({ holder: input, key, path: [...path, key] });
    // A member that a transform has moved can still lose members of its own.
    if (typeof value === "object") missingMembers(value, isKept ? kept[key] : undefined, [...path, key], found);
  }
  return found;
}

/** Reads every member that can be reached from this value. */
function readAll(root: unknown): void {
  const seen = new Set([root]);
  for (const value of seen) {
    if (typeof value !== "object" || value === null) continue;
    const members: Iterable<unknown> = value instanceof Map || value instanceof Set ? value : Object.values(value);
    for (const member of members) seen.add(member);
  }
}
