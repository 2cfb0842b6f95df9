// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import http from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { drain } from "keptlog/testing";
import { api, eventually, Fixture, gate, PATIENCE, SERVER, temporaryDirectory } from "./support/fixture.js";
import { inPackage, Program } from "./support/program.js";
import { onlyOnce, reportsOutcomes, startProxy } from "./support/proxy.js";

async function userWithQueue(f: Fixture) {
  // A new token can take a second to reach the thread that extends leases, and its next try almost as long.
  await f.createPlainQueue({ max_deliveries: 3, lease: "5s" });
  const login = await f.user("send_messages", "poll_messages");
  const tokens = `/users/${login.username}/personal-access-tokens`;
  const newToken = async (name: string) => (await api<{ token: string }>("POST", tokens, { name })).token;
  return { login, newToken, revoke: (name: string) => api("DELETE", `${tokens}/${name}`) };
}

test("senders, workers and waiting results move to the next URL when theirs fails", async (t) => {
  const f = new Fixture(t);
  const [first, second] = [await startProxy(t), await startProxy(t)];
  const queue = f.queue({ client: f.client({ url: [first.url, second.url] }) });
  const [started, end] = [gate(), gate<string>()];
  const task = queue.task("wait", () => {
    started.open();
    return end.opened;
  });
  f.work(queue);
  const result = (await task.send()).result(PATIENCE);
  await started.opened;
  assert.deepEqual(second.seen, []);

  first.fault = () => 502;
  end.open("done");
  assert.equal(await result, "done");
  assert.equal(await (await task.send()).result(PATIENCE), "done");
  [first.fault, second.fault] = [() => undefined, () => "lose reply"];
  assert.equal((await task.send({}, { delay: "1h" })).offset, 2);
});

test("a job whose acknowledgement fails or gets no reply is done once, with its result", async (t) => {
  for (const fault of [503, "lose reply"] as const) {
    const f = new Fixture(t);
    const proxy = await startProxy(t);
    proxy.fault = onlyOnce(reportsOutcomes, fault);
    const queue = f.queue({ client: f.client({ url: proxy.url }) });
    let runs = 0;
    const job = await queue.task("count", () => ++runs).send();
    await drain(queue);
    assert.deepEqual([await job.result(), runs], [1, 1]);
  }
});

test("a worker waits for a server that is away at its start, and can be stopped meanwhile", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = () => 404;
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  queue.task("quick", () => 1);
  const [stopFirst] = [f.work(queue), f.work(queue)];
  await eventually(() => f.warningsWith("Trying again").length > 0);
  await stopFirst();
  proxy.fault = () => undefined;
  assert.equal(await (await f.queue().send("quick")).result(PATIENCE), 1);
});

for (const kind of ["file", "function"]) {
  test(`a running job survives the replacement of a token that comes from a ${kind}`, async (t) => {
    const f = new Fixture(t);
    const { newToken, revoke } = await userWithQueue(f);
    const tokenFile = join(temporaryDirectory(t), "token");
    let token = await newToken("first");
    writeFileSync(tokenFile, `${token}\n`);
    const queue = f.queue({
      client: f.client(kind === "file" ? { tokenFile } : { token: () => Promise.resolve(token) }),
    });
    const end = gate();
    const task = queue.task("replace", async (_, job) => {
      token = await newToken("second");
      // This is how PowerShell writes a file.
      writeFileSync(tokenFile, `\ufeff${token}\r\n`, "utf16le");
      await revoke("first");
      job.progress("replaced");
      await end.opened;
      return job.deliveryCount;
    });
    f.work(queue);
    const job = await task.send();
    await eventually(async () => (await job.status()).progress === "replaced");
    end.open();
    assert.equal(await job.result(PATIENCE), 1);
  });
}

