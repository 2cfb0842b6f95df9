// SPDX-License-Identifier: Apache-2.0
// The SQS access keys of one user. A secret is shown once.
import * as format from '../format.js';
import {get, path, post, remove} from '../api.js';
import {confirmDanger, stillThere} from '../confirmation.js';
import {h} from '../dom.js';
import {expiryCell} from '../expiry.js';
import {ICONS} from '../icons.js';
import {withVisibleSpaces} from '../name-text.js';
import {readOwner} from '../owner.js';
import {sqsEndpoint} from '../queue.js';
import {button, card, copyButton, dialog, empty, field, form, heading, input, notice, table} from '../ui.js';

/** @param {{params: {user?: string}, signal: AbortSignal, again: () => void}} page */
export async function accessKeysPage({params, signal, again}) {
  const owner = await readOwner(params, signal);
  const [title, at] = [owner.title('access keys'), `${owner.at}/access-keys`];
  const keys = await get(at, {signal});
  const create = button('Create access key', () => createKey(at, again), {kind: 'primary', picture: ICONS.plus});
  const columns = [
    ['Name', (key) => h('span', {class: 'strong'}, withVisibleSpaces(key.name))],
    ['Stream', (key) => key.stream],
    ['Key ID', (key) => h('span', {class: 'verbatim'}, key.access_key_id)],
    ['Created (UTC)', (key) => minutes(key.created_at)],
    ['Expires (UTC)', expiryCell],
    [
      '',
      (key) =>
        button(h('span', {class: 'cut'}, 'Delete'), () => deleteKey(at, key.name, again), {
          kind: 'quiet-button',
          'aria-label': `Delete: ${key.name}`,
        }),
    ],
  ];
  const list =
    keys.length === 0
      ? empty('No access keys', 'A client such as boto3 or Celery needs a key to use a stream’s queues.', create)
      : card(null, table('Access keys', columns, keys));
  const actions = [
    h('a', {class: 'button', href: `#${owner.at}/tokens`}, owner.at ? 'Tokens' : 'Your tokens'),
    ...(keys.length > 0 ? [create] : []),
  ];
  return {
    title,
    node: h(
      'div',
      {},
      heading(title, {
        crumbs: owner.crumbs,
        actions,
        note: `SQS clients sign their requests with them. Each has ${owner.whose} permissions in one stream.`,
      }),
      list,
    ),
  };
}

/** @param {number | bigint} micros */
const minutes = (micros) => format.time(micros).slice(0, 16);

/**
 * @param {string} at
 * @param {() => void} again
 */
function createKey(at, again) {
  dialog('Create an access key', (close) =>
    form(
      [
        field('Name', input('name', {required: true}), 'For example the name of the application.'),
        field(
          'Stream',
          input('stream', {required: true, verbatim: true}),
          'The name of the stream whose queues the key may use.',
        ),
      ],
      'Create',
      async ({name, stream}) => {
        const made = await post(at, {name, stream});
        close();
        again();
        show(made);
      },
      {extra: [button('Cancel', close)], label: 'Create an access key'},
    ),
  );
}

/** @param {{name: string, access_key_id: string, secret_access_key: string}} key */
function show(key) {
  const variables = `AWS_ACCESS_KEY_ID=${key.access_key_id}\nAWS_SECRET_ACCESS_KEY=${key.secret_access_key}\nAWS_ENDPOINT_URL_SQS=${sqsEndpoint()}\nAWS_ENDPOINT_URL_SNS=${sqsEndpoint()}`;
  dialog(`Access key ${key.name}`, (close) => [
    h('p', {}, 'Copy these variables now. The secret won’t be shown again.'),
    h(
      'pre',
      {class: 'payload', tabindex: '0', 'aria-label': 'Variables', role: 'region', data: {name: 'variables'}},
      variables,
    ),
    h('p', {class: 'hint'}, 'Clients of SQS and SNS read them from their environment. Any region works.'),
    h(
      'div',
      {class: 'actions'},
      copyButton('key', () => variables),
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
function deleteKey(at, name, again) {
  return confirmDanger({
    title: 'Delete the access key',
    text: 'Clients that use this key lose access immediately.',
    name,
    verb: 'Delete',
    load: async () => {
      const key = stillThere(await get(at), name);
      return {text: `It has the ID ${key.access_key_id}, and is for the stream ${key.stream}.`};
    },
    act: async () => {
      await remove(at + path`/${name}`);
      notice(`Access key ${name} was deleted.`);
      again();
    },
  });
}
