// SPDX-License-Identifier: Apache-2.0
// Roles: the usual sets of permissions on a stream or a topic. The server stores only the permissions.
import {may} from './permissions.js';

/** @typedef {{title: string, text: string, stream: string[], topic: string[]}} Role its permissions are sorted */

/** @type {Record<string, Role>} */
export const ROLES = {
  viewer: {
    title: 'Viewer',
    text: 'sees jobs and messages. Like every reader, a viewer can create groups, and move the offsets of consumers through the API',
    stream: ['read_stream'],
    topic: ['read_topic'],
  },
  sender: {
    title: 'Sender',
    text: 'sends jobs and messages, and cannot read them',
    stream: ['send_messages'],
    topic: ['send_messages'],
  },
  worker: {
    title: 'Worker',
    text: 'takes, finishes and cancels jobs, and reads them and their results',
    stream: ['poll_messages'],
    topic: ['poll_messages'],
  },
  sender_and_worker: {
    title: 'Sender and worker',
    text: 'does both, like a program that waits for the results of its jobs',
    stream: ['poll_messages', 'send_messages'],
    topic: ['poll_messages', 'send_messages'],
  },
  support: {
    title: 'Support',
    text: 'is a viewer who also retries, skips and cancels jobs, and pauses queues',
    stream: ['manage_jobs', 'read_stream'],
    topic: ['manage_jobs', 'read_topic'],
  },
  manager: {
    title: 'Manager',
    text: 'does all of that, changes options and schedules, and can purge and delete',
    stream: ['manage_stream'],
    topic: ['manage_topic'],
  },
};

/**
 * The roles that the current user can grant on a stream or a topic, with their permissions there.
 *
 * @param {string} streamId
 * @param {string} [topicId]
 * @returns {Array<{key: string, title: string, permissions: string[]}>}
 */
export function grantableRoles(streamId, topicId) {
  return Object.entries(ROLES)
    .map(([key, role]) => ({key, title: role.title, permissions: topicId === undefined ? role.stream : role.topic}))
    .filter(({permissions}) => permissions.every((name) => may(name.replace(/s?$/, 's'), streamId, topicId)));
}
