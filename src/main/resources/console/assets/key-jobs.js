// SPDX-License-Identifier: Apache-2.0
// The jobs of one key in all queues, as a table that begins with those that have failed.
import * as format from './format.js';
import {ApiError, post} from './api.js';
import {tryMark} from './celery.js';
import {h} from './dom.js';
import {jobAddress, numberOf, searchAddress} from './job-names.js';
import {groupPathOf} from './job-reading.js';
import {reasonCell} from './job-reasons.js';
import {previewOf, taskName} from './job-rows.js';
import {hasEnded, STATES} from './job-states.js';
import {may} from './permissions.js';
import {card, pill, table} from './ui.js';
import {spaced} from './words.js';

const MOST_URGENT_FIRST = ['dead', 'lost', 'retrying'];
/** The table's own state for a job that the server no longer has, as after a purge. */
const GONE = 'gone';

/** @param {{state: string}} job */
const canChange = ({state}) => state !== GONE && !hasEnded(state);

/** @param {{state: string}} job */
function rankOf({state}) {
  return MOST_URGENT_FIRST.includes(state)
    ? MOST_URGENT_FIRST.indexOf(state)
    : MOST_URGENT_FIRST.length + Number(!canChange({state}));
}

/**
 * A job's own page needs read_topic or manage_jobs, so other users get the search for its ID.
 * @param {object} job
 */
const addressOf = (job) =>
  ['read_topics', 'manage_jobs'].some((name) => may(name, job.stream.id, job.topic_id))
    ? jobAddress(groupPathOf(job), job)
    : searchAddress(job.message_id);

/** @param {object[]} jobs the finds of a search, each with its `stream` */
export function keyJobsCard(jobs) {
  const sorted = jobs.toSorted((a, b) => rankOf(a) - rankOf(b) || Date.parse(b.time ?? 0) - Date.parse(a.time ?? 0));
  const columns = [
    [
      'Job',
      (job) =>
        h(
          'span',
          {class: 'job-name'},
          taskName(job.task ?? `Job ${numberOf(job)}`, addressOf(job)),
          tryMark(job, jobs),
        ),
    ],
    [
      'State',
      (job) =>
        pill(
          job.source_queue !== undefined && job.state === 'ready' ? 'dead letter' : spaced(job.state),
          STATES[job.state]?.tone,
        ),
    ],
    ['Reason', (job) => reasonCell(job, job.queue !== undefined)],
    ['Payload', (job) => h('span', {class: 'cut verbatim'}, job.task_args ?? previewOf(job.base64 ?? ''))],
    ['In', (job) => h('span', {class: 'cut', title: `${job.stream.name}/${job.topic}`}, job.queue ?? job.group)],
    ['Sent', (job) => (job.time ? `${format.isoTime(job.time).slice(0, 16)} UTC` : '–'), {number: true}],
  ];
  const element = table('Jobs with this key', columns, sorted);
  element.classList.add('job-table', 'key-jobs');
  element.querySelectorAll('th').forEach((cell, i) => (cell.dataset.label = columns[i][0]));
  return card(
    null,
    element,
    h(
      'p',
      {class: 'hint'},
      'Failed jobs come first, and then the newest. Open a job to see its details, or to retry it. The states refresh themselves, but a job that was sent after the search needs a new search.',
    ),
  );
}

/**
 * Updates the state and the reason of each unfinished job in place, with one request for each group. If some jobs cannot be read, it
 * updates the others and then throws.
 * @param {object[]} jobs the finds of a search
 * @param {AbortSignal} signal
 */
export async function refreshStates(jobs, signal) {
  const ofGroups = [...Map.groupBy(jobs.filter(canChange), groupPathOf)];
  const ends = await Promise.allSettled(ofGroups.map(([at, some]) => refreshGroup(at, some, signal)));
  const failed = ends.find((end) => end.status === 'rejected');
  if (failed) {
    throw failed.reason;
  }
}

/**
 * @param {string} at the group's path
 * @param {object[]} jobs
 * @param {AbortSignal} signal
 */
async function refreshGroup(at, jobs, signal) {
  const named = jobs.map((job) => ({partition_id: job.partition_id, offset: BigInt(job.offset), id: job.message_id}));
  const reply = await post(`${at}/jobs/lookup`, {jobs: named, payload: 'none', details: false}, {signal});
  let failure;
  for (const {index, error, state, reason, lease_expired: leaseExpired} of reply.jobs) {
    if (error === undefined || error.status === 404) {
      Object.assign(jobs[index], {state: state ?? GONE, reason, lease_expired: leaseExpired});
    } else {
      failure = new ApiError(error.status, error);
    }
  }
  if (failure) {
    throw failure;
  }
}
