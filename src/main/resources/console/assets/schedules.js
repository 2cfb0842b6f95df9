// SPDX-License-Identifier: Apache-2.0
// The schedules of a topic or a queue, with their next times, their last jobs and their missed times.
import * as format from './format.js';
import {call, get, path, post, remove, warningsOf} from './api.js';
import {h, update} from './dom.js';
import {ICONS} from './icons.js';
import {repeat} from './repeat.js';
import {attempt, button, card, confirmByName, dialog, errorBox, field, form, input, notice, pill, table} from './ui.js';

const REFRESH_EVERY_MILLIS = 5_000;

/**
 * @typedef {object} Schedule
 * @property {string} name
 * @property {?string} cron
 * @property {?string} every
 * @property {string} zone
 * @property {?string} task
 * @property {string} payload
 * @property {?string} key
 * @property {Record<string, string>} headers
 * @property {?string} content_type
 * @property {boolean} paused
 * @property {string[]} next
 * @property {?{scheduled_for: string, states: Record<string, string>}} last_job
 * @property {?number} missed
 * @property {?string} problem
 */

/**
 * A card that refreshes itself.
 * @param {string} topic the topic's path
 * @param {AbortSignal} signal
 */
export function schedulesCard(topic, signal) {
  const at = `${topic}/schedules`;
  const list = h('div', {class: 'schedules'});
  /** @type {Schedule[]} */
  let schedules = [];

  async function refresh() {
    try {
      schedules = await get(at, {signal});
      update(list, schedules.length === 0 ? h('p', {class: 'hint'}, 'No schedules. A schedule makes one job at each of its times.') : table('Schedules', columns, schedules));
    } catch (e) {
      if (!signal.aborted) {
        update(list, errorBox({message: `Could not read the schedules. ${e.message}`, code: e.code}));
      }
    }
  }

  /**
   * A row that looks the same is not drawn again, so its buttons read the schedule when they are pressed.
   * @param {string} text
   * @param {string} name
   * @param {(schedule: Schedule, own: string) => unknown} act
   */
  function action(text, name, act) {
    const own = at + path`/${name}`;
    return button(h('span', {class: 'cut'}, text), () => attempt(async () => act(await get(own), own)), {kind: 'quiet-button', 'aria-label': `${text}: ${name}`});
  }

  /** @param {Schedule} schedule */
  function actions({name, paused}) {
    return h(
      'div',
      {class: 'actions'},
      action('Run now', name, async (_, own) => {
        await post(`${own}/run`, {});
        notice(`Schedule ${name} has made an extra job.`);
      }),
      action(paused ? 'Resume' : 'Pause', name, async (_, own) => {
        await post(`${own}/${paused ? 'resume' : 'pause'}`, {});
        await refresh();
      }),
      action('Edit', name, (schedule) => edit(at, schedule, [], refresh)),
      action('Delete', name, (_, own) => deleteSchedule(own, name, refresh)),
    );
  }

  const columns = [
    ['Name', (one) => h('div', {}, h('span', {class: 'strong'}, one.name), one.problem && h('p', {class: 'hint'}, pill('problem', 'bad'), ` ${one.problem}`))],
    ['When', (one) => (one.cron === null ? `every ${one.every}` : h('div', {}, h('span', {class: 'verbatim'}, one.cron), h('p', {class: 'hint'}, one.zone)))],
    ['Next times', (one) => (one.paused ? pill('paused', 'warn') : h('div', {}, one.next.map((time) => h('div', {}, written(time)))))],
    ['Last job', lastJob],
    ['Missed', (one) => (one.missed === null ? 'unknown' : format.count(one.missed)), {number: true}],
    ['', actions],
  ];
  refresh();
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  const create = button('Create schedule', () => edit(at, null, schedules.map((one) => one.name), refresh), {picture: ICONS.plus});
  return card('Schedules', list, h('div', {class: 'actions'}, create));
}

/**
 * Keeps the schedule's own zone, in which its expression is written.
 * @param {string} time
 */
