// SPDX-License-Identifier: Apache-2.0
import { randomUUID } from "node:crypto";
import { JobFailed, messageOf, RequestFailed, SendUnconfirmed } from "./errors.js";
import { bodyOf, changedNothing, isRefusal, isTransient } from "./http/replies.js";
import { retrying } from "./http/retry.js";
import { NotSent } from "./http/server.js";
import { runInline } from "./inline.js";
import { Job } from "./job.js";
import { MEMBERS_HEADER } from "./members.js";
import { writeJobs } from "./outbox/calls.js";
import { Parts } from "./outbox/rows.js";
import { throughOutbox } from "./outbox/writer.js";
import { encodeInput, type JobMembers, PreparedJob, type SendOptions, targetOf } from "./prepared-job.js";
import type { Queue } from "./queue.js";
import type { RemoteQueue } from "./remote-queue.js";
import { checkInput } from "./schema.js";
import { tracedSend } from "./tracing.js";
import { NO_ID, type WireReceipt } from "./wire.js";

/**
 * A job as `send` returns it, which also knows where it is stored. A job that went into the outbox knows that only
 * when `status` or `result` has found it on the server.
 */
export interface SentJob<Result = unknown> extends Job<Result> {
  readonly partition: number;
  readonly offset: number;
}

/** @internal A request that stores jobs. */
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

/** @internal */
export const EVENTS_TYPE = "application/vnd.keptlog.events+json";
/** @internal */
export const REQUEST_MAX_JOBS = 5_000;
/** @internal A proxy often allows 1 MiB. */
export const REQUEST_MAX_BYTES = 1_000_000;
/** The head of a send can have 8 KiB, of which a trace takes up to 3. */
const LIST_IN_HEAD_MAX = 1_024;

/** @internal Returns the list of members if all jobs have the same, and it is short enough for the request's head. */
export function sharedList(jobs: readonly PreparedJob[]): string | undefined {
  const listed = jobs[0]?.listed;
  return listed && listed.length <= LIST_IN_HEAD_MAX && jobs.every((job) => job.listed === listed) ? listed : undefined;
}

/** @internal The headers that a job needs in a request's body. */
export function ownHeaders({ members, listed }: PreparedJob, shared: string | undefined): JobMembers["headers"] {
  return listed === undefined || listed === shared ? members.headers : { ...members.headers, [MEMBERS_HEADER]: listed };
}

/** @internal Stores one job. */
export async function send(home: Queue, task: string, input: unknown, options: SendOptions): Promise<SentJob> {
  const data = encodeInput(input, task, options);
  const schema = home.tasks.get(task)?.schema;
  const { remote } = targetOf(home, task, options);
  return await throughOutbox(remote, options.transaction, async (write) => {
    // The input is checked before the options, which often come from it. The schema gets what a worker will get.
    const listed = schema && (await checkInput(schema, data, task));
    const given = new PreparedJob(home, task, data, options);
    given.listed = listed;
    return await tracedSend({ task, queue: remote.name }, async (trace) => {
      const parts = given.hooks.length > 0 ? await new Parts(trace).divideWithHooks([given]) : undefined;
      const job = parts?.[0]?.jobs[0] ?? given;
      if (remote.inline !== undefined) return (await runInline(remote, remote.inline, [job], trace))[0] as SentJob;
      const divide = () => parts ?? new Parts(trace).divide([job]);
      const written = write && (await writeJobs(remote, write, [job], divide, trace));
      return written?.[0] ?? (await storeOne(remote, job, trace));
    });
  });
}

/** @internal A job's own idempotency key, after a prefix that keeps it apart from those of other tasks. */
export function keyOf({ members, idempotencyKey }: PreparedJob): string | undefined {
  return idempotencyKey && `${members.task}:${idempotencyKey}`;
}

