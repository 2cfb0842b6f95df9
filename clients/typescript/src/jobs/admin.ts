// SPDX-License-Identifier: Apache-2.0
// The calls for an application's admin page. Each needs only the permission manage_jobs.
import { type Duration, millis } from "../base/duration.js";
import { checkName, checkOptions } from "../base/options.js";
import type { JobState } from "../base/states.js";
import { dateOf, type JobStatus, statusOf } from "../base/status.js";
import type { WireGroup, WireJob, WireTask, WireTasks, WireTimes, WireWorker } from "../base/wire.js";
import type { TransactionOptions } from "../outbox/database.js";
import { throughOutbox } from "../outbox/writer.js";
import type { JobQueue } from "./job-queue.js";
import { lookUp } from "./job.js";
import { writeCancelName } from "./outbox-calls.js";

/** The number of a queue's jobs in each state. `done` and `skipped` count since the queue's last reset or purge. */
export interface Counts {
  scheduled: number;
  ready: number;
  held: number;
  running: number;
  retrying: number;
  dead: number;
  done: number;
  skipped: number;
  paused: boolean;
  /** The end of a pause with a duration, while that lasts. */
  pausedUntil: Date | undefined;
  /** It is false if a partition could not be counted, or a broker has not answered. */
  complete: boolean;
  /** The figures of each task, by its name. Any other name gives zeros. */
  tasks: Record<string, TaskCounts>;
  /** The figures of the tasks begin again when a server starts, so they count from this time. */
  countedSince: Date;
}

/** The figures of one task. The first three count since `countedSince`, and the others are of the last hour. */
export interface TaskCounts {
  done: number;
  /** How many tries have failed. */
  failed: number;
  /** How many jobs have become dead letters. */
  died: number;
  /** How many jobs were done each second. */
  perSecond: number;
  /** The share of the tries that have failed, from 0 to 1. */
  failureShare: number;
  /** The milliseconds from when a job was due to its first try. It is undefined if nothing was measured. */
  wait: { median: number; p95: number } | undefined;
  /** The milliseconds that a try has taken. It is undefined if nothing was measured. */
  run: { median: number; p95: number } | undefined;
}

export interface PauseOptions {
  /** The pause ends by itself after this time, up to a day. It neither shortens nor lifts another pause. */
  duration?: Duration;
}

/** A worker that has asked for jobs in the last 90 s. */
export interface WorkerStatus {
  /** For this library's workers, it has the host and the process id. */
  name: string | undefined;
  user: string | undefined;
  /** Only the worker's own user, and users with `read_servers`, see it. */
  address: string | undefined;
  running: number;
  lastSeen: Date | undefined;
}

export interface ListOptions {
  /** The whole name of a task. */
  task?: string | undefined;
  key?: string | undefined;
  /** Without a state, the list has all jobs that are not finished, including dead letters. */
  state?: JobState | undefined;
  limit?: number | undefined;
}

/** Chooses the jobs to retry or skip. A filter without a value is refused, because it would select all jobs. */
export interface JobSelection {
  state: JobState;
  /** The whole name of a task. */
  task?: string;
  key?: string;
  /** Limits the call to these jobs, such as those that a page has shown. */
  ids?: readonly string[];
}

const PAGE_JOBS = 100;
const NAMED_JOBS_MAX = 1_000;

/** @internal */
export async function counts(queue: JobQueue): Promise<Counts> {
  const [group, figures] = await Promise.all([
    queue.call<WireGroup>("GET", ({ groupPath }) => groupPath),
    queue.call<WireTasks>("GET", ({ groupPath }) => `${groupPath}/tasks`),
  ]);
  const { scheduled, ready, held, claimed: running, retrying, dead } = group;
  const { done, skipped } = group.balance;
  const pausedUntil = dateOf(group.paused_until);
  const tasks = new Proxy(Object.fromEntries(figures.tasks.map((task) => [task.name, taskCounts(task)])), {
    get: (known, name): unknown =>
      typeof name === "symbol" || name in known ? Reflect.get(known, name) : taskCounts(),
  });
  return {
    ...{ scheduled, ready, held, running, retrying, dead, done, skipped },
    paused: group.paused || pausedUntil !== undefined,
    pausedUntil,
    complete: group.complete && figures.complete,
    tasks,
    countedSince: new Date(figures.counted_since * 1_000),
  };
}

function taskCounts({ done = 0, failed = 0, died = 0, recent, wait, run }: Partial<WireTask> = {}): TaskCounts {
  const timesOf = (times: WireTimes | undefined) => times && { median: times.median_ms, p95: times.p95_ms };
  const { per_second: perSecond = 0, failure_share: failureShare = 0 } = recent ?? {};
  return { done, failed, died, perSecond, failureShare, wait: timesOf(wait), run: timesOf(run) };
}

/** @internal */
export async function workers(queue: JobQueue): Promise<WorkerStatus[]> {
  const reply = await queue.call<{ workers: WireWorker[] }>("GET", ({ groupPath }) => `${groupPath}/workers`);
  return reply.workers.map((worker) => ({
    name: worker.user_agent ?? undefined,
    user: worker.user ?? undefined,
    address: worker.address ?? undefined,
    running: worker.running,
    lastSeen: dateOf(worker.last_seen),
  }));
}