const written = (time) => time.replace('T', ' ').replace('Z', ' UTC').replace(/([+-]\d\d:\d\d)$/, ' $1');

/** @param {Schedule} schedule */
function lastJob({last_job: job}) {
  return job === null ? 'none' : h('div', {}, written(job.scheduled_for), Object.entries(job.states).map(([group, state]) => h('div', {}, `${group} `, pill(state))));
}

/**
 * @param {string} at
 * @param {?Schedule} old null for a new schedule
 * @param {string[]} taken the names that a new schedule would replace
 * @param {() => Promise<void>} refresh
 */
function edit(at, old, taken, refresh) {
  const title = old ? `Edit the schedule ${old.name}` : 'Create a schedule';
  const text = (name) => input(name, {value: old?.[name] ?? ''});
  const lines = (name, value, required) => h('textarea', {name, rows: 3, required, spellcheck: 'false'}, value);
  const headers = Object.entries(old?.headers ?? {}).map(([name, value]) => `${name}=${value}`).join('\n');
  const [payloadBox, headersBox] = [lines('payload', old?.payload ?? '', true), lines('headers', headers, false)];
  // A text area changes line ends, so only what was edited is taken from it.
  const [shownPayload, shownHeaders] = [payloadBox.value, headersBox.value];
  dialog(title, (close) =>
    form(
      [
        !old && field('Name', input('name', {required: true})),
        field('Cron', text('cron'), 'Minute, hour, day, month and day of the week, such as 0 6 * * MON-FRI, or a name such as @daily.'),
        field('Time zone', input('zone', {value: old?.zone === 'UTC' ? '' : (old?.zone ?? ''), placeholder: 'UTC'}), 'For cron, such as Europe/Berlin.'),
        field('Every', text('every'), 'In place of cron, an interval such as 15m.'),
        field('Task', text('task'), 'The task that each job calls, if your workers have named tasks.'),
        field('Payload', payloadBox),
        field('Key', text('key'), 'Keeps the runs from overlapping in a FIFO queue or a group that orders by key, but not in a standard queue.'),
        field('Headers', headersBox, 'One on each line, such as team=office.'),
        field('Content type', text('content_type'), 'By default application/json for valid JSON, and otherwise text/plain.'),
      ],
      old ? 'Save' : 'Create',
      async (values) => {
        if (taken.includes(values.name)) {
          throw new Error('The topic already has a schedule with this name.');
        }
        const own = at + path`/${old?.name ?? values.name}`;
        const body = {
          ...Object.fromEntries(['cron', 'zone', 'every', 'content_type'].map((name) => [name, values[name].trim() || null])),
          task: values.task.trim() || undefined,
          key: values.key || null,
          payload: old && payloadBox.value === shownPayload ? old.payload : payloadBox.value,
          headers: old && headersBox.value === shownHeaders ? old.headers : parseHeaders(headersBox.value),
          // Somebody may have paused or resumed the schedule while this form was open.
          paused: old !== null && (await get(own)).paused,
        };
        const reply = await call('PUT', own, {body});
        warningsOf(reply.headers).forEach((warning) => notice(warning, 'bad'));
        close();
        await refresh();
      },
      {extra: [button('Cancel', close)], label: title},
    ),
  );
}

/** @param {string} text */
function parseHeaders(text) {
  const pairs = text.split('\n').filter((line) => line.trim() !== '').map((line) => /^([^=]+)=(.*)$/.exec(line));
  if (pairs.includes(null)) {
    throw new Error('Each header must have the form name=value.');
  }
  return Object.fromEntries(pairs.map(([, name, value]) => [name.trim(), value]));
}

/**
 * @param {string} own
 * @param {string} name
 * @param {() => Promise<void>} refresh
 */
function deleteSchedule(own, name, refresh) {
  confirmByName({
    title: 'Delete the schedule',
    text: 'It makes no more jobs, and its count of missed times is lost. The jobs that it has made stay.',
    name,
    verb: 'Delete',
    act: async () => {
      await remove(own);
      notice(`Schedule ${name} was deleted.`);
      await refresh();
    },
  });
}
