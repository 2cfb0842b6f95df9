// SPDX-License-Identifier: Apache-2.0
// One stream: its topics and queues, and the form that creates a topic.
import * as format from '../format.js';
import {get, path, post, remove} from '../api.js';
import {confirmDanger} from '../confirmation.js';
import {effectsOnStream} from '../deletion-effects.js';
import {h} from '../dom.js';
import {ICONS} from '../icons.js';
import {withVisibleSpaces} from '../name-text.js';
import {may} from '../permissions.js';
import {createQueue, queuesCard} from '../queue.js';
import {createSnsTopic, snsCards} from '../sns.js';
import {limitsInWords} from '../retention.js';
import {go} from '../router.js';
import {clustered, optionsOfTopics} from '../server.js';
import {NOT_AN_ID, WITH_UNIT, attempt, button, card, choice, dialog, empty, facts, field, form, heading, input, listByName, notice, pill, select} from '../ui.js';
import {OFFSET_POLICIES, POLICIES, STREAM_OPTIONS, TOPIC_OPTIONS, spaced} from '../words.js';

const PARTITIONS_DEFAULT = 1;
const POLICY_KEYS = ['durability', 'consumer_offset_durability'];
/** First in the form; options that do nothing here are left out. */
const FIRST = ['message_expiry', 'max_topic_size'];
const LEFT_OUT = ['compression_algorithm', 'replication_factor'];

export async function streamPage({params, signal, again}) {
  const stream = await get(path`/streams/${params.stream}`, {signal});
  const reports = may('read_servers') ? await get('/recovery', {signal}).catch(() => null) : [];
  const queues = await get(path`/streams/${stream.id}/queues`, {signal}).catch(() => null);
  const addQueue = may('manage_topics', stream.id) && button('Create queue', () => createQueue(stream.id, queues?.queues ?? []), {picture: ICONS.plus});
  const sns = await snsCards(stream.id, queues?.queues ?? [], {signal, again});
  const addSnsTopic = addQueue && queues?.queues.length > 0 && button('Create SNS topic', () => createSnsTopic(stream.id, again), {picture: ICONS.plus});
  const create = () => may('manage_topics', stream.id) && button('Create topic', () => attempt(() => createTopic(stream)), {kind: 'primary', picture: ICONS.plus});
  const topics =
    stream.topics.length === 0
      ? empty('No topics yet', 'A topic stores messages in one or more partitions.', create())
      : topicList(stream, (reports ?? []).filter((r) => r.open && String(r.stream_id) === String(stream.id)));
  return {
    title: stream.name,
    node: h(
      'div',
      {},
      heading(stream.name, {
        crumbs: [['Streams', '#/streams']],
        actions: [stream.topics.length > 0 && create(), addQueue, addSnsTopic, ...(may('manage_streams', stream.id) ? [purgeButton(stream, again), deleteButton(stream)] : [])],
        note: `Stream ID ${stream.id} · ${format.plural(stream.messages_count, 'message')} · ${format.size(stream.size)}`,
      }),
      (stream.warnings ?? []).map((w) => h('p', {class: 'reason'}, w.text ?? w.reason ?? w.description ?? spaced(w.code ?? w))),
      reports === null && h('p', {class: 'reason'}, 'Could not check the topics for damage.'),
      queues === null ? h('p', {class: 'reason'}, 'Could not list the queues.') : queuesCard(stream.id, queues),
      sns,
      queues?.queues.length > 0 && h('h2', {class: 'section'}, 'Topics'),
      topics,
      optionCards(stream),
    ),
  };
}

function optionCards({options}) {
  const {account_id: account, ...quorums} = options ?? {};
  return [
    account && card('SQS and SNS', facts([['Account ID', h('span', {class: 'verbatim'}, account.value)]])),
    Object.keys(quorums).length > 0 && card('Quorums', facts(Object.entries(quorums).map(([k, o]) => [STREAM_OPTIONS[k]?.label ?? k, o.value]))),
  ];
}

/** The counts of a damaged topic end where the damage begins, so they look fine without a mark. */
function topicList(stream, reports) {
  const mark = (t) => reports.some((r) => String(r.topic_id) === String(t.id)) && [' ', pill('open recovery report', 'warn')];
  return listByName(
    'Topics',
    [
      ['Name', (t) => [h('a', {class: 'strong', href: `#/streams/${stream.id}/topics/${t.id}`}, withVisibleSpaces(t.name)), mark(t)]],
      ['Durability', (t) => policy(t.options.durability?.value)],
      ['Partitions', (t) => format.count(t.partitions_count), {number: true}],
      ['Messages', (t) => format.count(t.messages_count), {number: true}],
      ['Size', (t) => format.size(t.size), {number: true}],
      ['Retention', (t) => limitsInWords(t) || 'unlimited'],
    ],
    stream.topics,
    (topic) => topic.name,
    {compact: true},
  );
}

