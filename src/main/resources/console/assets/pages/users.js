// SPDX-License-Identifier: Apache-2.0
// All users, and the form that creates one.
import * as format from '../format.js';
import {get, post} from '../api.js';
import {h} from '../dom.js';
import {ICONS} from '../icons.js';
import {identityFields, typedIdentity} from '../identities.js';
import {withVisibleSpaces} from '../name-text.js';
import {newPasswordFields} from '../password-dialogs.js';
import {permissionFields} from '../permission-form.js';
import {may} from '../permissions.js';
import {go} from '../router.js';
import {NOT_AN_ID, button, dialog, field, form, heading, input, listByName, notice, pill} from '../ui.js';

export async function usersPage({signal}) {
  const tokens = h('a', {class: 'button', href: '#/tokens'}, 'Your tokens');
  const users = await get('/users', {signal});
  const actions = [tokens, may('manage_users') && button('Create user', createUser, {kind: 'primary', picture: ICONS.plus})];
  const list = listByName(
    'Users',
    [
      ['Name', (u) => h('a', {class: 'strong', href: `#/users/${u.id}`}, withVisibleSpaces(u.username))],
      ['ID', (u) => String(u.id), {number: true}],
      ['Status', (u) => (u.status === 'active' ? pill('active', 'good') : pill(u.status, 'plain'))],
      ['Created (UTC)', (u) => format.time(u.created_at).slice(0, 16)],
    ],
    users,
    (u) => u.username,
  );
  return {title: 'Users', node: h('div', {}, heading('Users', {actions, note: 'Create a user for each application, with only the permissions it needs.'}), list)};
}

function createUser() {
  const permissions = permissionFields();
  dialog('Create a user', (close) =>
    form(
      [
        field('Name', input('username', {required: true, ...NOT_AN_ID}), '3 to 50 bytes. Letters outside of ASCII take two or more.'),
        newPasswordFields('Password', 'password', '3 to 100 bytes. A user with an identity needs none.', false),
        h('details', {}, h('summary', {}, 'Outside identity'), identityFields(false)),
        permissions.nodes,
      ],
      'Create',
      async (values) => {
        const identities = values.issuer || values.claims ? [typedIdentity(values)] : null;
        if (identities === null && values.password === '') {
          throw new Error('Enter a password, or give the user an outside identity.');
        }
        const user = await post('/users', {username: values.username, password: values.password || null, ...(identities && {identities}), permissions: permissions.chosen()});
        close();
        notice(`User ${user.username} was created.`);
        go(`/users/${user.id}`);
      },
      {extra: [button('Cancel', close)], label: 'Create a user'},
    ),
  );
}
