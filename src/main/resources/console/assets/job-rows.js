// SPDX-License-Identifier: Apache-2.0
// A page of jobs as a table, in which jobs can be selected and opened.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {ABOUT_TRIES, hasOtherTries, tryMark} from './celery.js';
import {h, icon} from './dom.js';
import {preview} from './envelope.js';
import {valueText} from './event.js';
import {ICONS} from './icons.js';
import {jobFailures} from './job-failures.js';
import {jobMessage} from './job-message.js';
import {idOf, jobAddress, numberOf} from './job-names.js';
import {progressOf} from './job-output.js';
import {hasOutlivedLease, leaseAdvice, reasonCell, reasonOf} from './job-reasons.js';
import {awaitsBatch} from './job-wait.js';
import {pill, table} from './ui.js';

/** As "in 5 min" or "5 min ago". */
function moment(iso, past = (span) => `${span} ago`) {
  if (iso === undefined) {
    return '–';
  }
  const seconds = (Date.parse(iso) - Date.now()) / 1000;
  return h(
    'time',
    {datetime: iso, title: format.isoTime(iso)},
    seconds > 0 ? `in ${format.span(seconds)}` : past(format.span(-seconds)),
  );
}

const TRIES = ['Tries', (job) => format.count(job.delivery_count ?? '–'), {number: true}];
const DUE = ['Due', (job) => moment(job.due, () => 'now'), {number: true}];
const STORED = ['Stored', (job) => moment(job.time), {number: true}];
/** Python writes empty ones as () and {}. */
const argumentsOf = (job) =>
  [job.task_args, job.task_kwargs].filter((text) => text !== undefined && !['()', '[]', '{}'].includes(text)).join(' ');
const ARGUMENTS = ['Arguments', (job) => h('span', {class: 'cut verbatim'}, argumentsOf(job))];
const ID = ['ID', (job) => h('span', {class: 'cut verbatim', title: idOf(job)}, idOf(job) ?? '')];
const PROGRESS = ['Progress', (job) => (job.cancelled ? pill('cancelled', 'warn') : progressOf(job))];
const STARTED = ['Started', (job) => moment(job.started), {number: true}];
const SOURCE = ['Source', (job) => h('span', {class: 'cut verbatim', title: job.source_queue}, job.source_queue ?? '')];
const WORKER = ['Worker', (job) => h('span', {class: 'cut'}, job.user ?? '–')];
const FINISHED = [WORKER, TRIES, ['Ended', (job) => moment(job.ended), {number: true}]];
const OF_STATE = {
  ready: [STORED],
  running: [WORKER, TRIES, STARTED],
  retrying: [TRIES, DUE],
  scheduled: [STORED, DUE],
  held: [STORED],
  dead: [TRIES, STORED],
};

/**
 * @param options.at the group's path
 * @param options.isQueue whether SQS clients use the group
 * @param options.keyLink gives the address of the jobs with a key
 * @param options.taskLink gives the address of the jobs of a task
 * @param options.selectable whether the jobs have check boxes
 * @returns the table, the selected jobs, and whether the user has selected or opened any
 */