/** @internal The idempotency key for one of the requests of a `sendMany` with this key. */
export function partKey(key: string | undefined, part: number): string | undefined {
  return key && `:batch${part === 0 ? "" : `-${part}`}:${key}`;
}

/** @internal A header can only hold printable ASCII. The percent sign is encoded too, so that keys stay different. */
export function keyHeader(key: string): string {
  return key.replace(/[^!-$&-~]/gu, encodeURIComponent);
}

/** @internal */
export async function storeOne(
  queue: RemoteQueue,
  job: PreparedJob,
  traceHeaders: Post["traceHeaders"],
): Promise<SentJob> {
  const { members, data } = job;
  const listed = sharedList([job]);
  // The time stays out of the body, because a repeat may have another.
  const { id: drawn, headers, ...parameters } = { ...members, headers: ownHeaders(job, listed) };
  let query = "";
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined) query += `${query && "&"}${name}=${encodeURIComponent(value)}`;
  }
  // The headers of a request would lose their case, and could only have ASCII.
  const own = (drawn ?? headers) && JSON.stringify({ id: drawn, headers }).slice(0, -1);
  const body = own === undefined ? data : `{"events":[${own},"data":${data}}]}`;
  // The server says whether the repeat of a list of events is cancelled only if it lists their ids.
  if (own !== undefined) query += "&ids=true";
  const key = keyOf(job);
  const receipt = await store(queue, { query, body, type: own && EVENTS_TYPE, key, traceHeaders, listed });
  const [{ partition_id: partition, base_offset: offset, message_id: id = NO_ID }] = receipt.confirmations;
  if (receipt.cancelled !== undefined) throw cancelledRepeat(id);
  return new Job(queue, { id, position: { partition, offset } }) as SentJob;
}

/** @internal The server answers the repeat of a cancelled job like any other, but that job will never run. */
export function cancelledRepeat(id: string): JobFailed {
  const reason = "It was cancelled, and this send only repeats it. Use another idempotencyKey for a new job.";
  return new JobFailed(id, "skipped", reason);
}

/** @internal Every try has the same idempotency key, so a lost reply stores no second job. */
export async function store(
  queue: RemoteQueue,
  { query, body, type, key, traceHeaders, listed }: Post,
): Promise<WireReceipt> {
  const headers = {
    "Idempotency-Key": key === undefined ? randomUUID() : keyHeader(key),
    ...traceHeaders,
    ...(listed !== undefined && { [`Keptlog-Header-${MEMBERS_HEADER}`]: listed }),
  };
  const deadline = performance.now() + queue.client.retryTimeout;
  let mayBeStored = false as boolean;
  const post = async (): Promise<WireReceipt> => {
    const { topicPath, group } = queue.knownPlace ?? (await queue.place(AbortSignal.timeout(timeLeft(deadline))));
    // With the group, the receipt of a repeat says which jobs are cancelled.
    const path = `${topicPath}/events?${query}${key === undefined ? "" : `&group=${group}`}`;
    try {
      return bodyOf(await queue.sends.post({ path, headers, type, body, deadline })) as WireReceipt;
    } catch (error) {
      mayBeStored ||= error instanceof RequestFailed && !(error instanceof NotSent) && !changedNothing(error);
      throw error;
    }
  };
  try {
    return await retrying(queue.transport.log, { deadline }, post).catch((error: unknown) => {
      if (!isRefusal(error, 404)) throw error;
      // Somebody has deleted the queue, so this send is a first use again.
      queue.forget();
      return retrying(queue.transport.log, { deadline }, post);
    });
  } catch (cause) {
    const gaveUp = cause instanceof RequestFailed ? isTransient(cause) : performance.now() >= deadline;
    if (!gaveUp && !mayBeStored) throw cause;
    throw new SendUnconfirmed(`The send has given up, and the job may be stored. ${messageOf(cause)}`, { cause });
  }
}

function timeLeft(deadline: number): number {
  return Math.max(0, Math.ceil(deadline - performance.now())) + 1;
}
