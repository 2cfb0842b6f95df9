// SPDX-License-Identifier: Apache-2.0
// A group's jobs: a tab for each open state and one for the finished jobs, with a search, pages, and what can be decided.
import * as format from './format.js';
import {get} from './api.js';
import {h, refill, update} from './dom.js';
import {ICONS} from './icons.js';
import {decideAll, decideSelected, forLetters, verbsFor} from './job-decisions.js';
import {jobAddress, parseNumber, searchAddress} from './job-names.js';
import {jobRows} from './job-rows.js';
import {ENDINGS, hasEnded, OPEN_STATES, STATES} from './job-states.js';
import {go} from './router.js';
import {button, card, errorBox, field, form, input} from './ui.js';
import {spaced} from './words.js';

const PAGE_JOBS = 25;
/** The server may answer a search with a short page. After so many of them, the user decides whether to go on. */
const CALLS_PER_PAGE_MAX = 10;
const READY_LETTERS =
  'These letters have failed in their source. No worker of the source gets them until you send them back.';
/** The same width as in console.css. */
const WIDE = matchMedia('(width > 48rem)');
const MOST_URGENT_FIRST = ['dead', 'retrying', 'running', 'ready', 'scheduled', 'held'];

/** The state, and a message ID, or the key, the task and the part of a reason, if the address has them. */
function choiceOf(query, group) {
  const state = Object.hasOwn(STATES, query.get('state'))
    ? query.get('state')
    : (MOST_URGENT_FIRST.find((one) => group[STATES[one].count] > 0) ?? 'ready');
  if (query.get('id')) {
    return {state, id: query.get('id')};
  }
  return {
    state,
    key: query.get('key') || undefined,
    task: query.get('task') || undefined,
    reason: (STATES[state].hasReason && query.get('reason')) || undefined,
  };
}

const queryOf = (members) =>
  new URLSearchParams(Object.entries(members).filter(([, value]) => value !== undefined && value !== ''));

