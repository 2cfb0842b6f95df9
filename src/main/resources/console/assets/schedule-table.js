// SPDX-License-Identifier: Apache-2.0
// A table of schedules, with their next times, their last jobs, their missed times and their buttons.
import * as format from './format.js';
import {get, path, post} from './api.js';
import {h} from './dom.js';
import {jobAddress} from './job-names.js';
import {openJob} from './job-opening.js';
import {STATES} from './job-states.js';
import {withVisibleSpaces} from './name-text.js';
import {postOnce} from './post-once.js';
import {deleteSchedule, editSchedule} from './schedule-dialogs.js';
import {attempt, button, notice, pill, table} from './ui.js';
import {spaced} from './words.js';

/**
 * @typedef {object} Schedule
 * @property {string} topic the topic's path, which the console adds
 * @property {string} [topicName] only in a table for several topics, which names them and shows only each schedule's first upcoming time
 * @property {string} name
 * @property {?string} cron
 * @property {?string} every
 * @property {string} zone
 * @property {?string} task
 * @property {string} payload
 * @property {?string} key
 * @property {Record<string, string>} headers
 * @property {?string} content_type
 * @property {?string} expires
 * @property {boolean} unique
 * @property {boolean} paused
 * @property {?string} declared_by
 * @property {boolean} dropped
 * @property {string[]} next
 * @property {?{scheduled_for: string, partition_id: number, offset: number, states: Record<string, string>}} last_job
 * @property {?number} missed
 * @property {?string} problem
 */

/**
 * @param {Schedule[]} schedules
 * @param {() => Promise<void>} refresh is called when the user has changed a schedule
 */
export function schedulesTable(schedules, refresh) {
  const ofAllTopics = schedules.some((one) => one.topicName !== undefined);
  const nextTimes = (one) =>
    h(
      'div',
      {},
      one.next.slice(0, ofAllTopics ? 1 : undefined).map((time) => h('div', {}, written(time))),
    );
  const columns = [
    ['Name', nameCell],
    [
      'When',
      (one) =>
        one.cron === null
          ? `every ${one.every}`
          : h('div', {}, h('span', {class: 'verbatim'}, one.cron), h('p', {class: 'hint'}, one.zone)),
    ],
    [ofAllTopics ? 'Next time' : 'Next times', (one) => (one.paused ? pill('paused', 'warn') : nextTimes(one))],
    ['Last job', lastJob],
    ['Missed', (one) => (one.missed === null ? 'unknown' : format.count(one.missed)), {number: true}],
    ['', (one) => actions(one, refresh)],
  ];
  return table('Schedules', columns, schedules);
}

/** @param {Schedule} schedule */
function nameCell({name, task, topic, topicName, problem, declared_by: declarer, dropped}) {
  const source = declarer === 'file' ? 'a definitions file' : "a worker's code";
  const origin = declarer === 'runtime' ? 'Set by an application' : `Declared in ${source}`;
  return h(
    'div',
    {},
    h('span', {class: 'strong'}, withVisibleSpaces(name)),
    task && h('p', {class: 'hint'}, 'Task ', h('span', {class: 'verbatim'}, task)),
    topicName && h('p', {class: 'hint'}, h('a', {href: `#${topic}/schedules`}, topicName)),
    declarer && h('p', {class: 'hint'}, dropped ? `Paused, because ${source} has dropped it` : origin),
    problem && h('p', {class: 'hint'}, pill('problem', 'bad'), ` ${problem}`),
  );
}

/**
 * Keeps the schedule's own zone, in which its expression is written.
 * @param {string} time
 */
const written = (time) =>
  time
    .replace('T', ' ')
    .replace('Z', ' UTC')
    .replace(/([+-]\d\d:\d\d)$/, ' $1');

/** @param {Schedule} schedule */
function lastJob({topic, last_job: job}) {
  const outcome = ([group, state]) =>
    h(
      'div',
      {},
      h('a', {href: jobAddress(topic + path`/consumer-groups/${group}`, job)}, group),
      ' ',
      pill(spaced(state), STATES[state]?.tone),
    );
  return job === null ? 'none' : h('div', {}, written(job.scheduled_for), Object.entries(job.states).map(outcome));
}

/**
 * A row that looks the same is not drawn again, so its buttons read the schedule when they are pressed.
 * @param {Schedule} schedule
 * @param {() => Promise<void>} refresh
 */
function actions({topic, name, paused}, refresh) {
  const own = topic + path`/schedules/${name}`;
  const action = (text, act, kind = 'small') =>
    button(text, () => attempt(async () => act(await get(own))), {kind, 'aria-label': `${text}: ${name}`});
  return h(
    'div',
    {class: 'actions'},
    action('Run now', async () => {
      const {data: job} = await postOnce(`${own}/run`, {});
      notice(
        job.duplicate
          ? `Your earlier try had already run schedule ${name}.`
          : `Schedule ${name} has made an extra job.`,
      );
      await openJob(topic, job);
    }),
    action(paused ? 'Resume' : 'Pause', async () => {
      await post(`${own}/${paused ? 'resume' : 'pause'}`, {});
      await refresh();
    }),
    action('Edit', (schedule) => editSchedule(`${topic}/schedules`, schedule, refresh)),
    action('Delete', () => deleteSchedule(own, name, refresh), 'small danger-quiet'),
  );
}
