// SPDX-License-Identifier: Apache-2.0
// Reads the jobs of a board page by page.
import {get} from './api.js';
import {h, update} from './dom.js';
import {ICONS} from './icons.js';
import {queryOf} from './job-filter.js';
import {recall, remember} from './page-state.js';
import {button} from './ui.js';

/**
 * @typedef {object} Page
 * @property {object[]} jobs
 * @property {boolean} isFirst
 * @property {boolean} isLast
 */

const PAGE_JOBS = 25;
/** The server may answer a search with a short page. After so many of them, the user decides whether to go on. */
const CALLS_PER_PAGE_MAX = 10;

/**
 * Returns up to a page of jobs, and the cursor behind them if there may be more. An ID is looked for in all open states.
 * @param {string} at the group's path
 * @param {import('./job-filter.js').Filter} filter
 * @param {string | undefined} from
 * @param {AbortSignal} signal
 */
async function readPage(at, filter, from, signal) {
  const jobs = [];
  let cursor = from;
  const parameters = filter.id === undefined ? filter : {id: filter.id};
  for (let calls = 1; ; calls++) {
    const reply = await get(
      `${at}/jobs?${queryOf({...parameters, cursor, limit: PAGE_JOBS - jobs.length, payload: 'base64'})}`,
      {signal},
    );
    jobs.push(...reply.jobs);
    cursor = reply.cursor ?? undefined;
    if (cursor === undefined || jobs.length >= PAGE_JOBS || calls === CALLS_PER_PAGE_MAX) {
      return {jobs, cursor};
    }
  }
}

/**
 * Returns the buttons that turn the pages, and two functions that read the present page again. `reload` always shows it, and `refresh`
 * only while the list is not in use. Neither throws.
 *
 * @param {{at: string, filter: import('./job-filter.js').Filter, signal: AbortSignal}} board
 * @param {object} list
 * @param {() => boolean} list.isInUse
 * @param {(page: Page, forced: boolean) => void} list.show
 * @param {(error: Error) => void} list.fail
 * @param {() => void} list.turned is called when the user has turned a page
 */
export function jobPager({at, filter, signal}, {isInUse, show, fail, turned}) {
  const node = h('div', {class: 'list-head pager'});
  /** The cursor at which each page up to the present one begins. */
  const starts = [...(recall('pageStarts') ?? [undefined])];
  let nextStart;
  let newest = 0;

  async function load(forced) {
    const turn = ++newest;
    const isWanted = () => turn === newest && !signal.aborted && (forced || !isInUse());
    try {
      const {jobs, cursor} = await readPage(at, filter, starts.at(-1), signal);
      if (!isWanted()) {
        return;
      }
      if (jobs.length === 0 && cursor === undefined && starts.length > 1) {
        starts.pop();
        await load(true);
        return;
      }
      nextStart = cursor;
      if (forced) {
        remember('pageStarts', starts);
      }
      show({jobs, isFirst: starts.length === 1, isLast: cursor === undefined}, forced);
      showButtons();
    } catch (e) {
      if (isWanted()) {
        fail(e);
      }
    }
  }

  function showButtons() {
    const turner = (text, forward, picture) =>
      button(text, () => turnPage(forward), {kind: 'small', picture, 'data-repeatable': true});
    const previous = starts.length > 1 && turner('Previous', false, ICONS.older);
    const next = nextStart !== undefined && turner('Next', true, ICONS.newer);
    update(
      node,
      (previous || next) && [
        h('span', {class: 'hint'}, `Page ${starts.length}`),
        h('div', {class: 'actions'}, previous, next),
      ],
    );
  }

  async function turnPage(forward) {
    if (forward && nextStart !== undefined) {
      starts.push(nextStart);
    } else if (!forward && starts.length > 1) {
      starts.pop();
    }
    nextStart = undefined;
    await load(true);
    turned();
  }

  return {node, reload: () => load(true), refresh: async () => isInUse() || load(false)};
}
