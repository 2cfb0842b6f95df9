// SPDX-License-Identifier: Apache-2.0
// The brokers, which serve requests, and the bookies, which store messages. The page refreshes itself.
import {get} from '../api.js';
import {cutNote} from '../cut-note.js';
import {h} from '../dom.js';
import {bytes, count, plural, span} from '../format.js';
import {loadNames} from '../names.js';
import {refreshing} from '../repeat.js';
import {card, heading, pill, table} from '../ui.js';
import {spaced} from '../words.js';

const REFRESH_EVERY_MILLIS = 3_000;
const SYNCS = {
  synced: {text: 'on', tone: 'good'},
  not_synced: {text: 'off', tone: 'bad'},
  unverified: {text: 'unknown', tone: 'warn'},
};
const ROLE_TONES = {down: 'bad', read_only: 'warn', unknown: 'warn'};
/** As in the alert KeptlogBookieNearlyFull. */
const NEARLY_FULL = 0.85;
/** This page must also load while brokers are failing. It shows IDs then. */
const NAMES_MILLIS = 3000;
const KNOWN = ['id', 'writable', 'journal_sync', 'disk_used_ratio', 'disk_free_bytes'];

export async function clusterPage({signal}) {
  const live = await refreshing(signal, REFRESH_EVERY_MILLIS, () => content(signal));
  return {title: 'Cluster', node: h('div', {}, heading('Cluster', {note: 'Brokers serve requests. Bookies store the messages.'}), live)};
}

async function content(signal) {
  const status = await get('/cluster/status', {signal});
  // Without ZooKeeper, a node knows nothing else.
  const cards = status.nodes.some((n) => n.broker === 'unknown') ? [] : await roleCards(signal);
  return [redundancyCard(status), ...cards];
}

function redundancyCard({redundant, reasons, nodes: list, oldest_check_seconds: oldest, healing}) {
  const role = (member) => (n) => (n[member] === 'none' ? '–' : pill(spaced(n[member]), ROLE_TONES[n[member]] ?? 'good'));
  const columns = [
    ['Node', (n) => h('span', {class: 'verbatim strong'}, n.name)],
    ['ZooKeeper', role('zookeeper')],
    ['Bookie', role('bookie')],
    ['Broker', role('broker')],
  ];
  return card(
    'Redundancy',
    h('p', {}, redundant ? pill('Any one node can be lost', 'good') : pill('Cannot afford to lose a node', 'warn')),
    redundant ? null : h('ul', {}, reasons.map((reason) => h('li', {}, reason))),
    healing === undefined ? null : h('p', {}, `Restoring copies: ${bytes(healing.bytes_left)} left, about ${span(healing.seconds_left)}.`),
    h('p', {}, oldest === undefined ? 'Some copies may not have been checked for damage yet.' : `The oldest check of a copy is ${span(oldest)} old.`),
    list.length === 0 ? null : table('Nodes', columns, list),
  );
}

async function roleCards(signal) {
  const [brokers, bookies, zooKeeper, ownerless, owners] = await Promise.all([
    get('/cluster/metadata', {signal}),
    get('/bookies', {signal}),
    get('/cluster/zookeeper', {signal}),
    get('/cluster/partitions?without_owner=true', {signal}),
    get('/cluster/partitions', {signal}),
  ]);
  const name = await loadNames([...ownerless.partitions, ...owners.partitions], AbortSignal.any([signal, AbortSignal.timeout(NAMES_MILLIS)]));
  return [brokerCard(brokers, owners), ownerlessCard(ownerless, name), bookieCard(bookies), zooKeeperCard(zooKeeper), ownerCard(owners, name)];
}

