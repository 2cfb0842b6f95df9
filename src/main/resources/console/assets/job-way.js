// SPDX-License-Identifier: Apache-2.0
// One job's way through one group, from the send to its end.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {get} from './api.js';
import {ABOUT_TRIES, isCelery, tryMark} from './celery.js';
import {h, refill, update} from './dom.js';
import {envelopeOf} from './envelope.js';
import {jobActions} from './job-actions.js';
import {olderFailuresNote} from './job-failures.js';
import {meaningOf} from './job-meaning.js';
import {jobMessage} from './job-message.js';
import {boardAddress, jobAddress, searchAddress, titleOf} from './job-names.js';
import {progressOf, resultOf} from './job-output.js';
import {groupPathOf, readJob} from './job-reading.js';
import {leaseAdvice} from './job-reasons.js';
import {hasEnded, STATES} from './job-states.js';
import {isWaiting, relativesOf} from './job-wait.js';
import {may} from './permissions.js';
import {errorBox, pill} from './ui.js';
import {spaced} from './words.js';

export const REFRESH_EVERY_MILLIS = 2_000;

const secondsBetween = (from, to) => (Date.parse(to) - Date.parse(from)) / 1000;
const lengthOf = (seconds) => (seconds < 10 ? format.latency(seconds) : format.span(seconds));

/** A step's time, and how long after the send that was. */
function when(iso, sent) {
  const seconds = secondsBetween(sent, iso);
  return (
    iso && h('time', {datetime: iso}, format.isoTime(iso), seconds > 0 && ` · ${lengthOf(seconds)} after the send`)
  );
}

const step = (tone, title, time, ...more) =>
  h('li', {class: tone}, h('p', {}, h('strong', {}, title), ' ', time), more);
const reasonOf = (text, isHarmless = false) =>
  text && h('p', {class: `${isHarmless ? 'hint' : 'reason-text'} verbatim`}, text);

/** Only `source_queue` comes from the server. Any sender can write the headers and the payload. */
function arrival(job) {
  const reason = job.headers?.['keptlog-reason'];
  if (job.source_queue !== undefined) {
    return step(
      'plain',
      `Arrived as a dead letter from ${job.source_queue}`,
      when(job.time),
      reasonOf(reason),
      job.source_lease_expired && leaseAdvice(job),
    );
  }
  if (reason !== undefined) {
    return step(
      'plain',
      'Arrived',
      when(job.time),
      h('p', {}, 'The message says that it is a dead letter.'),
      reasonOf(reason),
    );
  }
  const arn = job.base64 && envelopeOf(bytes.fromBase64(job.base64))?.TopicArn;
  return step(
    'plain',
    'Sent',
    when(job.time),
    typeof arn === 'string' &&
      h(
        'p',
        {},
        'The message says that it was published to the SNS topic ',
        h('span', {class: 'verbatim'}, arn.split(':').at(-1)),
        '.',
      ),
  );
}

function failure({time, reason, detail}, job) {
  return step(
    'warn',
    'Failed',
    when(time, job.time),
    reasonOf(reason),
    detail && h('details', {}, h('summary', {}, 'Details'), h('pre', {class: 'payload', tabindex: '0'}, detail)),
  );
}

function present(job, group, at) {
  const {title, tone, sentences} = meaningOf(job, group, at);
  const worker = [job.user, job.user_agent, job.address].filter(Boolean).join(', ');
  const times = [
    job.ended && job.started && `It ran for ${lengthOf(Math.max(0, secondsBetween(job.started, job.ended)))}.`,
    job.due && `It is due at ${format.isoTime(job.due)}.`,
  ];
  return step(
    hasEnded(job.state) ? tone : `${tone} open`,
    title,
    when(job.ended ?? job.started, job.time),
    h(
      'p',
      {},
      [...sentences, ...times].filter(Boolean).map((sentence, i) => [i > 0 && ' ', sentence]),
    ),
    relativesOf(job, at),
    progressOf(job),
    job.reason !== job.failures?.[0]?.reason && reasonOf(job.reason, isWaiting(job) && job.delivery_count === 0),
    job.queue && job.lease_expired && leaseAdvice(job),
    worker && h('p', {class: 'hint'}, `${job.state === 'running' ? 'Worker' : 'Last worker'}: ${worker}`),
  );
}

/**
 * Returns the group of a waiting job, because a pause or a limit may hold the job up. Returns null if the user may not read the group.
 * @param {object} found
 * @param {AbortSignal} signal
 */
async function readGroup(found, signal) {
  const mayRead = ['read_topics', 'manage_jobs'].some((name) => may(name, found.stream.id, found.topic_id));
  return mayRead ? get(groupPathOf(found), {signal}) : null;
}

