// SPDX-License-Identifier: Apache-2.0
// The part of a user's form that gives roles on single streams, queues and topics.
import {get, path} from './api.js';
import {fill, h} from './dom.js';
import {ICONS} from './icons.js';
import {withVisibleSpaces} from './name-text.js';
import {ownStreams} from './names.js';
import {may} from './permissions.js';
import {ROLES, grantableRoles} from './roles.js';
import {attempt, button, field, notice, select} from './ui.js';
import {spaced} from './words.js';

/** @typedef {string} Place a stream's ID, or the IDs of a stream and a topic, such as 3/7 */
/** @typedef {{fields: HTMLElement[], place: () => Place, label: () => string, permissions: () => string[]}} Row */

const CHOOSE = ['', 'Choose…'];
const {compare} = new Intl.Collator('en', {numeric: true});
const byText = ([, a], [, b]) => compare(a, b);
const rolesAt = (place) => grantableRoles(...place.split('/'));

/**
 * @param {Record<Place, string[]>} granted the sorted permissions that the user has in each place
 * @param {(place: Place) => string} nameOf
 * @returns {{node: HTMLElement, read: () => Record<Place, string[]>, labelOf: (place: Place) => ?string}}
 */
export function roleRows(granted, nameOf) {
  /** @type {Set<Row>} */
  const rows = new Set();
  const list = h('div', {class: 'role-rows'});
  const addButton = button('Add a stream or queue', () => attempt(addEmptyRow), {picture: ICONS.plus});
  let count = 0;

  function add(rowNamed) {
    count += 1;
    const row = rowNamed(`grant.${count}`);
    const remove = () => {
      rows.delete(row);
      node.remove();
      addButton.focus();
    };
    const node = h('div', {class: 'row'}, row.fields, button('Remove', remove, {kind: 'danger-quiet'}));
    rows.add(row);
    list.append(node);
    return node;
  }

  async function addEmptyRow() {
    const streams = may('read_streams') ? await get('/streams') : await ownStreams();
    if (streams.length === 0) {
      notice('There is no stream that you may see.', 'bad');
    } else {
      add((name) => emptyRow(name, streams))
        .querySelector('select')
        .focus();
    }
  }

  function read() {
    const chosen = {};
    for (const row of rows) {
      if (row.place() in chosen) {
        throw new Error(`“${row.label()}” has two rows. Remove one of them.`);
      }
      chosen[row.place()] = row.permissions();
    }
    return chosen;
  }

  Object.entries(granted).forEach(([place, held]) => add((name) => grantedRow(name, place, nameOf(place), held)));
  const node = h(
    'fieldset',
    {class: 'choice'},
    h('legend', {}, 'Streams and queues'),
    list,
    h('div', {class: 'actions'}, addButton),
    explanation(),
  );
  return {node, read, labelOf: (place) => [...rows].find((row) => row.place() === place)?.label()};
}

function explanation() {
  return h(
    'details',
    {},
    h('summary', {}, 'What the roles allow'),
    h(
      'div',
      {class: 'hint'},
      Object.values(ROLES).map(({title, text}) => h('p', {}, h('strong', {}, title), ` ${text}.`)),
    ),
    h(
      'p',
      {class: 'hint'},
      'A role on a queue applies to its whole topic, but not to its dead letter queue. A role on a stream also applies to its future topics.',
    ),
  );
}

/**
 * A row for permissions that the user has. If they are no role, they are offered as they are.
 *
 * @returns {Row}
 */
function grantedRow(name, place, label, held) {
  const roles = rolesAt(place);
  const own = {key: 'custom', title: `Custom: ${held.map(spaced).join(', ')}`, permissions: held};
  const present = roles.find(({permissions}) => permissions.join() === held.join()) ?? own;
  const offered = present === own ? [own, ...roles] : roles;
  const role = select(
    `${name}.role`,
    offered.map(({key, title}) => [key, title]),
    present.key,
  );
  const note = h('p', {class: 'hint covered'});
  attempt(async () => fill(note, await coveredGroups(place)));
  return {
    fields: [field(`Role on ${label}`, role), note],
    place: () => place,
    label: () => label,
    permissions: () => offered.find(({key}) => key === role.value).permissions,
  };
}