function brokerCard({nodes: list}, {owned}) {
  return card(
    'Brokers',
    table(
      'Brokers',
      [
        ['Name', (n) => h('span', {class: 'strong'}, n.name)],
        ['Address', (n) => h('span', {class: 'verbatim'}, `${n.ip}:${n.endpoints.http}`)],
        ['Partitions', (n) => count(owned[n.name] ?? 0), {number: true}],
        ['', (n) => (n.role === 'leader' ? h('span', {class: 'quiet'}, 'this broker') : '')],
      ],
      list,
    ),
    h('p', {class: 'hint'}, 'A broker that has died stays in this list until its session ends. The card Redundancy says if one does not answer.'),
  );
}

/** Shown only while there are partitions that nobody can use. */
function ownerlessCard({without_owner: missing, partitions}, name) {
  if (missing === 0) {
    return null;
  }
  return card(
    'Partitions without an owner',
    h('p', {class: 'hint'}, `${plural(missing, 'partition')} can’t be used until a broker takes over. This usually takes a few seconds.`),
    table(
      'Partitions without an owner',
      [
        ['Topic', (p) => name(p.stream_id, p.topic_id)],
        ['Partition', (p) => String(p.partition_id)],
      ],
      partitions,
    ),
    cutNote({noun: 'partition', shown: partitions.length, total: missing}),
  );
}

/** A row for each topic and broker. */
function ownerCard({partitions, owned, without_owner: missing}, name) {
  if (partitions.length === 0) {
    return null;
  }
  const all = Object.values(owned).reduce((sum, n) => sum + n, missing);
  const columns = [
    ['Topic', ([p]) => name(p.stream_id, p.topic_id)],
    ['Broker', ([p]) => p.broker ?? 'none'],
    ['Partitions', (group) => group.map((p) => p.partition_id).join(', ')],
  ];
  return card(
    'Owners of partitions',
    table('Owners of partitions', columns, [...Map.groupBy(partitions, (p) => `${p.stream_id}/${p.topic_id}/${p.broker}`).values()]),
    cutNote({noun: 'partition', shown: partitions.length, total: all}),
  );
}

/** Further members of the reply, by their own names. */
function more(bookie) {
  const rest = Object.entries(bookie).filter(([k, v]) => !KNOWN.includes(k) && v !== null && typeof v !== 'object');
  return rest.length === 0 ? '–' : h('ul', {class: 'plain'}, rest.map(([k, v]) => h('li', {}, `${spaced(k)}: ${v}`)));
}

function free({disk_free_bytes: size, disk_used_ratio: used}) {
  if (size === undefined) {
    return '–';
  }
  return used > NEARLY_FULL ? pill(bytes(size), 'warn') : bytes(size);
}

function writes({status, writable}) {
  if (status === 'away' || status === 'down') {
    return pill('away', 'bad');
  }
  if (status === 'no_answer') {
    return pill('no answer', 'warn');
  }
  return writable ? pill('accepted', 'good') : pill('read-only', 'warn');
}

function zooKeeperCard(servers) {
  const columns = [
    ['Server', (s) => h('span', {class: 'verbatim strong'}, s.address)],
    ['Status', (s) => (s.up ? pill(s.role, 'good') : pill('down', 'bad'))],
  ];
  return card('ZooKeeper', table('ZooKeeper', columns, servers), h('p', {class: 'hint'}, 'The cluster works while more than half of these servers are up.'));
}

function bookieCard(bookies) {
  const columns = [
    ['Bookie', (b) => h('span', {class: 'verbatim strong'}, b.id)],
    ['Writes', writes],
    ['fsync', (b) => pill(SYNCS[b.journal_sync]?.text ?? b.journal_sync, SYNCS[b.journal_sync]?.tone)],
    ['Free space', free],
  ];
  if (bookies.some((b) => Object.keys(b).some((k) => !KNOWN.includes(k)))) {
    columns.push(['More', more]);
  }
  return card(
    'Bookies',
    table('Bookies', columns, bookies),
    h('p', {class: 'hint'}, 'Messages of persisted topics are stored only on bookies that are known to fsync.'),
  );
}
