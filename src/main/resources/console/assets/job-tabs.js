// SPDX-License-Identifier: Apache-2.0
// The tabs of a board: one for each open state, and one for the finished jobs, which has a list for each way to end.
import * as format from './format.js';
import {h} from './dom.js';
import {filteredAddress} from './job-filter.js';
import {ENDINGS, hasEnded, OPEN_STATES} from './job-states.js';

/** @typedef {import('./job-filter.js').Filter} Filter */

/**
 * @param {Filter} filter
 * @param {string} state
 * @param {boolean} isCurrent
 */
const linkTo = (filter, state, isCurrent = state === filter.state) => ({
  href: filteredAddress(filter, {state}),
  'aria-current': isCurrent ? 'page' : null,
});

/**
 * @param {Filter} filter
 * @param {object} group
 */
export function stateTabs(filter, group) {
  const {balance} = group;
  const badge = (count, tone = '') => [' ', h('span', {class: `badge ${tone}`}, format.count(count))];
  const open = Object.entries(OPEN_STATES).map(([state, {title, count}]) =>
    h('a', linkTo(filter, state), title, badge(group[count], group[count] > 0 ? state : '')),
  );
  const finished = h(
    'a',
    linkTo(filter, 'done', hasEnded(filter.state)),
    'Finished',
    balance && badge(balance.given - balance.open),
  );
  return h(
    'ul',
    {},
    [...open, finished].map((link) => h('li', {}, link)),
  );
}

/**
 * @param {Filter} filter
 * @param {{balance?: Record<string, number>}} group
 */
export const endingLinks = (filter, {balance}) =>
  Object.entries(ENDINGS).map(([state, {title}]) =>
    h(
      'a',
      {class: 'button small', ...linkTo(filter, state)},
      title,
      balance?.[state] !== undefined && ` ${format.count(balance[state])}`,
    ),
  );
