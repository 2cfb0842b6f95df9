// SPDX-License-Identifier: Apache-2.0
// The workers of a group: who holds jobs, and who waits for some.
import * as format from './format.js';
import {get} from './api.js';
import {cutNote} from './cut-note.js';
import {h, update} from './dom.js';
import {jobAddress, numberOf} from './job-names.js';
import {repeat} from './repeat.js';
import {card, errorBox, table} from './ui.js';

const REFRESH_EVERY_MILLIS = 3_000;
const WORKERS_SHOWN_MAX = 50;

const since = (iso) => format.span(Math.max(0, Date.now() - Date.parse(iso)) / 1000);

function longestJob(at, {jobs: [job]}) {
  if (job === undefined) {
    return '–';
  }
  return h('span', {}, h('a', {href: jobAddress(at, job)}, numberOf(job)), job.since && ` for ${since(job.since)}`);
}

function list(at, {workers, complete}) {
  const columns = [
    [
      'Program',
      (worker) =>
        worker.user_agent
          ? h('span', {class: 'verbatim'}, worker.user_agent)
          : h('span', {class: 'quiet'}, 'not known'),
    ],
    ['User', (worker) => worker.user ?? '–'],
    ['Address', (worker) => worker.address ?? '–'],
    ['Running', (worker) => format.count(worker.running), {number: true}],
    ['Waiting', (worker) => format.count(worker.waiting), {number: true}],
    ['Longest job', (worker) => longestJob(at, worker), {number: true}],
    [
      'Last seen',
      (worker) => (worker.waiting > 0 ? 'now' : worker.last_seen ? `${since(worker.last_seen)} ago` : '–'),
      {number: true},
    ],
  ];
  return [
    workers.length === 0
      ? h('p', {class: 'no-jobs'}, 'No worker has asked for a job in the last 90 seconds.')
      : table('Workers', columns, workers.slice(0, WORKERS_SHOWN_MAX)),
    cutNote(
      {noun: 'worker', shown: Math.min(workers.length, WORKERS_SHOWN_MAX), total: workers.length, maybeMore: !complete},
      workers.length > WORKERS_SHOWN_MAX && 'These hold the most jobs. ',
      !complete && 'A broker did not answer, or there are too many workers to count.',
    ),
  ];
}

/** A card that keeps itself current. */
export function workersCard(at, signal) {
  const place = h('div', {class: 'workers'});
  const refresh = async () => {
    try {
      update(place, list(at, await get(`${at}/workers`, {signal})));
    } catch (e) {
      if (!signal.aborted) {
        update(place, errorBox(e));
      }
    }
  };
  refresh();
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  return card('Workers', place);
}