/**
 * Returns what the card knows of a job and the server has forgotten: the start of its last delivery, and that it was cancelled.
 * @param {object} before
 * @param {object} now
 */
const remembered = (before, now) => ({
  started:
    now.started ?? (now.state === 'done' && now.delivery_count === before.delivery_count ? before.started : undefined),
  cancelled: now.cancelled ?? (hasEnded(now.state) && before.cancelled),
});

/**
 * @param found a job with its `stream`, and the members `topic`, `topic_id`, `group`, `group_id` and `queue` of a search's find
 * @param options.isOwnPage whether the card is on the job's own page, whose heading names the job
 * @param options.firstGroup the job's group, if the page has read it
 * @param options.others the other finds of the same search
 * @returns the card, and a function that brings it up to date while the job has not ended. It does not throw
 */
export function jobWay(found, {isOwnPage = false, firstGroup = null, others = []}, signal) {
  const {stream, topic, topic_id: topicId, group, group_id: groupId, queue} = found;
  const at = groupPathOf(found);
  const [stale, head, way, result, actions] = [
    h('div', {}),
    h('div', {class: 'report-head'}),
    h('ol', {class: 'way'}),
    h('div', {}),
    h('div', {class: 'actions job-actions'}),
  ];
  let job = found;
  let groupNow = firstGroup;
  let shownPast = '';
  let newest = 0;
  /** A search leaves out results, so its finds are read once more even if they have ended. */
  let isWhole = isOwnPage;

  function show() {
    const link = (text) => h('a', {href: `${boardAddress(at)}?state=${job.state}`}, text);
    const name = queue
      ? ['Queue ', link(queue), h('span', {class: 'quiet'}, ` in ${stream.name}`)]
      : ['Group ', link(group), h('span', {class: 'quiet'}, ` of ${stream.name}/${topic}`)];
    update(
      head,
      h('h2', {}, name),
      h(
        'span',
        {class: 'actions'},
        tryMark(found, others),
        job.cancelled && job.state !== 'done' && pill('cancelled', 'warn'),
        job.waits_for === 'put_off' ? pill('put off') : pill(spaced(job.state), STATES[job.state]?.tone),
      ),
    );
    // Only the last step is replaced while the earlier ones are the same, so that progress does not close an open stack trace.
    const past = JSON.stringify((job.failures ?? []).map((one) => one.time));
    const now = present(job, groupNow, at);
    if (past !== shownPast) {
      shownPast = past;
      refill(
        way,
        arrival(job),
        (job.failures ?? []).toReversed().map((one) => failure(one, job)),
        now,
      );
    } else if (now.textContent !== way.lastChild.textContent) {
      way.lastChild.replaceWith(now);
    }
    const tries =
      isOwnPage &&
      job.state === 'done' &&
      isCelery(job) &&
      h('p', {class: 'hint tries'}, ABOUT_TRIES, ' ', h('a', {href: searchAddress(job.task_id)}, 'Show all tries'));
    update(result, olderFailuresNote(job.failures ?? []), resultOf(job), tries);
    update(
      actions,
      jobActions(() => job, changed),
    );
  }

  /** @param {{cancelled: boolean}} [outcome] of a cancellation */
  function changed(outcome) {
    if (outcome?.cancelled) {
      job = {...job, cancelled: true};
      show();
    }
    return refresh();
  }

  async function refresh() {
    // The batch of a last job that was skipped goes on.
    if (hasEnded(job.state) && isWhole && !(job.batch?.open > 0)) {
      return;
    }
    const turn = ++newest;
    try {
      const now = await readJob(at, found, signal);
      const itsGroup = isWaiting(now) ? await readGroup(found, signal) : null;
      if (turn === newest) {
        job = {...now, ...remembered(job, now), stream, topic_id: topicId, group_id: groupId, queue};
        groupNow = itsGroup;
        isWhole = true;
        refill(stale);
        show();
      }
    } catch (e) {
      if (turn === newest && !signal.aborted) {
        update(stale, errorBox({message: `This job is out of date. ${e.message}`, code: e.code}));
      }
    }
  }

  show();
  const title = !isOwnPage && h('p', {}, h('a', {class: 'strong', href: jobAddress(at, found)}, titleOf(found)));
  const message = h(
    'details',
    {open: isOwnPage || others.length === 1},
    h('summary', {}, 'The message'),
    h('div', {class: 'message-body'}, jobMessage(at.split('/consumer-groups/')[0], found)),
  );
  return {node: h('section', {class: 'card job-way'}, stale, head, title, way, result, actions, message), refresh};
}
