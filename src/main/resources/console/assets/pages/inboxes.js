// SPDX-License-Identifier: Apache-2.0
// The inboxes of a topic: secret URLs for webhooks. A URL is shown once.
import * as format from '../format.js';
import {get, path, post, remove} from '../api.js';
import {confirmDanger, stillThere} from '../confirmation.js';
import {h} from '../dom.js';
import {ICONS} from '../icons.js';
import {withVisibleSpaces} from '../name-text.js';
import {readTopic, topicFrame} from '../topic-frame.js';
import {button, card, copyButton, dialog, empty, field, form, input, notice, pill, select, table} from '../ui.js';

const SPLITS = [
  ['', 'As the content type says'],
  ['none', 'One event for each request'],
  ['array', 'One event for each element of a JSON array'],
  ['lines', 'One event for each line'],
  ['csv', 'One event for each CSV record'],
];

/** @param {{params: Record<string, string>, signal: AbortSignal, again: () => void}} page */
export async function inboxesPage({params, signal, again}) {
  const frame = await readTopic(params, signal);
  const at = `${frame.at}/inboxes`;
  const inboxes = await get(at, {signal});
  const create = button('Create inbox', () => createInbox(at, frame.topic, again), {
    kind: 'primary',
    picture: ICONS.plus,
  });
  const columns = [
    ['Name', (inbox) => h('span', {class: 'strong'}, withVisibleSpaces(inbox.name))],
    ['Settings', (inbox) => (inbox.dropped ? pill('switched off by its file', 'warn') : settings(inbox))],
    ['Sends as', (inbox) => inbox.created_by ?? pill('deleted user', 'bad')],
    ['Last called (UTC)', (inbox) => (inbox.last_called_at === null ? 'never' : seconds(inbox.last_called_at))],
    [
      'Events without key',
      (inbox) => (inbox.events_without_key > 0 ? pill(String(inbox.events_without_key), 'bad') : '0'),
    ],
    ['Last refusal (UTC)', refusal],
    [
      '',
      (inbox) =>
        button(h('span', {class: 'cut'}, 'Delete'), () => deleteInbox(at, inbox.name, again), {
          kind: 'quiet-button',
          'aria-label': `Delete: ${inbox.name}`,
        }),
    ],
  ];
  const content =
    inboxes.length === 0
      ? empty(
          'No inboxes',
          'An inbox is a secret URL for a webhook. Whoever has it can send to this topic, and do nothing else.',
          create,
        )
      : card(
          null,
          table('Inboxes', columns, inboxes),
          frame.inCluster && h('p', {class: 'hint'}, 'Calls through other brokers appear within about a minute.'),
          h('div', {class: 'actions'}, create, button('Refresh', again)),
        );
  return {title: `Inboxes of ${frame.topic.name}`, node: topicFrame(frame, '/inboxes', content)};
}

/** @param {number | bigint} micros */
const seconds = (micros) => format.time(micros).slice(0, 19);

/** @param {{id_from: ?string, key_from: ?string, split: ?string, keep_headers: string[]}} inbox */
function settings(inbox) {
  const given = Object.entries({
    'ID from': inbox.id_from,
    'Key from': inbox.key_from,
    Split: inbox.split,
    Headers: inbox.keep_headers.join(', '),
  }).filter(([, value]) => value);
  return given.length === 0
    ? 'none'
    : h(
        'div',
        {},
        given.map(([name, value]) => h('div', {}, `${name} `, h('span', {class: 'verbatim'}, value))),
      );
}

/** @param {{last_refusal: ?{at: number | bigint, code: string, reason: string}}} inbox */
function refusal({last_refusal: last}) {
  return last === null
    ? 'none'
    : h('div', {}, `${seconds(last.at)} `, pill(last.code, 'warn'), h('p', {class: 'hint'}, last.reason));
}

/**
 * @param {string} at
 * @param {object} topic
 * @param {() => void} again
 */
function createInbox(at, topic, again) {
  const kept = format.retention(topic.options.idempotency_window.value);
  dialog('Create an inbox', (close) =>
    form(
      [
        field('Name', input('name', {required: true}), 'For example the name of the sender.'),
        field(
          'ID from',
          input('id_from'),
          `A header such as X-GitHub-Delivery, or a JSON pointer such as /id. A repeat with the same ID is recognised for ${kept}, and stored again after that. If the sender retries for longer, raise “Idempotency window” on the tab Settings.`,
        ),
        field(
          'Key from',
          input('key_from'),
          'A JSON pointer such as /customer/id. Events with the same key stay in order.',
        ),
        field('Headers to keep', input('keep_headers'), 'Separated by commas, for example the sender’s signature.'),
        field('Split', select('split', SPLITS, '')),
      ],
      'Create',
      async (values) => {
        const given = ['id_from', 'key_from', 'keep_headers', 'split']
          .map((name) => [name, values[name].trim()])
          .filter(([, value]) => value !== '');
        const made = await post(at, {name: values.name, ...Object.fromEntries(given)});
        close();
        again();
        // The server does not know a prefix that a proxy removes.
        show(made.name, new URL(`.${made.path}`, document.baseURI).href);
      },
      {extra: [button('Cancel', close)], label: 'Create an inbox'},
    ),
  );
}

/**
 * @param {string} name
 * @param {string} url
 */
function show(name, url) {
  dialog(`Inbox ${name}`, (close) => [
    h('p', {}, 'Copy the URL now. It won’t be shown again.'),
    h('pre', {class: 'payload', tabindex: '0', 'aria-label': 'URL', role: 'region', data: {name: 'url'}}, url),
    h(
      'p',
      {class: 'hint'},
      'Give it to the sender, which needs no other credentials. It works as long as you may send to this topic.',
    ),
    h(
      'div',
      {class: 'actions'},
      copyButton('URL', () => url),
      button('Done', close, {kind: 'primary'}),
    ),
    h('div', {class: 'notices', role: 'status'}),
  ]);
}

/**
 * @param {string} at
 * @param {string} name
 * @param {() => void} again
 */
function deleteInbox(at, name, again) {
  return confirmDanger({
    title: 'Delete the inbox',
    text: 'Its URL stops working immediately. The events that it has received stay.',
    name,
    verb: 'Delete',
    load: async () => {
      const {created_at: created, last_called_at: called} = stillThere(await get(at), name);
      return [
        {kind: `created ${created}`, text: `It was created at ${format.created(created)}.`},
        called === null
          ? {text: 'It has never been called.'}
          : {kind: 'called', text: `It was last called at ${format.created(called)}.`},
      ];
    },
    act: async () => {
      await remove(at + path`/${name}`);
      notice(`Inbox ${name} was deleted.`);
      again();
    },
  });
}
