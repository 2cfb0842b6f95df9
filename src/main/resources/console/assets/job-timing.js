// SPDX-License-Identifier: Apache-2.0
// The fields that say when a new job runs and when it is skipped. A copy of a job begins with the original's values.
import * as format from './format.js';
import {valueText} from './event.js';
import {field, input} from './ui.js';

const OPTIONS = ['expires', 'unique', 'replace'];
const UNITS = [
  ['d', 86_400],
  ['h', 3_600],
  ['m', 60],
  ['s', 1],
];

/**
 * Returns the original's time of delivery if that is still to come, and otherwise the delay that it had.
 * @param {{time?: string, deliver_at?: string}} event
 */
function deliveryText({time, deliver_at: due}) {
  if (Date.parse(due) > Date.now()) {
    return format.isoTime(due);
  }
  const seconds = Math.round((Date.parse(due) - Date.parse(time)) / 1000);
  const [unit, size] = UNITS.find(([, one]) => seconds % one === 0) ?? [];
  return seconds > 0 ? `${seconds / size}${unit}` : '';
}

/**
 * @param {object} [original] the event or the job that is copied
 * @returns {{delivery: HTMLElement, skipping: HTMLElement[], skips: boolean}} `skips` says whether one of those
 *   fields has a value
 */
export function timingFields(original = {}) {
  const options = original.job_options ?? {};
  const option = (name, placeholder) => input(name, {placeholder, value: valueText(options[name] ?? '')});
  return {
    delivery: field(
      'Deliver later',
      input('deliver_after', {placeholder: 'at once', value: deliveryText(original), data: {members: 'deliver_at'}}),
      'No group gets it earlier. A delay such as 15m, or a time in UTC such as 2026-12-31 10:00.',
    ),
    skipping: [
      field(
        'Expires',
        option('expires', 'never'),
        'Groups skip the job if it has not begun this long after it was due, such as 10m.',
      ),
      field(
        'Unique',
        option('unique', 'no name'),
        'Groups skip the job if one of the same task, key and name waits for its first run. Without a key, the name chooses the partition.',
      ),
      field('Replace', option('replace', 'no name'), 'The same, but groups skip the older job.'),
    ],
    skips: OPTIONS.some((name) => name in options),
  };
}

/**
 * Returns the query parameters for the values of these fields.
 * @param {Record<string, string>} values
 * @returns {Record<string, string>}
 */
export const timingOf = (values) => ({
  ...deliveryOf(values.deliver_after.trim()),
  ...Object.fromEntries(OPTIONS.map((name) => [name, values[name]]).filter(([, text]) => text.trim() !== '')),
});

/** The server reads a delay, so that it counts by the server's clock. */
function deliveryOf(typed) {
  if (!/^(\d{4}-|\d{10}|now$)/.test(typed)) {
    return typed === '' ? null : {deliver_after: typed.replace(/^in /i, '')};
  }
  const micros = format.microsOf(typed);
  if (micros === null) {
    throw new Error(`"${typed}" is not a date and time. Examples: 2026-12-31 10:00, 15m.`);
  }
  return {deliver_at: format.rfc3339(micros)};
}
