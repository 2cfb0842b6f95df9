// SPDX-License-Identifier: Apache-2.0
import type { AroundHook, RunningJob } from "../task.js";

/** Calls a handler inside these hooks, of which the first is the outermost, and returns the job's result. */
export function within(hooks: readonly AroundHook[], job: RunningJob, handler: () => unknown): unknown {
  return hooks.reduceRight<() => unknown>((inner, hook) => () => around(hook, job, inner), handler)();
}

/** A promise that knows whether anybody awaits it or has added a callback. */
class Watched extends Promise<unknown> {
  isWatched = false;

  override then<Value = unknown, Mended = never>(
    onValue?: ((value: unknown) => Value | PromiseLike<Value>) | null,
    onError?: ((error: unknown) => Mended | PromiseLike<Mended>) | null,
  ): Promise<Value | Mended> {
    this.isWatched = true;
    return super.then(onValue, onError);
  }
}

/** A hook that forgets to await or to return `run()` neither ends the job early nor loses its result or its error. */
async function around(hook: AroundHook, job: RunningJob, inner: () => unknown): Promise<unknown> {
  let running = undefined as Watched | undefined;
  let hasSettled = false as boolean;
  let result: unknown;
  const call = async (): Promise<unknown> => (result = await inner());
  const run = (): Promise<unknown> => {
    hasSettled = false;
    running = new Watched((resolve) => resolve(call()));
    // This runs just before the hook's own callbacks. If it has not run when the hook returns, the hook has not seen
    // the error. It also keeps the error from ending the process as unhandled.
    const settle = (): boolean => (hasSettled = true);
    running.then(settle, settle);
    running.isWatched = false;
    return running;
  };
  let returned: unknown;
  try {
    returned = await hook(job, run);
  } finally {
    if (!hasSettled || running?.isWatched === false) await running;
  }
  return returned === undefined ? result : returned;
}
