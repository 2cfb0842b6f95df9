// SPDX-License-Identifier: Apache-2.0
import { inspect } from "node:util";
import { type Duration, millis, TIMER_MAX } from "../base/duration.js";
import { checkOptions } from "../base/options.js";
import { pause } from "../http/retry.js";
import type { DeclaredQueue } from "../tasks/declared-queue.js";
import type { RunningJob } from "../tasks/handler.js";
import { Pools } from "./pools.js";
import { stopOnSignals } from "./signals.js";
import { checkTasks } from "./worked-queue.js";
import { Worker, type WorkerSettings } from "./worker.js";

type Concurrency = number | (() => number);

export interface WorkOptions {
  /**
   * How many handlers run at once, from 1 to 1,000. Default: 8. With a number for each queue's name, such as
   * `{ urgent: 2, bulk: 20 }`, each queue has slots of its own. A function in place of a number is called every
   * second, so that the number can change while the worker runs.
   */
  concurrency?: Concurrency | Readonly<Record<string, Concurrency>> | undefined;
  /** Shuts the worker down, as SIGTERM and SIGINT do. */
  signal?: AbortSignal | undefined;
  /**
   * How long a shutdown waits for running handlers, before it aborts them. Their jobs go back uncounted, but a last try
   * has failed. A handler that has passed its time limit gets as long to end. Default: 30 s.
   */
  shutdownTimeout?: Duration | undefined;
  /**
   * Hears of each failed try, for example to report it to an error tracker. The try is also logged. A crash is reported
   * by the worker that gets its job next.
   */
  onFailure?: ((error: unknown, job: RunningJob) => unknown) | undefined;
  /** Logs one line at the end of each try, with the job's id, task, outcome and duration. Default: false. */
  logJobs?: boolean | undefined;
  /** A port on which the worker answers `GET /health`, for a liveness probe. It listens on all interfaces. */
  healthPort?: number | undefined;
}

const OPTIONS: (keyof WorkOptions)[] = [
  "concurrency",
  "signal",
  "shutdownTimeout",
  "onFailure",
  "logJobs",
  "healthPort",
];

/**
 * Runs the jobs of several queues until the process gets SIGTERM or SIGINT, or `signal` is aborted. If the queues share
 * their slots, it takes a job from one only if the earlier ones have none, so their order serves as priorities.
 *
 * The worker outlasts outages. The promise is only rejected if the server refuses the worker for good, for example
 * because its token is wrong or its queue was deleted.
 */
export async function work(queues: readonly DeclaredQueue[], options: WorkOptions = {}): Promise<void> {
  const settings = settingsOf(queues, options);
  const worker = queues.every(({ client }) => client.isInline) ? idleWorker(queues) : new Worker(queues, settings);
  const { signal } = options;
  if (signal?.aborted) return;
  signal?.addEventListener("abort", worker.stop);
  const ended = stopOnSignals(worker.stop);
  try {
    await worker.run();
  } finally {
    signal?.removeEventListener("abort", worker.stop);
    ended();
  }
}

/** In the inline mode, the sends run all jobs. An application that also starts a worker keeps working. */
function idleWorker([first]: readonly DeclaredQueue[]): Pick<Worker, "run" | "stop"> {
  const stopping = new AbortController();
  return {
    run() {
      first?.client.log.warn("This worker gets no jobs, because each send runs its own job in the inline mode.");
      return pause(TIMER_MAX, stopping.signal);
    },
    stop: () => stopping.abort(),
  };
}

/** @internal Checks the arguments of a worker, and fills in the defaults. */
export function settingsOf(queues: readonly DeclaredQueue[], options: WorkOptions): WorkerSettings {
  checkOptions(options, OPTIONS, "A worker");
  if (!(queues.length > 0)) throw new TypeError("A worker needs a list of queues, such as [urgent, bulk].");
  queues.forEach(checkTasks);
  const { concurrency, shutdownTimeout = "30s", onFailure, logJobs: logsJobs = false, healthPort } = options;
  if (typeof logsJobs !== "boolean") throw new TypeError("logJobs must be true or false.");
  if (healthPort !== undefined && !(Number.isInteger(healthPort) && healthPort >= 1 && healthPort <= 65_535)) {
    throw new RangeError(`healthPort must be a number from 1 to 65535, but is ${inspect(healthPort)}.`);
  }
  const timeout = Math.min(TIMER_MAX, millis(shutdownTimeout, "shutdownTimeout"));
  const names = queues.map(({ name }) => name);
  return {
    pools: new Pools(names, concurrency),
    shutdownTimeout: timeout,
    onFailure,
    logsJobs,
    healthPort,
    drains: false,
  };
}
