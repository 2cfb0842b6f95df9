// SPDX-License-Identifier: Apache-2.0
// One task of a queue: links to its jobs, its figures, its charts and its commonest reasons. The page refreshes itself.
import * as format from '../format.js';
import {get, path} from '../api.js';
import {h, update} from '../dom.js';
import {nameOf} from '../groups.js';
import {queryOf} from '../job-filter.js';
import {boardAddress, jobAddress, numberOf} from '../job-names.js';
import {ENDINGS, OPEN_STATES} from '../job-states.js';
import {library, plot} from '../plot.js';
import {repeat} from '../repeat.js';
import {periodNote, rateText, REFRESH_EVERY_MILLIS, shareText, timeText} from '../task-figures.js';
import {card, empty, errorBox, heading, table, tile} from '../ui.js';

const CHARTS = [
  {
    title: 'Jobs per minute',
    note: 'In UTC. The last minute is still being counted',
    least: 5,
    format: format.rate,
    series: [
      {name: 'done', tone: 'one', value: (s) => s.done},
      {name: 'failed', tone: 'three', value: (s) => s.failed},
    ],
  },
  {
    title: 'Run time and wait',
    note: 'The mean of each minute, in UTC',
    least: 10,
    format: (millis) => format.latency(millis / 1000),
    series: [
      {name: 'run', tone: 'one', value: (s) => s.mean_run_ms},
      {name: 'wait', tone: 'two', value: (s) => s.mean_wait_ms},
    ],
  },
];

/** @param {{params: Record<string, string>, query: URLSearchParams, signal: AbortSignal}} page */
export async function taskPage({params, query, signal}) {
  const at = path`/streams/${params.stream}/topics/${params.topic}/consumer-groups/${params.group}`;
  const name = query.get('name');
  if (!name) {
    throw new Error('This address names no task. Choose one on its queue’s page.');
  }
  const read = () => get(`${at}/tasks?${queryOf({task: name, steps: true})}`, {signal});
  const [group, first, uPlot] = await Promise.all([get(at, {signal}), read(), library()]);
  const charts = CHARTS.map((options) => plot(uPlot, options));
  const plots = h(
    'div',
    {class: 'plots'},
    charts.map((chart) => chart.figure),
  );
  const [stale, figures, reasons] = [h('div', {}), h('div', {}), h('div', {class: 'task-reasons'})];

  function show(reply) {
    const [task] = reply.tasks;
    update(
      figures,
      task ? tilesOf(task) : empty('No figures', 'No try of this task has been counted.'),
      periodNote(reply),
    );
    update(reasons, task?.reasons.length > 0 && reasonsCard(task.reasons, at));
    plots.hidden = !task;
    charts.forEach((chart) => chart.update(task ? samplesOf(reply.times, task.steps) : [], reply.step_seconds));
  }

  async function refresh() {
    try {
      show(await read());
      update(stale);
    } catch (e) {
      if (!signal.aborted) {
        update(stale, errorBox({message: `This page is out of date. ${e.message}`, code: e.code}));
      }
    }
  }

  show(first);
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  for (const chart of charts) {
    document.addEventListener('keptlog:theme', chart.recolour, {signal});
    signal.addEventListener('abort', chart.stop);
  }
  const crumbs = [
    ['Queues', '#/groups'],
    [nameOf(group), boardAddress(at)],
  ];
  const title = `Task ${name}`;
  const node = h(
    'div',
    {class: 'task-page'},
    heading(title, {crumbs}),
    jobLinks(name, at),
    stale,
    figures,
    reasons,
    plots,
  );
  return {title, node};
}

/**
 * @param {number[]} times
 * @param {Record<string, Array<?number>>} steps
 */
const samplesOf = (times, steps) =>
  times.map((time, i) => ({time, ...Object.fromEntries(Object.entries(steps).map(([name, all]) => [name, all[i]]))}));

/**
 * @param {string} name
 * @param {string} at the group's path
 */
const jobLinks = (name, at) =>
  h(
    'nav',
    {class: 'segments', 'aria-label': 'The task’s jobs'},
    h('span', {class: 'quiet'}, 'Its jobs:'),
    Object.entries({...OPEN_STATES, done: ENDINGS.done}).map(([state, {title}]) =>
      h('a', {class: 'button small', href: `${boardAddress(at)}?${queryOf({state, exact_task: name})}`}, title),
    ),
  );

/** @param {{recent: object, run?: object, wait?: object}} task */
function tilesOf({recent, run, wait}) {
  const times = (title, measured) =>
    tile(title, timeText(measured?.median_ms), measured ? `median; p95 ${timeText(measured.p95_ms)}` : 'not measured');
  return h(
    'div',
    {class: 'tiles'},
    tile('Rate', rateText(recent.per_second), `${format.plural(recent.done, 'job')} done`),
    tile(
      'Failures',
      shareText(recent),
      `${format.plural(recent.failed, 'try', 'tries')} failed, ${format.plural(recent.died, 'job')} died`,
    ),
    times('Run time', run),
    times('Wait', wait),
  );
}

/**
 * @param {object[]} reasons
 * @param {string} at the group's path
 */
const reasonsCard = (reasons, at) =>
  card(
    'Commonest reasons',
    table(
      'Commonest reasons',
      [
        ['Reason', ({reason}) => h('span', {class: 'reason-text verbatim'}, reason || 'The worker gave no reason.')],
        ['Failures', ({count}) => format.count(count), {number: true}],
        ['Latest (UTC)', ({last_time: time}) => format.time(time * 1_000_000).slice(0, 19)],
        ['Latest job', (job) => h('a', {href: jobAddress(at, job)}, numberOf(job))],
      ],
      reasons,
      {compact: true},
    ),
    h(
      'p',
      {class: 'hint'},
      'These counts go back to when counting began. Reasons that differ only in numbers or IDs count as one.',
    ),
  );
