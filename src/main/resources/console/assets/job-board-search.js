// SPDX-License-Identifier: Apache-2.0
// The search of a board: its form, and the line that says what it has found.
import * as format from './format.js';
import {get, post} from './api.js';
import {h, update} from './dom.js';
import {choiceOf, filteredAddress, isSearch, queryOf} from './job-filter.js';
import {jobAddress, parseNumber, searchAddress} from './job-names.js';
import {hasEnded, STATES} from './job-states.js';
import {goAgain} from './router.js';
import {errorBox, field, form, input} from './ui.js';
import {spaced} from './words.js';

/** @typedef {import('./job-board.js').Board} Board */

/** The same width as in console.css. */
const WIDE = matchMedia('(width > 48rem)');

/**
 * Takes a text as the whole name of a task if a job in the board's state has that task, and otherwise as a part of a name. A text that
 * the user has not changed keeps its meaning.
 * @param {Board} board
 * @param {string} typed
 */
async function taskFilter({at, filter, signal}, typed) {
  if (typed === (filter.exact_task ?? filter.task ?? '')) {
    return {exact_task: filter.exact_task, task: filter.task};
  }
  const text = typed.trim();
  const probe = `${at}/jobs?${queryOf({state: filter.state, exact_task: text, limit: 1})}`;
  const isWhole = text !== '' && (await get(probe, {signal})).jobs.length > 0;
  return isWhole ? {exact_task: text, task: undefined} : {exact_task: undefined, task: text};
}

/**
 * Returns the address that the form's values lead to.
 * @param {Board} board
 * @param {{key: string, task: string, reason?: string, message: string}} values
 */
async function addressOf(board, {key, task, reason, message}) {
  const {at, filter} = board;
  const id = message.trim();
  const job = parseNumber(id);
  if (job) {
    return jobAddress(at, job);
  }
  if (id !== '') {
    return hasEnded(filter.state) ? searchAddress(id) : filteredAddress({state: filter.state}, {id});
  }
  return filteredAddress(filter, {key, reason: reason?.trim(), ...(await taskFilter(board, task))});
}

/** @param {Board} board */
export function searchForm(board) {
  const {filter, signal} = board;
  const box = (name, value, placeholder) => input(name, {type: 'search', value, placeholder});
  const search = form(
    [
      field('Key', box('key', filter.key)),
      STATES[filter.state].hasReason && field('Reason', box('reason', filter.reason)),
      field('Task', box('task', filter.exact_task ?? filter.task)),
      field('ID or number', box('message', filter.id, 'such as 0:224')),
    ],
    'Search',
    async (values) => goAgain(await addressOf(board, values)),
    {kind: 'small', label: 'Search jobs'},
  );
  // On a phone, the form would push the jobs off the first screen, so it is folded until it is used.
  const isUnfolded = () => WIDE.matches || isSearch(filter);
  const fold = h('details', {class: 'board-search', open: isUnfolded()}, h('summary', {}, 'Search this list'), search);
  WIDE.addEventListener('change', () => (fold.open = isUnfolded()), {signal});
  return fold;
}

/**
 * Counts all matches. If they fill more than this page, that takes a dry run, which not every user and state allows.
 * @param {Board} board
 * @param {import('./job-pager.js').Page} page
 * @returns {Promise<{count: number, more: boolean}>}
 */
async function countMatches({at, filter, verbs, signal}, {jobs, isFirst, isLast}) {
  const hasAll = isFirst && isLast;
  return hasAll || verbs.length === 0
    ? {count: jobs.length, more: !hasAll}
    : post(`${at}/jobs/${verbs[0].route}`, {...choiceOf(filter), dry_run: true}, {signal});
}

/**
 * @param {import('./job-filter.js').Filter} filter
 * @param {{count: number, more: boolean}} counted
 */
function aboutOneTask(filter, {count, more}) {
  const {state, key, reason, exact_task: name} = filter;
  const jobs = format.plural(count, state === 'finished' ? 'job' : `${spaced(state)} job`);
  return [
    h('strong', {}, more ? `At least ${jobs}` : jobs),
    ' of the task ',
    h('span', {class: 'verbatim'}, name),
    (key ?? reason) !== undefined && ' found by this search',
    '. ',
    h('a', {href: filteredAddress(filter, {exact_task: undefined, task: name})}, 'Show all tasks that contain this'),
  ];
}

/**
 * @param {import('./job-filter.js').Filter} filter
 * @param {object[]} jobs
 */
function aboutSeveralTasks(filter, jobs) {
  const link = (name, i) => [
    i > 0 && ', ',
    h('a', {class: 'strong', href: filteredAddress(filter, {exact_task: name, task: undefined})}, name),
  ];
  const names = [...new Set(jobs.map((job) => job.task))].toSorted();
  return (
    names.length > 0 && [
      'This search also finds parts of names. Choose one task of this page to get all its jobs and their count: ',
      names.map(link),
    ]
  );
}

/**
 * Returns the lines above the list, and two functions. `show` takes each page that is shown, and `recount` forgets the count, because jobs
 * may have changed. Neither throws.
 * @param {Board} board
 */
export function searchSummary(board) {
  const {filter, signal} = board;
  const tasks = h('div', {class: 'task-matches', role: 'status'});
  const everywhere =
    filter.key !== undefined &&
    h(
      'p',
      {class: 'hint key-everywhere'},
      h('a', {href: searchAddress(filter.key, 'key')}, 'Show this key’s jobs in all states and queues'),
    );
  let isCounted = false;
  let newest = 0;

  /** @param {import('./job-pager.js').Page} page */
  async function count(page) {
    const turn = ++newest;
    isCounted = true;
    update(tasks, 'Counting…');
    const content = await countMatches(board, page).then(
      (counted) => aboutOneTask(filter, counted),
      (e) => errorBox({message: `Could not count the jobs. ${e.message}`, code: e.code}),
    );
    if (turn === newest && !signal.aborted) {
      update(tasks, content);
    }
  }

  return {
    node: h('div', {}, tasks, everywhere),
    recount: () => (isCounted = false),
    /** @param {import('./job-pager.js').Page} page */
    async show(page) {
      if (filter.task !== undefined) {
        update(tasks, aboutSeveralTasks(filter, page.jobs));
      } else if (filter.exact_task !== undefined && !isCounted) {
        await count(page);
      }
    },
  };
}
