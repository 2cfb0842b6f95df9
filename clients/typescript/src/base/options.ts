// SPDX-License-Identifier: Apache-2.0

/** Throws for an unknown option, because a misspelled one would otherwise be ignored in plain JavaScript. */
export function checkOptions(options: object, known: readonly string[], owner: string): void {
  for (const name of Object.keys(options)) {
    if (!known.includes(name)) {
      throw new TypeError(`${owner} has no option "${name}". Its options are ${known.join(", ")}.`);
    }
  }
}

/** Throws unless the name is a text with at least one character. */
export function checkName(name: unknown, what: string): void {
  if (typeof name !== "string" || name === "") throw new TypeError(`${what} must be a text that is not empty.`);
}
