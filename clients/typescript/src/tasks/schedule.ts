// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis } from "../base/duration.js";
import { tryParse, withDigits } from "../base/json.js";
import { LIMIT_OPTIONS, type LimitOptions } from "../base/limits.js";
import { MEMBERS_HEADER } from "../base/members.js";
import { checkName, checkOptions } from "../base/options.js";
import { checkInput, type Schema } from "../base/schema.js";
import { headersOf, type WireSchedule } from "../base/wire.js";
import { isRefusal } from "../http/replies.js";
import type { RemoteQueue } from "../remote/remote-queue.js";
import type { Schedule, ScheduleSettings } from "./declared-queue.js";
import { encodeInput, membersOf, type SendOptions } from "./prepared-job.js";

type Times =
  | {
      /** The five fields of Unix, such as `"0 3 * * *"`, or a name such as `"@daily"`. */
      cron: string;
      /** The time zone of `cron`, such as `"Europe/Berlin"`. Default: UTC. */
      zone?: string | undefined;
      every?: undefined;
    }
  | {
      /** The time between two jobs, from a second up. `"1h"` makes a job on every hour. */
      every: Duration;
      cron?: undefined;
      zone?: undefined;
    };

interface OptionsOfJobs extends LimitOptions, Pick<SendOptions, "key" | "headers" | "expires" | "queue"> {
  /** Gives each job the schedule's name as `unique`, so that its runs never pile up. */
  unique?: boolean | undefined;
}

/** When a schedule makes its jobs, and the input and options that each of them has. */
export type ScheduleOptions<Input = object> = Times &
  OptionsOfJobs &
  (object extends Input ? { input?: Input } : { input: Input });

/** A schedule as the server has it. */
export interface ScheduleStatus {
  name: string;
  task: string | undefined;
  cron: string | undefined;
  zone: string;
  every: string | undefined;
  input: unknown;
  key: string | undefined;
  headers: Record<string, string>;
  expires: string | undefined;
  unique: boolean;
  paused: boolean;
  /** It is `runtime` after `setSchedule`, and `code` after `schedule`. */
  declaredBy: "runtime" | "code" | "file" | undefined;
  /** The next five times, or none during a pause. */
  next: Date[];
  /** Why the schedule cannot send. */
  problem: string | undefined;
}

const OPTIONS = ["cron", "zone", "every", "input", "key", "headers", "expires", "unique", "queue", ...LIMIT_OPTIONS];

/** @internal */
export function scheduleOf(name: string, task: string, schema: Schema | undefined, options: ScheduleOptions): Schedule {
  checkName(name, "A schedule's name");
  checkOptions(options, OPTIONS, "A schedule");
  const { cron, zone, input = {}, unique = false, maxDeliveries, backoff, timeLimit } = options;
  if ((cron === undefined) === (options.every === undefined))
    throw new TypeError("Give a schedule either cron or every.");
  if (typeof unique !== "boolean") {
    throw new TypeError("A schedule gives its own name to its jobs, so unique must be true or false.");
  }
  const every = options.every === undefined ? undefined : `${millis(options.every, "every")}ms`;
  const own = {
    key: options.key,
    headers: options.headers,
    expires: options.expires,
    maxDeliveries,
    backoff,
    timeLimit,
  };
  const { key, headers, expires } = membersOf(task, own);
  const payload = encodeInput(input, task);
  let checked: ScheduleSettings | undefined;
  async function settings(): Promise<ScheduleSettings> {
    if (checked !== undefined) return checked;
    const listed = schema && (await checkInput(schema, payload, task));
    const all = listed === undefined ? headers : { ...headers, [MEMBERS_HEADER]: listed };
    return (checked = { task, payload, cron, zone, every, key, headers: all, expires, unique: unique || undefined });
  }
  return { name, settings };
}

/** @internal */
export async function setSchedule(queue: RemoteQueue, schedule: Schedule): Promise<void> {
  const settings = { ...(await schedule.settings()), declared_by: "runtime" };
  if (queue.inline !== undefined) return;
  await queue.call("PUT", ({ topicPath }) => pathOf(topicPath, schedule.name), settings);
}

/** @internal Returns whether there was such a schedule. */
export async function deleteSchedule(queue: RemoteQueue, task: string, name: string): Promise<boolean> {
  if (queue.inline !== undefined) return false;
  const query = `?declared_by=runtime&task=${encodeURIComponent(task)}`;
  try {
    await queue.call("DELETE", ({ topicPath }) => pathOf(topicPath, name) + query);
    return true;
  } catch (error) {
    if (isRefusal(error, 404)) return false;
    throw error;
  }
}

/** @internal */
export async function listSchedules(queue: RemoteQueue): Promise<ScheduleStatus[]> {
  const schedules = await queue.call<WireSchedule[]>("GET", ({ topicPath }) => `${topicPath}/schedules`);
  return schedules.map((schedule) => ({
    name: schedule.name,
    task: schedule.task ?? undefined,
    cron: schedule.cron ?? undefined,
    zone: schedule.zone ?? "UTC",
    every: schedule.every ?? undefined,
    input: withDigits(tryParse(schedule.payload)),
    key: schedule.key ?? undefined,
    headers: headersOf({ headers: schedule.headers ?? {} }),
    expires: schedule.expires ?? undefined,
    unique: schedule.unique ?? false,
    paused: schedule.paused,
    declaredBy: schedule.declared_by ?? undefined,
    next: schedule.next.map((time) => new Date(time)),
    problem: schedule.problem ?? undefined,
  }));
}

function pathOf(topicPath: string, name: string): string {
  return `${topicPath}/schedules/${encodeURIComponent(name)}`;
}
