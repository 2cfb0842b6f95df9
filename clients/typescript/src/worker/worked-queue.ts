// SPDX-License-Identifier: Apache-2.0
import { parseDuration } from "../base/duration.js";
import type { Log } from "../http/log.js";
import type { JobQueue } from "../jobs/job-queue.js";
import type { DeclaredQueue, TaskDefinition } from "../tasks/declared-queue.js";
import { ambiguity, tasksFor } from "../tasks/task-registry.js";
import type { TaskRules } from "../tasks/task-rules.js";
import { NO_RULES } from "./delivery.js";
import type { PoolSettings } from "./messages.js";
import type { Declared } from "./set-up.js";

/** One of a worker's queues on the main thread, after it has been set up on the server. It finds the task of each job. */
export class WorkedQueue {
  readonly remote: JobQueue;
  readonly log: Log;
  rules = NO_RULES;
  #tasks = new Map<string, TaskDefinition[]>();

  /**
   * @param workerQueues all queues of the worker, including this one
   * @throws RangeError if the queue allows too few deliveries for the task of another queue
   */
  constructor(
    readonly queue: DeclaredQueue,
    readonly groupPath: string,
    declared: Declared,
    readonly pool: PoolSettings,
    readonly workerQueues: readonly JobQueue[],
  ) {
    this.remote = queue.remote;
    this.log = this.remote.transport.log;
    this.follow(declared);
    const limit = Number(declared.options.max_deliveries) || Infinity;
    // As in `checkTasks`, a queue with tasks of its own is not refused for jobs that it may never get.
    for (const task of queue.tasks.size === 0 ? [...tasksFor(queue).values()].flat() : []) {
      const why = this.whyUnsafe(task, limit);
      if (why !== undefined) throw new RangeError(why);
    }
  }

  /** Takes up the server's latest reply to the queue's declaration. */
  follow({ options, task_defaults: defaults }: Declared): void {
    this.rules = {
      minDelay: parseDuration(options.backoff ?? "") > 0 ? undefined : "1s",
      backoffMax: parseDuration(options.backoff_max ?? ""),
      maxDeliveries: Number(defaults.max_deliveries) || undefined,
      backoff: parseDuration(defaults.backoff ?? "") || undefined,
    };
  }

  /** Says why another queue's task must not run here, if a crash would leave no delivery for its `onDead`. */
  whyUnsafe({ name, queue, hasOnDead }: TaskDefinition, limit: number): string | undefined {
    if (!hasOnDead || limit > 1 || queue === this.queue) return undefined;
    return (
      `The task "${name}" needs 2 deliveries, of which one is for onDead, but the queue "${this.queue.name}" allows ` +
      "only 1. Raise the queue's maxDeliveries, and give the task maxDeliveries: 1."
    );
  }

  /** Takes up the tasks that the process has declared so far, and returns their rules for the keeper. */
  findTasks(): Map<string, TaskRules> {
    this.#tasks = tasksFor(this.queue);
    const rules = new Map<string, TaskRules>();
    for (const name of this.#tasks.keys()) {
      const task = this.task(name);
      if (task === undefined) continue;
      const { timeLimit, maxDeliveries, backoff, hasOnDead } = task;
      rules.set(name, { timeLimit, maxDeliveries, backoff, hasOnDead });
    }
    return rules;
  }

  task(name: string): TaskDefinition | undefined {
    const tasks = this.#tasks.get(name);
    return tasks?.length === 1 ? tasks[0] : undefined;
  }

  /** Says why `task` finds nothing for this name. */
  whyUnknown(name: string): string {
    const tasks = this.#tasks.get(name);
    return tasks === undefined ? `The worker does not know the task ${JSON.stringify(name)}.` : ambiguity(name, tasks);
  }
}

/**
 * Refuses a queue for which a worker has no task, or would have to guess. A queue with tasks of its own is never
 * refused, because most such queues get no other jobs, and two other queues may well have a task of one name.
 */
export function checkTasks(queue: DeclaredQueue): void {
  if (queue.tasks.size > 0) return;
  const found = tasksFor(queue);
  if (found.size === 0) {
    throw new TypeError(`The queue "${queue.name}" has no tasks. Import the module that declares them.`);
  }
  for (const [name, tasks] of found) {
    if (tasks.length > 1) throw new TypeError(`A worker of "${queue.name}" cannot start. ${ambiguity(name, tasks)}`);
  }
}
