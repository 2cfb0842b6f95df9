// SPDX-License-Identifier: Apache-2.0
// A group's jobs. The board connects its tabs, its search, its pages and its list.
import {h, update} from './dom.js';
import {isPaused, pauseEnd} from './groups.js';
import {searchForm, searchSummary} from './job-board-search.js';
import {verbsFor} from './job-decisions.js';
import {filteredAddress, filterOf, readsMessages} from './job-filter.js';
import {jobPager} from './job-pager.js';
import {decisionButtons, selectableList} from './job-selection.js';
import {hasEnded, STATES} from './job-states.js';
import {endingLinks, stateTabs} from './job-tabs.js';
import {card} from './ui.js';

/**
 * What the parts of a board share.
 * @typedef {object} Board
 * @property {object} frame the group's stream and topic
 * @property {string} at the group's path
 * @property {object} group the group as it was when the board was opened
 * @property {import('./job-filter.js').Filter} filter
 * @property {object[]} verbs what the user may do with the listed jobs
 * @property {() => boolean} hasLetters tells whether the group is a dead letter queue
 * @property {AbortSignal} signal
 */

const READY_LETTERS =
  'These letters have failed in their source. No worker of the source gets them until you send them back.';

/**
 * Explains the list.
 * @param {Board} board
 * @param {object} group its newest figures
 */
function hintOf({filter, hasLetters}, group) {
  const isReady = filter.state === 'ready';
  const paused = isReady && isPaused(group) && `These jobs wait until ${pauseEnd(group)}.`;
  return [
    (isReady && hasLetters() && READY_LETTERS) || paused || STATES[filter.state].text,
    readsMessages(filter)
      ? ' This list does not refresh itself. Press “Search” to read it again.'
      : ' The list stands still while a job is selected or open.',
  ];
}

/**
 * Returns the board, and a function that brings it up to date with the group's newest figures. That function does not throw.
 * @param {Omit<Board, 'filter' | 'verbs'> & {query: URLSearchParams}} page
 * @param {() => unknown} changed is called when the user has decided about jobs
 */
export function jobBoard({query, ...page}, changed) {
  const filter = filterOf(query, page.group);
  const isFinished = hasEnded(filter.state);
  const board = {...page, filter, verbs: isFinished ? [] : verbsFor(filter.state, page.frame.allows)};
  const tabs = h('nav', {class: 'tabs', 'aria-label': 'Jobs'});
  const endings = h('nav', {class: 'segments endings', 'aria-label': 'How the jobs ended', hidden: !isFinished});
  const hint = h('p', {class: 'hint'});
  const summary = searchSummary(board);
  const list = selectableList(board);
  const decisions = decisionButtons(board, list.selected, afterDecision);
  const pager = jobPager(board, {...list, show, turned: () => tabs.scrollIntoView({block: 'nearest'})});
  let wasRead = false;

  function show(found, forced) {
    const [first] = found.jobs;
    if (filter.id !== undefined && found.isFirst && first && first.state !== filter.state) {
      location.replace(filteredAddress(filter, {state: first.state, id: filter.id}));
      return;
    }
    list.show(found, forced);
    summary.show(found);
    decisions.hidden = first === undefined && found.isLast;
  }

  function afterDecision() {
    list.deselect();
    summary.recount();
    pager.reload();
    changed();
  }

  async function refresh(group) {
    update(tabs, stateTabs(filter, group));
    update(endings, endingLinks(filter, group));
    update(hint, hintOf(board, group));
    if (!wasRead || !readsMessages(filter)) {
      wasRead = true;
      await pager.refresh();
    }
  }

  const head = h('div', {class: 'board-head'}, searchForm(board), decisions);
  const content = card(null, endings, head, summary.node, list.node, pager.node, hint);
  return {node: h('div', {class: 'board'}, tabs, content), refresh};
}
