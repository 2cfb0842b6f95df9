// SPDX-License-Identifier: Apache-2.0
// What the pages of one topic have in common: its name, its durability, and the tabs.
import {get, path} from './api.js';
import {fill, h} from './dom.js';
import {ownStreams} from './names.js';
import {may} from './permissions.js';
import {clustered} from './server.js';
import {heading, pill, problemBox} from './ui.js';
import {POLICIES} from './words.js';

const TABS = [
  ['', 'Messages'],
  ['/produce', 'Produce', 'send_messages'],
  ['/inboxes', 'Inboxes', 'manage_topics'],
  ['/schedules', 'Schedules', 'manage_jobs', 'send_messages'],
  ['/consumers', 'Consumers'],
  ['/durability', 'Durability'],
  ['/settings', 'Settings'],
];

/** Reads the topic and its stream. */
export async function readTopic(params, signal) {
  const [stream, topic, inCluster] = await Promise.all([
    // A user may be allowed to see a topic, but not its stream.
    get(path`/streams/${params.stream}`, {signal}).catch((e) => (e.status === 403 ? hiddenStream(params.stream, signal) : Promise.reject(e))),
    get(path`/streams/${params.stream}/topics/${params.topic}`, {signal}),
    clustered(),
  ]);
  // Permissions name streams by ID. If the ID of a hidden stream is unknown, everything is offered.
  const allows = (permission) => !/^\d+$/.test(stream.id) || may(permission, stream.id, topic.id);
  return {stream, topic, inCluster, allows, at: path`/streams/${stream.id}/topics/${topic.id}`};
}

/**
 * The ID and the name of a stream that the user may not read, as far as the server tells them.
 *
 * @param {string} given the ID or the name in the page's address
 * @param {AbortSignal} signal
 */
async function hiddenStream(given, signal) {
  const isId = /^\d+$/.test(given);
  const own = (await ownStreams(signal)).find((stream) => (isId ? stream.id === Number(given) : stream.name === given));
  return {id: own?.id ?? given, name: own?.name ?? (isId ? `ID ${given}` : given), hidden: true};
}

/** The head and tabs, and below them the page. */
export function topicFrame({stream, topic, inCluster, allows, at}, tab, content) {
  const level = topic.options.durability?.value;
  const tabs = (inCluster ? [...TABS, ['/replication', 'Copies']] : TABS).filter(([, , ...needed]) => needed.every(allows));
  return h(
    'div',
    {},
    heading(topic.name, {
      crumbs: [['Streams', '#/streams'], [stream.name, stream.hidden ? '#/streams' : `#/streams/${stream.id}`]],
    }),
    h('p', {class: 'note'}, pill(level, level === 'persisted' ? 'good' : 'plain'), ' ', POLICIES[level]?.short ?? ''),
    tab !== '/durability' && problems(at),
    h('nav', {class: 'tabs', 'aria-label': 'Topic'}, h('ul', {}, tabs.map(([suffix, text]) => h('li', {}, h('a', {href: `#${at}${suffix}`, 'aria-current': suffix === tab ? 'page' : null}, text))))),
    content,
  );
}

/** Counts end where damage begins, so a damaged topic looks fine without this. */
function problems(at) {
  const place = h('div', {'aria-live': 'polite'});
  get(`${at}/durability`).then(
    (explained) => fill(place, problemBox(explained.problems)),
    (error) => fill(place, h('p', {class: 'hint'}, `Could not check for damage: ${error.message}`)),
  );
  return place;
}

/** Partitions as the options of a select. */
export function partitionOptions(topic) {
  return topic.partitions.map((p) => [p.id, `Partition ${p.id}`]);
}
