// SPDX-License-Identifier: Apache-2.0
// A text such as 12:30 can be a key or a job's number. This module finds out which jobs the number can mean.
import {get, path} from './api.js';
import {cutNote} from './cut-note.js';
import {h} from './dom.js';
import {boardOf, nameOf, placeOf} from './groups.js';
import {jobAddress, numberOf} from './job-names.js';
import {readJob} from './job-reading.js';
import {listByName} from './ui.js';

/** @typedef {import('./job-names.js').Job} Job */

/**
 * Returns what the number can mean as `node`. `address` is that of the job's page, if the search began on a board that has the job.
 * @param {Job} number
 * @param {?string} board the stream, topic and group of the board on which the search began, as in its address
 * @param {AbortSignal} signal
 * @returns {Promise<{node: unknown, address?: string}>}
 */
export async function meaningsOfNumber(number, board, signal) {
  const parts = board?.split('/').map(decodeURIComponent);
  if (parts?.length !== 3) {
    return {node: await queueChoice(number, signal)};
  }
  const at = path`/streams/${parts[0]}/topics/${parts[1]}/consumer-groups/${parts[2]}`;
  const line = (...content) => h('p', {class: 'job-number'}, content);
  try {
    const address = jobAddress(at, await readJob(at, number, signal));
    const link = h('a', {href: address}, `job ${numberOf(number)}`);
    return {node: line('The queue that you came from has a ', link, '.'), address};
  } catch (e) {
    if (signal.aborted) {
      throw e;
    }
    // The search for the key goes on in any case.
    const text = `Could not look for a job ${numberOf(number)} in the queue that you came from. ${e.message}`;
    return {node: line(e.status === 404 ? `The queue that you came from has no job ${numberOf(number)}.` : text)};
  }
}

/**
 * Every topic counts its own offsets, so a job's number needs a queue.
 * @param {Job} number
 * @param {AbortSignal} signal
 */
async function queueChoice(number, signal) {
  const {groups, more} = await get('/consumer-groups', {signal});
  const possible = groups.filter((group) => number.partition_id < group.partitions_count);
  const link = (group) =>
    h('a', {class: 'strong', href: `${boardOf(group)}/jobs/${number.partition_id}/${number.offset}`}, nameOf(group));
  const columns = [
    ['Name', link],
    ['In', placeOf],
  ];
  return (
    possible.length > 0 && [
      h('p', {class: 'job-number'}, `If you mean the job with the number ${numberOf(number)}, choose its queue.`),
      cutNote({noun: 'queue', shown: possible.length, maybeMore: more}, 'For another one, search on its board.'),
      listByName('Queues', columns, possible, nameOf, {compact: true}),
    ]
  );
}
