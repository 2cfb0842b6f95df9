// SPDX-License-Identifier: Apache-2.0
// SNS topics: which queues they feed, what each of these got, and the dialogs that change them.
import * as format from './format.js';
import {get, path, post, remove} from './api.js';
import {confirmDanger, listed} from './confirmation.js';
import {cutNote} from './cut-note.js';
import {h} from './dom.js';
import {createOnly} from './edits.js';
import {may} from './permissions.js';
import {publishDialog} from './sns-publish.js';
import {button, card, dialog, errorBox, field, form, input, notice, pill, select, table} from './ui.js';

/** @typedef {{queue: string, topic_id: ?number, group_id: ?number, attributes: Object<string, string>}} Subscription */
/** @typedef {{name: string, complete: boolean, subscriptions: Subscription[]}} Topic */

const count = (title, member) => [title, (row) => format.count(row[member]), {number: true}];
const filterOf = ({attributes: {FilterPolicy: policy, FilterPolicyScope: scope}}) =>
  policy
    ? h('span', {}, scope === 'MessageBody' ? 'Body: ' : 'Attributes: ', h('span', {class: 'verbatim'}, policy))
    : 'None';
const refusalOf = ({last_refusal: last}) =>
  last ? h('div', {}, format.time(last.at).slice(0, 19), h('p', {class: 'hint'}, last.reason)) : 'none';

const TOPIC = ['SNS topic', (row) => row.name];
const COPIES = [
  ['Gets', (row) => (row.attributes.RawMessageDelivery ? 'Raw messages' : 'Envelopes')],
  ['Filter', filterOf],
  count('Delivered', 'delivered'),
  count('Filtered out', 'filtered'),
  count('Dropped', 'missing'),
];

/** @param {Topic[]} topics */
const subscriptionsOf = (topics) =>
  topics.flatMap(({name, subscriptions}) => subscriptions.map((one) => ({...one, name})));

/** Gives nothing if there are no topics that the user may read. It does not throw. */
async function withTopics(streamId, query, signal, show) {
  if (!may('read_topics', streamId)) {
    return null;
  }
  try {
    const {topics, more} = await get(path`/streams/${streamId}/sns-topics` + query, {signal});
    const hint = h(
      'p',
      {class: 'hint'},
      'The counts begin again when a server restarts.',
      topics.some((topic) => !topic.complete) && ' Some brokers have not reported theirs.',
    );
    const cut = cutNote({noun: 'SNS topic', shown: topics.length, more}, '“keptlog sns list” shows them all.');
    return topics.length > 0 ? show(topics, [cut, hint]) : null;
  } catch (e) {
    return errorBox({message: `Could not list the SNS topics. ${e.message}`, code: e.code});
  }
}

/**
 * @param {number} streamId
 * @param {string} queue
 * @param {AbortSignal} signal
 * @returns {Promise<?HTMLElement>}
 */
export function feedersCard(streamId, queue, signal) {
  return withTopics(streamId, path`?queue=${queue}`, signal, (topics, hint) =>
    card(
      'Fed by',
      table(
        'Fed by',
        [TOPIC, ...COPIES],
        subscriptionsOf(topics).filter((row) => row.queue === queue),
      ),
      hint,
    ),
  );
}

/**
 * @param {number} streamId
 * @param {Array<{name: string}>} queues
 * @param {{signal: AbortSignal, again: function(): void}} page
 * @returns {Promise<?HTMLElement>}
 */
