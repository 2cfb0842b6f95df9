// SPDX-License-Identifier: Apache-2.0
// The states of a job, in the API's names, and what each means.

/** `count` is the member of the group. `text` explains a list of such jobs, and `one` a single job. */
export const OPEN_STATES = {
  ready: {title: 'Ready', count: 'ready', text: 'These jobs wait for a worker.', one: 'The job waits for a worker.'},
  running: {
    title: 'Running',
    count: 'claimed',
    text: 'A worker has a lease on these jobs.',
    one: 'A worker has a lease on the job.',
  },
  retrying: {
    title: 'Retrying',
    count: 'retrying',
    tone: 'warn',
    hasReason: true,
    text: 'These jobs have failed or were put off, and come again by themselves.',
    one: 'The job has failed or was put off, and comes again by itself.',
  },
  scheduled: {
    title: 'Scheduled',
    count: 'scheduled',
    text: 'The time of these jobs has not come yet.',
    one: 'The job’s time has not come yet.',
  },
  held: {
    title: 'Held',
    count: 'held',
    tone: 'warn',
    text: 'These jobs wait behind a dead or retrying job of their key, behind a retrying job of their name, or for the other jobs of their batch.',
    one: 'The job waits behind a dead or retrying job of its key, or behind a retrying job of its name.',
  },
  dead: {
    title: 'Dead',
    count: 'dead',
    tone: 'bad',
    hasReason: true,
    text: 'These jobs wait until you retry or skip them.',
    one: 'The job runs again only if you retry it.',
  },
};

/** The group's balance counts each of these under the same name, except the last. */
export const ENDINGS = {
  done: {
    title: 'Done',
    tone: 'good',
    text: 'A worker has acknowledged these jobs.',
    one: 'A worker has acknowledged the job.',
  },
  skipped: {
    title: 'Skipped',
    text: 'These jobs were cancelled or skipped, gave way to a job of the same name, or expired before they began.',
    one: 'Somebody has cancelled or skipped the job, or the option on_dead_letter has skipped it.',
  },
  discarded: {
    title: 'Discarded',
    text: 'These jobs were purged, or deleted in their dead letter queue.',
    one: 'The job was purged, or deleted in its dead letter queue.',
  },
  handed_over: {
    title: 'Handed over',
    text: 'These jobs were moved to another queue, or left to it.',
    one: 'The job was moved to another queue, or left to it.',
  },
  lost: {
    title: 'Lost',
    tone: 'bad',
    text: 'The messages of these jobs were deleted or damaged before they were finished.',
    one: 'The message was deleted or damaged before the job was finished.',
  },
  finished: {
    title: 'Cause unknown',
    text: 'These jobs have ended, but the server has no record of how.',
    one: 'The job has ended, but the server has no record of how.',
  },
};

export const STATES = {...OPEN_STATES, ...ENDINGS};

export const hasEnded = (state) => Object.hasOwn(ENDINGS, state);
