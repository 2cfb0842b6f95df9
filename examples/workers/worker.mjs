#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
// Bills the orders of a consumer group. Usage: KEPTLOG_CLIENT_TOKEN=kpt_... worker.mjs GROUP_URL
import {setTimeout as sleep} from 'node:timers/promises';

/** Your work goes here. After a crash, the same event can come again. */
async function bill(event) {
  if (event.data?.order === undefined) throw new Error('not an order');
  console.log('billed order', event.data.order);
}

/** Repeats the request until the server has decided. Returns null for no content, and for a claim that has expired. */
async function post(path, body) {
  const url = new URL(process.argv[2] + path);
  const headers = {Authorization: `Bearer ${process.env.KEPTLOG_CLIENT_TOKEN}`, 'Content-Type': 'application/json'};
  for (;;) {
    try {
      const reply = await fetch(url, {method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(30_000)});
      if (reply.ok) return reply.status === 204 ? null : await reply.json();
      console.error(reply.status, await reply.text());
      if (reply.status === 409) return null;
      if (reply.status < 500 && reply.status !== 429) process.exit(1);
    } catch (error) {
      console.error(String(error.cause ?? error));
    }
    await sleep(1000);
  }
}

for (;;) {
  const claim = await post('/claims?wait=20s');
  if (claim?.events.length > 0) {
    await bill(claim.events[0]).then(
      () => post(`/claims/${claim.claim_id}/ack`),
      (error) => post(`/claims/${claim.claim_id}/release`, {reason: String(error)}),
    );
  }
}
