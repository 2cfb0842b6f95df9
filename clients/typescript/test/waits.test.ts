// SPDX-License-Identifier: Apache-2.0
// The waits that are too long to test with a real clock.
import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestFailed } from "keptlog";
import type * as Credentials from "../src/http/credentials.js";
import type * as Logging from "../src/http/log.js";
import type * as Retry from "../src/http/retry.js";
import type * as Signals from "../src/worker/signals.js";

/** Loads a module that the package does not export. */
const load = (name: string): Promise<unknown> => import(new URL(`../dist/esm/${name}.js`, import.meta.url).href);
const { reveal } = (await load("http/credentials")) as typeof Credentials;
const { Log } = (await load("http/log")) as typeof Logging;
const { Backoff } = (await load("http/retry")) as typeof Retry;
const { stopOnSignals } = (await load("worker/signals")) as typeof Signals;

test("a proxy's Retry-After of an hour pauses a client for only 30 s", () => {
  const backoff = new Backoff(new Log(() => undefined));
  const failure = new RequestFailed("In maintenance.", { status: 503, code: "http_error", retryAfter: 3_600_000 });
  assert.equal(backoff.failed(failure), 30_000);
});

test("a program that listens for SIGTERM with once is left to end by itself", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const kill = t.mock.method(process, "kill", () => true);
  const stop = t.mock.fn();
  process.once("SIGTERM", () => undefined);
  const ended = stopOnSignals(stop);
  process.emit("SIGTERM", "SIGTERM");
  ended();
  t.mock.timers.tick(60_000);
  assert.deepEqual([stop.mock.callCount(), kill.mock.callCount()], [1, 0]);
});

test("a function for a token that never returns counts as an outage", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const token = reveal(() => new Promise<string>(() => undefined));
  t.mock.timers.tick(30_000);
  await assert.rejects(token, { code: "no_reply", message: /has not returned/ });
});
