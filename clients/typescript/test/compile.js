// SPDX-License-Identifier: Apache-2.0
// Compiles the tests and their programs into build/. They import the library from dist, as an application does.
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";

const tests = fileURLToPath(new URL(".", import.meta.url));
const outdir = join(tests, "../build");
const entryPoints = readdirSync(tests, { recursive: true })
  .filter((file) => file.endsWith(".ts") && !file.startsWith("consumer"))
  .map((file) => join(tests, file));
rmSync(outdir, { recursive: true, force: true });
buildSync({ entryPoints, outdir, format: "esm", platform: "node", target: "node26", sourcemap: "inline" });
