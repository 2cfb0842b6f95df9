// SPDX-License-Identifier: Apache-2.0
import { isSameQueue } from "../remote/job-context.js";
import type { DeclaredQueue } from "../tasks/declared-queue.js";

/**
 * Refuses two objects for one queue, because each would get the other's jobs and put them off. Separate workers may
 * have such objects if their tasks have the same names, just as separate processes do.
 *
 * @param queues those of a new worker
 * @param others those of the process's other workers
 */
export function refuseDuplicates(queues: readonly DeclaredQueue[], others: readonly DeclaredQueue[]): void {
  for (const queue of queues) {
    const rivals = [...queues, ...others.filter((other) => !haveSameTasks(other, queue))];
    if (rivals.some((rival) => rival !== queue && isSameQueue(rival.remote, queue.remote))) {
      throw new TypeError(
        `This process would work on two Queue objects named "${queue.name}", and each would get the other's jobs. ` +
          "Create the queue once, and import it wherever you declare its tasks.",
      );
    }
  }
}

function haveSameTasks({ tasks: one }: DeclaredQueue, { tasks: other }: DeclaredQueue): boolean {
  return one.size === other.size && [...one.keys()].every((name) => other.has(name));
}
