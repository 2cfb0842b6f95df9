// SPDX-License-Identifier: Apache-2.0
// Holds the library to its layers, which docs/architecture.md describes. An import of a type counts like any other.
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { inPackage } from "./support/program.js";

/** The folders of src, lowest first. The files in src itself are the highest layer. */
const LAYERS = ["base", "http", "remote", "outbox", "jobs", "tasks", "worker", "."];

function importsOf(file: string) {
  const matches = readFileSync(inPackage(`src/${file}`), "utf8").matchAll(/(?:from |import ?\(?)"(\.[^"]*)\.js"/g);
  return Array.from(matches, ([, path]) => join(dirname(file), `${String(path)}.ts`));
}

const imports = new Map(globSync("**/*.ts", { cwd: inPackage("src") }).map((file) => [file, importsOf(file)]));

test("a file imports only from its own layer and from lower ones", () => {
  assert.deepEqual(new Set(imports.keys().map(dirname)), new Set(LAYERS));
  const layerOf = (file: string) => LAYERS.indexOf(dirname(file));
  const upwards = [...imports].flatMap(([file, others]) =>
    others.filter((other) => layerOf(other) > layerOf(file)).map((other) => `${file} imports ${other}`),
  );
  assert.deepEqual(upwards, []);
});

test("no files import each other in a circle", () => {
  const checked = new Set<string>();
  const visit = (file: string, path: string[]) => {
    assert.ok(!path.includes(file), `This is a circle: ${[...path.slice(path.indexOf(file)), file].join(", ")}`);
    if (checked.has(file)) return;
    for (const other of imports.get(file) ?? assert.fail(`${file} is missing.`)) visit(other, [...path, file]);
    checked.add(file);
  };
  for (const file of imports.keys()) visit(file, []);
});
