// SPDX-License-Identifier: Apache-2.0
// Which jobs a board lists. The filter is part of the board's address.
import {STATES} from './job-states.js';

/**
 * The members have the names of the API's parameters for a list of jobs.
 * @typedef {object} Filter
 * @property {string} state
 * @property {string} [id] the ID of a message or of a task. It excludes the members below
 * @property {string} [key]
 * @property {string} [exact_task] the whole name of a task
 * @property {string} [task] a part of a task's name, or the ID of a task
 * @property {string} [reason] a part of the reason
 */

const MOST_URGENT_FIRST = ['dead', 'retrying', 'running', 'ready', 'scheduled', 'held'];

/**
 * Reads the filter from an address. Without a state, it chooses the most urgent one that has jobs.
 * @param {URLSearchParams} query
 * @param {object} group
 * @returns {Filter}
 */
export function filterOf(query, group) {
  const given = (name) => query.get(name) || undefined;
  const state = Object.hasOwn(STATES, query.get('state'))
    ? query.get('state')
    : (MOST_URGENT_FIRST.find((one) => group[STATES[one].count] > 0) ?? 'ready');
  if (given('id')) {
    return {state, id: given('id')};
  }
  return {
    state,
    key: given('key'),
    exact_task: given('exact_task'),
    task: given('exact_task') ? undefined : given('task'),
    reason: STATES[state].hasReason ? given('reason') : undefined,
  };
}

/**
 * Leaves out the members that are undefined or empty.
 * @param {Record<string, unknown>} members
 */
export const queryOf = (members) =>
  new URLSearchParams(Object.entries(members).filter(([, value]) => value !== undefined && value !== ''));

/**
 * Returns the address of the present board with a changed filter. An ID stays only if the change names it.
 * @param {Filter} filter
 * @param {Partial<Filter>} change
 */
export const filteredAddress = (filter, change) =>
  `${location.hash.split('?')[0]}?${queryOf({...filter, id: undefined, ...change})}`;

/**
 * Returns whether the filter has more than a state.
 * @param {Filter} filter
 */
export const isSearch = (filter) =>
  Object.entries(filter).some(([name, value]) => name !== 'state' && value !== undefined);

/**
 * Returns whether the server must read the jobs' messages, which is too costly to repeat every few seconds.
 * @param {Filter} filter
 */
export const readsMessages = ({id, task, exact_task: exactTask}) => (id ?? task ?? exactTask) !== undefined;

/**
 * Returns the same filter for a retry or a skip, or null if those calls cannot express it.
 * @param {Filter} filter
 */
export const choiceOf = ({state, id, key, task, exact_task: exactTask, reason}) =>
  (id ?? task) === undefined ? {state, key, task: exactTask, reason} : null;
