// SPDX-License-Identifier: Apache-2.0
// The rule that keeps an older worker from running a job without a member that newer code has added. The sender stores
// the members of its schema's output in a header, which docs/reference/workers.md describes. The worker runs the job
// if its own schema's output has all of them.
import { isObject } from "./json.js";

export const MEMBERS_HEADER = "keptlog-members";
/** In a path, this stands for each item of an array, and for each member of an object whose names are data. */
export const EACH = "*";
const HEADER_MAX_CHARS = 4_096;
const WIDTHS = [256, 64, 16, 4] as const;
const DEPTH_MAX = 32;

export type Path = readonly string[];
type Tree = Map<string, Tree>;

/**
 * The header for a schema's output, or undefined if that has no members. An object with very many members has data as
 * its names, so those become {@link EACH} until the header is small.
 */
export function listMembers(input: unknown, output: unknown): string | undefined {
  const text = textWithin(addMembers(new Map(), input, output, []), HEADER_MAX_CHARS, true, new Map());
  return text === "{}" ? undefined : text;
}

function textWithin(tree: Tree, maxChars: number, isOutermost: boolean, longTexts: Map<Tree, string>): string {
  const whole = wholeText(tree, longTexts);
  if (whole.length <= maxChars) return whole;
  if (tree.size <= WIDTHS[0]) {
    // A few members often take most of the room, as a webhook's body does. The members beside them keep their paths.
    const texts = new Map(Array.from(tree, ([name, branch]) => [name, wholeText(branch, longTexts)]));
    const large = [...texts].filter(([, text]) => text.length > whole.length / 4);
    const room = large.reduce((sum, [, text]) => sum + text.length, maxChars - whole.length);
    if (large.length > 0 && room >= maxChars / 4) {
      const share = room / large.length;
      for (const [name] of large) texts.set(name, textWithin(branchOf(tree, name), share, false, longTexts));
      return objectText(texts);
    }
  }
  for (const width of WIDTHS.slice(1)) {
    const text = textOf(tree, isOutermost ? WIDTHS[0] : width, width);
    if (text.length <= maxChars) return text;
  }
  const names = objectText(new Map(Array.from(tree.keys(), (name) => [name, "{}"])));
  return names.length <= maxChars ? names : "{}";
}

function addMembers(tree: Tree, input: unknown, output: unknown, parents: unknown[]): Tree {
  // An object that the schema makes of a text or a number, such as a Decimal or a database's row, is a single value.
  const isSingle = input !== undefined && !isComposite(input);
  if (!isComposite(output) || isSingle || parents.length === DEPTH_MAX || parents.includes(output)) return tree;
  const hasNames = isObject(output) && !(Symbol.iterator in output);
  // If the schema has filtered an array, an object must not be taken for the null or the text that had its index.
  if (Array.isArray(input) && Array.isArray(output) && input.length !== output.length && input.some(isComposite)) {
    input = input.filter(isComposite);
  }
  parents.push(output);
  for (const [key, member] of entriesOf(output)) {
    if (hasNames ? member === undefined : !isComposite(member)) continue;
    addMembers(branchOf(tree, hasNames ? String(key) : EACH), memberOf(input, String(key))[0], member, parents);
  }
  parents.pop();
  return tree;
}

/** The text at the greatest width. Each level above a large value asks for it, so `longTexts` remembers it. */
function wholeText(tree: Tree, longTexts: Map<Tree, string>): string {
  const text = longTexts.get(tree) ?? foldedText(tree, WIDTHS[0], (branch) => wholeText(branch, longTexts));
  if (text.length > HEADER_MAX_CHARS) longTexts.set(tree, text);
  return text;
}

function textOf(tree: Tree, ownWidth: number, width: number): string {
  return foldedText(tree, ownWidth, (branch) => textOf(branch, width, width));
}

/** Merges the members into {@link EACH} if they are more than `width`. */
function foldedText(tree: Tree, width: number, textOfBranch: (branch: Tree) => string): string {
  if (tree.size === 0) return "{}";
  const folded: Tree = tree.size > width ? new Map([[EACH, [...tree.values()].reduce(merge, new Map())]]) : tree;
  return objectText(new Map(Array.from(folded, ([name, branch]) => [name, textOfBranch(branch)])));
}

/** Joins the texts of an object's members. */
function objectText(texts: Map<string, string>): string {
  const members = [...texts].filter(([name, text]) => name !== EACH || text !== "{}");
  members.sort(([one], [other]) => (one < other ? -1 : 1));
  return `{${members.map(([name, text]) => `${asciiJson(name)}:${text}`).join()}}`;
}

function merge(into: Tree, tree: Tree): Tree {
  for (const [name, branch] of tree) merge(branchOf(into, name), branch);
  return into;
}

function branchOf(tree: Tree, name: string): Tree {
  return tree.getOrInsertComputed(name, () => new Map());
}

/** A request's header can only have ASCII. */
function asciiJson(text: string): string {
  return JSON.stringify(text).replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Yields the paths of a parsed header that none of these values has. */
export function* missingMembers(listed: unknown, values: unknown[], path: Path = []): Generator<Path> {
  if (!isObject(listed) || values.length === 0) return;
  for (const [name, inner] of Object.entries(listed)) {
    const found = values.flatMap((value) =>
      name === EACH ? Array.from(entriesOf(value), ([, member]) => member) : memberOf(value, name),
    );
    if (found.length === 0 && name !== EACH) yield [...path, name];
    yield* missingMembers(inner, found, [...path, name]);
  }
}

/** `ignored` covers what lies below it. Its {@link EACH} matches any name, and it may leave out that of an array. */
export function isIgnored(path: Path, ignored: Path): boolean {
  if (ignored.length === 0 || path.length === 0) return ignored.length === 0;
  if ((ignored[0] === path[0] || ignored[0] === EACH) && isIgnored(path.slice(1), ignored.slice(1))) return true;
  return path[0] === EACH && isIgnored(path.slice(1), ignored);
}

function entriesOf(value: unknown): Iterable<[unknown, unknown]> {
  if (Array.isArray(value) || value instanceof Map) return value.entries();
  if (value instanceof Set) return [...value].entries();
  return isComposite(value) ? Object.entries(value) : [];
}

/** Returns the member in a list, or an empty list if the value lacks it. */
function memberOf(value: unknown, name: string): unknown[] {
  if (value instanceof Map) return value.has(name) ? [value.get(name)] : [];
  if (!isComposite(value)) return [];
  const has = name in Object.prototype ? Object.hasOwn(value, name) : name in value;
  return has ? [Reflect.get(value, name)] : [];
}

function isComposite(value: unknown): value is object {
  return typeof value === "object" && value !== null && !ArrayBuffer.isView(value);
}
