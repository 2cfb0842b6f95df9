// SPDX-License-Identifier: Apache-2.0
// The dialogs that change one's own password, and reset that of another user.
import {post, put} from './api.js';
import {h} from './dom.js';
import {button, dialog, field, form, input, notice} from './ui.js';

const newPassword = () => input('next', {required: true, type: 'password', autocomplete: 'new-password'});

/** @param {string} at the current user's path */
export function changeOwnPassword(at) {
  dialog('Change your password', (close) =>
    form(
      [
        field(
          'Current password',
          input('current', {required: true, type: 'password', autocomplete: 'current-password'}),
          'If it is lost, ask another administrator to reset it. For the first user, use “keptlog reset-password”.',
        ),
        field('New password', newPassword(), '3 to 100 bytes. Your other sessions end; access tokens stay valid.'),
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
        field('New password', newPassword(), `3 to 100 bytes. Give it to ${username}, who can then change it.`),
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
