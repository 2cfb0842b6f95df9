// SPDX-License-Identifier: Apache-2.0
// The tasks that this process has declared. A job may be sent to any queue of its task's stream.
import type { DeclaredQueue, TaskDefinition } from "./declared-queue.js";

/** By stream, queue and name, so a module that is loaded again replaces its tasks. */
const tasks = new Map<string, TaskDefinition>();

/** Running workers hear of each new task through these functions. */
export const taskListeners = new Set<() => void>();

export function register(task: TaskDefinition): void {
  const key = JSON.stringify([task.queue.stream, task.queue.name, task.name]);
  tasks.delete(key);
  tasks.set(key, task);
  for (const listener of taskListeners) listener();
}

/**
 * The tasks that a worker of this queue can run, by their names. The queue's own task hides those of the stream's other
 * queues. A name that has several tasks is ambiguous.
 */
export function tasksFor(host: DeclaredQueue): Map<string, TaskDefinition[]> {
  const found = new Map<string, TaskDefinition[]>();
  const { stream } = host;
  for (const task of tasks.values()) {
    if (task.queue.name === host.name || task.queue.stream !== stream) continue;
    const others = found.get(task.name)?.filter(({ queue }) => queue.name !== task.queue.name) ?? [];
    found.set(task.name, [...others, task]);
  }
  for (const task of host.tasks.values()) found.set(task.name, [task]);
  return found;
}

export function ambiguity(name: string, tasks: readonly TaskDefinition[]): string {
  const queues = tasks.map(({ queue }) => `"${queue.name}"`).join(" and ");
  return `The task ${JSON.stringify(name)} is ambiguous, because the queues ${queues} declare it. Rename one of them.`;
}
