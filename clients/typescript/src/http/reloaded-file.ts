// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from "node:fs";
import { KeptlogError, messageOf } from "../base/errors.js";
import type { Log } from "./log.js";

/**
 * Returns a function that gives the present value of a small file with a token or certificates. While the file is
 * missing or invalid, as it may be while somebody replaces it, the last good value counts.
 *
 * @param parse throws if the text is invalid, and must not quote it
 */
export function reloadedFile(path: string, parse: (text: string) => string, log: Log): () => string {
  let value: string | undefined;
  return () => {
    try {
      value = parse(decode(readFileSync(path)));
    } catch (error) {
      if (value === undefined) throw new KeptlogError(`Cannot read ${path}: ${messageOf(error)}`, { cause: error });
      log.atTimes(path, `Cannot read ${path} again, so its earlier content stays in use: ${messageOf(error)}`);
    }
    return value;
  };
}

/** PowerShell writes UTF-16 with a byte order mark, whose bytes never occur in UTF-8. */
function decode(bytes: Buffer): string {
  const text = new TextDecoder(bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8").decode(bytes);
  if (text.includes("\0")) throw new KeptlogError("It is not text in UTF-8, or in UTF-16 with a byte order mark.");
  return text;
}
