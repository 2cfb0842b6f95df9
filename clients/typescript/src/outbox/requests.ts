// SPDX-License-Identifier: Apache-2.0
// The requests that a relay makes for a row. Each function tries once, and throws RequestFailed unless it succeeds.
import { RequestFailed } from "../base/errors.js";
import type { WireAnswer, WireReceipt } from "../base/wire.js";
import { bodyOf, isRefusal } from "../http/replies.js";
import { REQUEST_TIMEOUT } from "../http/server.js";
import { EVENTS_TYPE } from "../remote/encoded-job.js";
import type { Place, RemoteQueue } from "../remote/remote-queue.js";
import type { Kind, NewRow } from "./rows.js";

const QUERIES: Partial<Record<Kind, string>> = { job: "", jobs: "", batch: "last=true", withdrawn: "withdrawn=true" };

/** Makes the request of a row that has its final kind. */
export async function sendRow(queue: RemoteQueue, row: NewRow): Promise<void> {
  const { kind, body } = row;
  const query = QUERIES[kind];
  const cancel = (action: string): Promise<unknown> =>
    at(queue, ({ groupPath }) => queue.transport.call({ method: "POST", path: `${groupPath}/jobs/${action}`, body }));
  if (query !== undefined) {
    await storeJobs(queue, row, query);
  } else if (kind === "cancel_bounded") {
    await cancel("cancel-waiting");
  } else if (kind === "cancel_job") {
    for (const answer of ((await cancel("cancel")) as { jobs: WireAnswer[] }).jobs) {
      if (!("error" in answer) || answer.error.status === 404) continue;
      const { status, code, reason } = answer.error;
      throw new RequestFailed(`${code} (${status}): ${reason}`, { status, code });
    }
  } else {
    throw new RequestFailed(`This library does not know the kind "${kind}".`, { status: 400, code: "unknown_kind" });
  }
}

/** Repeats the request of a row that has been sent, to learn the ids that the server has given to its jobs. */
export function receiptOf(queue: RemoteQueue, row: NewRow): Promise<WireReceipt> {
  return storeJobs(queue, row, row.kind === "batch" ? "ids=true&last=true" : "ids=true");
}

/** Returns the body of a name's cancellation with a bound, before which the queue has its present jobs. */
export async function withBound(queue: RemoteQueue, body: string): Promise<string> {
  const reply = await at(queue, ({ groupPath }) =>
    queue.transport.call({ method: "GET", path: `${groupPath}/jobs/bound` }),
  );
  return JSON.stringify({ ...(JSON.parse(body) as object), bound: (reply as { bound: string }).bound });
}

function storeJobs(queue: RemoteQueue, row: NewRow, query: string): Promise<WireReceipt> {
  const call = { headers: { "Idempotency-Key": row.idempotency_key ?? row.id }, type: EVENTS_TYPE, body: row.body };
  return at(queue, async ({ topicPath }) => {
    const path = `${topicPath}/events${query && "?"}${query}`;
    return bodyOf(
      await queue.sends.post({ ...call, path, deadline: performance.now() + REQUEST_TIMEOUT }),
    ) as WireReceipt;
  });
}

async function at<Value>(queue: RemoteQueue, request: (place: Place) => Promise<Value>): Promise<Value> {
  try {
    return await request(await queue.place());
  } catch (error) {
    if (!isRefusal(error, 404)) throw error;
    // Somebody has deleted the queue, so this request is a first use again.
    queue.forget();
    return await request(await queue.place());
  }
}
