// SPDX-License-Identifier: Apache-2.0
// The calls that make or cancel jobs, as they go through the outbox. Each returns undefined if it has written nothing.
import { SendUnconfirmed, TimeoutError } from "../errors.js";
import { Job } from "../job.js";
import type { JobAddress } from "../lookups.js";
import type { PreparedJob } from "../prepared-job.js";
import type { RemoteQueue } from "../remote-queue.js";
import type { Post, SentJob } from "../send.js";
import { cancelJobRow, cancelNameRow, jobId, jobsRow, nameOf, type Part, rowIdOf, subjectOf } from "./rows.js";
import type { Write, Written, WrittenRow } from "./writer.js";

/** Writes a row for each part of these jobs, and returns their handles in order. */
export async function writeJobs(
  queue: RemoteQueue,
  write: Write,
  all: readonly PreparedJob[],
  divide: () => Part[],
  trace: Post["traceHeaders"],
): Promise<SentJob[] | undefined> {
  const subjects = all.flatMap((job) => {
    const name = nameOf(job);
    return name === undefined ? [] : subjectOf(queue, job.members.task, name);
  });
  let parts: Part[] = [];
  const result = await write(subjects, () => (parts = divide()).map((part) => jobsRow(queue, part, trace)));
  if (result === undefined) return undefined;
  const addresses = parts.flatMap(({ jobs, key }, at) => {
    const written = result.rows[at] as WrittenRow;
    const idOf = (index: number): string | undefined => (key === undefined ? jobId(written.row.id, index) : undefined);
    return jobs.map((_, index): JobAddress => ({ id: idOf(index), position: undefined, unsent: { written, index } }));
  });
  if (result.behind !== undefined) await awaitIds(queue, addresses);
  return addresses.map((address) => new Job(queue, address) as SentJob);
}

/** A send outside a transaction always returns its ids, also if it had to line up behind unsent rows. */
async function awaitIds(queue: RemoteQueue, addresses: readonly JobAddress[]): Promise<void> {
  const unknown = addresses.filter(({ id }) => id === undefined);
  try {
    await queue.outbox?.unsent.awaitSent(queue, unknown, performance.now() + queue.client.retryTimeout);
  } catch (cause) {
    if (!(cause instanceof TimeoutError)) throw cause;
    throw new SendUnconfirmed("The send has given up, but its job waits in the outbox, and will be stored.", { cause });
  }
}

export function writeCancelJob(
  queue: RemoteQueue,
  write: Write,
  { id, position }: JobAddress & { id: string },
): Promise<Written | undefined> {
  const unsent = position === undefined ? rowIdOf(id) : undefined;
  return write(unsent === undefined ? [] : [unsent], () => [cancelJobRow(queue, id)]);
}

export function writeCancelName(
  queue: RemoteQueue,
  write: Write,
  task: string,
  name: string,
): Promise<Written | undefined> {
  return write([subjectOf(queue, task, name)], () => [cancelNameRow(queue, task, name)]);
}
