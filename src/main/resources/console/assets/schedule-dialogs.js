// SPDX-License-Identifier: Apache-2.0
// The dialogs that create, edit and delete a schedule.
import {call, path, remove, warningsOf} from './api.js';
import {h} from './dom.js';
import {button, confirmByName, dialog, field, form, input, notice} from './ui.js';

/** @typedef {import('./schedule-table.js').Schedule} Schedule */

/**
 * @param {string} at
 * @param {?Schedule} old null for a new schedule
 * @param {string[]} taken the names that a new schedule would replace
 * @param {() => Promise<void>} refresh
 */
export function editSchedule(at, old, taken, refresh) {
  const title = old ? `Edit the schedule ${old.name}` : 'Create a schedule';
  const text = (name) => input(name, {value: old?.[name] ?? ''});
  const lines = (name, value, required) => h('textarea', {name, rows: 3, required, spellcheck: 'false'}, value);
  const headers = Object.entries(old?.headers ?? {})
    .map(([name, value]) => `${name}=${value}`)
    .join('\n');
  const [payloadBox, headersBox] = [lines('payload', old?.payload ?? '', true), lines('headers', headers, false)];
  // A text area changes line ends, so only what was edited is taken from it.
  const [shownPayload, shownHeaders] = [payloadBox.value, headersBox.value];
  dialog(title, (close) =>
    form(
      [
        !old && field('Name', input('name', {required: true})),
        field(
          'Cron',
          text('cron'),
          'Minute, hour, day, month and day of the week, such as 0 6 * * MON-FRI, or a name such as @daily.',
        ),
        field(
          'Time zone',
          input('zone', {value: old?.zone === 'UTC' ? '' : (old?.zone ?? ''), placeholder: 'UTC'}),
          'For cron, such as Europe/Berlin.',
        ),
        field('Every', text('every'), 'In place of cron, an interval such as 15m.'),
        field('Task', text('task'), 'The task that each job calls, if your workers have named tasks.'),
        field('Payload', payloadBox),
        field(
          'Key',
          text('key'),
          'Keeps the runs from overlapping in a FIFO queue or a group that orders by key, and in a standard queue with max_in_flight_per_key=1.',
        ),
        field('Expires', text('expires'), 'A job that has not begun after this time is skipped, such as 10m.'),
        h(
          'label',
          {class: 'check'},
          h('input', {type: 'checkbox', name: 'unique', checked: old?.unique === true}),
          h('span', {}, 'Skip a job while an earlier one still waits'),
        ),
        field('Headers', headersBox, 'One on each line, such as team=office.'),
        field(
          'Content type',
          text('content_type'),
          'By default application/json for valid JSON, and otherwise text/plain.',
        ),
      ],
      old ? 'Save' : 'Create',
      async (values) => {
        if (taken.includes(values.name)) {
          throw new Error('The topic already has a schedule with this name.');
        }
        const own = at + path`/${old?.name ?? values.name}`;
        const body = {
          ...Object.fromEntries(
            ['cron', 'zone', 'every', 'content_type', 'expires'].map((name) => [name, values[name].trim() || null]),
          ),
          task: values.task.trim() || undefined,
          unique: Boolean(values.unique),
          key: values.key || null,
          payload: old && payloadBox.value === shownPayload ? old.payload : payloadBox.value,
          headers: old && headersBox.value === shownHeaders ? old.headers : parseHeaders(headersBox.value),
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