/** @internal */
export async function pause(queue: JobQueue, options: PauseOptions): Promise<void> {
  // A bare duration, such as 30_000, would otherwise pause the queue for good.
  if (Object.prototype.toString.call(options) !== "[object Object]") {
    throw new TypeError('pause takes an object, such as { duration: "30s" }.');
  }
  checkOptions(options, ["duration"], "pause");
  // So would a duration that is undefined, as from a missing Retry-After.
  const duration = "duration" in options ? millis(options.duration, "duration") : undefined;
  if (queue.inline !== undefined || duration === 0) return;
  if (duration === undefined) await queue.call("PUT", ({ groupPath }) => groupPath, { options: { paused: true } });
  else await queue.call("POST", ({ groupPath }) => `${groupPath}/pause`, { duration: `${duration}ms` });
}

/** @internal */
export async function resume(queue: JobQueue): Promise<void> {
  if (queue.inline === undefined) await queue.call("PUT", ({ groupPath }) => groupPath, { options: { paused: false } });
}

/** @internal */
export async function* listJobs(queue: JobQueue, options: ListOptions): AsyncGenerator<JobStatus, void> {
  checkOptions(options, ["state", "task", "key", "limit"], "jobs");
  let { limit: left = Infinity } = options;
  if (!(left >= 0)) throw new RangeError("limit must be a number from 0 up.");
  // Without a state, the server may leave out the ready jobs, so those come in a second list.
  for (const state of options.state === undefined ? [undefined, "ready"] : [options.state]) {
    let cursor: string | null | undefined;
    do {
      if (left < 1) return;
      const limit = Math.floor(Math.min(left, PAGE_JOBS));
      const query = Object.entries({ state, exact_task: options.task, key: options.key, limit, cursor })
        .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${encodeURIComponent(String(value))}`))
        .join("&");
      const page = await queue.call<{ jobs: WireJob[]; cursor?: string | null }>(
        "GET",
        ({ groupPath }) => `${groupPath}/jobs?${query}`,
      );
      const jobs = page.jobs.filter((job) => state !== undefined || job.state !== "ready");
      for (const job of jobs) yield statusOf(job);
      left -= jobs.length;
      ({ cursor } = page);
    } while (cursor);
  }
}

/** @internal Retries or skips the selected jobs, and returns their number. */
export async function decide(queue: JobQueue, action: "retry" | "skip", selection: JobSelection): Promise<number> {
  checkOptions(selection, ["state", "task", "key", "ids"], action);
  const { ids, ...filter } = selection;
  if (typeof filter.state !== "string")
    throw new TypeError(`${action} needs a state, so that it cannot touch all jobs by mistake.`);
  // The server would read null and undefined as no filter at all.
  for (const name of ["task", "key"] as const) if (name in filter) checkName(filter[name], name);
  const post = (body: object): Promise<{ count: number; more?: boolean; bound?: string }> =>
    queue.call("POST", ({ groupPath }) => `${groupPath}/jobs/${action}`, body);
  let total = 0;
  if ("ids" in selection) {
    const jobs = await matching(queue, ids, filter);
    while (jobs.length > 0) total += (await post({ jobs: jobs.splice(0, NAMED_JOBS_MAX) })).count;
    return total;
  }
  // The bound keeps the next request from the jobs that have failed again, or were sent meanwhile.
  for (let bound: string | undefined; ;) {
    const reply = await post({ ...filter, bound });
    total += reply.count;
    if (!reply.more) return total;
    bound = reply.bound ?? bound;
  }
}

async function matching(queue: JobQueue, ids: JobSelection["ids"], filter: JobSelection): Promise<object[]> {
  if (!Array.isArray(ids)) throw new TypeError("ids must be an array of ids.");
  const addresses = [...new Set<string>(ids)].map((id) => ({ id, position: undefined }));
  return (await lookUp(queue, "status", addresses, queue.client.retryTimeout))
    .filter((job) => {
      const { state, task, key } = statusOf(job);
      return state === filter.state && (filter.task ?? task) === task && (filter.key ?? key) === key;
    })
    .map(({ partition_id, offset, message_id: id }) => ({ partition_id, offset, id }));
}

/** @internal Returns the number of the jobs, or undefined if the call has joined a transaction. */
export function cancelWaiting(
  queue: JobQueue,
  task: string,
  name: string,
  { transaction }: TransactionOptions,
): Promise<number | undefined> {
  const path = ({ groupPath }: { groupPath: string }): string => `${groupPath}/jobs/cancel-waiting`;
  return throughOutbox(queue, transaction, async (write) => {
    if (queue.inline !== undefined) return 0;
    const written = write && (await writeCancelName(queue, write, task, name));
    if (written !== undefined) return written.behind?.filter(({ kind }) => kind === "job" || kind === "replace").length;
    return (await queue.call<{ count: number }>("POST", path, { task, name })).count;
  });
}
