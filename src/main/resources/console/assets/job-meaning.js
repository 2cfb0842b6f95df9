// SPDX-License-Identifier: Apache-2.0
// Says in sentences what state one job is in, and why.
import * as format from './format.js';
import {h} from './dom.js';
import {jobAddress, numberOf} from './job-names.js';
import {hasEnded, STATES} from './job-states.js';
import {spaced} from './words.js';

/** The states from which a job goes to a worker without anybody's decision. */
const WAITING = ['ready', 'retrying', 'scheduled', 'held'];

/** @param {{state: string}} job */
export const isWaiting = ({state}) => WAITING.includes(state);

/**
 * Returns whether the job is the last job of a batch, and is held because of that batch. Lists and searches leave out `batch`.
 * @param {object} job
 */
export const awaitsBatch = ({state, batch, job_options: options, held_by: holder}) =>
  state === 'held' && (batch ? batch.open > 0 : options?.batch_jobs !== undefined && holder === undefined);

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
 * Returns the title and the first sentence where they differ from those of the job's state.
 * @param {object} job
 * @param {{paused?: boolean} | null} group
 */
function specialMeaning(job, group) {
  const noun = job.queue ? 'queue' : 'group';
  switch (job.state) {
    case 'skipped':
      return skipped(job);
    case 'finished':
      return {title: 'Finished'};
    case 'held':
      return awaitsBatch(job) && {one: 'The job waits for the other jobs of its batch.'};
    case 'retrying':
      return group?.paused && {one: 'The job has failed, and waits for its next try.'};
    case 'dead':
      return (
        job.moved && {
          one: `The job was moved to its dead letter ${job.queue ? 'queue' : 'topic'}. It runs again if you retry it.`,
        }
      );
    case 'ready':
      if (job.source_queue !== undefined) {
        return {one: 'The letter stays here until you send it back or skip it, or a worker of this queue takes it.'};
      }
      if (group === null) {
        return {one: `The job is ready. A worker gets it unless its ${noun} is paused.`};
      }
      return group.paused && {one: 'The job is ready.'};
    default:
      return null;
  }
}

/**
 * @param {object} job
 * @param {{paused?: boolean, at_limit?: boolean} | null} group null if the page has not read it
 * @returns {{title: string, tone: string, sentences: string[]}}
 */
export function meaningOf(job, group) {
  const {title = spaced(job.state), tone = 'plain', one} = {...STATES[job.state], ...specialMeaning(job, group)};
  const sentences = [one, delayOf(job, group), deliveriesOf(job), cancellationOf(job)];
  return {title, tone, sentences: sentences.filter(Boolean)};
}

/**
 * @param {object} job
 * @param {{paused?: boolean, at_limit?: boolean} | null} group
 */
function delayOf(job, group) {
  const noun = job.queue ? 'queue' : 'group';
  if (isWaiting(job) && group?.paused) {
    return `Its ${noun} is paused, so no worker gets the job until the ${noun} is resumed.`;
  }
  return job.state === 'ready' && group?.at_limit && `Its ${noun} is at one of its limits, which may delay the job.`;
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

/**
 * Returns paragraphs about the other jobs that decide this job's fate: its batch, the job that holds it, and the one that it gave way to.
 * @param {object} job
 * @param {string} at the group's path
 */
export function relativesOf(job, at) {
  const link = (offset) => {
    const other = {partition_id: job.partition_id, offset};
    return h('a', {href: jobAddress(at, other)}, `job ${numberOf(other)}`);
  };
  const held = job.batch?.open > 0 ? 'Jobs of its batch are held by the dead ' : 'It is held by the ';
  return [
    batchOf(job, link),
    job.held_by !== undefined && h('p', {}, held, link(job.held_by), '.'),
    job.gave_way_to !== undefined && h('p', {}, 'It gave way to the ', link(job.gave_way_to), '.'),
  ];
}

/**
 * @param {object} job
 * @param {(offset: bigint) => HTMLElement} link
 */
function batchOf({offset, batch, job_options: options}, link) {
  const total = batch?.total ?? options?.batch_jobs;
  if (total === undefined) {
    return false;
  }
  if (total === 0) {
    return h('p', {}, 'It is the last job of a batch that has no other jobs.');
  }
  const counts = batch && ['done', 'failed', 'open'].map((name) => `${format.count(batch[name])} ${name}`).join(', ');
  const [first, last] = [BigInt(offset) - BigInt(total), BigInt(offset) - 1n];
  return h(
    'p',
    {},
    `It is the last job of a batch with ${format.plural(total, 'other job')}${counts ? `: ${counts}` : ''}. `,
    total === 1 ? ['That is the ', link(first)] : ['They go from ', link(first), ' to ', link(last)],
    '.',
  );
}