function policy(level) {
  return h('span', {title: POLICIES[level]?.text}, pill(level ?? '–', level === 'persisted' ? 'good' : 'plain'));
}

function purgeButton(stream, again) {
  return button('Purge', () =>
    confirmDanger({
      title: 'Purge the stream',
      load: () => effectsOnStream(stream.id, false),
      text: 'This deletes the messages of all topics in this stream, and the stored offsets of all consumers. The topics stay. This cannot be undone.',
      name: stream.name,
      verb: 'Purge',
      tagged: {at: path`/streams/${stream.id}`, changed: 'the stream was purged, or its topics have changed,'},
      act: async (values, headers) => {
        await remove(path`/streams/${stream.id}/purge`, {headers});
        notice('The stream was purged.');
        again();
      },
    }),
  );
}

function deleteButton(stream) {
  return button(
    'Delete',
    () =>
      confirmDanger({
        title: 'Delete the stream',
        text: 'This deletes the stream with all that it contains. This cannot be undone.',
        load: () => effectsOnStream(stream.id, true),
        name: stream.name,
        verb: 'Delete',
        act: async () => {
          await remove(path`/streams/${stream.id}`);
          notice('The stream was deleted.');
          go('/streams');
        },
      }),
    {kind: 'danger-quiet', picture: ICONS.trash},
  );
}

async function createTopic(stream) {
  const [options, inCluster] = await Promise.all([optionsOfTopics(), clustered()]);
  const policies = Object.fromEntries(Object.entries(POLICIES).map(([k, p]) => [k, {title: p.title, text: inCluster ? p.cluster : p.text}]));
  const others = options
    .filter((o) => !POLICY_KEYS.includes(o.key) && !LEFT_OUT.includes(o.key))
    .toSorted((a, b) => FIRST.includes(b.key) - FIRST.includes(a.key));
  dialog('Create a topic', (close) =>
    form(
      [
        field('Name', input('name', {required: true, ...NOT_AN_ID}), 'For example orders. You can change the name later, but not the durability: it is “persisted” unless you choose another under Options.'),
        h(
          'details',
          {},
          h('summary', {}, 'Options'),
          choice('Durability', 'durability', policies, 'persisted'),
          field('Partitions', input('partitions_count', {required: true, type: 'number', min: 0, max: 1000, value: PARTITIONS_DEFAULT}), 'Messages are in order within a partition. You can add partitions later.'),
          others.filter((o) => FIRST.includes(o.key)).map(optionField),
          choice('Durability of consumer offsets', 'consumer_offset_durability', OFFSET_POLICIES, 'persisted'),
          others.filter((o) => !FIRST.includes(o.key)).map(optionField),
        ),
      ],
      'Create',
      async (values) => {
        const named = others.map((o) => [o.key, values[`option.${o.key}`].trim()]).filter(([, v]) => v !== '');
        const topic = await post(path`/streams/${stream.id}/topics`, {
          name: values.name,
          partitions_count: Number(values.partitions_count),
          compression_algorithm: 'none',
          message_expiry: 0,
          max_topic_size: 0,
          options: {durability: values.durability, consumer_offset_durability: values.consumer_offset_durability, ...Object.fromEntries(named)},
        });
        close();
        notice(`Topic ${topic.name} was created.`);
        go(`/streams/${stream.id}/topics/${topic.id}`);
      },
      {extra: [button('Cancel', close)], label: 'Create a topic'},
    ),
  );
}

/** Numbers come as little-endian bytes. */
function serverDefault({key, default_value: bytes}) {
  const value = bytes.reduceRight((n, byte) => (n << 8n) | BigInt(byte), 0n);
  return key.includes('size') ? format.bytes(value) : String(value);
}

/** The server's own description is the hint if there is no other. */
function optionField(option) {
  const words = TOPIC_OPTIONS[option.key] ?? {};
  const name = `option.${option.key}`;
  const values = {bool: [['', 'No'], ['true', 'Yes']], partition_resize_policy: [['', 'Allowed (mutable)'], ['fixed', 'Not allowed (fixed)']]};
  const choices = values[option.key] ?? values[option.kind];
  const control = choices ? select(name, choices, '') : input(name, {placeholder: words.placeholder ?? serverDefault(option), ...(option.key === 'message_expiry' && WITH_UNIT)});
  return field(words.label ?? spaced(option.key), control, words.hint ?? option.description);
}
