// SPDX-License-Identifier: Apache-2.0
// How the console names a job, and the addresses of its pages about jobs.
import {valueText} from './event.js';

/**
 * A job as the API returns it. Only the members that name it are listed here.
 * @typedef {object} Job
 * @property {number} partition_id
 * @property {number | string} offset
 * @property {string} [message_id]
 * @property {string} [task]
 * @property {string} [task_id]
 * @property {string | {base64: string}} [key]
 */

/**
 * Returns the job's partition and offset, such as 0:224, which identify it within its topic.
 * @param {Job} job
 */
export const numberOf = (job) => `${job.partition_id}:${job.offset}`;

/**
 * Reads a job's number as the console writes it. Returns null for any other text, such as 09:05.
 * @param {string} text
 * @returns {?Job}
 */
export function parseNumber(text) {
  const parts = /^(?:job\s*)?#?(0|[1-9]\d{0,8}):(0|[1-9]\d{0,18})$/i.exec(text.trim());
  return parts && {partition_id: Number(parts[1]), offset: parts[2]};
}

/**
 * Returns the one ID that the console shows. A framework writes the ID of its task into its logs, so that ID comes first.
 * @param {Job} job
 */
export const idOf = (job) => job.task_id ?? job.message_id;

/** @param {Job} job */
export const titleOf = (job) => job.task ?? (job.key ? `Job for ${valueText(job.key)}` : `Job ${numberOf(job)}`);

/**
 * Returns the address of a group's job board.
 * @param {string} at the group's path in the API
 */
export function boardAddress(at) {
  const [, , stream, , topic, , group] = at.split('/');
  return `#/groups/${stream}/${topic}/${group}`;
}

/**
 * Returns the address of a job's page. It includes the message's ID if that is known, because a purge or a restore can give the offset to another message.
 * @param {string} at the group's path in the API
 * @param {Job} job
 */
export const jobAddress = (at, job) =>
  `${boardAddress(at)}/jobs/${job.partition_id}/${job.offset}${job.message_id ? `?id=${job.message_id}` : ''}`;

/**
 * Returns the address of a search in all streams.
 * @param {string} text
 * @param {'id' | 'key' | 'q'} kind what the text is; with q, it can be an ID or a key
 */
export const searchAddress = (text, kind = 'id') => `#/jobs?${new URLSearchParams({[kind]: text})}`;
