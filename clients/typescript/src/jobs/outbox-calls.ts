// SPDX-License-Identifier: Apache-2.0
// The calls that make or cancel jobs, as they go through the outbox. Each returns undefined if it has written nothing.
import { SendUnconfirmed, TimeoutError } from "../base/errors.js";
import { cancelJobRow, cancelNameRow, jobId, jobsRow, nameOf, type Part, rowIdOf, subjectOf } from "../outbox/rows.js";
import type { WrittenRow } from "../outbox/table.js";
import type { OutboxAddress } from "../outbox/unsent.js";
import type { Write, Written } from "../outbox/writer.js";
import type { EncodedJob, Post } from "../remote/encoded-job.js";
import type { JobAddress } from "../remote/job-address.js";
import type { JobQueue } from "./job-queue.js";

/** Writes a row for each part of these jobs, and returns their addresses in order. */
export async function writeJobs(
  queue: JobQueue,
  write: Write,
  all: readonly EncodedJob[],
  divide: () => Part[],
  trace: Post["traceHeaders"],
): Promise<JobAddress[] | undefined> {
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
    return jobs.map((_, index): OutboxAddress => ({
      id: idOf(index),
      position: undefined,
      unsent: { written, index },
    }));
  });
  if (result.behind !== undefined) await awaitIds(queue, addresses);
  return addresses;
}

/** A send outside a transaction always returns its ids, also if it had to line up behind unsent rows. */
async function awaitIds(queue: JobQueue, addresses: readonly JobAddress[]): Promise<void> {
  const unknown = addresses.filter(({ id }) => id === undefined);
  try {
    await queue.outbox?.unsent.awaitSent(queue, unknown, performance.now() + queue.client.retryTimeout);
  } catch (cause) {
    if (!(cause instanceof TimeoutError)) throw cause;
    throw new SendUnconfirmed("The send has given up, but its job waits in the outbox, and will be stored.", { cause });
  }
}

export function writeCancelJob(
  queue: JobQueue,
  write: Write,
  { id, position }: JobAddress & { id: string },
): Promise<Written | undefined> {
  const unsent = position === undefined ? rowIdOf(id) : undefined;
  return write(unsent === undefined ? [] : [unsent], () => [cancelJobRow(queue, id)]);
}

export function writeCancelName(
  queue: JobQueue,
  write: Write,
  task: string,
  name: string,
): Promise<Written | undefined> {
  return write([subjectOf(queue, task, name)], () => [cancelNameRow(queue, task, name)]);
}
