// SPDX-License-Identifier: Apache-2.0
// Makes the rows of the calls. docs/reference/outbox.md describes them, because all three libraries share the table.
import { hash, randomBytes } from "node:crypto";
import { parseDuration } from "../duration.js";
import type { PreparedJob } from "../prepared-job.js";
import type { RemoteQueue } from "../remote-queue.js";
import { keyHeader, keyOf, ownHeaders, partKey, type Post, REQUEST_MAX_BYTES, REQUEST_MAX_JOBS } from "../send.js";

export type Kind = "job" | "replace" | "jobs" | "batch" | "withdrawn" | "cancel_job" | "cancel_name" | "cancel_bounded";

/** A row as a call writes it. */
export interface NewRow {
  readonly id: string;
  readonly stream: string;
  readonly queue: string;
  readonly kind: Kind;
  readonly subject: string | null;
  readonly key_hash: string | null;
  readonly idempotency_key: string | null;
  readonly body: string;
}

/** A row as the relay reads it. */
export interface Row extends Omit<NewRow, "kind" | "body"> {
  readonly seq: number;
  readonly tx: string;
  kind: Kind;
  /** It is null if it is too long to be read with the row. */
  body: string | null;
  readonly error: string | null;
}

/** Some consecutive jobs of a call, which go into one row. */
export interface Part {
  readonly jobs: readonly PreparedJob[];
  /** The caller's idempotency key, with its prefix. */
  readonly key: string | undefined;
  readonly isBatch?: boolean;
}

const VERSION_7 = /^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[\da-f]{4}-[\da-f]{12}$/i;
const INDEX_DIGITS = 4;
const BATCH_MAX_JOBS = 10_000;
/** In a row, an event gains at most so many bytes for its id, its time and the names of members. */
const ID_AND_TIME_BYTES = 150;
const TRACE_PREFIX = "Keptlog-Header-";

/** Divides the jobs of a `sendMany` into rows. A job with a name or with its own idempotency key stays alone. */
export function partsOf(
  jobs: readonly PreparedJob[],
  isBatch: boolean,
  key: string | undefined,
  trace: Post["traceHeaders"],
): Part[] {
  if (isBatch) return [{ jobs: checkedBatch(jobs), key: partKey(key, 0), isBatch }];
  const added = ID_AND_TIME_BYTES + JSON.stringify(trace).length;
  const parts: { jobs: PreparedJob[]; key: string | undefined }[] = [];
  let room = 0;
  for (const job of jobs) {
    const isAlone = (nameOf(job) ?? job.idempotencyKey) !== undefined;
    const bytes = isAlone
      ? Infinity
      : added + Buffer.byteLength(JSON.stringify([job.members, job.listed])) + Buffer.byteLength(job.data);
    if (bytes > room || parts.at(-1)?.jobs.length === REQUEST_MAX_JOBS) {
      parts.push({ jobs: [], key: keyOf(job) ?? partKey(key, parts.length) });
      room = REQUEST_MAX_BYTES;
    }
    parts.at(-1)?.jobs.push(job);
    room -= bytes;
  }
  return parts;
}

/** Refuses what the server would refuse only after the commit, when no caller is left to tell. */
function checkedBatch(jobs: readonly PreparedJob[]): readonly PreparedJob[] {
  if (jobs.length > BATCH_MAX_JOBS + 1) throw new RangeError(`A batch can have at most ${BATCH_MAX_JOBS} other jobs.`);
  if (jobs.some((job) => nameOf(job) !== undefined))
    throw new TypeError("The jobs of a batch cannot have unique or replace.");
  if (jobs.at(-1)?.members.expires !== undefined) throw new TypeError("The last job of a batch cannot have expires.");
  return jobs;
}

export function nameOf({ members }: PreparedJob): string | undefined {
  return members.unique ?? members.replace;
}

