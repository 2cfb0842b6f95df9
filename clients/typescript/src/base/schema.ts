// SPDX-License-Identifier: Apache-2.0
import { InvalidInput } from "./errors.js";
import { isObject, tryParse } from "./json.js";
import { EACH, isIgnored, listMembers, MEMBERS_HEADER, missingMembers, type Path } from "./members.js";

/** The part of [Standard Schema](https://standardschema.dev) that tasks use. Zod, Valibot and ArkType follow it. */
export interface Schema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Validation<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** Standard Schema does not say how an issue names an unknown member. */
interface LibraryIssue extends Issue {
  /** Zod has the unknown members of a strict object here. */
  readonly keys?: unknown;
  /** For an unknown member of a strict object, Valibot expects "never", and ArkType "removed". */
  readonly expected?: unknown;
}

/** A job's input as the worker's schema has read it. */
export interface ReadInput {
  readonly value: unknown;
  /** Names the job's members that the task neither takes nor ignores. Only `onDead` may get such an input. */
  readonly surplus: string | undefined;
}

/** Valibot reports one unknown member of an object at a time. */
const REMOVALS_MAX = 32;
const ISSUES_SHOWN = 5;

/**
 * Checks a payload as a worker will get it, and returns the header that lists the members of the schema's output.
 *
 * @throws InvalidInput
 */
export async function checkInput(schema: Schema, payload: string, task: string): Promise<string | undefined> {
  const input: unknown = JSON.parse(payload);
  const validation = await schema["~standard"].validate(input);
  if (validation.issues !== undefined) throw misfit(validation.issues, task);
  return listMembers(input, validation.value);
}

/**
 * Returns the schema's output for a job's input.
 *
 * @param listed the header in which the sender has listed its members
 * @throws InvalidInput if the input does not fit for another reason than a surplus member
 */
export async function readInput(
  schema: Schema,
  input: unknown,
  listed: string | undefined,
  { name: task, ignores }: { readonly name: string; readonly ignores: readonly Path[] },
): Promise<ReadInput> {
  const tree = listed === undefined ? {} : tryParse(listed);
  if (!isObject(tree)) throw new InvalidInput(`The header ${MEMBERS_HEADER} is not a JSON object.`);
  const ignoresPath = (path: Path): boolean => ignores.some((ignored) => isIgnored(path, ignored));
  const removed: Path[] = [];
  let validation = await schema["~standard"].validate(input);
  // A strict schema refuses a member that another would drop, so it runs again without that member.
  for (let round = 0; validation.issues !== undefined; round++) {
    const rest = structuredClone(input);
    const paths = validation.issues.flatMap((issue) => removeUnknown(rest, issue, ignoresPath));
    if (paths.length === 0) {
      // The issue of a union names only the union's own place.
      for (const issue of validation.issues) {
        const { holder, path } = follow(rest, keysOf(issue));
        for (const ignored of removeIgnored(holder, path, ignoresPath)) paths.push(ignored);
      }
    }
    if (paths.length === 0 || round === REMOVALS_MAX) throw misfit(validation.issues, task);
    for (const path of paths) removed.push(path);
    validation = await schema["~standard"].validate((input = rest));
  }
  const { value } = validation;
  const surplus = [...removed, ...missingMembers(tree, [value])].filter((path) => !ignoresPath(path));
  return { value, surplus: surplus.length === 0 ? undefined : explanation(surplus, task) };
}

/** Deletes the members that an issue calls unknown, or that the task ignores, and returns their paths. */
function removeUnknown(input: unknown, issue: LibraryIssue, ignoresPath: (path: Path) => boolean): Path[] {
  const keys = keysOf(issue);
  const isUnknown = Array.isArray(issue.keys) || issue.expected === "never" || issue.expected === "removed";
  const names = Array.isArray(issue.keys) ? issue.keys.map(String) : keys.splice(-1);
  const { holder, path } = follow(input, keys);
  if (!isObject(holder)) return [];
  const unknown = names.filter((name) => Object.hasOwn(holder, name) && (isUnknown || ignoresPath([...path, name])));
  for (const name of unknown) Reflect.deleteProperty(holder, name);
  return unknown.map((name) => [...path, name]);
}

/** Deletes the ignored members at all depths of a value, and yields their paths. */
function* removeIgnored(value: unknown, path: Path, ignoresPath: (path: Path) => boolean): Generator<Path> {
  if (typeof value !== "object" || value === null) return;
  for (const [key, member] of Object.entries(value)) {
    const inner = [...path, Array.isArray(value) ? EACH : key];
    if (isObject(value) && ignoresPath(inner)) {
      Reflect.deleteProperty(value, key);
      yield inner;
    } else yield* removeIgnored(member, inner, ignoresPath);
  }
}

/** Returns the value that these names and indexes lead to, which may be undefined, and its path. */
function follow(input: unknown, keys: string[]): { holder: unknown; path: Path } {
  const path: string[] = [];
  let holder = input;
  for (const key of keys) {
    if (typeof holder !== "object" || holder === null || !Object.hasOwn(holder, key))
      return { holder: undefined, path };
    path.push(Array.isArray(holder) ? EACH : key);
    holder = Reflect.get(holder, key);
  }
  return { holder, path };
}

function keysOf({ path = [] }: Issue): string[] {
  return Array.from(path, (step) => String(typeof step === "object" ? step.key : step));
}

function misfit(issues: readonly Issue[], task: string): InvalidInput {
  const texts = Array.from(issues.slice(0, ISSUES_SHOWN), (issue) => {
    const keys = keysOf(issue);
    return keys.length === 0 ? issue.message : `${keys.join(".")}: ${issue.message}`;
  });
  return new InvalidInput(`The input does not fit the schema of ${task}: ${texts.join("; ")}`);
}

/** The server keeps only the beginning of a reason, so the members come first. */
function explanation(paths: Path[], task: string): string {
  const names = [...new Set(paths.map((path) => path.join(".")))];
  const them = names.length > 1 ? "them" : "it";
  return (
    `The job has ${names.slice(0, ISSUES_SHOWN).join(", ")}, which the task ${task} does not take. ` +
    `If you have removed ${them}, name ${them} in the task's ignores.`
  );
}
