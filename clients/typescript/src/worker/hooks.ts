// SPDX-License-Identifier: Apache-2.0
import type { AroundHook, RunningJob } from "../task.js";

/** Calls a handler inside these hooks, of which the first is the outermost, and returns the job's result. */
export function within(hooks: readonly AroundHook[], job: RunningJob, handler: () => unknown): unknown {
  return hooks.reduceRight<() => unknown>((inner, hook) => () => around(hook, job, inner), handler)();
}

/** A hook that forgets to await or to return `run()` neither ends the job early nor loses its result. */
async function around(hook: AroundHook, job: RunningJob, inner: () => unknown): Promise<unknown> {
  let running: Promise<unknown> | undefined;
  let hasSettled = false as boolean;
  let result: unknown;
  const run = (): Promise<unknown> => {
    hasSettled = false;
    running = (async () => {
      try {
        return (result = await inner());
      } finally {
        hasSettled = true;
      }
    })();
    // The error goes to the hook, or else out of this function. It must not also end the process as unhandled.
    running.catch(() => undefined);
    return running;
  };
  let returned: unknown;
  try {
    returned = await hook(job, run);
  } finally {
    if (!hasSettled) await running;
  }
  return returned === undefined ? result : returned;
}
