// SPDX-License-Identifier: Apache-2.0
// A page of jobs as a table, in which jobs can be selected and opened.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {h, icon} from './dom.js';
import {preview} from './envelope.js';
import {headersOf, valueText} from './event.js';
import {ICONS} from './icons.js';
import {jobFailures} from './job-failures.js';
import {payloadView, userHeaders} from './message.js';
import {copyButton, facts, table} from './ui.js';

const place = (job) => `${job.partition_id}:${job.offset}`;

/** As "in 5 min" or "5 min ago". */
function moment(iso, past = (span) => `${span} ago`) {
  if (iso === undefined) {
    return '–';
  }
  const seconds = (Date.parse(iso) - Date.now()) / 1000;
  return h('time', {datetime: iso, title: format.isoTime(iso)}, seconds > 0 ? `in ${format.span(seconds)}` : past(format.span(-seconds)));
}

const REASON = ['Reason', (job) => h('span', {class: 'cut reason-text'}, job.reason ?? '')];
const TRIES = ['Tries', (job) => format.count(job.delivery_count ?? '–'), {number: true}];
const DUE = ['Due', (job) => moment(job.due, () => 'now'), {number: true}];
const STORED = ['Stored', (job) => moment(job.time), {number: true}];
/** Python writes empty ones as () and {}. */
const argumentsOf = (job) => [job.task_args, job.task_kwargs].filter((text) => text !== undefined && !['()', '[]', '{}'].includes(text)).join(' ');
const ARGUMENTS = ['Arguments', (job) => h('span', {class: 'cut verbatim'}, argumentsOf(job))];
/** A dead letter has the reason of its source in a header. */
const hasOutlivedLease = (job) => [job.reason, job.headers?.['keptlog-reason']].includes('the lease ran out');
const MESSAGE_ID = ['MessageId', (job) => h('span', {class: 'cut verbatim', title: job.message_id}, job.message_id ?? '')];
const SOURCE = ['Source', (job) => h('span', {class: 'cut verbatim', title: job.source_queue}, job.source_queue ?? '')];
const WORKER = ['Worker', (job) => h('span', {class: 'cut'}, job.user ?? '–')];
const FINISHED = [WORKER, TRIES, ['Ended', (job) => moment(job.ended), {number: true}]];
const OF_STATE = {
  ready: [STORED],
  running: [WORKER, TRIES, STORED],
  retrying: [REASON, TRIES, DUE],
  scheduled: [STORED, DUE],
  held: [STORED],
  dead: [REASON, TRIES, STORED],
};

/**
 * @param options.at the group's path
 * @param options.isQueue whether SQS clients use the group
 * @param options.pageLink gives the address of a job's own page
 * @param options.keyLink gives the address of the jobs with a key
 * @param options.taskLink gives the address of the jobs of a task
 * @param options.selectable whether the jobs have check boxes
 * @returns the table, the selected jobs, and whether the user has selected or opened any
 */
