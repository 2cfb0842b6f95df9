// SPDX-License-Identifier: Apache-2.0
import { parseDuration } from "../duration.js";
import { isRefusal } from "../http/replies.js";
import type { Request } from "../http/server.js";
import type { Queue } from "../queue.js";
import { asMembers, differs } from "../queue-options.js";
import type { Place, RemoteQueue } from "../remote-queue.js";
import type { Schedule } from "../schedule.js";
import { validate } from "../schema.js";

type WireSchedule = Record<keyof Schedule | "problem", string | null> & { name: string; paused: boolean };

/**
 * Tries once to make a queue on the server match the code: it creates the queue, and sets the options and schedules
 * that differ. It never changes whether something is paused, and deletes nothing.
 */
export async function setUp(queue: Queue, withSchedules: boolean, signal: AbortSignal): Promise<Place> {
  const { remote } = queue;
  const place = await setOptions(remote, signal);
  if (withSchedules) await setSchedules(queue, place, signal);
  if (Number(place.options.max_deliveries) === 0) {
    warn(remote, "has no limit of deliveries, so a job that always fails runs for ever. Set maxDeliveries.");
  }
  return place;
}

async function setOptions(remote: RemoteQueue, signal: AbortSignal): Promise<Place> {
  remote.forget();
  const place = await remote.place(signal);
  const changes = remote.options.filter((option) => differs(option, place.options[option.name]));
  if (changes.length === 0) return place;
  const body = JSON.stringify({ options: asMembers(changes) });
  if (await ifAllowed(remote, { method: "PUT", path: place.groupPath, body, signal })) {
    remote.forget();
    return remote.place(signal);
  }
  const list = changes.map(({ name, value }) => `${name} is ${place.options[name] || "not set"} instead of ${value}`);
  warn(remote, `differs from the code, and this user may not change it: ${list.join(", ")}.`);
  return place;
}

async function setSchedules({ remote, schedules, tasks }: Queue, place: Place, signal: AbortSignal): Promise<void> {
  const path = `${place.topicPath}/schedules`;
  const listed = await ifAllowed(remote, { method: "GET", path, signal });
  const present = new Map((listed?.body as WireSchedule[] | undefined)?.map((one) => [one.name, one]));
  const refused: string[] = [];
  for (const { name, ...schedule } of schedules.values()) {
    const schema = tasks.get(schedule.task)?.schema;
    if (schema !== undefined) await validate(schema, JSON.parse(schedule.payload), schedule.task);
    const old = present.get(name);
    // A schedule whose user may no longer send has a problem, and setting it again takes it over.
    if (old !== undefined && !old.problem && isSame(schedule, old)) continue;
    const body = JSON.stringify({ ...schedule, paused: old?.paused ?? false });
    const request = { method: "PUT", path: `${path}/${encodeURIComponent(name)}`, body, signal } as const;
    if (!(listed && (await ifAllowed(remote, request)))) refused.push(name);
  }
  if (refused.length > 0) warn(remote, `may lack these schedules, which this user may not set: ${refused.join(", ")}.`);
  for (const { name, task } of present.values()) {
    if (task && !schedules.has(name)) {
      warn(remote, `has a schedule "${name}" that the code does not declare. It sends jobs until you delete it.`);
    }
  }
}

function isSame(wanted: Omit<Schedule, "name">, present: WireSchedule): boolean {
  const zone = wanted.zone ?? "UTC";
  return (
    (["task", "payload", "cron", "key"] as const).every(
      (member) => wanted[member] === (present[member] ?? undefined),
    ) &&
    zone === (present.zone ?? "UTC") &&
    Object.is(parseDuration(wanted.every ?? ""), parseDuration(present.every ?? ""))
  );
}

/** Returns undefined if the user lacks the permission for the request. */
async function ifAllowed(remote: RemoteQueue, request: Request): Promise<{ body: unknown } | undefined> {
  try {
    return { body: await remote.transport.call(request) };
  } catch (error) {
    if (isRefusal(error, 403)) return undefined;
    throw error;
  }
}

function warn(remote: RemoteQueue, predicate: string): void {
  remote.transport.log.warn(`The queue "${remote.name}" ${predicate}`);
}
