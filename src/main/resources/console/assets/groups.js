// SPDX-License-Identifier: Apache-2.0
// What the pages about consumer groups have in common: a group's state and lag, and a table of groups.
import * as format from './format.js';
import {path} from './api.js';
import {toneOf} from './attention.js';
import {h} from './dom.js';
import {withVisibleSpaces} from './name-text.js';
import {may} from './permissions.js';
import {pill, table} from './ui.js';
import {spaced} from './words.js';

export const isPaused = (group) => group.paused || Boolean(group.paused_until);

/** Completes a sentence that ends with "until". A pause without an end outlasts one for a time. */
export const pauseEnd = (group) =>
  group.paused ? `the ${nounOf(group)} is resumed` : format.isoTime(group.paused_until.replace(/\.\d+/, ''));

/** The first thing that needs attention, or else what the group is doing. The messages of a dead letter queue wait for no worker. */
export function state(group, getsDeadLetters = false) {
  const [first] = group.attention;
  if (first) {
    return pill(first.reason.replaceAll('_', ' '), toneOf(first));
  }
  if (group.paused_until) {
    return pill('paused for a time');
  }
  if (getsDeadLetters) {
    return pill(`dead letter ${nounOf(group) === 'queue' ? 'queue' : 'topic'}`);
  }
  if (group.at_limit) {
    return pill('at its limit');
  }
  return Number(group.lag_messages) === 0
    ? pill('up to date', 'good')
    : pill(group.open_claims > 0 ? 'working' : 'waiting');
}

const OUTCOMES = ['done', 'skipped', 'discarded', 'handed_over', 'lost', 'open'];

/** What has become of the jobs that a group was given, as a sum. Nothing if the server does not say. */
export function balance({balance: counts}) {
  const term = (name) => `${format.count(counts[name])}\u00a0${spaced(name)}`;
  return (
    counts &&
    h(
      'p',
      {class: 'balance'},
      h('strong', {}, `${format.plural(counts.given, 'job')} given`),
      ` = ${OUTCOMES.filter((name) => name in counts)
        .map(term)
        .join(' + ')}`,
    )
  );
}

/** While a partition does not answer, a count of the group's jobs may be too low. */
const counted = ({complete}, jobs) => `${complete ? '' : '≥ '}${format.count(jobs)}`;

export const lag = (row) => counted(row, row.lag_messages);

/** The age of the oldest unfinished message. */
export function age({lag_messages: messages, lag_seconds: seconds}) {
  return Number(messages) === 0 ? '–' : format.span(seconds);
}

/** The name by which SQS clients know a group, or else its own. */
export const nameOf = (group) => group.options.queue?.value ?? group.name;

export const nounOf = (group) => (group.options.queue?.value ? 'queue' : 'group');

/** False for a group that only stores offsets, and for any other plain group until it is given a job. */
export const hasJobs = (group) => nounOf(group) === 'queue' || !group.complete || Number(group.balance?.given) !== 0;

export const boardOf = (group) => path`#/groups/${group.stream_id}/${group.topic_id}/${group.id}`;

const figure = (text) => (text === '0' || text === '–' ? h('span', {class: 'zero'}, text) : text);

/** Columns for a group, or for one of its partitions. The letters of a row with `gets_dead_letters` count as dead, and not as waiting. */
export const FIGURES = [
  ['Lag', (row) => (row.gets_dead_letters && hasJobs(row) ? '–' : lag(row))],
  ['Ready', (row) => (row.gets_dead_letters ? '–' : counted(row, row.ready))],
  ['Running', (row) => counted(row, row.claimed)],
  ['Retrying', (row) => counted(row, row.retrying)],
  ['Held', (row) => counted(row, row.held)],
  ['Dead', (row) => counted(row, row.gets_dead_letters ? Number(row.ready) + Number(row.dead) : row.dead)],
  ['Scheduled', (row) => counted(row, row.scheduled)],
  ['Oldest', age],
].map(([title, text]) => [title, (row) => figure(text(row)), {number: true}]);

/** A queue's topic is named only if it has another name than the queue. */
export const placeOf = (group) =>
  nounOf(group) === 'queue' && nameOf(group) === group.topic_name
    ? group.stream_name
    : `${group.stream_name}/${group.topic_name}`;

/** Links to a group's stream or topic. A user may see a queue without being allowed to open its stream. */
function placeLink(group) {
  const [place, stream] = [placeOf(group), `#/streams/${group.stream_id}`];
  if (place !== group.stream_name) {
    return h('a', {href: `${stream}/topics/${group.topic_id}`}, place);
  }
  return may('read_streams', group.stream_id) ? h('a', {href: stream}, place) : place;
}

/** A column for groups from the list of the whole server. */
export const PLACE = ['In', placeLink];

/** @param more columns that follow the name; each group needs a stream_id and a topic_id */
export function groupColumns(...more) {
  return [
    ['Name', (g) => h('a', {class: 'strong', href: boardOf(g)}, withVisibleSpaces(nameOf(g)))],
    ...more,
    ['State', (g) => state(g, g.gets_dead_letters)],
    ...FIGURES,
  ];
}

export const groupsTable = (caption, groups, ...more) => table(caption, groupColumns(...more), groups, {compact: true});
