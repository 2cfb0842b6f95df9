// SPDX-License-Identifier: Apache-2.0
// The personal access tokens of one user. A token is shown once.
import * as format from '../format.js';
import {get, path, post, remove} from '../api.js';
import {confirmDanger, stillThere} from '../confirmation.js';
import {h} from '../dom.js';
import {expiryCell, hasExpired} from '../expiry.js';
import {ICONS} from '../icons.js';
import {withVisibleSpaces} from '../name-text.js';
import {readOwner} from '../owner.js';
import {currentUser} from '../permissions.js';
import {button, card, copyButton, dialog, empty, field, form, heading, input, notice, select, table} from '../ui.js';

const DAY_MICROS = 86_400_000_000n;
const EXPIRES = [
  ['30', '30 days'],
  ['90', '90 days'],
  ['365', '1 year'],
  ['0', 'Never'],
];

export async function tokensPage({params, signal, again}) {
  const owner = await readOwner(params, signal);
  const [title, at] = [owner.title('tokens'), `${owner.at}/personal-access-tokens`];
  const tokens = await get(at, {signal});
  const create = () => button('Create token', () => createToken(at, again), {kind: 'primary', picture: ICONS.plus});
  const list =
    tokens.length === 0
      ? empty('No tokens', `An application can use a token instead of a password. It has ${owner.whose} permissions.`, create())
      : card(
          null,
          table(
            'Tokens',
            [
              ['Name', (t) => h('span', {class: 'strong'}, withVisibleSpaces(t.name))],
              ['Expires (UTC)', expiryCell],
              ['', (t) => button('Delete', () => deleteToken(at, t.name, again), {kind: 'quiet-button', 'aria-label': `Delete: ${t.name}`})],
            ],
            tokens,
          ),
        );
  const actions = [
    !owner.at && h('a', {class: 'button', href: `#/users/${currentUser().id}`}, 'Your password and permissions'),
    h('a', {class: 'button', href: `#${owner.at}/access-keys`}, owner.at ? 'Access keys' : 'Your SQS keys'),
    tokens.length > 0 && create(),
  ];
  return {title, node: h('div', {}, heading(title, {crumbs: owner.crumbs, actions, note: `Applications use them instead of ${owner.whose} password. They stay valid when it changes.`}), list)};
}

function createToken(at, again) {
  dialog('Create a token', (close) =>
    form(
      [field('Name', input('name', {required: true}), 'For example the name of the application. 3 to 30 bytes; letters outside of ASCII take two or more.'), field('Expires after', select('days', EXPIRES, '90', {data: {members: 'expiry'}}))],
      'Create',
      async (values) => {
        const made = await post(at, {name: values.name, expiry: BigInt(values.days) * DAY_MICROS});
        close();
        again();
        show(values.name, made.token);
      },
      {extra: [button('Cancel', close)], label: 'Create a token'},
    ),
  );
}

function show(name, token) {
  dialog(`Token ${name}`, (close) => [
    h('p', {}, 'Copy the token now. It won’t be shown again.'),
    h('pre', {class: 'payload', tabindex: '0', 'aria-label': 'Token', role: 'region', data: {name: 'token'}}, token),
    h('p', {class: 'hint'}, 'Applications send it in the header “Authorization: Bearer …”.'),
    h('div', {class: 'actions'}, copyButton('token', () => token), button('Done', close, {kind: 'primary'})),
    h('div', {class: 'notices', role: 'status'}),
  ]);
}

function deleteToken(at, name, again) {
  return confirmDanger({
    title: 'Delete the token',
    text: 'Applications that use this token lose access immediately.',
    name,
    verb: 'Delete',
    load: async () => {
      const token = stillThere(await get(at), name);
      const expiry = token.expiry_at;
      return {kind: `expiry ${expiry}`, text: expiry ? `It ${hasExpired(token) ? 'expired at' : 'is valid until'} ${format.created(expiry)}.` : 'It has no expiry.'};
    },
    act: async () => {
      await remove(at + path`/${name}`);
      notice(`Token ${name} was deleted.`);
      again();
    },
  });
}