/** Up to a page of jobs, and the cursor behind them if there may be more. An ID is looked for in all open states. */
async function readPage(at, choice, from, signal) {
  const jobs = [];
  let cursor = from;
  const filter = choice.id === undefined ? choice : {id: choice.id};
  for (let calls = 1; ; calls++) {
    const reply = await get(
      `${at}/jobs?${queryOf({...filter, cursor, limit: PAGE_JOBS - jobs.length, payload: 'base64'})}`,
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
 * @param hasLetters tells whether the group is a dead letter queue
 * @param changed is called when the user has decided about jobs
 * @returns the board, and a function that brings it up to date with the group's newest figures. It does not throw
 */
export function jobBoard({frame, at, group, query, signal, hasLetters}, changed) {
  const choice = choiceOf(query, group);
  const byId = choice.id !== undefined;
  /** Such a search is not repeated by itself, and the server cannot decide about all its matches. */
  const readsMessages = byId || choice.task !== undefined;
  const searching = choice.key !== undefined || choice.task !== undefined || choice.reason !== undefined;
  const address = (other) => `${location.hash.split('?')[0]}?${queryOf({...choice, id: undefined, ...other})}`;
  const finished = hasEnded(choice.state);
  const verbs = finished ? [] : verbsFor(choice.state, frame.allows);
  const explained = (verb) => (hasLetters() ? forLetters(verb) : verb);
  const isQueue = Boolean(group.options.queue?.value);
  const hint = h('p', {class: 'hint'});
  const tabs = h('nav', {class: 'tabs', 'aria-label': 'Jobs'});
  const endings = h('nav', {class: 'segments endings', 'aria-label': 'How the jobs ended', hidden: !finished});
  const list = h('div', {});
  const pager = h('div', {class: 'list-head pager'});
  /** Where each page up to the present one begins. */
  const starts = [undefined];
  let rows = null;
  let shown = '';
  let nextStart;
  let newest = 0;

  /** Whether the user has selected or opened a job, is clicking, or has marked text. */
  const inUse = () =>
    rows !== null &&
    (rows.inUse() ||
      list.matches(':active') ||
      (!getSelection().isCollapsed && list.contains(getSelection().anchorNode)));

  /** The list stands still while it is in use, unless `forced`. */
  async function load(forced) {
    if (!forced && (inUse() || (readsMessages && newest > 0))) {
      return;
    }
    const turn = ++newest;
    const wanted = () => turn === newest && !signal.aborted && (forced || !inUse());
    try {
      const page = await readPage(at, choice, starts.at(-1), signal);
      if (wanted() && page.jobs.length === 0 && page.cursor === undefined && starts.length > 1) {
        starts.pop();
        await load(true);
      } else if (
        wanted() &&
        byId &&
        starts.length === 1 &&
        page.jobs.length > 0 &&
        page.jobs[0].state !== choice.state
      ) {
        location.replace(address({state: page.jobs[0].state, id: choice.id}));
      } else if (wanted()) {
        show(page, forced);
      }
    } catch (e) {
      if (wanted()) {
        rows = null;
        update(list, errorBox(e));
      }
    }
  }

  function show({jobs, cursor}, forced) {
    const next =
      jobs.length === 0
        ? null
        : jobRows(frame, choice.state, jobs, {
            at,
            isQueue,
            keyLink: (key) => address({key}),
            selectable: verbs.length > 0,
          });
    const kind = choice.state === 'finished' ? 'such' : spaced(choice.state);
    const none = byId
      ? ['No unfinished job has this ID. ', h('a', {href: searchAddress(choice.id)}, 'Search the finished jobs too')]
      : `No ${kind} jobs${searching ? ' match' : ''}.`;
    const nothing = cursor !== undefined ? 'Nothing found so far. The next page goes on searching.' : none;
    const content = next?.element ?? h('p', {class: 'no-jobs'}, nothing);
    const listed = JSON.stringify(jobs.map((job) => ({...job, base64: job.base64?.length})));
    if (forced || rows === null || listed !== shown) {
      [rows, shown] = [next, listed];
      refill(list, content);
    } else {
      // Only the times have moved on.
      const times = content.querySelectorAll('time');
      list.querySelectorAll('time').forEach((time, i) => update(time, times[i].textContent));
    }
    decisions.hidden = jobs.length === 0 && cursor === undefined;
    nextStart = cursor;
    const previous =
      starts.length > 1 && button('Previous', () => turnPage(false), {kind: 'small', picture: ICONS.older});
    const following =
      cursor !== undefined && button('Next', () => turnPage(true), {kind: 'small', picture: ICONS.newer});
    update(
      pager,
      (previous || following) && [
        h('span', {class: 'hint'}, `Page ${starts.length}`),
        h('div', {class: 'actions'}, previous, following),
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
    tabs.scrollIntoView({block: 'nearest'});
  }

  const after = () => {
    rows = null;
    list.querySelectorAll('input').forEach((box) => (box.checked = false));
    load(true);
    changed();
  };
  const decisions = h(
    'div',
    {class: 'actions'},
    verbs.map((verb) =>
      button(`${verb.text} selected`, () => decideSelected(at, explained(verb), rows?.selected() ?? [], after), {
        kind: 'small',
      }),
    ),
    !readsMessages &&
      verbs.map((verb) =>
        button(
          `${verb.text} all${searching ? ' matches' : ''}`,
          () => decideAll(at, group, explained(verb), choice, after),
          {kind: `small ${verb.danger ? 'danger-quiet' : 'primary'}`},
        ),
      ),
  );
  const search = form(
    [
      field('Key', input('key', {type: 'search', value: choice.key})),
      STATES[choice.state].hasReason && field('Reason', input('reason', {type: 'search', value: choice.reason})),
      field('Task', input('task', {type: 'search', value: choice.task})),
      field('ID or number', input('message', {type: 'search', placeholder: 'such as 0:224', value: choice.id})),
    ],
    'Search',
    ({key, task, reason, message}) => {
      const id = message.trim();
      const job = parseNumber(id);
      if (job) {
        go(jobAddress(at, job));
        return;
      }
      go(finished && id !== '' ? searchAddress(id) : address({key, task: task?.trim(), reason: reason?.trim(), id}));
    },
    {kind: 'small', label: 'Search jobs'},
  );
  // On a phone, the form would push the jobs off the first screen, so it is folded until it is used.
  const isUnfolded = () => WIDE.matches || searching || byId;
  const fold = h('details', {class: 'board-search', open: isUnfolded()}, h('summary', {}, 'Search this list'), search);
  WIDE.addEventListener('change', () => (fold.open = isUnfolded()), {signal});
  const everywhere =
    choice.key !== undefined &&
    h(
      'p',
      {class: 'hint key-everywhere'},
      h('a', {href: searchAddress(choice.key, 'key')}, 'Show this key’s jobs in all states and queues'),
    );
  const node = h(
    'div',
    {class: 'board'},
    tabs,
    card(null, endings, h('div', {class: 'board-head'}, fold, decisions), everywhere, list, pager, hint),
  );

  const tab = (now, [state, {title, count}]) =>
    h(
      'li',
      {},
      h(
        'a',
        {href: address({state}), 'aria-current': state === choice.state ? 'page' : null},
        title,
        ' ',
        h('span', {class: `badge ${now[count] > 0 ? state : ''}`}, format.count(now[count])),
      ),
    );
  const finishedTab = ({balance}) =>
    h(
      'li',
      {},
      h(
        'a',
        {href: address({state: 'done'}), 'aria-current': finished ? 'page' : null},
        'Finished',
        balance && [' ', h('span', {class: 'badge'}, format.count(balance.given - balance.open))],
      ),
    );
  const ending = ({balance}, [state, {title}]) =>
    h(
      'a',
      {class: 'button small', href: address({state}), 'aria-current': state === choice.state ? 'page' : null},
      title,
      balance?.[state] !== undefined && ` ${format.count(balance[state])}`,
    );
  return {
    node,
    refresh(now) {
      update(
        tabs,
        h(
          'ul',
          {},
          Object.entries(OPEN_STATES).map((one) => tab(now, one)),
          finishedTab(now),
        ),
      );
      update(
        endings,
        Object.entries(ENDINGS).map((one) => ending(now, one)),
      );
      update(
        hint,
        hasLetters() && choice.state === 'ready' ? READY_LETTERS : STATES[choice.state].text,
        ' The list stands still while a job is selected or open.',
      );
      return load(false);
    },
  };
}
