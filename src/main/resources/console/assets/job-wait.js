// SPDX-License-Identifier: Apache-2.0
// Says why a job waits, and links to what it waits for. The server names the cause in the job's `waits_for`, and the
// job's group adds a pause or a limit.
import * as format from './format.js';
import {h} from './dom.js';
import {isPaused, pauseEnd} from './groups.js';
import {queryOf} from './job-filter.js';
import {boardAddress, jobAddress, numberOf} from './job-names.js';
import {STATES} from './job-states.js';

/** The states from which a job goes to a worker without anybody's decision. */
const WAITING = ['ready', 'retrying', 'scheduled', 'held'];

/** @param {{state: string}} job */
export const isWaiting = ({state}) => WAITING.includes(state);

/**
 * Returns whether the job is the last job of a batch, and is held because of that batch. Lists leave out `batch`.
 * @param {object} job
 */
export const awaitsBatch = ({state, batch, job_options: options, held_by: holder}) =>
  state === 'held' && (batch ? batch.open > 0 : options?.batch_jobs !== undefined && holder === undefined);

/**
 * Makes the links from one job's page.
 * @param {object} job
 * @param {string} at the group's path
 */
function linksOf(job, at) {
  return {
    toJob(offset) {
      const other = {partition_id: job.partition_id, offset};
      return h('a', {href: jobAddress(at, other)}, `job ${numberOf(other)}`);
    },
    toList: (text, filter) => h('a', {href: `${boardAddress(at)}?${queryOf(filter)}`}, text),
  };
}

/** @typedef {ReturnType<typeof linksOf>} Links */

const nounOf = (job) => (job.queue ? 'queue' : 'group');

/** A worker can also put off a job that has failed before, and that replaces the job's reason. */
const hasJustFailed = (job) =>
  job.lease_expired || (job.failures?.length > 0 && (job.failures[0].reason ?? undefined) === job.reason);

/**
 * One sentence for each value of `waits_for`.
 * @type {Record<string, (job: object, group: ?object, links: Links) => unknown>}
 */
const CAUSES = {
  time: () => STATES.scheduled.one,
  backoff: (job) =>
    hasJustFailed(job) ? 'The job has failed, and waits for its next try.' : 'The job waits for its next try.',
  put_off: () => 'The job was put off until later. That is no failure, and uses up no try.',
  batch: () => 'The job waits for the other jobs of its batch.',
  earlier_job: (job, group, {toJob}) => [
    'The job waits behind ',
    toJob(job.waits_behind),
    job.state === 'held' ? ', which is dead or waits for its next try.' : ', which must run first.',
  ],
  key_limit: forKeyLimit,
  worker: forWorker,
};

/**
 * @param {object} job
 * @param {?object} group
 * @param {Links} links
 */
function forWorker(job, group, {toList}) {
  if (job.source_queue !== undefined) {
    return 'The letter stays here until you send it back or skip it, or a worker of this queue takes it.';
  }
  if (group === null) {
    return `The job is ready. A worker gets it unless its ${nounOf(job)} is paused.`;
  }
  if (isPaused(group)) {
    return 'The job is ready.';
  }
  const limits = limitsOf(group.options.max_in_flight, group.options.rate_limit);
  // `at_limit` is also true if only other keys are at their limits. The group's `limited` counts the jobs of those keys.
  const isFull = limits.running > 0 && group.claimed >= limits.running;
  if (group.at_limit && limits.text && (isFull || group.limited === 0)) {
    return [
      `The job is ready, but its ${nounOf(job)} is at its limit${limits.text}.`,
      limits.running > 0 && [' ', toList('Show the running jobs', {state: 'running'}), '.'],
    ];
  }
  return group.at_limit && limits.rate
    ? `The job waits for a worker, or for its ${nounOf(job)}’s rate limit of ${limits.rate}.`
    : STATES.ready.one;
}

