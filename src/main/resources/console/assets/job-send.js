// SPDX-License-Identifier: Apache-2.0
// The dialog that sends a new job to a group's topic, and then opens that job's page.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {warningsOf} from './api.js';
import {h} from './dom.js';
import {valueText} from './event.js';
import {headersAfterEdit, headersForAnotherTask} from './job-marks.js';
import {jobAddress} from './job-names.js';
import {timingFields, timingOf} from './job-timing.js';
import {withLineEndsOf} from './line-ends.js';
import {postOnce, wasStoredBefore} from './post-once.js';
import {go} from './router.js';
import {button, dialog, field, form, input, notice} from './ui.js';

const TASK_HEADER = /^keptlog-task$/i;
/** These headers describe how the original message has arrived, and would be wrong on a new one. */
const ARRIVAL_HEADERS = /^keptlog-(origin-.*|delivery-count|reason|sqs-published-id|sqs-deduplication-id)$/;
/** Text that begins like an object, or like a list of objects, is meant to be JSON. */
const LOOKS_LIKE_JSON = /^\s*(\[\s*)?\{/;

/** @param {string} text */
function contentTypeOf(text) {
  return bytes.kindOf(bytes.utf8(text)) === 'json' ? 'application/json' : 'text/plain';
}

/**
 * @param {string} at the group's path
 * @param {object} [original] a job, read with its payload in base64. Whatever the user does not edit is sent byte for byte
 */
export function sendJob(at, original) {
  const title = original ? 'Send the job again' : 'Send a job';
  const content = bytes.fromBase64(original?.base64 ?? '');
  const isBinary = bytes.kindOf(content) === 'hex';
  const headers = Object.entries(original?.headers ?? {});
  const payload = h('textarea', {
    name: 'payload',
    rows: 8,
    spellcheck: 'false',
    value: isBinary ? bytes.hex(content) : bytes.textOf(content),
  });
  const key = input('key', {value: valueText(original?.key ?? '')});
  const task = input('task', {value: headers.some(([name]) => TASK_HEADER.test(name)) ? original.task : ''});
  const timing = timingFields(original);
  // Binary values are shown as hex, so only edited values are taken from the form.
  const [shownPayload, shownKey, shownTask] = [payload.value, key.value, task.value];

  function readPayload() {
    if (original && payload.value === shownPayload) {
      return content;
    }
    const edited = isBinary
      ? bytes.fromHex(payload.value)
      : bytes.utf8(withLineEndsOf(bytes.textOf(content), payload.value));
    if (edited === null) {
      throw new Error('The payload isn’t valid hex.');
    }
    if (edited.length === 0) {
      throw new Error('The payload must not be empty.');
    }
    if (original ? /[/+]json\b/.test(original.content_type ?? '') : LOOKS_LIKE_JSON.test(payload.value)) {
      requireJson(payload.value);
    }
    return edited;
  }

  function readHeaders() {
    const own = Object.fromEntries(headers.filter(([name]) => !TASK_HEADER.test(name) && !ARRIVAL_HEADERS.test(name)));
    const kept = payload.value === shownPayload ? own : headersAfterEdit(own, shownPayload, payload.value);
    return task.value === shownTask ? kept : headersForAnotherTask(kept);
  }

  async function send(values, close) {
    const event = {
      key: original && key.value === shownKey ? original.key : key.value.trim() || undefined,
      content_type: original ? original.content_type : contentTypeOf(payload.value),
      headers: readHeaders(),
      other_headers: original?.other_headers,
      base64: bytes.toBase64(readPayload()),
    };
    const query = new URLSearchParams({...(task.value.trim() && {task: task.value.trim()}), ...timingOf(values)});
    const topic = at.split('/consumer-groups/')[0];
    const reply = await postOnce(
      `${topic}/events${query.size > 0 ? `?${query}` : ''}`,
      {events: [event]},
      // The time "now" differs between two tries, so they are compared as they were typed.
      {headers: {'Content-Type': 'application/vnd.keptlog.events+json'}, content: [topic, values]},
    );
    const [receipt] = reply.data.confirmations;
    close();
    notice(wasStoredBefore(reply) ? 'Your earlier try had already sent this job.' : 'The job was sent.');
    warningsOf(reply.headers).forEach((text) => notice(text, 'bad'));
    go(jobAddress(at, {...receipt, offset: receipt.base_offset}));
  }

  dialog(title, (close) =>
    form(
      [
        h(
          'p',
          {},
          original && 'This makes a new job with the same headers. ',
          'Every queue and group of the topic gets the new job.',
        ),
        original && batchWarning(original),
        h(
          'div',
          {class: 'row'},
          field('Task', task, 'Only if your workers have named tasks.'),
          field('Key', key, 'Such as the customer. It can be empty.'),
        ),
        field(isBinary ? 'Payload in hex' : 'Payload', payload),
        timing.delivery,
        h('details', {open: timing.skips}, h('summary', {}, 'Skipping the job'), timing.skipping),
      ],
      'Send',
      (values) => send(values, close),
      {extra: [button('Cancel', close)], label: title},
    ),
  );
}

/**
 * A batch is sent in one request, so no later job can join it.
 * @param {object} job
 */
function batchWarning({job_options: options, last_job: last}) {
  if (options?.batch_jobs !== undefined) {
    const others = format.plural(options.batch_jobs, 'other job');
    const text = `This is the last job of a batch with ${others}. The new job has no batch, so it waits for none of them, and does not get their results.`;
    return h('p', {class: 'reason'}, text);
  }
  return (
    last !== undefined &&
    h(
      'p',
      {class: 'reason'},
      'This job belongs to a batch, but the new job does not. The batch’s last job does not wait for it, and does not get its result.',
    )
  );
}

/** @param {string} text */
function requireJson(text) {
  try {
    JSON.parse(text);
  } catch (e) {
    throw new Error(`The payload isn’t valid JSON. ${e.message}`, {cause: e});
  }
}
