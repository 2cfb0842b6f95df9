// SPDX-License-Identifier: Apache-2.0
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { atEnd, eventually, type Fixture, SERVER } from "./fixture.js";

export function inPackage(path: string) {
  return fileURLToPath(new URL(`../../${path}`, import.meta.url));
}

/** A child process that uses the test's stream, and is killed when the test ends. */
export class Program {
  readonly child;
  /** The exit code, or the name of the signal that has ended the process. */
  readonly exited;
  /** Both its standard output and its standard error. */
  output = "";

  constructor(fixture: Fixture, [command = "", ...args]: string[], variables: object = {}, cwd?: string) {
    const env = { ...process.env, KEPTLOG_CLIENT_URL: SERVER, KEPTLOG_CLIENT_STREAM: fixture.stream, ...variables };
    // With this variable, a test runner in the child would report to ours instead of printing.
    Reflect.deleteProperty(env, "NODE_TEST_CONTEXT");
    this.child = spawn(command, args, { env, cwd });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.on("data", (piece: Buffer) => (this.output += piece.toString()));
    }
    this.exited = once(this.child, "close").then(([code, signal]) => (code ?? signal) as number | string);
    atEnd(fixture.t, () => this.child.kill("SIGKILL") && this.exited);
  }

  /** Runs one of test/programs. */
  static start(fixture: Fixture, name: string, ...args: string[]) {
    return new Program(fixture, [process.execPath, inPackage(`build/programs/${name}.js`), ...args]);
  }

  /** Waits until the output has a match, and returns it. */
  printed(pattern: RegExp) {
    return eventually(() => {
      const match = pattern.exec(this.output);
      if (!match && this.child.stdout.closed) throw new Error(`${pattern.source} is not in: ${this.output}`);
      return match ?? undefined;
    });
  }

  /** Waits for the end, and returns the output if the exit code is 0. */
  async succeeded() {
    const code = await this.exited;
    if (code !== 0) throw new Error(`The program has ended with ${code}: ${this.output}`);
    return this.output;
  }
}
