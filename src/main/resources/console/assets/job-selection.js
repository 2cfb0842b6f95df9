// SPDX-License-Identifier: Apache-2.0
// The list of a board, in which the user selects jobs, and the buttons that act on the selection or on all matches.
import {h, refill, update} from './dom.js';
import {decideAll, decideSelected, forLetters} from './job-decisions.js';
import {choiceOf, filteredAddress, isSearch} from './job-filter.js';
import {searchAddress} from './job-names.js';
import {jobRows} from './job-rows.js';
import {button, errorBox} from './ui.js';
import {spaced} from './words.js';

/**
 * @param {import('./job-filter.js').Filter} filter
 * @param {boolean} isLast whether the server has looked at all jobs
 */
function noJobs(filter, isLast) {
  if (!isLast) {
    return 'Nothing found so far. The next page goes on searching.';
  }
  if (filter.id !== undefined) {
    return [
      'No unfinished job has this ID. ',
      h('a', {href: searchAddress(filter.id)}, 'Search the finished jobs too'),
    ];
  }
  return `No ${filter.state === 'finished' ? 'such' : spaced(filter.state)} jobs${isSearch(filter) ? ' match' : ''}.`;
}

/** @param {import('./job-board.js').Board} board */
export function selectableList({frame, at, group, filter, verbs}) {
  const node = h('div', {});
  const options = {
    at,
    isQueue: Boolean(group.options.queue?.value),
    keyLink: (key) => filteredAddress(filter, {key}),
    taskLink: (name) => filteredAddress({state: filter.state}, {exact_task: name}),
    selectable: verbs.length > 0,
  };
  let rows = null;
  let shown = '';

  /**
   * @param {import('./job-pager.js').Page} page
   * @param {boolean} forced whether to replace the rows even if the jobs are the same
   */
  function show({jobs, isLast}, forced) {
    const next = jobs.length === 0 ? null : jobRows(frame, filter.state, jobs, options);
    const content = next?.element ?? h('p', {class: 'no-jobs'}, noJobs(filter, isLast));
    const listed = JSON.stringify(jobs.map((job) => ({...job, base64: job.base64?.length})));
    if (forced || rows === null || listed !== shown) {
      [rows, shown] = [next, listed];
      refill(node, content);
    } else {
      // Only the times have moved on.
      const times = content.querySelectorAll('time');
      node.querySelectorAll('time').forEach((time, i) => update(time, times[i].textContent));
    }
  }

  return {
    node,
    show,
    fail(error) {
      rows = null;
      update(node, errorBox(error));
    },
    selected: () => rows?.selected() ?? [],
    deselect() {
      rows = null;
      node.querySelectorAll('input').forEach((box) => (box.checked = false));
    },
    /** Returns whether the user has selected or opened a job, is clicking, or has marked text. */
    isInUse: () =>
      rows !== null &&
      (rows.inUse() ||
        node.matches(':active') ||
        (!getSelection().isCollapsed && node.contains(getSelection().anchorNode))),
  };
}

/**
 * @param {import('./job-board.js').Board} board
 * @param {() => object[]} selected
 * @param {() => void} after is called when jobs may have changed
 */
export function decisionButtons({at, group, filter, verbs, hasLetters}, selected, after) {
  const explained = (verb) => (hasLetters() ? forLetters(verb) : verb);
  const choice = choiceOf(filter);
  const forSelected = (verb) =>
    button(`${verb.text} selected`, () => decideSelected(at, explained(verb), selected(), after), {kind: 'small'});
  const forAll = (verb) =>
    button(
      `${verb.text} all${isSearch(filter) ? ' matches' : ''}`,
      () => decideAll(at, group, explained(verb), choice, after),
      {kind: `small ${verb.danger ? 'danger-quiet' : 'primary'}`},
    );
  return h('div', {class: 'actions'}, verbs.map(forSelected), choice && verbs.map(forAll));
}