export function jobsRow(queue: RemoteQueue, { jobs, key, isBatch }: Part, trace: Post["traceHeaders"]): NewRow {
  const now = Date.now();
  const id = newId(now);
  const traceHeaders = Object.fromEntries(
    Object.entries(trace).map(([name, value]) => [name.slice(TRACE_PREFIX.length).toLowerCase(), value]),
  );
  const events = jobs.map((job, index) => {
    const { deliver_after: delay, ...members } = job.members;
    // A row can wait for long, so its delay and its expiry count from now.
    if (delay !== undefined || (members.expires !== undefined && members.deliver_at === undefined)) {
      members.deliver_at = new Date(now + parseDuration(delay ?? "0ms")).toISOString();
    }
    const headers = { ...traceHeaders, ...ownHeaders(job, undefined) };
    const event = {
      id: key === undefined ? jobId(id, index) : undefined,
      ...members,
      headers: Object.keys(headers).length === 0 ? undefined : headers,
    };
    return `${JSON.stringify(event).slice(0, -1)},"data":${job.data}}`;
  });
  const { task, unique, replace, key: jobKey } = (jobs[0] as PreparedJob).members;
  const name = unique ?? replace;
  // A send with a key may be a repeat, which replaces nothing. Only the server can tell.
  const single = replace !== undefined && key === undefined ? "replace" : "job";
  return {
    ...rowFor(queue, id, isBatch ? "batch" : jobs.length > 1 ? "jobs" : single),
    ...(name !== undefined && { subject: subjectOf(queue, task, name), key_hash: keyHashOf(name, jobKey) }),
    idempotency_key: key === undefined ? null : keyHeader(key),
    body: `{"events":[${events.join()}]}`,
  };
}

export function cancelJobRow(queue: RemoteQueue, id: string): NewRow {
  const body = JSON.stringify({ jobs: [{ id }], batch: true });
  return { ...rowFor(queue, newId(Date.now()), "cancel_job"), subject: rowIdOf(id) ?? null, body };
}

export function cancelNameRow(queue: RemoteQueue, task: string, name: string): NewRow {
  const body = JSON.stringify({ task, name });
  return { ...rowFor(queue, newId(Date.now()), "cancel_name"), subject: subjectOf(queue, task, name), body };
}

function rowFor({ stream, name }: RemoteQueue, id: string, kind: Kind): Omit<NewRow, "body"> {
  return { id, stream, queue: name, kind, subject: null, key_hash: null, idempotency_key: null };
}

export function subjectOf({ stream, name: queue }: RemoteQueue, task: string, name: string): string {
  return hashOf([stream, queue, task, name].join("\0"));
}

export function keyHashOf(name: string, key: string | undefined): string | null {
  return key === undefined || key === name ? null : hashOf(key);
}

function hashOf(text: string): string {
  return hash("sha256", text).slice(0, 32);
}

/** Returns a UUID of version 7 whose last digits are free for the indexes of a row's jobs. */
function newId(time: number): string {
  const bytes = randomBytes(14);
  bytes.writeUIntBE(time, 0, 6);
  bytes.writeUInt8(0x70 | (bytes.readUInt8(6) & 0x0f), 6);
  bytes.writeUInt8(0x80 | (bytes.readUInt8(8) & 0x3f), 8);
  return `${bytes.toString("hex")}0000`.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export function jobId(rowId: string, index: number): string {
  return rowId.slice(0, -INDEX_DIGITS) + index.toString(16).padStart(INDEX_DIGITS, "0");
}

/** The id of the row that holds this job while it is unsent. It is undefined for an id that no outbox has made. */
export function rowIdOf(id: string): string | undefined {
  return VERSION_7.test(id) ? jobId(id.toLowerCase(), 0) : undefined;
}

export function indexOf(id: string): number {
  return parseInt(id.slice(-INDEX_DIGITS), 16);
}

/** The time at which a row was written, by its sender's clock. */
export function timeOf(id: string): number {
  return parseInt(id.slice(0, 8) + id.slice(9, 13), 16);
}
