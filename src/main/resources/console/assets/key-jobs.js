// SPDX-License-Identifier: Apache-2.0
// The jobs of one key in all queues, as a table that begins with those that have failed.
import * as format from './format.js';
import {tryMark} from './celery.js';
import {h} from './dom.js';
import {jobAddress, numberOf, searchAddress} from './job-names.js';
import {groupPathOf} from './job-reading.js';
import {reasonCell} from './job-reasons.js';
import {previewOf} from './job-rows.js';
import {hasEnded, STATES} from './job-states.js';
import {may} from './permissions.js';
import {card, pill, table} from './ui.js';
import {spaced} from './words.js';

const MOST_URGENT_FIRST = ['dead', 'lost', 'retrying'];

/** @param {{state: string}} job */
function rankOf({state}) {
  return MOST_URGENT_FIRST.includes(state)
    ? MOST_URGENT_FIRST.indexOf(state)
    : MOST_URGENT_FIRST.length + Number(hasEnded(state));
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
          h('a', {class: 'cut strong', href: addressOf(job)}, job.task ?? `Job ${numberOf(job)}`),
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
      'Failed jobs come first, and then the newest. Open a job to see its details, or to retry it.',
    ),
  );
}
