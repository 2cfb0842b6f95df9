#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
// Bills the orders of a consumer group. Usage: KEPTLOG_CLIENT_TOKEN=kpt_... worker.mjs GROUP_URL
// Without a token, it logs in with KEPTLOG_CLIENT_USERNAME and KEPTLOG_CLIENT_PASSWORD, which `keptlog dev` prints.
import {setTimeout as sleep} from 'node:timers/promises';

const {KEPTLOG_CLIENT_TOKEN: token, KEPTLOG_CLIENT_USERNAME: username = '', KEPTLOG_CLIENT_PASSWORD: password = ''} = process.env;
const authorization = token ? `Bearer ${token}` : `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;

/** Your work goes here. After a crash, the same event can come again. Work that blocks the event loop also keeps the lease from being extended. */
async function bill(event) {
  if (event.data?.order === undefined) throw new Error('not an order');
  await sleep(1000 * (event.data.seconds ?? 0));
  console.log('billed order', event.data.order);
}

/** Repeats the request until the server has decided, or `until` aborts. Returns null for no content, and for a claim that has expired. */
async function post(path, {body, until} = {}) {
  const url = new URL(process.argv[2] + path);
  const headers = {Authorization: authorization, 'Content-Type': 'application/json'};
  while (!until?.aborted) {
    try {
      const reply = await fetch(url, {method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(10_000)});
      if (reply.ok) return reply.status === 204 ? null : await reply.json();
      console.error(reply.status, await reply.text());
      if (reply.status === 409) return null;
      if (reply.status < 500 && reply.status !== 429) process.exit(1);
    } catch (error) {
      console.error(String(error.cause ?? error));
    }
    await sleep(1000);
  }
  return null;
}

/** Keeps the job from going to another worker while this one is busy with it. */
async function extend(path, leaseMs, until) {
  do {
    await sleep(leaseMs / 3, null, {ref: false});
  } while (await post(`${path}/extend`, {until}));
}

const stopping = new AbortController();
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stopping.abort());

// A signal lets the claim and its job finish, so the wait is shorter than the 10 s that Docker allows.
while (!stopping.signal.aborted) {
  const claim = await post('/claims?wait=5s', {until: stopping.signal});
  if (claim?.events.length > 0) {
    const [claimed, finished] = [`/claims/${claim.claim_id}`, new AbortController()];
    extend(claimed, claim.lease_ms, finished.signal);
    await bill(claim.events[0]).then(
      () => post(`${claimed}/ack`),
      (error) => post(`${claimed}/release`, {body: {reason: String(error).slice(0, 255), detail: error?.stack?.slice(0, 8000)}}),
    );
    finished.abort();
  }
}
