// SPDX-License-Identifier: Apache-2.0
// This page shows the matches of a search: the way of each job that has an ID, or a table of the jobs that have a key.
import * as format from '../format.js';
import {ABOUT_TRIES, hasOtherTries} from '../celery.js';
import {cutNote} from '../cut-note.js';
import {fill, h, refill, update} from '../dom.js';
import {ICONS} from '../icons.js';
import {parseNumber, searchAddress} from '../job-names.js';
import {meaningsOfNumber} from '../job-number.js';
import {beginSearch, JOBS_MAX, kindsOf} from '../job-search.js';
import {jobWay, REFRESH_EVERY_MILLIS} from '../job-way.js';
import {keyJobsCard, refreshStates} from '../key-jobs.js';
import {repeat} from '../repeat.js';
import {button, empty, errorBox, heading, problemBox} from '../ui.js';

const JOBS_REFRESHED_MAX = 20;
const NOUNS = {id: 'ID', key: 'key'};

/** @param {{query: URLSearchParams, signal: AbortSignal, again: () => Promise<void>}} page */
export async function jobSearchPage({query, signal, again}) {
  const parameter = ['id', 'key', 'q'].find((name) => query.get(name)?.trim());
  if (parameter === undefined) {
    return {
      title: 'Find a job',
      node: h(
        'div',
        {},
        heading('Find a job'),
        empty(
          'Which job?',
          'Type a key, such as a customer, into the box at the top. It also takes a message’s ID, a task’s ID or the ID that Publish returned.',
        ),
      ),
    };
  }
  const text = parameter === 'key' ? query.get('key') : query.get(parameter).trim();
  const kinds = parameter === 'q' ? kindsOf(text) : [parameter];
  const number = parameter === 'q' && parseNumber(text);
  const [search, asNumber] = await Promise.all([
    beginSearch(text, kinds, signal),
    number && meaningsOfNumber(number, query.get('board'), signal),
  ]);
  const [note, stale, tries, cards, status] = [
    h('span', {}),
    h('div', {}),
    h('div', {}),
    h('div', {}),
    h('div', {class: 'search-status', role: 'status'}),
  ];
  const noun = () =>
    (search.jobs.length === 0 ? ['id', 'key'].filter((kind) => kinds.includes(kind)) : [search.kind])
      .map((kind) => NOUNS[kind])
      .join(' or ');
  let ways = [];

  function showWays() {
    const fresh = search.jobs.slice(ways.length, JOBS_MAX);
    if (fresh.length > 0) {
      ways.push(...fresh.map((job) => ({job, ...jobWay(job, {others: search.jobs}, signal)})));
      ways.sort((a, b) => Date.parse(a.job.time ?? 0) - Date.parse(b.job.time ?? 0) || a.job.offset - b.job.offset);
      refill(
        cards,
        ways.length > JOBS_REFRESHED_MAX &&
          h('p', {class: 'hint'}, `Only the first ${JOBS_REFRESHED_MAX} cards refresh themselves.`),
        ways.map((way) => way.node),
      );
    }
  }

  const showTable = () => update(cards, search.jobs.length > 0 && keyJobsCard(search.jobs));

  function showProgress() {
    if (search.kind === 'id') {
      showWays();
    } else {
      ways = [];
      showTable();
    }
    const other = search.jobs.length > 0 && kinds.find((kind) => kind !== search.kind);
    update(
      note,
      `With the ${noun()} `,
      h('span', {class: 'verbatim'}, text),
      other && [' · ', h('a', {href: searchAddress(text, other)}, `Search for this ${NOUNS[other]} instead`)],
    );
    update(
      tries,
      search.jobs.some((job) => hasOtherTries(job, search.jobs)) && h('p', {class: 'reason tries'}, ABOUT_TRIES),
    );
    fill(status, h('p', {class: 'hint'}, 'Searching… ', reach(search)));
  }

  async function goOn() {
    try {
      showProgress();
      await search.goOn(showProgress);
      fill(status, outcome(search, noun(), goOn));
      if (asNumber?.address && search.jobs.length === 0 && isComplete(search) && !signal.aborted) {
        location.replace(asNumber.address);
      }
    } catch (e) {
      if (!signal.aborted) {
        fill(status, errorBox(e));
      }
    }
  }

  async function refresh() {
    if (search.kind === 'id') {
      await Promise.all(ways.slice(0, JOBS_REFRESHED_MAX).map((way) => way.refresh()));
      return;
    }
    try {
      await refreshStates(search.jobs, signal);
      fill(stale);
    } catch (e) {
      update(stale, errorBox({message: `Some states are out of date. ${e.message}`, code: e.code}));
    }
    if (search.kind === 'key') {
      showTable();
    }
  }

  goOn();
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  const head = heading('Jobs', {
    crumbs: [['Queues', '#/groups']],
    note,
    actions: [button('Search again', again, {picture: ICONS.refresh})],
  });
  return {title: `Jobs ${text}`, node: h('div', {}, head, stale, tries, cards, asNumber?.node, status)};
}

/** @param {{open: object[], gaps: Set<string>}} search */
const isComplete = ({open, gaps}) => open.length === 0 && gaps.size === 0;

/**
 * Says how far back every stream has been searched, if all of them have told.
 * @param {{open: {backTo?: string}[]}} search
 */
function reach({open}) {
  const times = open.map((one) => one.backTo);
  return (
    times.length > 0 &&
    times.every(Boolean) &&
    `It has looked back to ${format.isoTime(times.toSorted((a, b) => Date.parse(b) - Date.parse(a))[0])}.`
  );
}

/**
 * @param {{jobs: object[], kind: string, open: object[], gaps: Set<string>}} search
 * @param {string} noun what was searched for
 * @param {() => Promise<void>} goOn
 */
function outcome(search, noun, goOn) {
  const {jobs, open, gaps} = search;
  if (jobs.length >= JOBS_MAX && (search.kind === 'id' || open.length > 0)) {
    const shown = search.kind === 'id' ? JOBS_MAX : jobs.length;
    return cutNote(
      {noun: 'job', shown, total: jobs.length, maybeMore: !isComplete(search)},
      `A search stops once it has ${JOBS_MAX} jobs. `,
      reach(search),
      search.kind === 'key' && ' For older jobs, search for the key on their queue’s board.',
    );
  }
  if (isComplete(search)) {
    return jobs.length === 0
      ? empty(
          `No job has this ${noun}`,
          'No message that you may read has it, or no group was given that message. Retention may also have deleted it.',
          noun !== NOUNS.id && [
            h('p', {}, 'A key must be whole, and match in upper and lower case.'),
            h(
              'p',
              {},
              'Payloads were not searched. To find a part of a key or of a payload, open a topic under ',
              h('a', {href: '#/streams'}, 'Streams'),
              ' and search its messages.',
            ),
          ],
        )
      : search.kind === 'key' &&
          h(
            'p',
            {class: 'hint'},
            `The search has looked back to the oldest message that is kept, and has found ${format.plural(jobs.length, 'job')}.`,
          );
  }
  return [
    h(
      'p',
      {class: 'reason'},
      jobs.length === 0
        ? 'Nothing was found so far, but the search is not complete. '
        : `The search is not complete, so there may be more jobs with this ${noun}. `,
      reach(search),
    ),
    problemBox([...gaps]),
    open.length > 0 && button('Search further back', goOn, {kind: 'primary'}),
  ];
}