/**
 * A row in which nothing is chosen in advance, so that nobody grants a whole stream by mistake.
 *
 * @returns {Row}
 */
function emptyRow(name, streams) {
  const streamOptions = streams.map((one) => [one.id, withVisibleSpaces(one.name)]).toSorted(byText);
  const stream = select(`${name}.stream`, [CHOOSE, ...streamOptions], '', {required: true});
  const place = select(`${name}.place`, [CHOOSE], '', {required: true});
  const role = select(`${name}.role`, [CHOOSE], '', {required: true});
  const offer = (control, options) =>
    fill(
      control,
      [CHOOSE, ...options].map(([value, text]) => h('option', {value}, text)),
    );
  const note = h('p', {class: 'hint covered'});
  stream.addEventListener('change', async () => {
    const id = stream.value;
    fill(note, '');
    offer(place, []);
    offer(role, []);
    const places = id === '' ? [] : await attempt(() => placesIn(streams.find((one) => String(one.id) === id)));
    if (stream.value === id) {
      offer(place, places ?? []);
    }
  });
  place.addEventListener('change', async () => {
    const chosen = place.value;
    offer(role, chosen === '' ? [] : rolesAt(chosen).map(({key, title}) => [key, title]));
    fill(note, '');
    const covered = await attempt(() => coveredGroups(chosen));
    if (place.value === chosen) {
      fill(note, covered ?? '');
    }
  });
  return {
    fields: [field('Stream', stream), field('Queue or topic', place), field('Role', role), note],
    place: () => place.value,
    label: () => `${stream.selectedOptions[0].text}: ${place.selectedOptions[0].text}`,
    permissions: () => rolesAt(place.value).find(({key}) => key === role.value).permissions,
  };
}

/** Names the groups that a role on a topic covers, unless the topic only has one queue or the current user may not see them. */
async function coveredGroups(place) {
  const [streamId, topicId] = place.split('/');
  if (topicId === undefined || !['read_topics', 'manage_jobs'].some((name) => may(name, streamId, topicId))) {
    return '';
  }
  const groups = await get(path`/streams/${streamId}/topics/${topicId}/consumer-groups`).catch((error) => {
    // A user can keep permissions on a topic that has been deleted.
    if (error.status !== 404) {
      throw error;
    }
    return [];
  });
  const names = groups.map(({name, options}) => withVisibleSpaces(options.queue?.value || name));
  const isOneQueue = groups.length === 1 && groups[0].options.queue?.value;
  return groups.length === 0 || isOneQueue
    ? ''
    : `This role covers every queue and group of the topic: ${names.join(', ')}.`;
}

/** The options for a stream and its topics, as far as the current user can grant a role on them. */
async function placesIn({id, topics: ownTopics}) {
  const [topics, {queues}] = await Promise.all([
    may('read_topics', id) ? get(path`/streams/${id}/topics`) : ownTopics,
    get(path`/streams/${id}/queues`),
  ]);
  const queuesOf = Map.groupBy(queues, (queue) => queue.topic_id);
  const describe = (topic) => {
    const names = (queuesOf.get(topic.id) ?? []).map((queue) => queue.name).join(', ');
    if (names === topic.name) {
      return `Queue ${names}`;
    }
    const name = withVisibleSpaces(topic.name);
    return names === '' ? `Topic ${name}` : `Topic ${name} (queues: ${names})`;
  };
  const inside = topics.map((topic) => [`${id}/${topic.id}`, describe(topic)]).toSorted(byText);
  return [[String(id), 'The whole stream'], ...inside].filter(([place]) => rolesAt(place).length > 0);
}
