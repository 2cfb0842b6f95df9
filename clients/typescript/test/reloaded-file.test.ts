// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Log } from "../src/http/log.js";
import type * as Files from "../src/http/reloaded-file.js";

const module = new URL("../dist/esm/http/reloaded-file.js", import.meta.url);
const { reloadedFile } = (await import(module.href)) as typeof Files;

test("a file is in UTF-8, or in UTF-16 with a byte order mark", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "keptlog-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const read = (bytes: Buffer) => {
    const path = join(directory, "token");
    writeFileSync(path, bytes);
    return reloadedFile(path, (text) => text, {} as Log)();
  };
  const marked = () => Buffer.from("\ufeffa.token", "utf16le");

  for (const bytes of [Buffer.from("a.token"), Buffer.from("\ufeffa.token"), marked(), marked().swap16()]) {
    assert.equal(read(bytes), "a.token");
  }
  assert.throws(() => read(Buffer.from("a.token", "utf16le")), /byte order mark/);
});
