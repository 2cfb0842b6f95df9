// SPDX-License-Identifier: Apache-2.0
// When a Celery task retries itself, Celery sends a new message with the same task ID, and deletes the old one. So each try is a job of its own.
import * as bytes from './bytes.js';
import {pill} from './ui.js';

/** @typedef {{task_id?: string, task_args?: string, group_id?: number, topic_id?: number, base64?: string}} Task */

export const ABOUT_TRIES =
  'When a Celery task retries itself, each try is a new job with the same ID. The earlier tries count as done although they have failed, so only the last try tells how the task has ended.';

/** @param {Task} job */
export const isCelery = (job) => job.task_args !== undefined && job.task_id !== undefined;

/**
 * Returns how often the task had retried itself before this job, or undefined if the message does not say.
 * @param {Task} job
 */
function retriesOf(job) {
  const text = bytes.looseText(bytes.fromBase64(job.base64 ?? ''));
  try {
    const retries = JSON.parse(text.startsWith('{') ? text : atob(text)).headers.retries;
    return Number.isInteger(retries) && retries >= 0 ? retries : undefined;
  } catch {
    return undefined; // The server reads only the beginning of a payload, so its end can be anything.
  }
}

/**
 * Returns whether the same group has another job with this job's task ID.
 * @param {Task} job
 * @param {Task[]} jobs
 */
export const hasOtherTries = (job, jobs) =>
  isCelery(job) &&
  jobs.some(
    (other) => other !== job && ['task_id', 'topic_id', 'group_id'].every((member) => other[member] === job[member]),
  );

/**
 * Returns a label such as "try 2" for a job of a Celery task that has retried itself, and false for any other job.
 * @param {Task} job
 * @param {Task[]} jobs the jobs that are shown together with it
 */
export function tryMark(job, jobs = []) {
  const retries = isCelery(job) ? retriesOf(job) : undefined;
  return retries !== undefined && (retries > 0 || hasOtherTries(job, jobs)) && pill(`try ${retries + 1}`);
}
