// SPDX-License-Identifier: Apache-2.0
// Permissions: which ones the current user has, and how they are described.
import {get} from './api.js';
import {loadNames} from './names.js';

export const ROOT_ID = 0;
/** The same rules as in Permissions.java. */
const INCLUDED_IN = {
  read_servers: ['manage_servers'],
  read_users: ['manage_users'],
  read_streams: ['manage_streams'],
  manage_topics: ['manage_streams'],
  read_topics: ['read_streams', 'manage_topics'],
  poll_messages: ['manage_topics'],
  manage_jobs: ['manage_topics'],
  send_messages: ['manage_topics'],
};

let me = {};

export const currentUser = () => me;

/** Called before each page, so that changed permissions apply without a new login. */
export async function loadCurrentUser(signal) {
  me = await get('/users/me', {signal});
}

/**
 * Whether the current user has a permission everywhere, or on this stream or topic. This only decides what the console offers: the server checks
 * every request.
 *
 * @param name the global name; manage_topics, for example, also stands for manage_topic on a topic
 */
export function may(name, streamId, topicId) {
  const stream = me.permissions?.streams?.[streamId];
  const direct = [me.permissions?.global, stream, stream?.topics?.[topicId]].some((rights) => rights?.[name] || rights?.[name.slice(0, -1)]);
  return me.id === ROOT_ID || direct || (INCLUDED_IN[name] ?? []).some((wider) => may(wider, streamId, topicId));
}

/** Whether the current user has a permission on at least one topic. */
export function mayAnywhere(name) {
  const inStream = ([streamId, stream]) => may(name, streamId) || Object.keys(stream.topics ?? {}).some((topicId) => may(name, streamId, topicId));
  return may(name) || Object.entries(me.permissions?.streams ?? {}).some(inStream);
}

/** Changing a user needs every permission that this user has, and only root can change root. */
export function mayChange({id, permissions}) {
  const hasAll = (rights, ...place) => Object.entries(rights ?? {}).every(([name, value]) => value !== true || may(name.replace(/s?$/, 's'), ...place));
  const inStream = ([streamId, stream]) => hasAll(stream, streamId) && Object.entries(stream.topics ?? {}).every(([topicId, topic]) => hasAll(topic, streamId, topicId));
  return may('manage_users') && (id !== ROOT_ID || me.id === ROOT_ID) && hasAll(permissions?.global) && Object.entries(permissions?.streams ?? {}).every(inStream);
}

export const EVERYWHERE = [
  ['manage_servers', 'Manage servers', 'resolve recovery reports and take snapshots'],
  ['read_servers', 'Read servers', 'see the overview, metrics and recovery reports'],
  ['manage_users', 'Manage users', 'create, change and delete users'],
  ['read_users', 'Read users', 'see users and their permissions'],
  ['manage_streams', 'Manage streams', 'create and delete streams; includes Read streams and Manage topics'],
  ['read_streams', 'Read streams', 'see streams; includes Read topics'],
  ['manage_topics', 'Manage topics', 'create and delete topics; includes the four permissions below'],
  ['read_topics', 'Read topics', 'see topics, messages and jobs, and store consumer offsets'],
  ['poll_messages', 'Poll messages', 'read messages, and take, finish and cancel jobs'],
  ['send_messages', 'Send messages', 'produce messages'],
  ['manage_jobs', 'Manage jobs', 'see, retry, skip and cancel jobs, and pause queues; with Send messages, manage schedules'],
];

const granted = (place, rights) => {
  const names = Object.keys(rights).filter((key) => rights[key] === true);
  return names.length === 0 ? '' : `${place}: ${names.join(', ').replaceAll('_', ' ')}`;
};

/**
 * Returns a function that describes the streams and topics which these permissions name.
 *
 * @param {?object} permissions
 * @param {AbortSignal} signal
 * @returns {Promise<(streamId: string, topicId?: string) => string>}
 */
export function namesIn(permissions, signal) {
  const streams = Object.entries(permissions?.streams ?? {});
  return loadNames(streams.flatMap(([id, {topics}]) => [{stream_id: id}, ...Object.keys(topics ?? {}).map((topic) => ({stream_id: id, topic_id: topic}))]), signal);
}

/**
 * In words: the global permissions, and those for single streams and topics.
 *
 * @param name the result of namesIn
 */
export function inWords(permissions, name) {
  const streams = Object.entries(permissions?.streams ?? {});
  const everywhere = EVERYWHERE.filter(([key]) => permissions?.global?.[key] === true).map(([, title]) => title.toLowerCase());
  const single = streams.flatMap(([id, stream]) => [
    granted(name(id), stream),
    ...Object.entries(stream.topics ?? {}).map(([topic, rights]) => granted(name(id, topic), rights)),
  ]);
  // Manage topics includes Manage jobs.
  const hasAll = EVERYWHERE.every(([key]) => key === 'manage_jobs' || permissions?.global?.[key] === true);
  const parts = [hasAll ? 'all' : everywhere.join(', '), ...single];
  return parts.filter((p) => p !== '').join('; ') || 'none';
}
