// SPDX-License-Identifier: Apache-2.0
// The buttons that act on one job.
import * as format from './format.js';
import {path, post} from './api.js';
import {h} from './dom.js';
import {ICONS} from './icons.js';
import {decideSelected, forLetters, verbsFor} from './job-decisions.js';
import {jobAddress} from './job-names.js';
import {groupPathOf} from './job-reading.js';
import {sendJob} from './job-send.js';
import {hasEnded} from './job-states.js';
import {may} from './permissions.js';
import {button, dialog, form, notice} from './ui.js';

const CANCELLING_RUNNING =
  'The job is not handed out again. Its worker learns this when it next extends its lease, but an SQS worker is not told. If the worker still finishes the job, it counts as done.';
const CANCELLING_WAITING =
  'This group will never run the job, and that cannot be undone. Its message stays in the topic.';

/**
 * Returns the buttons that apply to the job's state, as far as the user may press them.
 * @param {() => object} current returns the job with its `stream`, `topic_id` and `group_id`. Buttons can outlast a change of its state
 * @param {(outcome?: {cancelled: boolean}) => unknown} changed is called when the job may have changed
 */
export function jobActions(current, changed) {
  const job = current();
  const at = groupPathOf(job);
  const allows = (permission) => may(permission, job.stream.id, job.topic_id);
  const isLetter = job.source_queue !== undefined;
  // Cancelling and skipping end a waiting job in the same way, so it gets only one of the two buttons.
  const skips = job.state === 'dead' || isLetter;
  const verbs = hasEnded(job.state) ? [] : verbsFor(job.state, allows).filter((verb) => skips || verb.route !== 'skip');
  const decide = (verb) =>
    button(verb.text, () => decideSelected(at, isLetter ? forLetters(verb) : verb, [current()], changed), {
      kind: verb.danger ? 'danger-quiet' : 'primary',
    });
  return [
    verbs.map(decide),
    !hasEnded(job.state) &&
      !skips &&
      !job.cancelled &&
      (allows('poll_messages') || allows('manage_jobs')) &&
      button('Cancel job', () => cancel(at, current(), changed), {kind: 'danger-quiet'}),
    isLetter && sourceLink(job),
    !isLetter &&
      job.base64 !== undefined &&
      allows('send_messages') &&
      button('Send again', () => sendJob(at, current()), {picture: ICONS.send}),
  ];
}

/**
 * A letter in a dead letter queue is retried in the queue that it comes from.
 * @param {object} job
 */
function sourceLink({stream, headers = {}, message_id: id, source_queue: name}) {
  const [topic, group, partition, offset] = ['topic', 'group', 'partition', 'offset'].map(
    (part) => headers[`keptlog-origin-${part}`],
  );
  if (!/^\d+:\d+$/.test(`${partition}:${offset}`)) {
    return null;
  }
  const at = path`/streams/${stream.id}/topics/${topic}/consumer-groups/${group}`;
  return h(
    'a',
    {class: 'button', href: jobAddress(at, {partition_id: partition, offset, message_id: id})},
    `Open it in ${name} to retry it`,
  );
}

/**
 * @param {string} at the group's path
 * @param {object} job
 * @param {(outcome: {cancelled: boolean}) => unknown} changed
 */
function cancel(at, job, changed) {
  const own = `${at}/jobs/${job.partition_id}/${job.offset}/cancel?batch=true${job.message_id ? `&id=${job.message_id}` : ''}`;
  dialog('Cancel the job', (close) =>
    form(
      [h('p', {}, job.state === 'running' ? CANCELLING_RUNNING : CANCELLING_WAITING), aboutItsBatch(job)],
      'Cancel job',
      async () => {
        const now = await post(own);
        const isCancelled = now.cancelled || (now.state === 'skipped' && now.skip_reason === undefined);
        close();
        if (!isCancelled) {
          notice(`The job was not cancelled, because it is already ${now.state.replace('_', ' ')}.`, 'bad');
        } else if (now.state === 'running' && job.state !== 'running') {
          // The dialog has promised that the job never runs.
          notice('The job had begun before it was cancelled. Its worker may still finish it.', 'bad');
        } else {
          notice('The job was cancelled.');
        }
        changed({cancelled: isCancelled});
      },
      {kind: 'danger', extra: [button('Keep it', close)], label: 'Cancel the job'},
    ),
  );
}

/**
 * Returns a paragraph on what cancelling does to a last job's batch. A job from a list or a search has no `batch`.
 * @param {object} job
 */
function aboutItsBatch({batch, job_options: options}) {
  if (!(batch ? batch.open : options?.batch_jobs)) {
    return null;
  }
  const open = batch ? format.plural(batch.open, 'open job') : 'open jobs';
  return h('p', {}, `This also cancels the ${open} of its batch. Finished jobs and dead letters stay as they are.`);
}