test("a client logs in once for concurrent requests, and again when its session has ended", async (t) => {
  const f = new Fixture(t);
  const { login } = await userWithQueue(f);
  const proxy = await startProxy(t);
  const queue = f.queue({ client: f.client({ url: proxy.url, ...login, password: () => login.password }) });
  const logins = () => proxy.seen.filter(({ url }) => url === "/users/login").length;
  await Promise.all([1, 2, 3].map(() => queue.send("quick")));
  assert.equal(logins(), 1);

  const change = { current_password: login.password, new_password: (login.password = "second-password") };
  await api("PUT", `/users/${login.username}/password`, change);
  await Promise.all([1, 2, 3].map(() => queue.send("quick")));
  assert.equal(logins(), 2);
});

test("wrong credentials fail at once, are not quoted, and do not lock their user out", async (t) => {
  const f = new Fixture(t);
  const { login } = await userWithQueue(f);
  const proxy = await startProxy(t);
  const wrong = f.queue({ client: f.client({ url: proxy.url, ...login, password: "wrong" }) });
  for (let tries = 0; tries < 6; tries++) await assert.rejects(wrong.send("quick"), { code: "invalid_credentials" });
  assert.equal(proxy.seen.length, 3);

  const worker = f.queue({ client: f.client({ token: "kpt_wrong" }) });
  worker.task("quick", () => 1);
  await assert.rejects(worker.work(), { status: 401 });
  for (const options of [{ token: "a-secret\r\nHost: x" }, { url: SERVER.replace("//", "//me:a-secret@") }]) {
    const sending = f.queue({ client: f.client(options) }).send("quick");
    await assert.rejects(sending, (error) => /token|password/.test(String(error)) && !/a-secret/.test(String(error)));
  }
});

test("the variables name the servers, the token's file and the authority for TLS", async (t) => {
  const f = new Fixture(t);
  const { newToken } = await userWithQueue(f);
  const [key, cert, token] = ["key", "cert", "token"].map((name) => join(temporaryDirectory(t), name)) as [
    string,
    string,
    string,
  ];
  const subject = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"];
  const ecKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key];
  execFileSync("openssl", ["req", "-x509", ...ecKey, ...subject, "-out", cert], { stdio: "ignore" });
  writeFileSync(token, await newToken("main"));
  const [broken, secure] = [
    await startProxy(t),
    await startProxy(t, { key: readFileSync(key), cert: readFileSync(cert) }),
  ];
  broken.fault = () => 503;

  await assert.rejects(f.queue({ client: f.client({ url: secure.url }) }).send("quick"), { code: "tls_failed" });
  const twice = f.queue({ client: f.client({ url: [secure.url, secure.url] }) });
  await assert.rejects(twice.send("quick"), { code: "tls_failed" });
  // A node with a bad certificate fails no send while another node works, even if that one is briefly away.
  const other = await startProxy(t);
  other.fault = onlyOnce(/events/, 503);
  const both = f.queue({ client: f.client({ url: [secure.url, other.url] }) });
  await Promise.all([1, 2].map(() => both.send("slow", { n: 1 })));
  await (await both.send("slow", { n: 1 })).status();

  new Program(f, [process.execPath, inPackage("build/programs/worker.js")], {
    KEPTLOG_CLIENT_URL: `${broken.url}, ${secure.url}/\r`,
    KEPTLOG_CLIENT_CA_FILE: cert,
    KEPTLOG_CLIENT_TOKEN_FILE: token,
    KEPTLOG_CLIENT_PASSWORD: "yields to the token",
  });
  assert.equal(await (await f.queue().send("slow", { n: 1 })).result(PATIENCE), 1);
  assert.match(JSON.stringify(await api("GET", `${f.groupPath()}/workers`)), /keptlog-typescript\/\d.*; pid \d+/);
});

test("https to a server without TLS says so", async (t) => {
  const f = new Fixture(t);
  const client = f.client({ url: SERVER.replace("http:", "https:"), retryTimeout: "1s" });
  await assert.rejects(f.queue({ client }).send("quick"), { code: "tls_failed", message: /uses https/ });
});

test("a reply that switches to another protocol ends the request", async (t) => {
  const f = new Fixture(t);
  const upgrade = "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: h2c\r\n\r\n";
  const other = createServer((socket) => socket.once("data", () => socket.end(upgrade))).listen(0, "127.0.0.1");
  t.after(() => other.close());
  await once(other, "listening");
  const client = f.client({ url: `http://127.0.0.1:${(other.address() as AddressInfo).port}`, retryTimeout: "1s" });
  const job = f.queue({ client }).job("00000000-0000-0000-0000-000000000001");
  await assert.rejects(job.status(), { code: "no_reply", message: /another protocol/ });
});

