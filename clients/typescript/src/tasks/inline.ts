// SPDX-License-Identifier: Apache-2.0
// The inline mode, in which a send runs its handler once in place of storing its job.
import { parseDuration } from "../base/duration.js";
import { InvalidInput, KeptlogError } from "../base/errors.js";
import { toJson } from "../base/json.js";
import { readInput } from "../base/schema.js";
import { storedHeaders, traced } from "../base/tracing.js";
import { headersOf, type WireJob } from "../base/wire.js";
import { Batch } from "../jobs/batch.js";
import type { JobQueue } from "../jobs/job-queue.js";
import { newId } from "../outbox/rows.js";
import { Transaction } from "../outbox/transaction.js";
import type { Post } from "../remote/encoded-job.js";
import type { InlineAddress, InlineJobs } from "../remote/inline-jobs.js";
import type { JobAddress } from "../remote/job-address.js";
import { JobContext } from "../remote/job-context.js";
import type { TaskDefinition } from "./declared-queue.js";
import type { RunningJob } from "./handler.js";
import { within } from "./hooks.js";
import { doneWith, PROGRESS_MAX_BYTES, releaseFor } from "./outcome.js";
import type { PreparedJob } from "./prepared-job.js";
import { ambiguity, tasksFor } from "./task-registry.js";

/** Runs the jobs that are due in their order, and throws what the first failing handler throws. */
export async function runInline(
  queue: JobQueue,
  memory: InlineJobs,
  jobs: readonly PreparedJob[],
  trace: Post["traceHeaders"],
  isBatch = false,
): Promise<JobAddress[]> {
  const addresses: InlineAddress[] = [];
  for (const [index, prepared] of jobs.entries()) {
    const { id = newId(), task, key, headers, deliver_after: delay, deliver_at: at } = prepared.members;
    const data: unknown = JSON.parse(prepared.data);
    const own = { task, data, headers: { ...storedHeaders(trace), ...headers }, ...(key !== undefined && { key }) };
    const job = memory.add(id, { ...own, state: "running" });
    const now = Date.now();
    const due = at === undefined ? now + parseDuration(delay ?? "0ms") : Date.parse(at);
    const isLast = isBatch && index === jobs.length - 1;
    if (due > now) {
      Object.assign(job, { state: "scheduled", due: new Date(due).toISOString() });
    } else if (isLast && memory.find(addresses).some(({ state }) => state !== "done")) {
      job.state = "held";
    } else {
      const batch = isLast
        ? new Batch(queue, { total: index, failed: 0 }, (n) => addresses[n] as JobAddress)
        : undefined;
      await run(prepared, job, batch);
    }
    addresses.push({ id, position: { partition: job.partition_id, offset: job.offset }, inline: job });
  }
  return addresses;
}

async function run(prepared: PreparedJob, stored: WireJob, batch: Batch | undefined): Promise<void> {
  const { log } = prepared.queue.client;
  const job: RunningJob = {
    id: stored.message_id as string,
    task: prepared.members.task,
    key: prepared.members.key,
    input: JSON.parse(prepared.data),
    headers: headersOf(stored),
    batch,
    deliveryCount: 1,
    lastDelivery: true,
    reason: undefined,
    scheduledFor: undefined,
    signal: new AbortController().signal,
    stopping: false,
    progress(value) {
      try {
        stored.progress = JSON.parse(toJson(value, PROGRESS_MAX_BYTES));
      } catch (error) {
        log.atTimes("progress", `The progress of ${job.task} is dropped, because it ${(error as Error).message}`);
      }
    },
  };
  // As in a worker, the handler gets none of its sender's context. Only the transaction stays, which a test may never commit.
  const context = new JobContext([], job);
  const call = Transaction.carriedInto(() => callHandler(prepared, stored, job));
  Object.assign(stored, { delivery_count: 1, started: new Date().toISOString() });
  try {
    const { result, resultError } = doneWith(await context.run(call));
    stored.state = "done";
    if (result !== undefined) stored.result = JSON.parse(result);
    if (resultError === undefined) return;
    stored.result_error = resultError;
    log.atTimes(`result of ${job.task}`, `A job of ${job.task} is done without its result. ${resultError}`);
  } catch (error) {
    Object.assign(stored, { state: "dead", reason: releaseFor(error).reason });
    throw error;
  } finally {
    Object.assign(stored, { progress: undefined, ended: new Date().toISOString() });
    context.end();
  }
}

async function callHandler({ queue, listed }: PreparedJob, stored: WireJob, job: RunningJob): Promise<unknown> {
  const tasks = tasksFor(queue).get(job.task);
  if (tasks === undefined) {
    throw new KeptlogError(`The inline mode does not know the task "${job.task}". Import the module that declares it.`);
  }
  if (tasks.length > 1) throw new KeptlogError(ambiguity(job.task, tasks));
  const task = tasks[0] as TaskDefinition;
  const { value, surplus } = task.schema ? await readInput(task.schema, job.input, listed, task) : { value: job.input };
  if (surplus !== undefined) throw new InvalidInput(surplus);
  const span = { id: job.id, task: job.task, queue: queue.name };
  return await traced(stored, span, () => within(task.queue.hooks, job, () => task.handler(value as never, job)));
}
