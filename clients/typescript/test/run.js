// SPDX-License-Identifier: Apache-2.0
// Runs the tests against one server: npm test [-- NAME…], where a name is the beginning of a test's file.
//
// KEPTLOG_TEST_COMMAND names the server's command, which is the checkout's bin/keptlog by default.
// TEST_PYTHON names a Python that has Keptlog's library. Without it, the test of both languages is skipped.
// The tests of the outbox need Python 3 and PostgreSQL's programs, with which they start a database of their own.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const inPackage = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
await import("../build.js");
await import("./compile.js");
const { startServer } = await import("keptlog/testing");

const names = process.argv.slice(2);
const files = readdirSync(inPackage("build"))
  .filter((file) => file.endsWith(".test.js") && (names.length === 0 || names.some((name) => file.startsWith(name))))
  .map((file) => inPackage(`build/${file}`));
if (files.length === 0) throw new Error(`No test's file begins with ${names.join(" or ")}.`);

process.env.KEPTLOG_TEST_COMMAND ||= inPackage("../../bin/keptlog");
const postgres = files.some((file) => basename(file).startsWith("outbox"))
  ? spawn(inPackage("../../checks/postgres.py"), { stdio: ["pipe", "pipe", "inherit"] })
  : undefined;
const database = postgres && createInterface(postgres.stdout)[Symbol.asyncIterator]().next();
const server = await startServer();
// The tests mostly wait, so more of them run at once than there are cores.
const options = [
  "--enable-source-maps",
  "--test",
  "--test-concurrency=4",
  "--test-reporter=spec",
  "--test-timeout=300000",
];
const env = { ...process.env, KEPTLOG_TEST_URL: server.url, TEST_POSTGRES: (await database)?.value };
const [code] = await once(spawn(process.execPath, [...options, ...files], { env, stdio: "inherit" }), "exit");
postgres?.stdin.end();
await server.stop();
process.exitCode = code ?? 1;
