// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from "node:timers/promises";
import { RequestFailed } from "../base/errors.js";
import type { Log } from "./log.js";
import { isTransient } from "./replies.js";

const FIRST_PAUSE = 100;
const LONGEST_PAUSE = 2_000;
/** A proxy's maintenance page may ask for an hour, but work should go on soon after the server is back. */
const RETRY_AFTER_MAX = 30_000;

/** Counts the failures in a row, and chooses the pause before the next try. */
export class Backoff {
  readonly #log: Log;
  #failures = 0;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Logs the failure unless it is the first, and returns the milliseconds to wait. */
  failed(failure: RequestFailed): number {
    this.#failures++;
    // The server may just have closed an idle connection, and then a new one works at once.
    if (this.#failures === 1 && failure.status === 0) return 0;
    if (this.#failures > 1) this.#log.atTimes(failure.code, `${failure.message} Trying again.`);
    const pause = Math.min(LONGEST_PAUSE, FIRST_PAUSE * 2 ** (this.#failures - 1));
    // The jitter keeps clients that have failed together from coming back together.
    return Math.max(pause * (1 - Math.random() / 5), Math.min(RETRY_AFTER_MAX, failure.retryAfter ?? 0));
  }

  reset(): void {
    this.#failures = 0;
  }
}

export interface RetryPolicy {
  /** No try begins after this time, by `performance.now()`. */
  readonly deadline: number;
  /** Whether to try again after this failure. By default, only transient failures are tried again. */
  readonly mayPass?: (failure: RequestFailed) => boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Repeats something that is safe to repeat. It throws the last failure, or the reason of the signal. */
export async function retrying<Value>(log: Log, policy: RetryPolicy, attempt: () => Promise<Value>): Promise<Value> {
  const { deadline, mayPass = isTransient, signal } = policy;
  for (const backoff = new Backoff(log); ;) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof RequestFailed && mayPass(error))) throw error;
      const wait = backoff.failed(error);
      const left = deadline - performance.now();
      await pause(Math.min(wait, left), signal);
      signal?.throwIfAborted();
      if (wait >= left) throw error;
    }
  }
}

/** Even the shortest timeout leaves a first try this long. */
export const FIRST_TRY_TIME = 1_000;

/** Like `retrying`, but also ends a try that is still under way after `timeout` milliseconds. */
export async function retryingFor<Value>(
  log: Log,
  timeout: number,
  attempt: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(unanswered(timeout)), Math.max(FIRST_TRY_TIME, timeout));
  let last: unknown;
  try {
    return await retrying(
      log,
      {
        deadline: performance.now() + timeout,
        mayPass: (failure) => !silence.signal.aborted && isTransient((last = failure)),
      },
      () => attempt(silence.signal),
    );
  } catch (error) {
    // The failure of an earlier try says more than the end of the last one.
    throw error === silence.signal.reason ? (last ?? error) : error;
  } finally {
    clearTimeout(timer);
  }
}

export function unanswered(timeout: number): RequestFailed {
  return new RequestFailed(`The server has not answered within ${timeout} ms.`, { status: 0, code: "no_reply" });
}

/** Waits for so many milliseconds, or until the signal is aborted. */
export async function pause(time: number, signal?: AbortSignal): Promise<void> {
  try {
    if (time > 0) await sleep(time, undefined, { signal });
  } catch (error) {
    if (!signal?.aborted) throw error;
  }
}

/** Stops waiting for a promise when the signal is aborted, and then throws its reason. */
export function abortable<Value>(promise: Promise<Value>, signal: AbortSignal | undefined): Promise<Value> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    void promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
