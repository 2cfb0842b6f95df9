// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../errors.js";
import { isRefusal } from "../http/replies.js";
import type { Request } from "../http/server.js";
import type { Queue } from "../queue.js";
import { asMembers, differs } from "../queue-options.js";
import { NEW_QUEUE, type Place, type RemoteQueue } from "../remote-queue.js";
import { isSameSchedule } from "../schedule.js";
import { validate } from "../schema.js";
import type { WireSchedule } from "../wire.js";

const LIMITS = ["max_deliveries", "rate_limit", "max_in_flight", "rate_limit_per_key", "max_in_flight_per_key"];
const NO_LIMIT = /^\s*(|0|none|off|unlimited)\s*$/i;

/**
 * Tries once to make a queue on the server match the code: it creates the queue, and sets the options and schedules
 * that differ. It keeps the pauses that users have made, and deletes nothing.
 */
export async function setUp(queue: Queue, withSchedules: boolean, signal: AbortSignal): Promise<Place> {
  const { remote } = queue;
  const place = await setOptions(remote, signal);
  if (withSchedules) await setSchedules(queue, place, signal);
  if (Number(place.options.max_deliveries) === 0) {
    warn(remote, "has no limit of deliveries, so a job that always fails runs for ever. Set maxDeliveries.");
  }
  logUnnamedLimits(remote, place);
  return place;
}

/** A limit that somebody has left behind, as after an emergency, would otherwise slow the queue without a trace. */
function logUnnamedLimits(remote: RemoteQueue, { options }: Place): void {
  const unnamed = LIMITS.filter((name) => !remote.options.some((option) => option.name === name))
    .filter((name) => !NO_LIMIT.test(options[name] ?? ""))
    .filter((name) => name !== "max_deliveries" || Number(options[name]) !== NEW_QUEUE.max_deliveries)
    .map((name) => `${name}=${String(options[name])}`);
  if (unnamed.length > 0) warn(remote, `has limits that the code does not name, and they stay: ${unnamed.join(" ")}`);
}

async function setOptions(remote: RemoteQueue, signal: AbortSignal): Promise<Place> {
  remote.forget();
  const place = await remote.place(signal);
  const changes = remote.options.filter((option) => differs(option, place.options[option.name]));
  if (changes.length === 0) return place;
  const body = JSON.stringify({ options: asMembers(changes) });
  const refusal = await refusalOf(remote, { method: "PUT", path: place.groupPath, body, signal });
  if (refusal === undefined) {
    const made = changes.map(({ name, value }) => `${name} from ${place.options[name] || "not set"} to ${value}`);
    warn(remote, `differed from the code, so this worker has changed ${made.join(", ")}.`);
    remote.forget();
    return remote.place(signal);
  }
  const lacking = changes
    .filter(({ name, value }) => LIMITS.includes(name) && !NO_LIMIT.test(String(value)))
    .filter(({ name }) => NO_LIMIT.test(place.options[name] ?? ""));
  if (lacking.length > 0) throw lacks(remote, `the limit ${lacking.map(({ name }) => name).join(", ")}`, refusal);
  const list = changes.map(({ name, value }) => `${name} is ${place.options[name] || "not set"} instead of ${value}`);
  warn(remote, `differs from the code, and this user may not change it: ${list.join(", ")}.`);
  return place;
}

async function setSchedules(queue: Queue, place: Place, signal: AbortSignal): Promise<void> {
  const { remote, declaredSchedules: schedules, tasks } = queue;
  const path = `${place.topicPath}/schedules`;
  let listed: WireSchedule[];
  try {
    // The schedules that were set at run time are none of the worker's business, and there may be thousands.
    const request = { method: "GET", path: `${path}?declared_by=code,file,none`, signal } as const;
    listed = (await remote.transport.call(request)) as WireSchedule[];
  } catch (error) {
    // Such a user may not claim jobs either, and the first claim names the missing permission.
    if (isRefusal(error, 403) && schedules.size === 0) return;
    throw error;
  }
  const present = new Map(listed.map((one) => [one.name, one]));
  for (const { name, ...schedule } of schedules.values()) {
    const schema = tasks.get(schedule.task)?.schema;
    if (schema !== undefined) await validate(schema, JSON.parse(schedule.payload), schedule.task);
    const old = present.get(name);
    // A schedule whose user may no longer send has a problem, and setting it again takes it over.
    const runsAsDeclared = old !== undefined && !old.problem && !old.dropped && isSameSchedule(schedule, old);
    if (runsAsDeclared && old.declared_by === "code") continue;
    const body = JSON.stringify({ ...schedule, declared_by: "code" });
    const own = `${path}/${encodeURIComponent(name)}`;
    const refusal = await refusalOf(remote, { method: "PUT", path: own, body, signal }, 409);
    if (refusal === undefined || runsAsDeclared) continue;
    if (refusal.status === 409) {
      if (refusal.code !== "schedule_name_taken") throw refusal;
      warn(remote, `does not get the code's schedule "${name}", because that name is in use. Rename it in the code.`);
      continue;
    }
    if (old === undefined) throw lacks(remote, `the schedule "${name}"`, refusal);
    warn(remote, `has a schedule "${name}" that does not run as the code says, and this user may not set it.`);
  }
  await dropLeftovers(queue, path, listed, signal);
}

/** Pauses the schedules that the code has replaced, until it declares them again, and warns of its other leftovers. */
async function dropLeftovers(
  { remote, declaredSchedules: schedules }: Queue,
  path: string,
  present: WireSchedule[],
  signal: AbortSignal,
): Promise<void> {
  const scheduledTasks = new Set<string | null>([...schedules.values()].map(({ task }) => task));
  const body = JSON.stringify({ dropped_by: "code" });
  const running: string[] = [];
  for (const { name, task, declared_by, paused } of present) {
    if (declared_by !== "code" || paused || schedules.has(name)) continue;
    // If the code has no schedule for the task, this may be an old worker that does not know the new schedule.
    if (!scheduledTasks.has(task)) {
      running.push(name);
      continue;
    }
    const request = { method: "POST", path: `${path}/${encodeURIComponent(name)}/pause`, body, signal } as const;
    // A 404 means that somebody has just deleted the schedule.
    const refusal = await refusalOf(remote, request, 404);
    if (refusal?.status === 403) running.push(name);
    else if (!refusal) warn(remote, `has paused its schedule "${name}", because the code declares another instead.`);
  }
  if (running.length > 0) {
    warn(
      remote,
      `has schedules that the code does not declare: ${running.join(", ")}. They run until you delete them.`,
    );
  }
}

/** Sends a request. Returns its error if the user lacks the permission, or if the reply has one of these statuses. */
async function refusalOf(
  remote: RemoteQueue,
  request: Request,
  ...statuses: number[]
): Promise<RequestFailed | undefined> {
  try {
    await remote.transport.call(request);
    return undefined;
  } catch (error) {
    if (isRefusal(error, 403, ...statuses)) return error;
    throw error;
  }
}

function lacks(remote: RemoteQueue, what: string, refusal: RequestFailed): RequestFailed {
  return new RequestFailed(
    `The queue "${remote.name}" lacks ${what}, which the code declares and this user may not set. ` +
      `Declare it in a definitions file, or give the user the permission. ${refusal.message}`,
    refusal,
  );
}

function warn(remote: RemoteQueue, predicate: string): void {
  remote.transport.log.warn(`The queue "${remote.name}" ${predicate}`);
}
