// SPDX-License-Identifier: Apache-2.0
// Installs the file that npm pack makes into a copy of examples/typescript, and uses it there as the guides do.
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, Fixture, temporaryDirectory } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";

const EXAMPLE = inPackage("../../examples/typescript");
const read = (path: string) => readFileSync(path, "utf8");
const DOCS = inPackage("../../docs");
const GUIDES = readdirSync(DOCS).filter((page) => page.endsWith(".md"));

/** The TypeScript of a page, without the blocks that quote the example or a tested recipe. */
function ownSnippets(page: string) {
  const example = [EXAMPLE, inPackage("test/recipes")].flatMap((folder) =>
    readdirSync(folder).flatMap((file) => (file.endsWith(".ts") ? read(join(folder, file)) : [])),
  );
  return [...read(join(DOCS, page)).matchAll(/^```ts\n(.*?)^```/gms)]
    .map(([, code = ""], index) => ({ file: `${page.replace(/\W/g, "-")}-${index}.ts`, code }))
    .filter(({ code }) => !example.some((file) => file.includes(code)));
}

test("the package has the server's version, and its lock file names no registry", () => {
  const { version } = JSON.parse(read(inPackage("package.json"))) as { version: string };
  assert.ok(read(inPackage("../../pom.xml")).includes(`\n  <version>${version}</version>`));
  assert.doesNotMatch(read(inPackage("package-lock.json")), /"resolved"/);
});

test("the installed package", async (t) => {
  const f = new Fixture(t);
  const project = temporaryDirectory(t);
  const start = (...command: string[]) => new Program(f, command, { PORT: "0" }, project);
  const run = (...command: string[]) => start(...command).succeeded();
  cpSync(EXAMPLE, project, { recursive: true, filter: (path) => !path.endsWith("node_modules") });
  cpSync(inPackage("test/consumer"), project, { recursive: true });
  // The other tests are using dist, so npm must not build it again.
  const file = (await run("npm", "pack", "--silent", "--ignore-scripts", inPackage(""))).trim();
  await run("npm", "install", "--prefer-offline", "--no-audit", "--no-fund", `./${file}`);

  await t.test("has the types that the example and the docs need, and refuses mistakes", async () => {
    const snippets = [...GUIDES, "reference/typescript.md"].flatMap(ownSnippets);
    for (const { file, code } of snippets) writeFileSync(join(project, file), code);
    const typeRoots = [inPackage("node_modules/@types")];
    const compilerOptions = { strict: true, module: "nodenext", target: "es2022", types: ["node"], typeRoots };
    const tsconfig = {
      compilerOptions: { ...compilerOptions, skipLibCheck: true, outDir: "out", rewriteRelativeImportExtensions: true },
    };
    writeFileSync(join(project, "tsconfig.json"), JSON.stringify(tsconfig));
    await run(process.execPath, inPackage("node_modules/typescript/bin/tsc"));
  });

  await t.test("has types that need no other package", async () => {
    const options = ["--ignoreConfig", "--strict", "--module", "nodenext", "--noEmit", "--skipDefaultLibCheck"];
    await run(process.execPath, inPackage("node_modules/typescript/bin/tsc"), ...options, "contract.ts");
  });

  await t.test("works through import", async () => {
    assert.match(await run(process.execPath, "out/contract.js"), /^[\da-f-]{36} { url: 'cat.png\?w=200' } done\n$/);
  });

  await t.test("runs a program with hooks, a batch, names, schedules and the calls of an admin page", async () => {
    assert.match(await run(process.execPath, "out/documents.js"), /^page 0, page 1, page 2 \[ 'page 0', /m);
  });

  await t.test("works through require, also where that cannot load an ES module", async () => {
    const flag = "--no-experimental-require-module";
    const flags = process.allowedNodeEnvironmentFlags.has(flag) ? [flag] : [];
    assert.equal(await run(process.execPath, ...flags, "out/required.cjs"), "42\n");
  });

  await t.test("passes the example's test", async () => {
    assert.match(await run("npm", "test"), /pass 5/);
  });

  await t.test("finishes a busy job at SIGTERM, if the worker is started as the guide says", async () => {
    const guide = read(join(DOCS, "typescript.md"));
    const [, command = ""] = /run it with `([^`]+) worker\.ts`/.exec(guide) ?? [];
    assert.ok(read(join(EXAMPLE, "package.json")).includes(`"worker": "${command} worker.ts"`));
    assert.equal(command, "node");
    cpSync(inPackage("test/programs/busy.ts"), join(project, "busy.ts"));
    const job = await f.queue({}, "busy").send("block");
    const worker = start(...command.split(" "), "busy.ts");
    await worker.printed(/blocking/);
    worker.child.kill("SIGTERM");
    await worker.succeeded();
    assert.equal(await job.result({ timeout: 0 }), "finished");
  });

  await t.test("runs the example", async () => {
    const [worker, web] = [start(process.execPath, "worker.ts"), start(process.execPath, "server.ts")];
    const [url] = await web.printed(/http:\S+/);
    const order = (query: string) => fetch(`${url}/reports?${query}`, { method: "POST" });
    const shows = (page: Response, text: RegExp) =>
      eventually(async () => text.test(await (await fetch(page.url)).text()));
    const [short, long] = [await order("customer=<b>&pages=1"), await order("customer=acme&pages=900")];
    await shows(short, /done.*&lt;b&gt;/s);
    await shows(long, /running.*page.*900/s);
    await fetch(`${long.url}/cancel`, { method: "POST" });
    await shows(long, /skipped/);
    await worker.printed(/Told <b> that the report is ready/);
    assert.deepEqual([(await order("pages=1")).status, (await fetch(`${url}/jobs/7`)).status], [400, 404]);
  });

  await t.test("runs the programs of the guides, beside the example's worker", async () => {
    const programs = GUIDES.flatMap(ownSnippets).map(({ file }) => run(process.execPath, file));
    const output = (await Promise.all(programs)).join("");
    assert.match(output, /^done undefined$/m);
    assert.match(output, /^scheduled$/m);
    assert.match(output, /{ customer: 'globex', pages: 3 }\s*] 6$/m);
  });
});
