// SPDX-License-Identifier: Apache-2.0
// Says in sentences what state one job is in, and why.
import * as format from './format.js';
import {hasEnded, STATES} from './job-states.js';
import {isWaiting, waitOf} from './job-wait.js';
import {spaced} from './words.js';

/**
 * A job with `unique` gives way to an older job, and any job with a name gives way to a newer one with `replace`.
 * @param {object} job
 */
function gaveWay({offset, gave_way_to: survivor, job_options: options}) {
  if (survivor === undefined && options?.replace === undefined) {
    return {title: 'Gave way', one: 'The job gave way to another job of the same name, so it did not run.'};
  }
  return survivor === undefined || BigInt(survivor) > BigInt(offset)
    ? {title: 'Replaced', one: 'A newer job of the same name has replaced this one, so it does not run.'}
    : {title: 'Gave way', one: 'An older job of the same name was already waiting, so this one did not run.'};
}

/**
 * The server stores a cancelled job as skipped, so `cancelled` is known of a finished job only if this page has seen it.
 * @param {object} job
 */
function skipped(job) {
  if (job.skip_reason === 'gave_way') {
    return gaveWay(job);
  }
  if (job.skip_reason === 'expired') {
    return {title: 'Expired', one: 'The job expired before it began, so it did not run.'};
  }
  return job.cancelled
    ? {title: 'Cancelled', one: 'The job was cancelled, so it is not handed out again.'}
    : {title: 'Cancelled or skipped'};
}

/**
 * Returns the title, the tone and the first sentence where they differ from those of the job's state.
 * @param {object} job
 */
function specialMeaning(job) {
  switch (job.state) {
    case 'skipped':
      return skipped(job);
    case 'finished':
      return {title: 'Finished'};
    case 'retrying':
      return job.waits_for === 'put_off' && {title: 'Put off', tone: 'plain'};
    case 'dead':
      return (
        job.moved && {
          one: `The job was moved to its dead letter ${job.queue ? 'queue' : 'topic'}. It runs again if you retry it.`,
        }
      );
    default:
      return null;
  }
}

/**
 * @param {object} job
 * @param {?object} group null if the page has not read it
 * @param {string} at the group's path
 * @returns {{title: string, tone: string, sentences: unknown[]}} a sentence is a text, or a list of texts and links
 */
export function meaningOf(job, group, at) {
  const {title = spaced(job.state), tone = 'plain', one} = {...STATES[job.state], ...specialMeaning(job)};
  const sentences = [...(isWaiting(job) ? waitOf(job, group, at) : [one]), deliveriesOf(job), cancellationOf(job)];
  return {title, tone, sentences: sentences.filter(Boolean)};
}

/**
 * The server's count begins again when somebody retries a dead job, but the job's earlier failures stay.
 * @param {object} job
 */
function deliveriesOf({state, delivery_count: counted, failures = []}) {
  const times = (count) => (count === 1 ? 'once' : format.plural(count, 'time'));
  const seen = failures.length + Number(state === 'running' || state === 'done');
  if (seen > counted) {
    return `It was delivered at least ${times(seen)}. Its count of tries is ${format.count(counted)}, which leaves out returned deliveries and those before a manual retry or a reset.`;
  }
  return counted > 0 && `It was delivered ${times(counted)} since it was sent or manually retried.`;
}

/** @param {object} job */
function cancellationOf({state, cancelled}) {
  if (cancelled && state === 'done') {
    return 'It was cancelled while it ran, but its worker has finished it.';
  }
  return cancelled && !hasEnded(state) && 'It was cancelled, so it is not handed out again.';
}
