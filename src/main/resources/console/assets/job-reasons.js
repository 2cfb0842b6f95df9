// SPDX-License-Identifier: Apache-2.0
// Why a job has failed. The SQS protocol has no way to send a reason, so a failure in a queue appears as a lease that ran out.
import {h} from './dom.js';

/**
 * @typedef {object} Failed
 * @property {string} [reason]
 * @property {boolean} [lease_expired]
 * @property {boolean} [source_lease_expired]
 * @property {string} [source_queue]
 * @property {string} [task_id]
 * @property {Record<string, unknown>} [headers]
 */

/**
 * Returns why the job last failed. For a dead letter that has not failed in its dead letter queue, that is why it failed
 * in the queue that it came from.
 * @param {Failed} job
 */
export const reasonOf = (job) =>
  job.reason ?? (job.source_queue === undefined ? undefined : job.headers?.['keptlog-reason']);

/** @param {Failed} job */
export const hasOutlivedLease = (job) =>
  Boolean(job.reason === undefined ? job.source_lease_expired : job.lease_expired);

/**
 * Shows the reason in a row of a table.
 * @param {Failed} job
 * @param {boolean} isQueue whether SQS clients use the job's group
 */
export function reasonCell(job, isQueue) {
  const reason = h('span', {class: 'clamped reason-text', title: reasonOf(job)}, reasonOf(job) ?? '');
  return isQueue && hasOutlivedLease(job)
    ? h('div', {class: 'reason-cell'}, reason, h('span', {class: 'hint'}, 'The code has probably thrown an error.'))
    : reason;
}

/** @param {Failed} job */
export function leaseAdvice(job) {
  const id = job.task_id === undefined ? 'its MessageId' : 'its task ID';
  return h(
    'p',
    {class: 'lease-advice'},
    'The worker did not delete this message before its lease ran out. Usually the code has thrown an error, or the worker does not know the task. ',
    `It may also have been slower than the lease, or the worker died. SQS clients send no reason, so look in the worker’s log for ${id}.`,
  );
}
