// SPDX-License-Identifier: Apache-2.0
// A handler that blocks the event loop would block the test too, so these workers run in other processes.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { buildSync } from "esbuild";
import { api, eventually, Fixture, inState, PATIENCE, temporaryDirectory } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";
import { claimsJobs, extendsLeases, startProxy } from "./support/proxy.js";

/** The input of the tasks that block until a file exists. */
function blocker(f: Fixture) {
  const until = join(temporaryDirectory(f.t), "go");
  return { input: { until }, unblock: () => writeFileSync(until, "") };
}

void describe("a handler that blocks the event loop for three leases keeps its job", { concurrency: true }, () => {
  for (const format of ["esm", "cjs"] as const) {
    test(`in a minified ${format} bundle`, async (t) => {
      const f = new Fixture(t);
      const outfile = join(temporaryDirectory(t), format === "esm" ? "bundle.mjs" : "bundle.cjs");
      const entryPoints = [inPackage("build/programs/worker.js")];
      buildSync({ entryPoints, outfile, format, bundle: true, minify: true, platform: "node" });
      const proxy = await startProxy(t);
      const { input, unblock } = blocker(f);
      const job = await f.queue({ lease: "1s" }).send("block", input);
      const worker = new Program(f, [process.execPath, outfile], { KEPTLOG_CLIENT_URL: proxy.url });
      await worker.printed(/blocking/);

      await eventually(() => proxy.seen.filter(extendsLeases).length >= 10);
      assert.equal((await job.status()).progress, "blocked");
      unblock();
      assert.equal(await job.result(PATIENCE), "unblocked");
      assert.equal((await job.status()).deliveryCount, 1);
    });
  }
});

test("the thread that keeps the leases begins with the URL that works", async (t) => {
  const f = new Fixture(t);
  const [broken, working] = [await startProxy(t), await startProxy(t)];
  broken.fault = () => 503;
  const queue = f.queue({ client: f.client({ url: [broken.url, working.url] }) });
  const job = await queue.task("long", () => 1).send();
  f.work(queue, { concurrency: 1 });
  await job.result(PATIENCE);
  assert.equal(broken.seen.some(claimsJobs), false);
});

test("while a handler blocks, its claim's finished jobs are acknowledged and the others go back uncounted", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const { input, unblock } = blocker(f);
  // After so many short jobs, the worker claims the job that blocks together with its neighbours.
  const before = await Promise.all(Array.from({ length: 40 }, (_, n) => queue.send("quick", { n })));
  await queue.send("block", input);
  const after = await Promise.all(Array.from({ length: 40 }, (_, n) => queue.send("quick", { n })));
  await Program.start(f, "worker").printed(/blocking/);

  for (const [n, job] of before.entries()) assert.equal(await job.result(PATIENCE), n);
  queue.task("quick", (_, job) => `here, try ${job.deliveryCount}`);
  f.work(queue);
  for (const job of after) assert.equal(await job.result(PATIENCE), "here, try 1");
  unblock();
});

test("a job that ends just before its neighbour blocks is acknowledged meanwhile", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue();
  const { input, unblock } = blocker(f);
  const [job] = [await queue.send("end together"), await queue.send("end together", input)];
  await Program.start(f, "worker").printed(/blocking/);
  assert.equal(await job.result({ timeout: "20s" }), "finished");
  unblock();
});

test("a job that arrives for a free slot of a blocked worker goes back uncounted", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ lease: "1h" });
  const { input, unblock } = blocker(f);
  await queue.send("block later", input);
  await Program.start(f, "worker").printed(/blocking/);
  const job = await queue.task("quick", (_, { deliveryCount }) => deliveryCount).send();
  f.work(queue);
  assert.equal(await job.result(PATIENCE), 1);
  unblock();
});

test("a handler that blocks beyond its time limit and the shutdown timeout loses its job", async (t) => {
  const f = new Fixture(t);
  const queue = f.queue({ maxDeliveries: 1 });
  const { input, unblock } = blocker(f);
  const job = await queue.send("block briefly", input);
  const worker = Program.start(f, "worker", '{"shutdownTimeout": 100}');
  assert.match((await inState(job, "dead")).reason ?? "", /time limit of 300 ms/);
  unblock();
  await (await queue.send("quick", { n: 1 })).result(PATIENCE);
  assert.equal((await api("GET", f.groupPath())).dead, 1);
  await worker.printed(/A job has failed.*time limit/);
});

test("a handler that blocks beyond its time limit is done if it returns before its job is given up", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const { input, unblock } = blocker(f);
  const job = await f.queue({ maxDeliveries: 1, lease: "3s" }).send("block briefly", input);
  new Program(f, [process.execPath, inPackage("build/programs/worker.js")], { KEPTLOG_CLIENT_URL: proxy.url });
  // The first extension comes after a second, and so after the time limit.
  await eventually(() => proxy.seen.some(extendsLeases));
  unblock();
  assert.equal(await job.result(PATIENCE), "unblocked");
});

test("a worker keeps its leases while Node's thread pool is full, although each request needs a name lookup", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  const pipe = join(temporaryDirectory(t), "pipe");
  execFileSync("mkfifo", [pipe]);
  // The keeper's first request needs a new connection, and so does each one after a lost reply.
  proxy.fault = (request) => (extendsLeases(request) && proxy.seen.length % 2 === 0 ? "lose reply" : undefined);
  const job = await f.queue({ lease: "2s" }).send("fill the thread pool", { pipe });
  const variables = { KEPTLOG_CLIENT_URL: proxy.url.replace("127.0.0.1", "localhost"), UV_THREADPOOL_SIZE: "4" };
  await new Program(f, [process.execPath, inPackage("build/programs/worker.js")], variables).printed(/filled/);

  await eventually(() => proxy.seen.filter(extendsLeases).length >= 4);
  const writer = openSync(pipe, "w");
  t.after(() => closeSync(writer));
  await job.result(PATIENCE);
  assert.equal((await job.status()).deliveryCount, 1);
});

for (const how of ["setDefaultCACertificates", "--use-system-ca"]) {
  test(`the thread that keeps the leases trusts the authorities from ${how}`, async (t) => {
    const f = new Fixture(t);
    const [key, cert] = [join(temporaryDirectory(t), "key"), join(temporaryDirectory(t), "cert")];
    const subject = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"];
    const ecKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key];
    execFileSync("openssl", ["req", "-x509", ...ecKey, ...subject, "-out", cert], { stdio: "ignore" });
    const pem = readFileSync(cert, "utf8");
    const proxy = await startProxy(t, { key: readFileSync(key), cert: pem });
    const code = `import tls from "node:tls"; tls.setDefaultCACertificates([${JSON.stringify(pem)}]);`;
    const flag = how.startsWith("--") ? how : `--import=data:text/javascript,${encodeURIComponent(code)}`;
    const variables = { KEPTLOG_CLIENT_URL: proxy.url, ...(flag === how && { SSL_CERT_FILE: cert }) };
    const job = await f.queue().send("slow", { n: 1 });
    new Program(f, [process.execPath, flag, inPackage("build/programs/worker.js")], variables);
    assert.equal(await job.result({ timeout: "20s" }), 1);
  });
}
