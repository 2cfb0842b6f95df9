// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type * as Logging from "../src/http/log.js";
import type * as Files from "../src/http/reloaded-file.js";

/** Loads a module that the package does not export. */
const load = (name: string): Promise<unknown> => import(new URL(`../dist/esm/${name}.js`, import.meta.url).href);
const { Log } = (await load("http/log")) as typeof Logging;
const { reloadedFile } = (await load("http/reloaded-file")) as typeof Files;

test("a file is in UTF-8, or in UTF-16 with a byte order mark", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "keptlog-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const read = (bytes: Buffer) => {
    const path = join(directory, "token");
    writeFileSync(path, bytes);
    return reloadedFile(path, (text) => text, new Log(() => undefined))();
  };
  const marked = () => Buffer.from("\ufeffa.token", "utf16le");

  for (const bytes of [Buffer.from("a.token"), Buffer.from("\ufeffa.token"), marked(), marked().swap16()]) {
    assert.equal(read(bytes), "a.token");
  }
  assert.throws(() => read(Buffer.from("a.token", "utf16le")), /byte order mark/);
});