export function snsCards(streamId, queues, {signal, again}) {
  const at = ({name}) => path`/streams/${streamId}/sns-topics/${name}`;
  const [manages, sends] = [may('manage_topics', streamId), may('send_messages', streamId)];
  const actions = (offered, buttons) =>
    offered ? [['', (row) => h('div', {class: 'row-actions'}, buttons(row))]] : [];
  const removal = (target, question) =>
    button(question.verb, () => confirmDanger({...question, act: () => remove(target).then(again)}), {
      kind: 'small danger-quiet',
    });
  const topicColumns = [
    TOPIC,
    count('Published', 'published'),
    count('Reached no queue', 'unrouted'),
    count('Failed', 'failed'),
    count('Refused', 'refused'),
    ['Last refusal (UTC)', refusalOf],
    ...actions(sends, (topic) => [
      button('Publish', () => publishDialog(at(topic), topic, again), {kind: 'small'}),
      manages && button('Subscribe a queue', () => subscribe(at(topic), topic, queues, again), {kind: 'small'}),
      manages &&
        removal(at(topic), {
          verb: 'Delete',
          title: 'Delete the SNS topic',
          name: topic.name,
          text: 'Publishing to it will fail. Its queues keep the messages that they have.',
          load: () => effectsOfDeletion(at(topic)),
        }),
    ]),
  ];
  const subscriptionColumns = [
    TOPIC,
    [
      'Queue',
      (row) =>
        row.topic_id === null
          ? pill(`${row.queue} is missing`, 'bad')
          : h('a', {href: path`#/groups/${streamId}/${row.topic_id}/${row.group_id}`}, row.queue),
    ],
    ...COPIES,
    ...actions(manages, (row) =>
      removal(at(row) + path`/subscriptions/${row.queue}`, {
        verb: 'Unsubscribe',
        title: 'End the subscription',
        name: row.queue,
        text: `The queue keeps its messages, and gets no more from ${row.name}.`,
        load: () => effectsOfUnsubscribing(at(row), row.queue),
      }),
    ),
  ];
  return withTopics(streamId, '', signal, (topics, hint) => {
    const rows = subscriptionsOf(topics);
    return h(
      'div',
      {data: {name: 'sns'}},
      card('SNS topics', table('SNS topics', topicColumns, topics), hint),
      rows.length > 0 && card('Subscriptions', table('Subscriptions', subscriptionColumns, rows)),
    );
  });
}

/** @param {string} at the SNS topic's path */
async function effectsOfDeletion(at) {
  const names = (await get(at)).subscriptions.map(({queue}) => queue);
  return {kind: 'queues', names, text: `This ends ${format.plural(names.length, 'subscription')}: ${listed(names)}.`};
}

/**
 * @param {string} at the SNS topic's path
 * @param {string} queue
 */
async function effectsOfUnsubscribing(at, queue) {
  const {subscriptions} = await get(at);
  const own = subscriptions.find((one) => one.queue === queue);
  if (own === undefined) {
    throw new Error(`${queue} is no longer subscribed.`);
  }
  return [
    own.attributes.FilterPolicy && {text: `Its filter policy is deleted: ${own.attributes.FilterPolicy}`},
    subscriptions.length === 1 && {text: 'It is the last subscription, so published messages will reach no queue.'},
  ];
}

/**
 * @param {number} streamId
 * @param {function(): void} changed
 */
export function createSnsTopic(streamId, changed) {
  const name = field(
    'Name',
    input('name', {required: true}),
    'An SNS topic copies each message to the queues that you subscribe. End its name in .fifo for a FIFO topic.',
  );
  ask(
    'Create an SNS topic',
    [name],
    'Create',
    (typed) => post(path`/streams/${streamId}/sns-topics`, {name: typed.name.trim()}),
    changed,
  );
}

function subscribe(at, topic, queues, changed) {
  const others = queues.filter(({name}) => !topic.subscriptions.some((one) => one.queue === name));
  if (others.length === 0) {
    notice('There is no queue left to subscribe. Create one first.', 'bad');
    return;
  }
  const fields = [
    field(
      'Queue',
      select(
        'queue',
        others.map(({name}) => [name, name]),
        others[0].name,
      ),
    ),
    field(
      'It gets',
      select(
        'RawMessageDelivery',
        [
          ['false', 'Envelopes'],
          ['true', 'Raw messages'],
        ],
        'false',
      ),
      'An envelope is JSON that has the message, its topic and its attributes.',
    ),
    field(
      'Filter policy',
      input('FilterPolicy', {placeholder: '{"kind": ["paid"]}'}),
      'Without one, the queue gets every message.',
    ),
    field(
      'The filter looks at',
      select(
        'FilterPolicyScope',
        [
          ['MessageAttributes', 'The attributes'],
          ['MessageBody', 'The body'],
        ],
        'MessageAttributes',
      ),
    ),
  ];
  ask(
    `Subscribe a queue to ${topic.name}`,
    fields,
    'Subscribe',
    ({queue, ...attributes}) =>
      createOnly(at + path`/subscriptions/${queue}`, {attributes}, `The queue ${queue} is already subscribed.`),
    changed,
  );
}

function ask(title, fields, verb, send, changed) {
  dialog(title, (close) => {
    const submit = async (typed) => {
      await send(typed);
      close();
      changed();
    };
    return form(fields, verb, submit, {extra: [button('Cancel', close)], label: title});
  });
}
