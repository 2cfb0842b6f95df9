// SPDX-License-Identifier: Apache-2.0
// The dialogs that create, edit and delete a schedule.
import {get, path, remove} from './api.js';
import {confirmDanger} from './confirmation.js';
import {declaredWarning} from './declared.js';
import {h} from './dom.js';
import {createOnly, saveChanges} from './edits.js';
import {withLineEndsOf} from './line-ends.js';
import {button, dialog, field, form, input, notice} from './ui.js';

/** @typedef {import('./schedule-table.js').Schedule} Schedule */

/** The settings that the form has. */
const LABELS = {
  cron: 'Cron',
  zone: 'Time zone',
  every: 'Every',
  task: 'Task',
  payload: 'Payload',
  key: 'Key',
  expires: 'Expires',
  unique: 'Run one job at a time, and let only one more wait',
  headers: 'Headers',
  content_type: 'Content type',
};

/**
 * @param {string} at
 * @param {?Schedule} old null for a new schedule
 * @param {() => Promise<void>} refresh
 */
export function editSchedule(at, old, refresh) {
  const title = old ? `Edit the schedule ${old.name}` : 'Create a schedule';
  const text = (name) => input(name, {value: old?.[name] ?? ''});
  const lines = (name, value, required) => h('textarea', {name, rows: 3, required, spellcheck: 'false'}, value);
  const headers = Object.entries(old?.headers ?? {})
    .map(([name, value]) => `${name}=${value}`)
    .join('\n');
  const [payloadBox, headersBox] = [lines('payload', old?.payload ?? '', true), lines('headers', headers, false)];
  // The lines cannot show every header exactly, so they are read only if they were edited.
  const shownHeaders = headersBox.value;
  dialog(title, (close) =>
    form(
      [
        declaredWarning(old?.declared_by, 'this schedule'),
        !old && field('Name', input('name', {required: true})),
        field(
          LABELS.cron,
          text('cron'),
          'Minute, hour, day, month and day of the week, such as 0 6 * * MON-FRI, or a name such as @daily.',
        ),
        field(
          LABELS.zone,
          input('zone', {value: old?.zone === 'UTC' ? '' : (old?.zone ?? ''), placeholder: 'UTC'}),
          'For cron, such as Europe/Berlin.',
        ),
        field(LABELS.every, text('every'), 'In place of cron, an interval such as 15m.'),
        field(LABELS.task, text('task'), 'The task that each job calls, if your workers have named tasks.'),
        field(LABELS.payload, payloadBox),
        field(
          LABELS.key,
          text('key'),
          'Keeps the runs from overlapping in a FIFO queue or a group that orders by key, and in a standard queue with max_in_flight_per_key=1.',
        ),
        field(LABELS.expires, text('expires'), 'A job that has not begun after this time is skipped, such as 10m.'),
        h(
          'label',
          {class: 'check'},
          h('input', {type: 'checkbox', name: 'unique', checked: old?.unique === true}),
          h('span', {}, LABELS.unique),
        ),
        field(LABELS.headers, headersBox, 'One on each line, such as team=office.'),
        field(
          LABELS.content_type,
          text('content_type'),
          'By default application/json for valid JSON, and otherwise text/plain.',
        ),
      ],
      old ? 'Save' : 'Create',
      async (values) => {
        const own = at + path`/${old?.name ?? values.name}`;
        const edited = {
          ...Object.fromEntries(
            ['cron', 'zone', 'every', 'content_type', 'expires'].map((name) => [name, values[name].trim() || null]),
          ),
          task: values.task.trim() || null,
          unique: Boolean(values.unique),
          key: values.key || null,
          payload: withLineEndsOf(old?.payload ?? '', payloadBox.value),
          headers: old && headersBox.value === shownHeaders ? old.headers : parseHeaders(headersBox.value),
        };
        await (old
          ? saveChanges(editable(own), settingsOf(old), edited)
          : createOnly(own, edited, 'The topic already has a schedule with this name.'));
        close();
        await refresh();
      },
      {extra: [button('Cancel', close)], label: title},
    ),
  );
}

/**
 * A save without changes is sent too, because it makes the schedule send with the current user's permissions.
 *
 * @param {string} at
 * @returns {import('./edits.js').Editable}
 */
function editable(at) {
  return {
    at,
    fieldsOf: settingsOf,
    labelOf: (name) => LABELS[name],
    bodyOf: (changes, latest) => ({...latest, ...changes}),
  };
}

/** @param {Schedule} schedule */
function settingsOf(schedule) {
  const settings = Object.fromEntries(Object.keys(LABELS).map((name) => [name, schedule[name] ?? null]));
  return {...settings, zone: schedule.zone === 'UTC' ? null : schedule.zone};
}

/** @param {string} text */
function parseHeaders(text) {
  const pairs = text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => /^([^=]+)=(.*)$/.exec(line));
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
export function deleteSchedule(own, name, refresh) {
  return confirmDanger({
    title: 'Delete the schedule',
    text: 'It makes no more jobs, and its count of missed times is lost. The jobs that it has made stay.',
    name,
    verb: 'Delete',
    load: async () => {
      const {cron, every, task, paused, declared_by: declarer} = await get(own);
      return [
        {text: `It makes ${task ? `a job of the task ${task}` : 'a job'} ${cron ? `at ${cron}` : `every ${every}`}.`},
        {text: paused ? 'It is paused.' : 'It is active.'},
        ['file', 'code'].includes(declarer) && {
          text: `It comes back if ${declarer === 'file' ? 'a definitions file' : 'a worker'} declares it again.`,
        },
      ];
    },
    act: async () => {
      await remove(own);
      notice(`Schedule ${name} was deleted.`);
      await refresh();
    },
  });
}
