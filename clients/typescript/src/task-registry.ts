// SPDX-License-Identifier: Apache-2.0
// The tasks that this process has declared. A job may be sent to any queue of its task's stream.
import type { Queue } from "./queue.js";
import type { TaskDefinition } from "./task.js";

/** The queues that have tasks, oldest first. */
const queues = new Set<Queue>();

export function register({ queue }: TaskDefinition): void {
  queues.add(queue);
}

/** The tasks of the stream's other queues whose names this queue does not have. A name with several is ambiguous. */
export function guestTasksOf(host: Queue): Map<string, TaskDefinition[]> {
  const guests = new Map<string, TaskDefinition[]>();
  const { stream } = host;
  for (const queue of queues) {
    if (queue.name === host.name || queue.stream !== stream) continue;
    for (const [name, task] of queue.tasks) {
      if (host.tasks.has(name)) continue;
      // A module that is loaded again makes a new object for its queue, whose tasks replace the earlier ones.
      const others = guests.get(name)?.filter((other) => other.queue.name !== queue.name) ?? [];
      guests.set(name, [...others, task]);
    }
  }
  return guests;
}
