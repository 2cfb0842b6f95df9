// SPDX-License-Identifier: Apache-2.0
// The user whose keys or tokens a page shows.
import {get, path} from './api.js';

/**
 * @param {{user?: string}} params without a user, the page is about the one who is logged in
 * @param {AbortSignal} signal
 * @returns {Promise<{at: string, whose: string, title: (things: string) => string, crumbs: string[][]}>} `at` begins the paths of the API and of the pages
 */
export async function readOwner(params, signal) {
  if (params.user === undefined) {
    return {at: '', whose: 'your', title: (things) => `Your ${things}`, crumbs: []};
  }
  const {id, username} = await get(path`/users/${params.user}`, {signal});
  const at = `/users/${id}`;
  return {
    at,
    whose: 'this user’s',
    title: (things) => `${username}’s ${things}`,
    crumbs: [
      ['Users', '#/users'],
      [username, `#${at}`],
    ],
  };
}
