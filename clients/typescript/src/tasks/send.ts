// SPDX-License-Identifier: Apache-2.0
import { randomUUID } from "node:crypto";
import { JobFailed, messageOf, RequestFailed, SendUnconfirmed } from "../base/errors.js";
import { MEMBERS_HEADER } from "../base/members.js";
import { checkInput } from "../base/schema.js";
import { tracedSend } from "../base/tracing.js";
import { NO_ID, type WireReceipt } from "../base/wire.js";
import { bodyOf, changedNothing, isRefusal, isTransient } from "../http/replies.js";
import { retrying } from "../http/retry.js";
import { NotSent } from "../http/server.js";
import type { JobQueue } from "../jobs/job-queue.js";
import { Job, type SentJob } from "../jobs/job.js";
import { writeJobs } from "../jobs/outbox-calls.js";
import { Parts } from "../outbox/rows.js";
import { throughOutbox } from "../outbox/writer.js";
import { EVENTS_TYPE, keyHeader, keyOf, ownHeaders, type Post, sharedList } from "../remote/encoded-job.js";
import type { DeclaredQueue } from "./declared-queue.js";
import { runInline } from "./inline.js";
import { encodeInput, PreparedJob, type SendOptions, targetOf } from "./prepared-job.js";

/** @internal Stores one job. */
export async function send(home: DeclaredQueue, task: string, input: unknown, options: SendOptions): Promise<SentJob> {
  const data = encodeInput(input, task, options);
  const schema = home.tasks.get(task)?.schema;
  const { remote } = targetOf(home, task, options);
  return await throughOutbox(remote, options.transaction, async (write) => {
    // The input is checked before the options, which often come from it. The schema gets what a worker will get.
    const listed = schema && (await checkInput(schema, data, task));
    const given = PreparedJob.of(home, task, data, options);
    given.listed = listed;
    return await tracedSend({ task, queue: remote.name }, async (trace) => {
      const parts = given.hooks.length > 0 ? await new Parts<PreparedJob>(trace).divideWithHooks([given]) : undefined;
      const job = parts?.[0]?.jobs[0] ?? given;
      const divide = () => parts ?? new Parts(trace).divide([job]);
      const [address] = remote.inline
        ? await runInline(remote, remote.inline, [job], trace)
        : ((write && (await writeJobs(remote, write, [job], divide, trace))) ?? []);
      return address === undefined ? await storeOne(remote, job, trace) : (new Job(remote, address) as SentJob);
    });
  });
}

/** @internal */
export async function storeOne(
  queue: JobQueue,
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
  queue: JobQueue,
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
