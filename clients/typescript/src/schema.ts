// SPDX-License-Identifier: Apache-2.0
import { droppedMembers, keepsAllMembers } from "./dropped-members.js";
import { InvalidInput } from "./errors.js";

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

const ISSUES_SHOWN = 5;

/**
 * Returns the schema's output for a task's input.
 *
 * @throws InvalidInput if the input does not fit, or has a member that the schema would drop
 */
export async function validate(schema: Schema, input: unknown, task: string): Promise<unknown> {
  const standard = schema["~standard"];
  const validation = await standard.validate(input);
  if (validation.issues === undefined) {
    const { value } = validation;
    if (keepsAllMembers(input, value)) return value;
    const dropped = await droppedMembers(input, value, (copy) => standard.validate(copy));
    if (dropped.length === 0) return value;
    throw new InvalidInput(
      `The input does not fit the schema of ${task}, which would drop ${dropped.slice(0, ISSUES_SHOWN).join(", ")}. ` +
        "Leave that out, or let the schema keep it, as z.looseObject does.",
    );
  }
  const issues = validation.issues.slice(0, ISSUES_SHOWN).map(({ message, path = [] }) => {
    const keys = path.map((step) => String(typeof step === "object" ? step.key : step));
    return keys.length === 0 ? message : `${keys.join(".")}: ${message}`;
  });
  throw new InvalidInput(`The input does not fit the schema of ${task}: ${issues.join("; ")}`);
}
