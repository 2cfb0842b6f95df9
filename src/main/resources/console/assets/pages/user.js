// SPDX-License-Identifier: Apache-2.0
// One user: permissions, status and password.
import * as format from '../format.js';
import {get, path, put} from '../api.js';
import {confirmDanger, listed} from '../confirmation.js';
import {h} from '../dom.js';
import {ICONS} from '../icons.js';
import {identitiesCard} from '../identities.js';
import {changeOwnPassword, resetPassword} from '../password-dialogs.js';
import {permissionFields} from '../permission-form.js';
import {ROOT_ID, currentUser, inWords, may, mayChange, namesIn} from '../permissions.js';
import {attempt, button, card, facts, form, heading, notice, pill} from '../ui.js';
import {deactivateUser, deleteUser} from '../user-removal.js';

export async function userPage({params, signal, again}) {
  const user = await get(path`/users/${params.user}`, {signal});
  // The address may have a name, which can pass to another user while the page is open.
  const at = `/users/${user.id}`;
  const active = user.status === 'active';
  const root = user.id === ROOT_ID;
  const changeable = mayChange(user);
  const nameOf = await namesIn(user.permissions, signal);
  return {
    title: user.username,
    node: h(
      'div',
      {},
      heading(user.username, {
        crumbs: may('read_users') ? [['Users', '#/users']] : [],
        actions: [
          changeable && [h('a', {class: 'button', href: `#${at}/tokens`}, 'Tokens'), h('a', {class: 'button', href: `#${at}/access-keys`}, 'Access keys')],
          user.id === currentUser().id ? button('Change password', () => changeOwnPassword(at)) : changeable && button('Reset password', () => resetPassword(at, user.username)),
          ...(root || !changeable ? [] : [
            button(active ? 'Deactivate' : 'Activate', () => (active ? deactivateUser : activate)(at, user, again)),
            button('Delete', () => deleteUser(at, user), {kind: 'danger-quiet', picture: ICONS.trash}),
          ]),
        ],
      }),
      card(
        null,
        facts([
          ['Status', active ? pill('active', 'good') : pill(user.status, 'plain')],
          ['User ID', String(user.id)],
          ['Created', format.created(user.created_at)],
          ['Permissions', inWords(user.permissions, nameOf)],
        ]),
      ),
      changeable && card(
        'Permissions',
        root ? h('p', {class: 'hint'}, 'The first user always has every permission and can’t be restricted, deactivated or deleted.') : permissionsForm(at, user.id === currentUser().id, permissionFields(user.permissions, nameOf), again),
      ),
      !root && identitiesCard(at, user, changeable, again),
    ),
  };
}

function permissionsForm(at, isOwn, fields, again) {
  const save = async () => {
    await fields.save(at);
    notice('The permissions were saved.');
    await again();
  };
  const submit = () => {
    const names = isOwn ? fields.removed() : [];
    return names.length === 0 ? save() : confirmDanger({
      title: 'Remove your own permissions',
      text: 'This is your own user. You can grant only permissions that you have, so you may need another administrator to undo this.',
      verb: 'Remove',
      load: async () => ({text: `This removes or lowers ${listed(names.map((name) => `“${name}”`))}.`}),
      checksItself: true,
      act: save,
    });
  };
  return form(fields.nodes, 'Save permissions', submit, {label: 'Permissions'});
}

async function activate(at, user, again) {
  await attempt(() => put(at, {status: 'active'}), `${user.username} can log in again.`);
  again();
}
