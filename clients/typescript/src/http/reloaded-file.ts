// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from "node:fs";
import { KeptlogError, messageOf } from "../errors.js";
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

/** Decodes text that begins with ASCII. PowerShell writes UTF-16, which shows in its mark or in a zero byte. */
function decode(bytes: Buffer): string {
  const isBigEndian = bytes[0] === 0xfe || bytes[0] === 0;
  const isUtf16 = isBigEndian || bytes[0] === 0xff || bytes[1] === 0;
  return (isBigEndian ? bytes.swap16() : bytes).toString(isUtf16 ? "utf16le" : "utf8").replace(/^\uFEFF/, "");
}
