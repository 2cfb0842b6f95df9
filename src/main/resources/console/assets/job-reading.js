// SPDX-License-Identifier: Apache-2.0
// Reads one job from the server.
import {get, path} from './api.js';
import * as json from './json.js';

/**
 * Returns the path of the group in which a search has found a job.
 * @param {{stream: {id: number | string}, topic_id: number, group_id: number}} found
 */
export const groupPathOf = (found) =>
  path`/streams/${found.stream.id}/topics/${found.topic_id}/consumer-groups/${found.group_id}`;

/**
 * Returns the job, and its result and progress as indented JSON in `resultText` and `progressText`. These texts keep
 * every number as the worker has written it, which parsing would not.
 * @param {string} at the group's path
 * @param {import('./job-names.js').Job} job with a `message_id`, the call fails if the offset now has another message
 * @param {AbortSignal} [signal]
 */
export async function readJob(at, job, signal) {
  const query = new URLSearchParams({payload: 'base64', ...(job.message_id && {id: job.message_id})});
  const text = await get(`${at}${path`/jobs/${job.partition_id}/${job.offset}`}?${query}`, {signal, as: 'text'});
  const parsed = json.parse(text);
  const indented = 'result' in parsed || 'progress' in parsed ? json.pretty(text) : '';
  return {...parsed, resultText: memberText(indented, 'result'), progressText: memberText(indented, 'progress')};
}

/**
 * Cuts the text of one top-level member's value out of a JSON object that is indented by two spaces. Nested members are
 * indented further, so one with the same name is never taken for it.
 * @param {string} indented
 * @param {string} name
 */
function memberText(indented, name) {
  const value = new RegExp(`\\n {2}"${name}": ([^]*?)(?:,\\n {2}"|\\n}$)`).exec(indented)?.[1];
  return value?.replaceAll('\n  ', '\n');
}
