// SPDX-License-Identifier: Apache-2.0
// The form in which jobs go to the server, whether directly or through an outbox.
import { MEMBERS_HEADER } from "../base/members.js";

/** A job's task and options, under the names that the server has for them. */
export interface JobMembers {
  /** The server draws the id, unless a hook had to know it. */
  readonly id?: string | undefined;
  readonly task: string;
  readonly key: string | undefined;
  readonly deliver_after: string | undefined;
  readonly deliver_at: string | undefined;
  readonly expires: string | undefined;
  readonly unique: string | undefined;
  readonly replace: string | undefined;
  readonly headers: Readonly<Record<string, string>> | undefined;
}

/** A job whose input and options are checked and encoded. */
export interface EncodedJob {
  readonly members: JobMembers;
  /** The input as JSON. */
  readonly data: string;
  readonly idempotencyKey: string | undefined;
  /** The header that lists the input's members. */
  readonly listed: string | undefined;
  /** Runs the hooks of the send, and returns a copy with this id and their headers. */
  afterHooks(id: string | undefined): Promise<this>;
}

/** A request that stores jobs. */
export interface Post {
  readonly query: string;
  readonly body: string;
  /** The content type, unless the body is one job's input. */
  readonly type: string | undefined;
  /** The caller's idempotency key, after a prefix that keeps it apart from those of other tasks. */
  readonly key: string | undefined;
  readonly traceHeaders: Readonly<Record<string, string>>;
  /** The list of members that all jobs of the request have. */
  readonly listed: string | undefined;
}

export const EVENTS_TYPE = "application/vnd.keptlog.events+json";
export const REQUEST_MAX_JOBS = 5_000;
/** A proxy often allows 1 MiB. */
export const REQUEST_MAX_BYTES = 1_000_000;
/** The head of a send can have 8 KiB, of which a trace takes up to 3. */
const LIST_IN_HEAD_MAX = 1_024;

/** Returns the list of members if all jobs have the same, and it is short enough for the request's head. */
export function sharedList(jobs: readonly EncodedJob[]): string | undefined {
  const listed = jobs[0]?.listed;
  return listed && listed.length <= LIST_IN_HEAD_MAX && jobs.every((job) => job.listed === listed) ? listed : undefined;
}

/** The headers that a job needs in a request's body. */
export function ownHeaders({ members, listed }: EncodedJob, shared: string | undefined): JobMembers["headers"] {
  return listed === undefined || listed === shared ? members.headers : { ...members.headers, [MEMBERS_HEADER]: listed };
}

/** A job's own idempotency key, after a prefix that keeps it apart from those of other tasks. */
export function keyOf({ members, idempotencyKey }: EncodedJob): string | undefined {
  return idempotencyKey && `${members.task}:${idempotencyKey}`;
}

/** The idempotency key for one of the requests of a `sendMany` with this key. */
export function partKey(key: string | undefined, part: number): string | undefined {
  return key && `:batch${part === 0 ? "" : `-${part}`}:${key}`;
}

/** A header can only hold printable ASCII. The percent sign is encoded too, so that keys stay different. */
export function keyHeader(key: string): string {
  return key.replace(/[^!-$&-~]/gu, encodeURIComponent);
}
