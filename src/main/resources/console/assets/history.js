// SPDX-License-Identifier: Apache-2.0
// The server's figures of the last hour. The server keeps them; only what is new is asked for again.
import {get} from './api.js';

const HOUR_SECONDS = 3_600;
const MICROS = 1e-6;

let points = [];

export const samples = () => points;

/** Asks for new points until the signal aborts, and calls back after each time: with null, or with what went wrong. */
export async function watch(signal, listener) {
  let pauseSeconds = 5;
  while (!signal.aborted) {
    if (!document.hidden) {
      try {
        pauseSeconds = await update(signal);
        listener(null);
      } catch (e) {
        if (signal.aborted) {
          return;
        }
        listener(e);
        if (e.status === 403 || e.status === 401) {
          return;
        }
      }
    }
    await new Promise((resolve) => setTimeout(resolve, pauseSeconds * 1000));
  }
}

async function update(signal) {
  const reply = await get(`/stats/history?after=${points.at(-1)?.time ?? 0}`, {signal});
  const latency = ({p50, p99}, i) => ({p50: p50[i] === null ? null : p50[i] * MICROS, p99: p99[i] === null ? null : p99[i] * MICROS});
  const fresh = reply.times.map((time, i) => ({
    time,
    produced: reply.produced_messages[i],
    producedBytes: reply.produced_bytes[i],
    consumed: reply.polled_messages[i] + reply.claimed_messages[i],
    atRiskMessages: reply.at_risk_messages[i],
    atRiskBytes: reply.at_risk_bytes[i],
    persisted: latency(reply.persisted_ack, i),
    replicated: latency(reply.replicated_ack, i),
    sync: latency(reply.sync, i),
  }));
  const all = [...points, ...fresh];
  points = all.filter((p) => p.time > all.at(-1).time - HOUR_SECONDS);
  return reply.interval_seconds;
}

/** Another user may log in next. */
export function forgetHistory() {
  points = [];
}