export function jobRows(frame, state, jobs, {at, isQueue, pageLink, keyLink, taskLink, selectable}) {
  const boxes = new Map(jobs.map((job) => [job, h('input', {type: 'checkbox', 'aria-label': `Select job ${place(job)}`})]));
  const selected = () => jobs.filter((job) => boxes.get(job).checked);
  const all = h('input', {type: 'checkbox', 'aria-label': 'Select all jobs of this page', on: {change: () => boxes.forEach((box) => (box.checked = all.checked))}});
  const key = ({key: value}) => (typeof value === 'string' && value !== '' ? h('a', {class: 'cut verbatim', href: keyLink(value)}, value) : h('span', {class: 'cut verbatim'}, valueText(value ?? '')));
  const columns = [
    ['Job', (job) => h('span', {class: 'job-name'}, selectable && boxes.get(job), opener(job, () => details(frame, at, job, isQueue, pageLink(job))))],
    isQueue && MESSAGE_ID,
    jobs.some((job) => job.source_queue !== undefined) && SOURCE,
    (!isQueue || jobs.some((job) => job.key !== undefined)) && ['Key', key],
    jobs.some((job) => job.task !== undefined) && ['Task', ({task}) => task && h('a', {class: 'cut verbatim', title: task, href: taskLink(task)}, task)],
    jobs.some((job) => job.task_args !== undefined) && ARGUMENTS,
    // The beginning of a framework's payload says nothing.
    jobs.some((job) => job.task === undefined) && ['Payload', (job) => (job.base64 === undefined ? h('span', {class: 'quiet'}, 'deleted') : h('span', {class: 'cut verbatim'}, previewOf(job.base64)))],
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
  return {element, selected, inUse: () => selected().length > 0 || element.querySelector('[aria-expanded=true]') !== null};
}

/** Decodes only the beginning, because a payload can have megabytes. */
const previewOf = (base64) => preview(bytes.fromBase64(base64.slice(0, 8_000)));

function opener(job, content) {
  let opened = null;
  const toggle = ({currentTarget}) => {
    const row = currentTarget.closest('tr');
    opened?.remove();
    opened = opened === null ? h('tr', {role: 'row'}, h('td', {role: 'cell', colspan: row.cells.length}, content())) : null;
    currentTarget.ariaExpanded = String(opened !== null);
    if (opened !== null) {
      row.after(opened);
    }
  };
  return h('button', {type: 'button', class: 'opener', 'aria-expanded': 'false', 'aria-label': `Job ${place(job)}`, on: {click: toggle}}, icon(ICONS.newer), place(job));
}

/** The SQS protocol has no way to say why a job has failed. */
function leaseAdvice(job) {
  const id = job.task_id === undefined ? 'its MessageId' : 'its task ID';
  return h('p', {class: 'lease-advice'}, `The worker did not delete this message before its lease ran out. Usually the task raised an error, or the worker does not know it. It may also have been slower than the lease, or the worker died. SQS clients send no reason, so look in the worker’s log for ${id}.`);
}

function details(frame, at, job, isQueue, page) {
  return h(
    'div',
    {class: 'message-body'},
    job.reason && h('p', {class: 'whole-reason verbatim'}, job.reason),
    isQueue && hasOutlivedLease(job) && leaseAdvice(job),
    (job.reason || job.delivery_count > 0) && jobFailures(at, job),
    jobMessage(frame.at, job, h('a', {class: 'button small', href: page}, 'Open the job’s page')),
  );
}

/**
 * A job's task, payload and headers.
 *
 * @param topic the topic's path
 * @param links are shown beside the payload's buttons
 */
export function jobMessage(topic, job, ...links) {
  const content = job.base64 === undefined ? null : bytes.fromBase64(job.base64);
  const message = `#${topic}?partition=${job.partition_id}&from=offset&value=${job.offset}`;
  return [
    job.task !== undefined && facts([['Task', job.task], ['Task ID', job.task_id], ['Arguments', job.task_args], ['Keyword arguments', job.task_kwargs]].map(([name, text]) => text !== undefined && [name, h('span', {class: 'verbatim'}, text)])),
    content === null
      ? [h('p', {class: 'hint'}, 'Its message was deleted or is damaged.'), h('div', {class: 'actions'}, links)]
      : [job.task_args === undefined ? payloadView(content) : h('details', {}, h('summary', {}, 'The encoded message'), payloadView(content)), h('div', {class: 'actions'}, links, copyButton('payload', () => bytes.textOf(content) ?? bytes.hex(content), 'small'), h('a', {class: 'button small', href: message}, 'Show in the topic'))],
    facts([
      job.key !== undefined && ['Key', h('span', {class: 'verbatim'}, valueText(job.key))],
      job.id !== undefined && ['Message ID', h('span', {class: 'verbatim'}, job.id)],
      job.message_id !== undefined && ['MessageId in SQS', h('span', {class: 'verbatim'}, job.message_id)],
      job.time !== undefined && ['Stored', format.isoTime(job.time)],
      job.due !== undefined && ['Due', format.isoTime(job.due)],
      job.content_type !== undefined && ['Content type', h('span', {class: 'verbatim'}, job.content_type)],
      job.moved && ['Moved', 'to the dead letter topic'],
    ]),
    job.headers !== undefined && userHeaders(headersOf({event: job})),
  ];
}
