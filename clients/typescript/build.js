// SPDX-License-Identifier: Apache-2.0
// Builds dist/esm and dist/cjs, each with its type declarations.
import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";

const root = fileURLToPath(new URL(".", import.meta.url));
const inRoot = (path) => join(root, path);
const { version } = JSON.parse(readFileSync(inRoot("package.json"), "utf8"));
const TIMERS = join("src", "real-timers.ts");
const common = { absWorkingDir: root, platform: "node", target: "node26", inject: [TIMERS] };

rmSync(inRoot("dist"), { recursive: true, force: true });

const tsc = inRoot("node_modules/typescript/bin/tsc");
execFileSync(process.execPath, [tsc, "-p", inRoot("tsconfig.build.json")], { stdio: "inherit" });
cpSync(inRoot("dist/esm"), inRoot("dist/cjs"), { recursive: true });

const KEEPER = "src/worker/keeper-thread.ts";
const keeper = buildSync({ ...common, entryPoints: [KEEPER], bundle: true, format: "cjs", write: false });
const define = { VERSION: JSON.stringify(version), KEEPER_PROGRAM: JSON.stringify(keeper.outputFiles[0].text) };
const entryPoints = readdirSync(inRoot("src"), { recursive: true })
  .filter((file) => file.endsWith(".ts"))
  .map((file) => join("src", file))
  .filter((file) => file !== TIMERS);
for (const format of ["esm", "cjs"]) buildSync({ ...common, entryPoints, define, format, outdir: `dist/${format}` });
writeFileSync(inRoot("dist/cjs/package.json"), '{ "type": "commonjs" }\n');
cpSync(inRoot("../../LICENSE"), inRoot("dist/LICENSE"));