export function jobRows(frame, state, jobs, {at, isQueue, keyLink, taskLink, selectable}) {
  const boxes = new Map(
    jobs.map((job) => [job, h('input', {type: 'checkbox', 'aria-label': `Select job ${numberOf(job)}`})]),
  );
  const selected = () => jobs.filter((job) => boxes.get(job).checked);
  const all = h('input', {
    type: 'checkbox',
    'aria-label': 'Select all jobs of this page',
    on: {change: () => boxes.forEach((box) => (box.checked = all.checked))},
  });
  const key = ({key: value}) =>
    typeof value === 'string' && value !== ''
      ? h('a', {class: 'cut verbatim', href: keyLink(value)}, value)
      : h('span', {class: 'cut verbatim'}, valueText(value ?? ''));
  const task = (job) =>
    job.task && h('span', {class: 'job-name'}, taskName(job.task, jobAddress(at, job)), tryMark(job, jobs));
  const holder = (job) => {
    const other = {partition_id: job.partition_id, offset: job.held_by};
    if (job.held_by !== undefined) {
      return h('a', {href: jobAddress(at, other)}, numberOf(other));
    }
    return awaitsBatch(job) ? 'its batch' : '–';
  };
  const hasTasks = jobs.some((job) => job.task !== undefined);
  const hasReasons = state !== 'running' && jobs.some(reasonOf);
  const columns = [
    [
      'Job',
      (job) =>
        h(
          'span',
          {class: 'job-name'},
          selectable && boxes.get(job),
          opener(job, () => details(frame, job, {at, isQueue, taskLink})),
        ),
    ],
    hasTasks && ['Task', task],
    // Tasks and reasons leave no room for an ID, which an open row has.
    isQueue && !(hasTasks && hasReasons) && ID,
    jobs.some((job) => job.source_queue !== undefined) && SOURCE,
    (!isQueue || jobs.some((job) => job.key !== undefined)) && ['Key', key],
    jobs.some((job) => job.task_args !== undefined) && ARGUMENTS,
    // The beginning of a framework's payload says nothing.
    jobs.some((job) => job.task_id === undefined) && [
      'Payload',
      (job) =>
        job.base64 === undefined
          ? h('span', {class: 'quiet'}, 'deleted')
          : h('span', {class: 'cut verbatim'}, previewOf(job.base64)),
    ],
    hasReasons && ['Reason', (job) => reasonCell(job, isQueue)],
    jobs.some((job) => job.progress !== undefined || job.cancelled) && PROGRESS,
    state === 'held' && ['Held by', holder],
    ...(OF_STATE[state] ?? FINISHED),
  ].filter(Boolean);
  const element = table(`${state} jobs`, columns, jobs);
  element.classList.add('job-table');
  element.querySelectorAll('th').forEach((cell, i) => (cell.dataset.label = columns[i][0]));
  if (selectable) {
    element.querySelector('th').replaceChildren(h('span', {class: 'job-name'}, all, 'Job'));
  }
  element.addEventListener('change', () => {
    all.checked = selected().length === jobs.length;
    all.indeterminate = !all.checked && selected().length > 0;
  });
  const tries = jobs.some((job) => hasOtherTries(job, jobs)) && h('p', {class: 'hint tries'}, ABOUT_TRIES);
  return {
    element: h('div', {}, element, tries),
    selected,
    inUse: () => selected().length > 0 || element.querySelector('[aria-expanded=true]') !== null,
  };
}

/**
 * Returns a link with a task's whole name. A long name breaks behind its dots, because names often differ only at their ends.
 * @param {string} name
 * @param {string} href
 */
export const taskName = (name, href) =>
  h(
    'a',
    {class: 'task-name strong', href},
    name.split(/(?<=[.:/\\])/).map((part) => [part, h('wbr', {})]),
  );

/** Decodes only the beginning, because a payload can have megabytes. */
export const previewOf = (base64) => preview(bytes.fromBase64(base64.slice(0, 8_000)));

function opener(job, content) {
  let opened = null;
  const toggle = ({currentTarget}) => {
    const row = currentTarget.closest('tr');
    opened?.remove();
    opened =
      opened === null ? h('tr', {role: 'row'}, h('td', {role: 'cell', colspan: row.cells.length}, content())) : null;
    currentTarget.ariaExpanded = String(opened !== null);
    if (opened !== null) {
      row.after(opened);
    }
  };
  return h(
    'button',
    {
      type: 'button',
      class: 'opener',
      'aria-expanded': 'false',
      'aria-label': `Job ${numberOf(job)}`,
      on: {click: toggle},
    },
    icon(ICONS.newer),
    numberOf(job),
  );
}

function details(frame, job, {at, isQueue, taskLink}) {
  const link = (href, text) => h('a', {class: 'button small', href}, text);
  return h(
    'div',
    {class: 'message-body'},
    job.reason && h('p', {class: 'whole-reason verbatim'}, job.reason),
    isQueue && hasOutlivedLease(job) && leaseAdvice(job),
    (job.reason || job.delivery_count > 0) && jobFailures(at, job),
    jobMessage(
      frame.at,
      job,
      link(jobAddress(at, job), 'Open the job’s page'),
      job.task !== undefined && link(taskLink(job.task), 'Show only this task'),
    ),
  );
}
