// SPDX-License-Identifier: Apache-2.0

/** Gets the library's warnings. `console` fits, and so do the loggers of pino and winston. */
export interface Logger {
  warn(message: string): void;
  /** Gets the lines of `logJobs`. Without this method, they go to `warn`. */
  info?(message: string): void;
}

type Write = (message: string, level: keyof Logger) => void;

const REPEAT_AFTER = 60_000;
const SUBJECTS_MAX = 100;
/** Only the indented lines of a stack keep their line feeds. */
const CONTROLS = /(?!\n {4}(?:at|Caused by:) )[\p{Cc}\u2028\u2029]/gu;
const SHORT_ESCAPES: Record<string, string> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

function escaped(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** Passes warnings to the application's logger, and keeps a lasting problem from flooding it. */
export class Log {
  readonly #write: Write;
  /** When each subject was last logged, oldest first. */
  readonly #logged = new Map<string, number>();

  constructor(write: Write) {
    this.#write = write;
  }

  warn(text: string): void {
    this.#log(text, "warn");
  }

  info(text: string): void {
    this.#log(text, "info");
  }

  /** Escapes control characters, so that an error's message cannot forge a line of the log or steer a terminal. */
  #log(text: string, level: keyof Logger): void {
    const message = text.replace(CONTROLS, escaped);
    try {
      this.#write(message, level);
    } catch (error) {
      // A broken logger must not stop a worker halfway through a job.
      console.warn(message, error);
    }
  }

  /** Logs at most one message a minute about each subject. */
  atTimes(subject: string, message: string): void {
    const now = performance.now();
    if (now - (this.#logged.get(subject) ?? -Infinity) < REPEAT_AFTER) return;
    this.#logged.delete(subject);
    this.#logged.set(subject, now);
    const [oldest = subject] = this.#logged.keys();
    if (this.#logged.size > SUBJECTS_MAX) this.#logged.delete(oldest);
    this.warn(message);
  }
}
