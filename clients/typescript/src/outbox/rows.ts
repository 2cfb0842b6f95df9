// SPDX-License-Identifier: Apache-2.0
// Makes the rows of the calls. docs/reference/outbox.md describes them, because all three libraries share the table.
import { hash, randomBytes } from "node:crypto";
import { parseDuration } from "../base/duration.js";
import { storedHeaders } from "../base/tracing.js";
import {
  type EncodedJob,
  keyHeader,
  keyOf,
  ownHeaders,
  partKey,
  type Post,
  REQUEST_MAX_BYTES,
  REQUEST_MAX_JOBS,
} from "../remote/encoded-job.js";
import type { RemoteQueue } from "../remote/remote-queue.js";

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
export interface Part<Job extends EncodedJob = EncodedJob> {
  /** The row's id. */
  readonly id: string;
  readonly jobs: Job[];
  /** The caller's idempotency key, with its prefix. */
  readonly key: string | undefined;
  readonly isBatch: boolean;
}

const VERSION_7 = /^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[\da-f]{4}-[\da-f]{12}$/i;
const INDEX_DIGITS = 4;
const BATCH_MAX_JOBS = 10_000;
/** In a row, an event gains at most so many bytes for its id, its time and the names of members. */
const ID_AND_TIME_BYTES = 150;

/** Divides the jobs of a call into rows. A job with a name or with its own idempotency key stays alone. */
export class Parts<Job extends EncodedJob> {
  readonly #all: Part<Job>[] = [];
  readonly #key: string | undefined;
  readonly #isBatch: boolean;
  readonly #addedBytes: number;
  /** How many more bytes the last part takes. */
  #room = 0;

  /** @param key the idempotency key of a `sendMany` */
  constructor(trace: Post["traceHeaders"], key?: string, isBatch = false) {
    this.#key = key;
    this.#isBatch = isBatch;
    this.#addedBytes = ID_AND_TIME_BYTES + JSON.stringify(trace).length;
  }

  divide(jobs: readonly Job[]): Part<Job>[] {
    for (const job of this.#isBatch ? checkedBatch(jobs) : jobs) {
      const bytes = this.#bytesOf(job);
      this.#partFor(job, bytes).jobs.push(job);
      this.#room -= bytes;
    }
    return this.#all;
  }

  /**
   * Like `divide`, but each job goes through its hooks. A job's id names its row, so the row is chosen first, and can
   * exceed its size by the headers that one job gains.
   */
  async divideWithHooks(jobs: readonly Job[]): Promise<Part<Job>[]> {
    for (const job of this.#isBatch ? checkedBatch(jobs) : jobs) {
      const part = this.#partFor(job, this.#bytesOf(job));
      const hooked = await job.afterHooks(part.key === undefined ? jobId(part.id, part.jobs.length) : undefined);
      part.jobs.push(hooked);
      this.#room -= this.#bytesOf(hooked);
    }
    return this.#all;
  }

  #partFor(job: Job, bytes: number): Part<Job> {
    const last = this.#all.at(-1);
    if (last !== undefined && (this.#isBatch || (bytes <= this.#room && last.jobs.length < REQUEST_MAX_JOBS))) {
      return last;
    }
    const key = keyOf(job) ?? partKey(this.#key, this.#all.length);
    const part = { id: newId(), jobs: [], key, isBatch: this.#isBatch };
    this.#all.push(part);
    this.#room = REQUEST_MAX_BYTES;
    return part;
  }

  #bytesOf(job: Job): number {
    if ((nameOf(job) ?? job.idempotencyKey) !== undefined) return Infinity;
    const described = JSON.stringify([job.members, job.listed]);
    return this.#addedBytes + Buffer.byteLength(described) + Buffer.byteLength(job.data);
  }
}

/** Refuses what the server would refuse only after the commit, when no caller is left to tell. */
function checkedBatch<Job extends EncodedJob>(jobs: readonly Job[]): readonly Job[] {
  if (jobs.length > BATCH_MAX_JOBS + 1) throw new RangeError(`A batch can have at most ${BATCH_MAX_JOBS} other jobs.`);
  if (jobs.some((job) => nameOf(job) !== undefined))
    throw new TypeError("The jobs of a batch cannot have unique or replace.");
  if (jobs.at(-1)?.members.expires !== undefined) throw new TypeError("The last job of a batch cannot have expires.");
  return jobs;
}

export function nameOf({ members }: EncodedJob): string | undefined {
  return members.unique ?? members.replace;
}

export function jobsRow(queue: RemoteQueue, { id, jobs, key, isBatch }: Part, trace: Post["traceHeaders"]): NewRow {
  const now = Date.now();
  const traceHeaders = storedHeaders(trace);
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
  const { task, unique, replace, key: jobKey } = (jobs[0] as EncodedJob).members;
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
  return { ...rowFor(queue, newId(), "cancel_job"), subject: rowIdOf(id) ?? null, body };
}

export function cancelNameRow(queue: RemoteQueue, task: string, name: string): NewRow {
  const body = JSON.stringify({ task, name });
  return { ...rowFor(queue, newId(), "cancel_name"), subject: subjectOf(queue, task, name), body };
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
export function newId(): string {
  const bytes = randomBytes(14);
  bytes.writeUIntBE(Date.now(), 0, 6);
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
