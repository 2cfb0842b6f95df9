// SPDX-License-Identifier: Apache-2.0
// Global permissions: what they are, and the form that sets them.
import {h} from './dom.js';

export const EVERYWHERE = [
  ['manage_servers', 'Manage servers', 'resolve recovery reports and take snapshots'],
  ['read_servers', 'Read servers', 'see the overview, metrics and recovery reports'],
  ['manage_users', 'Manage users', 'create, change and delete users'],
  ['read_users', 'Read users', 'see users and their permissions'],
  ['manage_streams', 'Manage streams', 'create and delete streams; includes Read streams and Manage topics'],
  ['read_streams', 'Read streams', 'see streams; includes Read topics'],
  ['manage_topics', 'Manage topics', 'create and delete topics; includes Read topics and Send messages'],
  ['read_topics', 'Read topics', 'see topics; includes Poll messages'],
  ['poll_messages', 'Poll messages', 'read messages and store consumer offsets'],
  ['send_messages', 'Send messages', 'produce messages'],
];

/** Check boxes, one for each permission. */
export function permissionBoxes(granted = {}) {
  return h(
    'fieldset',
    {class: 'choice'},
    h('legend', {}, 'Global permissions'),
    EVERYWHERE.map(([key, title, text]) => h('label', {class: 'check'}, h('input', {type: 'checkbox', name: `may.${key}`, checked: granted?.[key] === true}), h('span', {}, title, h('span', {class: 'hint'}, `: ${text}`)))),
  );
}

/** The choice, for the API. Permissions for single streams stay as they are. */
export function chosen(values, before = null) {
  const global = Object.fromEntries(EVERYWHERE.map(([key]) => [key, values[`may.${key}`] !== undefined]));
  return {global, streams: before?.streams ?? null};
}

const granted = (place, rights) => {
  const names = Object.keys(rights).filter((key) => rights[key] === true);
  return names.length === 0 ? '' : `${place}: ${names.join(', ').replaceAll('_', ' ')}`;
};

/** In words: the global permissions, and those for single streams and topics. */
export function inWords(permissions) {
  const everywhere = EVERYWHERE.filter(([key]) => permissions?.global?.[key] === true).map(([, title]) => title.toLowerCase());
  const single = Object.entries(permissions?.streams ?? {}).flatMap(([id, stream]) => [
    granted(`stream ${id}`, stream),
    ...Object.entries(stream.topics ?? {}).map(([topic, rights]) => granted(`stream ${id}, topic ${topic}`, rights)),
  ]);
  const parts = [everywhere.length === EVERYWHERE.length ? 'all' : everywhere.join(', '), ...single];
  return parts.filter((p) => p !== '').join('; ') || 'none';
}
