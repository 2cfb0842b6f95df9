// SPDX-License-Identifier: Apache-2.0
// What workers have said about the failures of one job, such as a stack trace.
import * as format from './format.js';
import {get} from './api.js';
import {cutNote} from './cut-note.js';
import {fill, h} from './dom.js';
import {errorBox} from './ui.js';

/** The server keeps so many failures of a job. */
const FAILURES_KEPT = 10;

/**
 * Returns a note if the server may have dropped older failures.
 * @param {object[]} failures
 */
export const olderFailuresNote = (failures) =>
  cutNote(
    {noun: 'failure', shown: failures.length, maybeMore: failures.length >= FAILURES_KEPT},
    'The server keeps only the newest.',
  );

/** Only the newest is open, and only if it is about the job's present reason. */
function failure({time, reason, detail}, isOpen) {
  return h(
    'details',
    {open: isOpen},
    h('summary', {}, `Failed at ${format.isoTime(time)}`, !isOpen && reason && `: ${reason}`),
    h('pre', {class: 'payload', tabindex: '0'}, detail),
  );
}

/** Returns an element at once, and fills it when the server has answered. */
export function jobFailures(at, job) {
  const place = h('div', {class: 'job-failures'});
  get(`${at}/jobs/${job.partition_id}/${job.offset}/failures`).then(
    ({failures, complete}) =>
      fill(
        place,
        failures.map((one, i) => failure(one, i === 0 && (!job.reason || !one.reason || one.reason === job.reason))),
        olderFailuresNote(failures),
        !complete && h('p', {class: 'hint'}, 'A broker did not answer, so some details may be missing.'),
      ),
    (e) => fill(place, errorBox(e)),
  );
  return place;
}
