// SPDX-License-Identifier: Apache-2.0
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import type { Socket } from "node:net";
import { KeptlogError } from "./base/errors.js";
import { checkOptions } from "./base/options.js";
import type { Queue } from "./queue.js";
import { anyVariable, forcedInline, resetDefaultClient } from "./remote/client.js";
import { settingsOf } from "./worker/work.js";
import { Worker } from "./worker/worker.js";

export interface TestServerOptions {
  /** A running server to use instead of starting one. Default: `KEPTLOG_TEST_URL`. */
  url?: string | undefined;
  /** The path of the server's command, or a command line. Default: `KEPTLOG_TEST_COMMAND`, or else `keptlog`. */
  command?: string | undefined;
}

export interface TestServer {
  readonly url: string;
  /** Moves the queues to a new stream, so that the next test does not see the jobs of this one. */
  reset(): void;
  /** Stops the server unless it was given, and restores the `KEPTLOG_CLIENT_*` variables. */
  stop(): Promise<void>;
}

const START_TIMEOUT = 120_000;
const STOP_TIMEOUT = 30_000;
const OUTPUT_KEPT = 8 << 10;

/**
 * Starts `keptlog dev` on a free port, and sets the `KEPTLOG_CLIENT_*` variables to it and to a new stream. All queues
 * without a client of their own then use that server, and so do child processes.
 */
export async function startServer(options: TestServerOptions = {}): Promise<TestServer> {
  checkOptions(options, ["url", "command"], "startServer");
  const given = options.url ?? anyVariable("KEPTLOG_TEST_URL");
  const command = options.command ?? anyVariable("KEPTLOG_TEST_COMMAND") ?? "keptlog";
  const { url, stop } = given ? { url: given, stop: undefined } : await spawnServer(command);
  const before = clientVariables();
  // The credentials in the environment are for another server, unless the server was given.
  const credentials = given ? before : {};
  const reset = (): void => {
    const stream = `test-${randomBytes(6).toString("hex")}`;
    setClientVariables({ ...credentials, KEPTLOG_CLIENT_URL: url, KEPTLOG_CLIENT_STREAM: stream });
  };
  reset();
  return {
    url,
    reset,
    async stop() {
      setClientVariables(before);
      await stop?.();
    },
  };
}

/**
 * Runs the queues' jobs one at a time in this process, until none is due. That includes the jobs that handlers send,
 * but not those that wait for a delay or a retry. It sets no schedules. A handler's failure does not make it throw.
 * It first sends the rows of the queues' outboxes, also those of this process's transactions that are still open.
 */
export async function drain(...queues: Queue[]): Promise<void> {
  const settings = { ...settingsOf(queues, { concurrency: 1 }), drains: true };
  if (queues.every(({ client }) => client.isInline)) return;
  const relays = [...new Set(queues.flatMap(({ outbox }) => outbox?.relay ?? []))];
  const reported = (): number => relays.reduce((sum, relay) => sum + relay.reported, 0);
  // A handler's own transaction may leave further rows.
  for (let before; before !== reported();) {
    before = reported();
    for (const relay of relays) await relay.drain();
    await new Worker(queues, settings).run();
  }
}

/**
 * Runs a function, during which each send in this process runs its handler at once, whatever client its queue has.
 * `KEPTLOG_CLIENT_URL=inline` does the same for a whole program.
 */
export async function inline<Result>(action: () => Result): Promise<Awaited<Result>> {
  forcedInline.calls++;
  try {
    return await action();
  } finally {
    forcedInline.calls--;
  }
}

function clientVariables(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith("KEPTLOG_CLIENT_")));
}

function setClientVariables(variables: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(clientVariables())) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, variables);
  resetDefaultClient();
}

async function spawnServer(command: string): Promise<{ url: string; stop: () => Promise<void> }> {
  const [program = command, ...given] = existsSync(command) ? [command] : wordsOf(command);
  const server = spawn(program, [...given, "dev", "--port", "0"], { stdio: ["ignore", "pipe", "pipe"] });
  const terminate = (): void => void server.kill();
  const stop = async (): Promise<void> => {
    process.off("exit", terminate);
    if (server.exitCode !== null || server.signalCode !== null || !server.kill()) return;
    const timer = setTimeout(() => server.kill("SIGKILL"), STOP_TIMEOUT);
    await once(server, "exit");
    clearTimeout(timer);
  };
  process.once("exit", terminate);
  try {
    return { url: await urlOf(server, command), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Splits a command line with the quotes and backslashes of a POSIX shell, and expands nothing. */
function wordsOf(line: string): string[] {
  const quoted = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)/gs;
  const words = line.match(new RegExp(`(?:${quoted.source}|\\S)+`, "gs")) ?? [];
  return words.map((word) =>
    word.replace(
      quoted,
      (_, single?: string, double?: string, escaped?: string) =>
        single ?? escaped ?? String(double).replace(/\\(["\\])/g, "$1"),
    ),
  );
}

/** Waits until the server prints its URL. A test that forgets to stop the server still ends. */
function urlOf(server: ChildProcess, command: string): Promise<string> {
  let output = "";
  let timer: NodeJS.Timeout;
  return new Promise<string>((resolve, reject) => {
    const fail = (why: string): void => reject(new KeptlogError(`"${command} dev" ${why}\n${output}`.trim()));
    timer = setTimeout(fail, START_TIMEOUT, `has not started within ${START_TIMEOUT / 1_000} s.`);
    server.unref();
    server.on("error", (error) => fail(`cannot be run (${error.message}). Set KEPTLOG_TEST_COMMAND to its path.`));
    server.on("close", (code) => fail(`has exited with the code ${String(code)}.`));
    for (const stream of [server.stdout, server.stderr] as Socket[]) {
      stream.unref().on("data", (piece: Buffer) => {
        output = (output + piece.toString()).slice(-OUTPUT_KEPT);
        const url = /KEPTLOG_CLIENT_URL=(\S+)\s/.exec(output)?.[1];
        if (url !== undefined) resolve(url);
      });
    }
  }).finally(() => clearTimeout(timer));
}
