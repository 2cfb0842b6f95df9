// SPDX-License-Identifier: Apache-2.0
// The fields for a new password, and the dialogs that change one's own and reset that of another user.
import {post, put} from './api.js';
import {h} from './dom.js';
import {button, dialog, field, form, input, notice} from './ui.js';

/**
 * Returns the field for a new password, and a second one named `repeat`. Nobody sees what they type there, so the form
 * is valid only if both have the same text.
 *
 * @param {string} label
 * @param {string} name
 * @param {string} hint
 * @param {boolean} [required]
 */
export function newPasswordFields(label, name, hint, required = true) {
  const properties = {type: 'password', autocomplete: 'new-password', on: {input: compare, change: compare}};
  const first = input(name, {...properties, required, data: {members: 'new_password'}});
  const second = input('repeat', properties);
  // In a long dialog, the form's own error can be out of sight.
  const difference = h('span', {});
  function compare() {
    const isSame = first.value === second.value;
    second.setCustomValidity(isSame ? '' : 'The two passwords differ.');
    difference.textContent = isSame ? '' : 'The two are not the same yet.';
  }
  return [field(label, first, hint), field('Repeat the password', second, difference)];
}

/** @param {string} at the current user's path */
export function changeOwnPassword(at) {
  dialog('Change your password', (close) =>
    form(
      [
        field(
          'Current password',
          input('current', {
            required: true,
            type: 'password',
            autocomplete: 'current-password',
            data: {members: 'current_password'},
          }),
          'If it is lost, ask another administrator to reset it. For the first user, use “keptlog reset-password”.',
        ),
        newPasswordFields('New password', 'next', '3 to 100 bytes. Your other sessions end; access tokens stay valid.'),
      ],
      'Change',
      async (values) => {
        await put(`${at}/password`, {current_password: values.current, new_password: values.next});
        close();
        notice('The password was changed.');
      },
      {extra: [button('Cancel', close)], label: 'Change the password'},
    ),
  );
}

/**
 * @param {string} at the user's path
 * @param {string} username
 */
export function resetPassword(at, username) {
  dialog(`Reset the password of ${username}`, (close) =>
    form(
      [
        h(
          'p',
          {},
          `The old password stops working, and all sessions of ${username} end. Their tokens and access keys stay valid, so delete those too if somebody else may have used the account.`,
        ),
        newPasswordFields('New password', 'next', `3 to 100 bytes. Give it to ${username}, who can then change it.`),
      ],
      'Reset',
      async (values) => {
        await post(`${at}/password/reset`, {new_password: values.next});
        close();
        notice(`The password of ${username} was reset.`);
      },
      {extra: [button('Cancel', close)], label: 'Reset the password'},
    ),
  );
}
