// SPDX-License-Identifier: Apache-2.0
// One job's way through one group, from the send to its end.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {ABOUT_TRIES, isCelery, tryMark} from './celery.js';
import {h, refill, update} from './dom.js';
import {envelopeOf} from './envelope.js';
import {jobActions} from './job-actions.js';
import {jobMessage} from './job-message.js';
import {boardAddress, jobAddress, numberOf, searchAddress, titleOf} from './job-names.js';
import {progressOf, resultOf} from './job-output.js';
import {groupPathOf, readJob} from './job-reading.js';
import {leaseAdvice} from './job-reasons.js';
import {hasEnded, STATES} from './job-states.js';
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
const reasonOf = (text) => text && h('p', {class: 'reason-text verbatim'}, text);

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

/** Returns a sentence about the other jobs of a last job's batch. */
function batchOf({total, done, failed, open}) {
  const counts = `${format.count(done)} done, ${format.count(failed)} failed, ${format.count(open)} open`;
  return `It is the last job of a batch with ${format.plural(total, 'other job')}: ${counts}.`;
}

const SKIP_REASONS = {
  gave_way: 'The job gave way to another job of the same name, so it did not run.',
  expired: 'The job expired before it began, so it did not run.',
};

function meaningOf(job) {
  const known = STATES[job.state] ?? {title: spaced(job.state)};
  if (job.skip_reason in SKIP_REASONS) {
    return {...known, one: SKIP_REASONS[job.skip_reason]};
  }
  if (job.state === 'ready' && job.source_queue !== undefined) {
    return {
      ...known,
      one: 'The letter stays here until you send it back or skip it, or a worker of this queue takes it.',
    };
  }
  return job.state === 'dead' && job.moved
    ? {
        ...known,
        one: `The job was moved to its dead letter ${job.queue ? 'queue' : 'topic'}. It runs again if you retry it.`,
      }
    : known;
}

function present(job, at) {
  const {title, tone = 'plain', one} = meaningOf(job);
  const worker = [job.user, job.user_agent, job.address].filter(Boolean).join(', ');
  const holder = job.held_by !== undefined && {partition_id: job.partition_id, offset: job.held_by};
  const survivor = job.gave_way_to !== undefined && {partition_id: job.partition_id, offset: job.gave_way_to};
  const sentences = [
    job.state === 'held' && job.batch?.open > 0 ? 'The job waits for the other jobs of its batch.' : one,
    job.delivery_count > 0 &&
      `It was delivered ${job.delivery_count === 1 ? 'once' : format.plural(job.delivery_count, 'time')}.`,
    job.ended && job.started && `It ran for ${lengthOf(Math.max(0, secondsBetween(job.started, job.ended)))}.`,
    job.cancelled && 'It was cancelled, so it is not handed out again.',
    job.due && `It is due at ${format.isoTime(job.due)}.`,
  ];
  return step(
    hasEnded(job.state) ? tone : `${tone} open`,
    job.state === 'finished' ? 'Finished' : title,
    when(job.ended ?? job.started, job.time),
    h('p', {}, sentences.filter(Boolean).join(' ')),
    job.batch && h('p', {}, batchOf(job.batch)),
    holder && h('p', {}, 'It is held by the ', h('a', {href: jobAddress(at, holder)}, `job ${numberOf(holder)}`), '.'),
    survivor &&
      h('p', {}, 'It gave way to the ', h('a', {href: jobAddress(at, survivor)}, `job ${numberOf(survivor)}`), '.'),
    progressOf(job),
    job.reason !== job.failures?.[0]?.reason && reasonOf(job.reason),
    job.queue && job.lease_expired && leaseAdvice(job),
    worker && h('p', {class: 'hint'}, `${job.state === 'running' ? 'Worker' : 'Last worker'}: ${worker}`),
  );
}

/**
 * @param found a job with its `stream`, and the members `topic`, `topic_id`, `group`, `group_id` and `queue` of a search's find
 * @param options.isOwnPage whether the card is on the job's own page, whose heading names the job
 * @param options.others the other finds of the same search
 * @returns the card, and a function that brings it up to date while the job has not ended. It does not throw
 */
export function jobWay(found, {isOwnPage = false, others = []}, signal) {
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
      h('span', {class: 'actions'}, tryMark(found, others), pill(spaced(job.state), STATES[job.state]?.tone)),
    );
    // Only the last step is replaced while the earlier ones are the same, so that progress does not close an open stack trace.
    const past = JSON.stringify((job.failures ?? []).map((one) => one.time));
    const now = present(job, at);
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
    update(result, resultOf(job), tries);
    update(
      actions,
      jobActions(() => job, refresh),
    );
  }

  async function refresh() {
    if (hasEnded(job.state) && isWhole) {
      return;
    }
    const turn = ++newest;
    try {
      const now = await readJob(at, found, signal);
      if (turn === newest) {
        // The server forgets the start when a job ends, so it is known only if this card has seen the last delivery running.
        const started =
          now.started ?? (now.state === 'done' && now.delivery_count === job.delivery_count ? job.started : undefined);
        job = {...now, started, stream, topic_id: topicId, group_id: groupId, queue};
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