/**
 * @param {object} job
 * @param {?object} group
 * @param {Links} links
 */
function forKeyLimit({key}, group, {toList}) {
  const limits = limitsOf(group?.options.max_in_flight_per_key, group?.options.rate_limit_per_key);
  const filter = {state: 'running', key: typeof key === 'string' ? key : undefined};
  return [
    `The job waits because its key is at its limit${limits.text}.`,
    (limits.running > 0 || !limits.rate) && [' ', toList('Show the key’s running jobs', filter), '.'],
  ];
}

/**
 * Reads the two limits of a group or of a key. `text` follows the word "limit", and is empty if neither is set.
 * @param {{value: string}} [maxInFlight]
 * @param {{value: string}} [rateLimit]
 */
function limitsOf(maxInFlight, rateLimit) {
  const [running, rate] = [Number(maxInFlight?.value ?? 0), rateLimit?.value];
  const named = [running > 0 && `${format.plural(running, 'job')} in flight`, rate].filter(Boolean);
  return {running, rate, text: named.length > 0 ? ` of ${named.join(' or ')}` : ''};
}

/** A cluster names no cause until all its brokers are upgraded. */
const causeOf = (job) => job.waits_for ?? (awaitsBatch(job) ? 'batch' : job.state === 'ready' && 'worker');

/**
 * Returns the sentences that say why a waiting job does not run now.
 * @param {object} job
 * @param {?object} group null if the page has not read it
 * @param {string} at the group's path
 */
export function waitOf(job, group, at) {
  const links = linksOf(job, at);
  const pause = group !== null &&
    isPaused(group) && [
      links.toList(`Its ${nounOf(job)} is paused`, {state: job.state}),
      `, so no worker gets the job until ${pauseEnd(group)}.`,
    ];
  return [CAUSES[causeOf(job)]?.(job, group, links) ?? STATES[job.state].one, pause];
}

/**
 * Returns paragraphs about the other jobs that this job is tied to.
 * @param {object} job
 * @param {string} at the group's path
 */
export function relativesOf(job, at) {
  const links = linksOf(job, at);
  const naming = (text, offset) => offset !== undefined && h('p', {}, text, links.toJob(offset), '.');
  const held = job.batch?.open > 0 ? 'Jobs of its batch are held by the dead ' : 'It is held by the ';
  return [
    batchOf(job, links),
    job.held_by !== job.waits_behind && naming(held, job.held_by),
    naming('It is in the batch of the last ', job.last_job),
    naming('It gave way to the ', job.gave_way_to),
  ];
}

/**
 * @param {object} job
 * @param {Links} links
 */
function batchOf({offset, batch, job_options: options, open_in_batch: open, failed_in_batch: failed}, {toJob}) {
  const total = batch?.total ?? options?.batch_jobs;
  if (total === undefined) {
    return false;
  }
  if (total === 0) {
    return h('p', {}, 'It is the last job of a batch that has no other jobs.');
  }
  const counts = batch && ['done', 'failed', 'open'].map((name) => `${format.count(batch[name])} ${name}`).join(', ');
  const [first, last] = [BigInt(offset) - BigInt(total), BigInt(offset) - 1n];
  const listing = (title, offsets, count) =>
    h(
      'p',
      {class: 'batch-jobs'},
      h('strong', {}, `${title}: `),
      offsets.map((one, i) => [i > 0 && ', ', toJob(one)]),
      count > offsets.length && ` and ${format.count(count - offsets.length)} more`,
    );
  return [
    h(
      'p',
      {},
      `It is the last job of a batch with ${format.plural(total, 'other job')}${counts ? `: ${counts}` : ''}. `,
      total === 1 ? ['That is the ', toJob(first)] : ['They go from ', toJob(first), ' to ', toJob(last)],
      '.',
    ),
    open && listing('Open', open, batch.open),
    failed && listing('Failed', failed, batch.failed),
  ];
}
