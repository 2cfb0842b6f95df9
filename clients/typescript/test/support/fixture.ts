// SPDX-License-Identifier: Apache-2.0
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, type ClientOptions, type Job, Queue, type QueueOptions, work, type WorkOptions } from "keptlog";

export const SERVER = process.env.KEPTLOG_TEST_URL ?? "";
/** Only a test that is about to fail waits this long. */
export const PATIENCE = { timeout: 60_000 };

const cleanUps = new WeakMap<TestContext, (() => unknown)[]>();

const cleaning: Promise<void>[] = [];
after(() => Promise.all(cleaning));

/**
 * Like `t.after`, but the action that was added last runs first, so that a worker stops before its proxy. The next
 * test begins meanwhile, because a worker can take a while to stop.
 */
export function atEnd(t: TestContext, action: () => unknown): void {
  const actions = cleanUps.get(t) ?? [];
  if (actions.unshift(action) > 1) return;
  cleanUps.set(t, actions);
  const cleanUp = async () => {
    for (const one of actions) await one();
  };
  t.after(() => void cleaning.push(cleanUp()));
}

/** Waits until the function returns something other than false or undefined, and returns that. */
export async function eventually<Value>(probe: () => Value | false | undefined | Promise<Value | false | undefined>) {
  for (const deadline = performance.now() + PATIENCE.timeout; performance.now() < deadline;) {
    const value = await probe();
    if (value !== false && value !== undefined) return value;
    await sleep(40);
  }
  throw new Error(`This has never become true: ${probe.toString()}`);
}

/** Waits until the job has this state, and returns its status. */
export function inState(job: Job, state: string) {
  return eventually(async () => {
    const status = await job.status();
    return status.state === state && status;
  });
}

/** A promise that the test resolves by hand. */
export function gate<Value = void>() {
  let open!: (value: Value) => void;
  const opened = new Promise<Value>((resolve) => (open = resolve));
  return { open, opened };
}

export function temporaryDirectory(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "keptlog-"));
  atEnd(t, () => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Calls the server as root, without the library. */
export async function api<Body = Record<string, unknown>>(method: string, path: string, body?: object, own = {}) {
  const headers = { "Content-Type": "application/json", ...own };
  const reply = await fetch(SERVER + path, { method, headers, body: body ? JSON.stringify(body) : null });
  const text = await reply.text();
  if (!reply.ok) throw new Error(`${method} ${path}: ${text}`);
  return (text ? JSON.parse(text) : {}) as Body;
}

/** One test's own stream, and the warnings of its clients. */
export class Fixture {
  readonly stream = `test-${randomBytes(6).toString("hex")}`;
  readonly warnings: string[] = [];

  constructor(readonly t: TestContext) {}

  client(options: ClientOptions = {}) {
    return new Client({ url: SERVER, logger: { warn: (message) => this.warnings.push(message) }, ...options });
  }

  queue(options: QueueOptions = {}, name = "jobs") {
    return new Queue(name, { stream: this.stream, client: this.client(), ...options });
  }

  topicPath(name = "jobs") {
    return `/streams/${this.stream}/topics/${name}`;
  }

  groupPath(name = "jobs") {
    return `${this.topicPath(name)}/consumer-groups/${name}`;
  }

  /** The values that the server has for these options of the queue. */
  async options(...names: string[]) {
    const { options } = await api<{ options: Record<string, { value: string }> }>("GET", this.groupPath());
    return names.map((name) => options[name]?.value);
  }

  /** Creates a queue as SQS or a definitions file would, without the library's defaults. */
  async createPlainQueue(options: object = {}) {
    await api("POST", "/streams", { name: this.stream });
    await api("POST", `/streams/${this.stream}/queues`, { name: "jobs", options });
  }

  /** Creates a user with these permissions on the stream, which must exist. */
  async user(...permissions: string[]) {
    const { id } = await api<{ id: number }>("GET", `/streams/${this.stream}`);
    const login = { username: `user-${randomBytes(6).toString("hex")}`, password: "first-password" };
    const streams = { [id]: Object.fromEntries(permissions.map((name) => [name, true])) };
    await api("POST", "/users", { ...login, status: "active", permissions: { global: {}, streams } });
    return login;
  }

  /** Starts a worker in this process, and returns a function that stops it. The end of the test does that too. */
  work(queues: Queue | Queue[], options: WorkOptions = {}) {
    const stopping = new AbortController();
    const working = work([queues].flat(), { signal: stopping.signal, shutdownTimeout: 0, ...options });
    const stop = () => {
      stopping.abort();
      return working;
    };
    atEnd(this.t, stop);
    return stop;
  }

  warningsWith(text: string) {
    return this.warnings.filter((warning) => warning.includes(text));
  }
}
