// SPDX-License-Identifier: Apache-2.0
// How the console writes the figures of a task, and the board's table of all tasks.
import * as format from './format.js';
import {get} from './api.js';
import {h, refill, svg, update} from './dom.js';
import {boardAddress} from './job-names.js';
import {taskName} from './job-rows.js';
import {repeat} from './repeat.js';
import {card, errorBox, table} from './ui.js';

export const REFRESH_EVERY_MILLIS = 5_000;

/** The oldest step leaves the hour as a whole, so a whole hour can be one step short. */
const WHOLE_HOUR_SECONDS = 3_540;
const STEPS_MAX = 60;

/**
 * Writes a rate in the shortest unit of time that has at least one job.
 * @param {number} perSecond
 */
export function rateText(perSecond) {
  if (perSecond === 0) {
    return '0';
  }
  const [seconds, unit] = perSecond >= 1 ? [1, 's'] : perSecond >= 1 / 60 ? [60, 'min'] : [3_600, 'h'];
  return `${format.rate(perSecond * seconds)}/${unit}`;
}

/**
 * Writes the share of the tries that have failed. A rare failure is not rounded to zero.
 * @param {{done: number, failed: number, failure_share: number}} recent
 */
export function shareText({done, failed, failure_share: share}) {
  if (done + failed === 0) {
    return '–';
  }
  return failed > 0 && share < 0.001 ? '< 0.1 %' : `${Number((100 * share).toFixed(1))} %`;
}

/** @param {number | undefined} millis is absent if nothing was measured */
export function timeText(millis) {
  if (millis === undefined) {
    return '–';
  }
  if (millis === 0) {
    return '< 1 ms';
  }
  // The server's percentiles are within about a tenth, so a third digit would mislead.
  const seconds = Number((millis / 1000).toPrecision(2));
  return seconds < 10 ? format.latency(seconds) : format.span(seconds);
}

/**
 * Says which time the figures cover, and whether some are missing.
 * @param {{counted_since: number, recent_seconds: number, complete: boolean}} reply
 */
export function periodNote({counted_since: since, recent_seconds: seconds, complete}) {
  const began = `${format.time(since * 1_000_000).slice(0, 19)} UTC`;
  return h(
    'p',
    {class: 'hint counted-since'},
    seconds >= WHOLE_HOUR_SECONDS
      ? `These figures are of the last hour. Counting began at ${began}, `
      : `These figures count since ${began}. Counting covers up to an hour, `,
    'and begins again when a server restarts.',
    !complete && h('strong', {}, ' A broker did not answer, so its jobs are missing.'),
  );
}

/**
 * Draws one bar for each minute, with the failed tries on top of the jobs that are done.
 * @param {{done: number[], failed: number[]}} steps
 */
function bars({done, failed}) {
  const tries = done.map((count, i) => count + failed[i]);
  const most = Math.max(1, ...tries);
  // A minute with any failure gets a visible mark, however many jobs were done in it.
  const heightOf = (count) => (count === 0 ? 0 : Math.max(0.1, count / most));
  const layer = (tone, heights) =>
    svg(heights.map((height, i) => `M${STEPS_MAX - heights.length + i} 1.1v${-height}h.8v${height}z`).join(''), {
      viewBox: `0 0 ${STEPS_MAX} 1.1`,
      preserveAspectRatio: 'none',
      class: tone,
    });
  return h(
    'span',
    {class: 'bars', role: 'img', 'aria-label': 'Jobs done and tries failed in each minute'},
    layer(
      'three',
      done.map((count, i) => heightOf(count) + heightOf(failed[i])),
    ),
    layer('one', done.map(heightOf)),
  );
}

/** @param {string} at the group's path */
function columnsOf(at) {
  const number = (title, text) => [title, text, {number: true}];
  const troubling = (text, count) => h('span', {class: count > 0 ? 'reason-text' : 'zero'}, text);
  const address = (name) => `${boardAddress(at)}/task?${new URLSearchParams({name})}`;
  return [
    ['Task', ({name}) => (name === undefined ? 'All other tasks' : taskName(name, address(name)))],
    number('Rate', ({recent}) => rateText(recent.per_second)),
    number('Failures', ({recent}) => troubling(shareText(recent), recent.failed)),
    number('Died', ({recent}) => troubling(format.count(recent.died), recent.died)),
    number('Median run', ({run}) => timeText(run?.median_ms)),
    number('p95 run', ({run}) => timeText(run?.p95_ms)),
    number('Median wait', ({wait}) => timeText(wait?.median_ms)),
    number('p95 wait', ({wait}) => timeText(wait?.p95_ms)),
    ['Last hour', ({steps}) => bars(steps)],
  ];
}

/**
 * Returns the card, and a link for the top of the page, because a long list of jobs comes first. Both keep themselves
 * current, and are empty while the group has counted no task.
 * @param {string} at the group's path
 * @param {AbortSignal} signal
 */
export function tasksCard(at, signal) {
  const [stale, place] = [h('div', {}), h('div', {class: 'tasks'})];
  const shortcut = h('span', {class: 'to-tasks'});
  let drawnUntil;

  /** The address holds the router's path, so it cannot name a place in the page. */
  function jump(event) {
    event.preventDefault();
    place.scrollIntoView();
    place.querySelector('a')?.focus({preventScroll: true});
  }

  async function refresh() {
    try {
      const reply = await get(`${at}/tasks?steps=true`, {signal});
      const tasks = [...reply.tasks, reply.other_tasks].filter(Boolean);
      // The bars move on with each minute, even if no text changes.
      const show = reply.times.at(-1) === drawnUntil ? update : refill;
      drawnUntil = reply.times.at(-1);
      show(
        place,
        tasks.length > 0 && card('Tasks', table('Tasks', columnsOf(at), tasks, {compact: true}), periodNote(reply)),
      );
      update(shortcut, tasks.length > 0 && [' · ', h('a', {href: location.hash, on: {click: jump}}, 'Tasks')]);
      update(stale);
    } catch (e) {
      if (!signal.aborted) {
        update(stale, errorBox({message: `Could not read the figures of the tasks. ${e.message}`, code: e.code}));
      }
    }
  }

  refresh();
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  return {node: h('div', {}, stale, place), shortcut};
}
