// SPDX-License-Identifier: Apache-2.0
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";

/** What tells one queue from another. */
export interface QueueIdentity {
  readonly name: string;
  readonly stream: string;
  readonly urls: readonly string[];
}

/** The context in which the library was loaded. Neither a handler nor the caller of `work` can change it. */
const clean = new AsyncResource("Keptlog");
const current = new AsyncLocalStorage<JobContext>();

/** The asynchronous context of one try. It begins without the values that others have put into an `AsyncLocalStorage`. */
export class JobContext {
  // Each try needs a resource of its own, because `enterWith` changes the resource in which it is called.
  readonly #resource = clean.runInAsyncScope(() => new AsyncResource("KeptlogJob"));
  #queues: readonly QueueIdentity[];
  #job: object | undefined;

  /** @param queues all queues of the job's worker */
  constructor(queues: readonly QueueIdentity[], job: object) {
    this.#queues = queues;
    this.#job = job;
  }

  /** The `RunningJob` whose handler or hook is the caller, until its try has ended. */
  static get job(): object | undefined {
    const context = current.getStore();
    return context && context.#job;
  }

  /** Whether the caller is a running handler. */
  static get isRunning(): boolean {
    const context = current.getStore();
    return context !== undefined && context.#queues.length > 0;
  }

  /** Whether the caller is a running handler whose worker takes jobs from this queue. */
  static worksOn(queue: QueueIdentity): boolean {
    const context = current.getStore();
    return context !== undefined && context.#queues.some((own) => isSameQueue(own, queue));
  }

  run<Value>(action: () => Value): Value {
    return this.#resource.runInAsyncScope(() => {
      current.enterWith(this);
      return action();
    });
  }

  /** Timers and promises that the handler has left behind keep this context, but they occupy no slot. */
  end(): void {
    this.#queues = [];
    this.#job = undefined;
  }
}

/** Whether two objects stand for one queue, as far as their clients' URLs tell. */
export function isSameQueue(one: QueueIdentity, other: QueueIdentity): boolean {
  if (one.name !== other.name || one.stream !== other.stream) return false;
  return one.urls.some((url) => other.urls.includes(url));
}
