// SPDX-License-Identifier: Apache-2.0
// Finds the jobs that have an ID, in all streams that the user can see.
import {get, path} from './api.js';
import {h, icon} from './dom.js';
import {ICONS} from './icons.js';
import {currentUser, may} from './permissions.js';
import {go} from './router.js';

const STREAMS_AT_ONCE = 4;
/** After so many pages of each stream, the user decides whether to go on. */
const PAGES_MAX = 10;
export const JOBS_MAX = 200;

export const searchAddress = (id) => `#/jobs?${new URLSearchParams({id})}`;

/** The box at the top of every page. */
export function searchBox() {
  const box = h('input', {type: 'search', name: 'job-id', placeholder: 'Find a job ID', 'aria-label': 'Find a job by its message ID or task ID', autocomplete: 'off', spellcheck: 'false'});
  const submit = (event) => {
    event.preventDefault();
    const id = box.value.trim();
    box.value = '';
    if (id !== '' && location.hash === searchAddress(id)) {
      dispatchEvent(new HashChangeEvent('hashchange'));
    } else if (id !== '') {
      go(searchAddress(id));
    }
  };
  return h('form', {class: 'job-search', role: 'search', on: {submit}}, icon(ICONS.search), box);
}

/** The streams that the user can name, and whether these are all that the user may read. */
async function visibleStreams(signal) {
  if (may('read_streams')) {
    return {streams: await get('/streams', {signal}), all: true};
  }
  const {groups, more} = await get('/consumer-groups', {signal});
  const names = new Map(Object.keys(currentUser().permissions?.streams ?? {}).map((id) => [id, `ID ${id}`]));
  groups.forEach((group) => names.set(String(group.stream_id), group.stream_name));
  return {streams: [...names].map(([id, name]) => ({id, name})), all: !may('poll_messages') || (may('read_topics') && !more)};
}

/**
 * Begins a search. Each call of `goOn` reads more pages, until a stream is searched to its end and has a find.
 *
 * `jobs` has the finds, each with its `stream`. `open` has the streams that have more pages. `gaps` says in sentences what could not be searched.
 * Only a search without open streams and without gaps has seen everything.
 */
export async function beginSearch(id, signal) {
  const {streams, all} = await visibleStreams(signal);
  const search = {jobs: [], open: streams.map((stream) => ({stream})), gaps: new Set(all ? [] : ['You may not list all streams, so only some were searched.']), goOn};

  /** Reads the stream's next page, and returns whether there is another. */
  async function read(place, until) {
    const {stream, cursor} = place;
    try {
      const page = await get(`${path`/streams/${stream.id}/jobs`}?${new URLSearchParams({id, ...(cursor && {cursor}), payload: 'base64'})}`, {signal: until});
      search.jobs.push(...page.jobs.map((job) => ({...job, stream})));
      page.unsearched?.forEach((one) => search.gaps.add(`Partition ${one.partition_id} of ${stream.name}/${one.topic} was not searched: ${one.reason}`));
      if (!page.cursor && !page.complete && !(page.unsearched?.length > 0)) {
        search.gaps.add(`The stream ${stream.name} was not searched completely.`);
      }
      Object.assign(place, {cursor: page.cursor, backTo: page.searched_back_to});
      return Boolean(page.cursor);
    } catch (e) {
      if (signal.aborted || e.status === 400) {
        throw e;
      }
      if (until.aborted) {
        return true; // The next call of goOn asks for this page again.
      }
      // A stream that is gone or forbidden has no job that this user could see.
      if (e.status !== 403 && e.code !== 'stream_id_not_found') {
        search.gaps.add(`The stream ${stream.name} was not searched completely: ${e.message}`);
      }
      return false;
    }
  }

  /** @param answered is called after each page */
  async function goOn(answered) {
    const stop = new AbortController();
    const until = AbortSignal.any([signal, stop.signal]);
    const turns = search.open.map((place) => ({place, pages: 1}));
    const work = async () => {
      while (turns.length > 0 && !until.aborted && search.jobs.length < JOBS_MAX) {
        const {place, pages} = turns.shift();
        if (!(await read(place, until))) {
          search.open = search.open.filter((other) => other !== place);
          if (search.jobs.some((job) => job.stream === place.stream)) {
            stop.abort();
          }
        } else if (pages < PAGES_MAX) {
          turns.push({place, pages: pages + 1});
        }
        answered();
      }
    };
    const ends = await Promise.allSettled(Array.from({length: STREAMS_AT_ONCE}, () => work().catch((e) => {
      stop.abort();
      throw e;
    })));
    const failed = ends.find((end) => end.status === 'rejected');
    if (failed) {
      throw failed.reason;
    }
  }

  return search;
}