test("a worker moves to the next URL when a proxy without a server answers 404", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = () => 404;
  const queue = f.queue({ client: f.client({ url: [proxy.url, SERVER] }) });
  queue.task("quick", () => 1);
  const job = await f.queue().send("quick");
  await drain(queue);
  assert.equal(await job.result(), 1);
});

test("a send is repeated after any 5xx of a proxy", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = onlyOnce(/events/, 521);
  assert.equal((await f.queue({ client: f.client({ url: proxy.url }) }).send("quick")).offset, 0);
});

test("result and status give up on a silent server in their own time, and the next call asks another", async (t) => {
  const f = new Fixture(t);
  const [first, second] = [await startProxy(t), await startProxy(t)];
  await f.createPlainQueue();
  const job = await f.queue({ client: f.client({ url: [first.url, second.url, SERVER] }) }).send("quick");
  first.fault = second.fault = () => "hang";
  await assert.rejects(job.result({ timeout: 0 }), { name: "TimeoutError" });
  assert.equal((await job.status()).state, "ready");
  const alone = f.queue({ client: f.client({ url: first.url, retryTimeout: "1s" }) });
  await assert.rejects(alone.job(job.id).status(), { code: "no_reply", message: /within 1000 ms/ });
});

test("a job whose result a proxy finds too large is done, and its result says why it is gone", async (t) => {
  const f = new Fixture(t);
  const proxy = await startProxy(t);
  proxy.fault = ({ body }) => (body.length > 10_000 ? 413 : undefined);
  const queue = f.queue({ client: f.client({ url: proxy.url }) });
  const job = await queue.task("large", () => "x".repeat(20_000)).send();
  f.work(queue);
  await assert.rejects(job.result(PATIENCE), { name: "ResultGone", message: /is done.*413/ });
});

test("a retryTimeout that no request could meet, or that no timer can count, fails at once", (t) => {
  for (const retryTimeout of [0, "30d"]) assert.throws(() => new Fixture(t).client({ retryTimeout }), RangeError);
});

test("a send moves on from a server that accepts a connection but never completes it", async (t) => {
  const silent = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(silent, "listening");
  t.after(() => silent.close());
  const f = new Fixture(t);
  const url = [`https://127.0.0.1:${(silent.address() as AddressInfo).port}`, SERVER];
  const queue = f.queue({ client: f.client({ url, retryTimeout: "25s" }) });

  assert.equal((await (await queue.task("t", () => {}).send()).status()).state, "ready");
});

test("the error of a redirect names its Location, without a password", async (t) => {
  const f = new Fixture(t);
  const moved = `${SERVER}/moved`;
  const headers = { Location: moved.replace("//", "//me:a-secret@") };
  const proxy = http.createServer((_, response) => response.writeHead(308, headers).end()).listen(0, "127.0.0.1");
  t.after(() => proxy.close().closeAllConnections());
  await once(proxy, "listening");
  const client = f.client({ url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` });
  await assert.rejects(f.queue({ client }).send("quick"), {
    status: 308,
    message: new RegExp(`redirects to ${moved}`),
  });
});

test("variables mean what they mean for the commands", async (t) => {
  const f = new Fixture(t);
  const { login } = await userWithQueue(f);
  const proxy = await startProxy(t);
  const password = { KEPTLOG_CLIENT_URL: proxy.url, KEPTLOG_CLIENT_PASSWORD: `\ufeff${login.password}\r\n` };
  const send = [process.execPath, "--input-type=module", "-e", 'new (await import("keptlog")).Queue("jobs").send("a")'];
  await new Program(f, send, { ...password, KEPTLOG_ROOT_USERNAME: login.username }, inPackage("")).succeeded();
  await new Program(f, send, password, inPackage("")).exited;
  assert.deepEqual(JSON.parse(proxy.seen.at(-1)?.body ?? "{}"), { username: "iggy", password: login.password });
});
