// SPDX-License-Identifier: Apache-2.0
// Finds the jobs that have an ID or a key, in all streams that the user can see.
import {get, path} from './api.js';
import {h, icon} from './dom.js';
import {ICONS} from './icons.js';
import {numberOf, parseNumber, searchAddress} from './job-names.js';
import {groupPathOf} from './job-reading.js';
import {ownStreams} from './names.js';
import {may} from './permissions.js';
import {goAgain} from './router.js';

const STREAMS_AT_ONCE = 4;
/** After so many pages of each stream, the user decides whether to go on. */
const PAGES_MAX = 10;
export const JOBS_MAX = 200;
/** A search for a key asks for at most so many lists of failed jobs, each of one group and one state. */
const FAILED_LISTS_MAX = 40;
const FAILED_JOBS_PER_LIST = 25;
/** A UUID, with or without its hyphens, or the decimal form of one. */
const HAS_UUID = /[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}|\d{25}/i;
const ID_MAX_CHARS = 255;

/** On a board, "job 0:224" leads straight to that job. A bare 0:224 can also be a key, so the search gets the board and tries both. */
function addressFor(text) {
  const [, board] = /^#\/groups\/((?:[^/?]+\/){2}[^/?]+)/.exec(location.hash) ?? [];
  const job = parseNumber(text);
  if (!board || !job) {
    return searchAddress(text, 'q');
  }
  return text === numberOf(job)
    ? `${searchAddress(text, 'q')}&${new URLSearchParams({board})}`
    : `#/groups/${board}/jobs/${job.partition_id}/${job.offset}`;
}

/** The box at the top of every page. */
export function searchBox() {
  const box = h('input', {
    type: 'search',
    name: 'job-id',
    placeholder: 'Find a job by key or ID',
    'aria-label': 'Find a job by its key, its message ID or its task ID',
    autocomplete: 'off',
    spellcheck: 'false',
  });
  const submit = (event) => {
    event.preventDefault();
    const text = box.value.trim();
    box.value = '';
    if (text !== '') {
      goAgain(addressFor(text));
    }
  };
  return h('form', {class: 'job-search', role: 'search', on: {submit}}, icon(ICONS.search), box);
}

/** Returns what a text from that box can be, beginning with the more likely kind. */
export function kindsOf(text) {
  if (HAS_UUID.test(text)) {
    return ['id', 'key'];
  }
  return text.length > ID_MAX_CHARS ? ['key'] : ['key', 'id'];
}

/** The streams that the user can name, and whether these are all that the user may read. */
async function visibleStreams(signal) {
  if (may('read_streams')) {
    return {streams: await get('/streams', {signal}), all: true};
  }
  const [streams, {more}] = await Promise.all([ownStreams(signal), get('/consumer-groups', {signal})]);
  return {streams, all: may('read_topics') || may('manage_jobs') ? !more : !may('poll_messages')};
}

/**
 * Returns the dead and retrying jobs of a key. Groups find these without reading their topics, so an old failure
 * appears at once, even behind thousands of newer jobs. The scan covers any list that cannot be read here.
 */
async function failedJobs(key, signal) {
  const {groups} = await get('/consumer-groups', {signal});
  const lists = ['dead', 'retrying'].flatMap((state) =>
    groups.filter((group) => group[state] > 0).map((group) => ({group, state})),
  );
  const replies = await Promise.allSettled(
    lists.slice(0, FAILED_LISTS_MAX).map(async ({group, state}) => {
      const place = {
        stream: {id: group.stream_id, name: group.stream_name},
        topic: group.topic_name,
        topic_id: group.topic_id,
        group: group.name,
        group_id: group.id,
        queue: group.options.queue?.value || undefined,
      };
      const {jobs} = await get(
        `${groupPathOf(place)}/jobs?${new URLSearchParams({key, state, limit: FAILED_JOBS_PER_LIST, payload: 'base64'})}`,
        {signal},
      );
      return jobs.map((job) => ({...job, ...place}));
    }),
  );
  return replies.flatMap((reply) => reply.value ?? []);
}

/**
 * Begins a search. Each call of `goOn` reads more pages. The search for an ID also pauses when a stream is searched to its end and has a find.
 *
 * `jobs` has the finds, each with its `stream`, and `kind` says whether they have the text as their ID or as their key. `open` has the streams
 * that have more pages. `gaps` says in sentences what could not be searched. Only a search without open streams and without gaps has seen everything.
 *
 * @param kinds 'id', 'key' or both. As soon as the first kind has a find, the search drops the second one and its finds
 */
export async function beginSearch(text, kinds, signal) {
  const {streams, all} = await visibleStreams(signal);
  const search = {
    jobs: [],
    kind: kinds[0],
    open: kinds.flatMap((kind) => streams.map((stream) => ({stream, kind}))),
    gaps: new Set(all ? [] : ['You may not list all streams, so only some were searched.']),
    goOn,
  };
  const finds = new Map(kinds.map((kind) => [kind, new Map()]));
  let needsFailedJobs = kinds.includes('key');

  function add(kind, jobs) {
    jobs.forEach((job) => finds.get(kind).set(`${groupPathOf(job)}/${job.partition_id}/${job.offset}`, job));
    search.kind = kinds.find((one) => finds.get(one).size > 0) ?? kinds[0];
    search.jobs = [...finds.get(search.kind).values()];
    if (finds.get(kinds[0]).size > 0) {
      search.open = search.open.filter((place) => place.kind === kinds[0]);
    }
  }

  /** Reads the stream's next page, and returns whether there is another. */
  async function read(place, until) {
    const {stream, kind, cursor} = place;
    try {
      const page = await get(
        `${path`/streams/${stream.id}/jobs`}?${new URLSearchParams({[kind]: text, ...(cursor && {cursor}), payload: 'base64'})}`,
        {signal: until},
      );
      add(
        kind,
        page.jobs.map((job) => ({...job, stream})),
      );
      page.unsearched?.forEach((one) =>
        search.gaps.add(`Partition ${one.partition_id} of ${stream.name}/${one.topic} was not searched: ${one.reason}`),
      );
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
        if (!search.open.includes(place)) {
          continue;
        }
        if (!(await read(place, until))) {
          search.open = search.open.filter((other) => other !== place);
          if (
            place.kind === 'id' &&
            search.kind === 'id' &&
            kinds[0] === 'id' &&
            search.jobs.some((job) => job.stream === place.stream)
          ) {
            stop.abort();
          }
        } else if (pages < PAGES_MAX) {
          turns.push({place, pages: pages + 1});
        }
        answered();
      }
    };
    const addFailedJobs = async () => {
      if (needsFailedJobs) {
        // The scan finds the same jobs and reports its own errors, so an error here only makes the search slower.
        add('key', await failedJobs(text, until).catch(() => []));
        needsFailedJobs = until.aborted;
        answered();
      }
    };
    const stopOthers = (e) => {
      stop.abort();
      throw e;
    };
    const ends = await Promise.allSettled([
      addFailedJobs(),
      ...Array.from({length: STREAMS_AT_ONCE}, () => work().catch(stopOthers)),
    ]);
    const failed = ends.find((end) => end.status === 'rejected');
    if (failed) {
      throw failed.reason;
    }
  }

  return search;
}
