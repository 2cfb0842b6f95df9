// SPDX-License-Identifier: Apache-2.0
import { parseDuration } from "../base/duration.js";
import { RequestFailed } from "../base/errors.js";
import { isOutage, isRefusal } from "../http/replies.js";
import { pause } from "../http/retry.js";
import type { DeclaredQueue } from "../tasks/declared-queue.js";

/** The server's reply to a declaration. */
export interface Declared {
  changes: { to: string; text: string }[];
  warnings: string[];
  options: Record<string, string>;
  /** What the queue does not enforce, so that the worker must, for each task without a value of its own. */
  task_defaults: { max_deliveries?: string; backoff?: string };
  repeat_after: string;
}

/** Tries once to create a missing queue, and to declare it. The mode "once" leaves the schedules alone. */
export async function setUp(queue: DeclaredQueue, mode: "start" | "once", signal: AbortSignal): Promise<Declared> {
  queue.remote.forget();
  return declare(queue, mode, signal).catch((error: unknown) => {
    throw isRefusal(error, 400) && error.field === "tasks" ? new RangeError(error.message, { cause: error }) : error;
  });
}

/** Repeats a declaration until the signal is aborted, because the server drops what no live worker declares. */
export async function keepDeclaring(
  queue: DeclaredQueue,
  first: Declared,
  onReply: (declared: Declared) => void,
  signal: AbortSignal,
): Promise<void> {
  for (let last = first; ;) {
    await pause(parseDuration(last.repeat_after), signal);
    try {
      signal.throwIfAborted();
      onReply((last = await declare(queue, "repeat", signal)));
    } catch (error) {
      if (signal.aborted) return;
      // The worker's claims report an outage, refused credentials and a deleted queue.
      if (error instanceof RequestFailed && (isOutage(error) || [401, 403, 404].includes(error.status))) continue;
      const warning = `The queue "${queue.name}" could not be declared again. ${String(error)}`;
      queue.client.log.atTimes("declare", warning);
    }
  }
}

/** Sends all that the code says about a queue. The server compares it with its own, and says what it has done. */
async function declare(queue: DeclaredQueue, mode: string, signal: AbortSignal): Promise<Declared> {
  const { remote } = queue;
  const tasks = [...queue.tasks].map(
    ([name, task]) => [name, { max_deliveries: task.maxDeliveries, on_dead: task.hasOnDead }] as const,
  );
  const declared = mode === "once" ? [] : [...queue.declaredSchedules.values()];
  const schedules = await Promise.all(declared.map(async (one) => [one.name, await one.settings()] as const));
  const body = JSON.stringify({
    mode,
    options: Object.fromEntries(remote.options),
    tasks: Object.fromEntries(tasks),
    schedules: Object.fromEntries(schedules),
  });
  const path = `${(await remote.place(signal)).groupPath}/declare`;
  const reply = (await remote.transport.call({ method: "POST", path, body, signal })) as Declared;
  // A schedule that runs as the code says is no reason for a warning.
  const changes = reply.changes.filter(({ to }) => to !== "running").map(({ text }) => text);
  for (const text of [...changes, ...reply.warnings]) remote.transport.log.warn(text);
  return reply;
}
