// SPDX-License-Identifier: Apache-2.0
// docs/admin-page.md quotes this recipe.
import type { Queue } from "keptlog";

export const adminOf = (queue: Queue) => ({
  async overview() {
    const dead = [];
    for await (const job of queue.jobs({ state: "dead", limit: 50 })) dead.push(job);
    return { counts: await queue.counts(), workers: await queue.workers(), dead };
  },
  retry: (ids: string[]) => queue.retry({ state: "dead", ids }),
  retryAll: (task: string) => queue.retry({ state: "dead", task }),
  setPaused: (paused: boolean) => (paused ? queue.pause() : queue.resume()),
});
