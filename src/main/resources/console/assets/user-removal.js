// SPDX-License-Identifier: Apache-2.0
// The confirmations that take a user's access away.
import * as format from './format.js';
import {call, get, remove, warningsOf} from './api.js';
import {confirmDanger, listed, orUnknown} from './confirmation.js';
import {currentUser} from './permissions.js';
import {go} from './router.js';
import * as session from './session.js';
import {notice} from './ui.js';

/** @typedef {{id: number, username: string}} User */

/**
 * @param {string} at the user's path
 * @param {User} user
 * @param {() => void} again
 */
export function deactivateUser(at, user, again) {
  return confirmDanger({
    title: `Deactivate ${user.username}`,
    text: 'The user is logged out, and can do nothing until somebody activates them again. Inboxes, schedules and dead letters that send with their permissions stop too.',
    verb: 'Deactivate',
    load: () => effects(at, 'You are logged out at once, and only another administrator can activate you again.'),
    act: async () => {
      const {headers} = await call('PUT', at, {body: {status: 'inactive'}});
      if (user.id === currentUser().id) {
        session.end('You have deactivated your own user.');
        return;
      }
      notice(`${user.username} was deactivated and logged out.`);
      warningsOf(headers).forEach((text) => notice(text, 'bad'));
      again();
    },
  });
}

/**
 * @param {string} at the user's path
 * @param {User} user
 */
export function deleteUser(at, user) {
  return confirmDanger({
    title: 'Delete the user',
    text: 'The user is logged out, and their permissions, tokens and access keys are deleted. This cannot be undone.',
    name: user.username,
    verb: 'Delete',
    load: () => effects(at, 'You are logged out at once, and cannot log in again.'),
    act: async () => {
      await remove(at);
      if (user.id === currentUser().id) {
        session.end('You have deleted your own user.');
        return;
      }
      notice(`User ${user.username} was deleted.`);
      go('/users');
    },
  });
}

/**
 * @param {string} at
 * @param {string} onYourself what the step means for a user who applies it to their own account
 * @returns {Promise<import('./confirmation.js').Effects>}
 */
async function effects(at, onYourself) {
  const user = await get(at);
  const credentials = (noun, below) =>
    orUnknown(`the ${noun}s`, async () => {
      const names = (await get(`${at}/${below}`)).map(({name}) => name);
      return {kind: noun, names, text: `${format.plural(names.length, noun)} will not work: ${listed(names)}.`};
    });
  const identities = user.identities?.length ?? 0;
  return [
    {
      kind: `user ${user.username} ${user.created_at}`,
      text: `The user ${user.username} was created at ${format.created(user.created_at)}.`,
    },
    user.id === currentUser().id && {text: `This is your own user. ${onYourself}`},
    await Promise.all([
      credentials('token', 'personal-access-tokens'),
      credentials('access key', 'access-keys'),
      orUnknown('the schedules', () => schedules(user)),
    ]),
    {
      kind: 'identities',
      count: identities,
      text: `Nobody can act as this user through its ${format.plural(identities, 'identity', 'identities')}.`,
    },
  ];
}

async function schedules({username}) {
  const {topics, more} = await get('/schedules');
  const names = topics.flatMap((topic) =>
    topic.schedules
      .filter((schedule) => schedule.set_by === username && !schedule.paused)
      .map(({name}) => `${topic.stream_name}/${topic.topic_name}/${name}`),
  );
  return [
    {kind: 'schedules', names, text: `${format.plural(names.length, 'schedule')} will make no jobs: ${listed(names)}.`},
    more && {text: 'There are more schedules than could be checked.'},
  ];
}
