// SPDX-License-Identifier: Apache-2.0
import type { AroundHook, RunningJob } from "./handler.js";
import { Watched } from "./watched.js";

/** Calls a handler inside these hooks, of which the first is the outermost, and returns the job's result. */
export function within(hooks: readonly AroundHook[], job: RunningJob, handler: () => unknown): unknown {
  return hooks.reduceRight<() => unknown>((inner, hook) => () => around(hook, job, inner), handler)();
}

/**
 * A hook that forgets to await or to return `run()` neither ends the job early nor loses its result or its error. If the
 * hook calls `run` again after an error, and the handler then returns, that error is mended however the hook saw it.
 */
async function around(hook: AroundHook, job: RunningJob, inner: () => unknown): Promise<unknown> {
  let runs: Watched[] = [];
  let result: unknown;
  const call = async (): Promise<unknown> => {
    const failed = runs.filter((running) => running.hasFailed);
    result = await inner();
    runs = runs.filter((running) => !failed.includes(running));
    return result;
  };
  const run = (): Promise<unknown> => {
    const running = Watched.of(call());
    runs.push(running);
    return running;
  };
  let returned: unknown;
  try {
    returned = await hook(job, run);
  } catch (error) {
    await Promise.allSettled(runs);
    throw error;
  }
  for (const end of await Promise.allSettled(runs.map((running) => running.throwUnlessCaught()))) {
    if (end.status === "rejected") throw end.reason;
  }
  return returned === undefined ? result : returned;
}
