// SPDX-License-Identifier: Apache-2.0
// One job's way through one group, from the send to its end.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {get, path} from './api.js';
import {h, refill} from './dom.js';
import {envelopeOf} from './envelope.js';
import {jobMessage} from './job-rows.js';
import {hasEnded, STATES} from './job-states.js';
import {errorBox, pill} from './ui.js';
import {spaced} from './words.js';

/** A step's time, and how long after the send that was. */
function when(iso, sent) {
  const seconds = (Date.parse(iso) - Date.parse(sent)) / 1000;
  return iso && h('time', {datetime: iso}, format.isoTime(iso), seconds > 0 && ` · ${seconds < 10 ? format.latency(seconds) : format.span(seconds)} after the send`);
}

const step = (tone, title, time, ...more) => h('li', {class: tone}, h('p', {}, h('strong', {}, title), ' ', time), more);
const reasonOf = (text) => text && h('p', {class: 'reason-text verbatim'}, text);

/** Only `source_queue` comes from the server. Any sender can write the headers and the payload. */
function arrival(job) {
  const reason = job.headers?.['keptlog-reason'];
  if (job.source_queue !== undefined) {
    return step('plain', `Arrived as a dead letter from ${job.source_queue}`, when(job.time), reasonOf(reason));
  }
  if (reason !== undefined) {
    return step('plain', 'Arrived', when(job.time), h('p', {}, 'The message says that it is a dead letter.'), reasonOf(reason));
  }
  const arn = job.base64 && envelopeOf(bytes.fromBase64(job.base64))?.TopicArn;
  return step('plain', 'Sent', when(job.time), typeof arn === 'string' && h('p', {}, 'The message says that it was published to the SNS topic ', h('span', {class: 'verbatim'}, arn.split(':').at(-1)), '.'));
}

function failure({time, reason, detail}, job) {
  return step('warn', 'Failed', when(time, job.time), reasonOf(reason), detail && h('details', {}, h('summary', {}, 'Details'), h('pre', {class: 'payload', tabindex: '0'}, detail)));
}

function meaningOf(job) {
  const known = STATES[job.state] ?? {title: spaced(job.state)};
  if (job.state === 'ready' && job.source_queue !== undefined) {
    return {...known, one: 'The letter stays here until you send it back or skip it, or a worker of this queue takes it.'};
  }
  return job.state === 'dead' && job.moved ? {...known, one: `The job was moved to its dead letter ${job.queue ? 'queue' : 'topic'}.`} : known;
}

function present(job) {
  const {title, tone = 'plain', one} = meaningOf(job);
  const worker = [job.user, job.user_agent, job.address].filter(Boolean).join(', ');
  const sentences = [
    one,
    job.delivery_count > 0 && `It was delivered ${job.delivery_count === 1 ? 'once' : format.plural(job.delivery_count, 'time')}.`,
    job.due && `It is due at ${format.isoTime(job.due)}.`,
  ];
  return step(
    hasEnded(job.state) ? tone : `${tone} open`,
    job.state === 'finished' ? 'Finished' : title,
    when(job.ended, job.time),
    h('p', {}, sentences.filter(Boolean).join(' ')),
    job.reason !== job.failures?.[0]?.reason && reasonOf(job.reason),
    worker && h('p', {class: 'hint'}, `${job.state === 'running' ? 'Worker' : 'Last worker'}: ${worker}`),
  );
}

/**
 * @param found a job with its `stream`, and the members `topic`, `topic_id`, `group`, `group_id` and `queue` of a search's find
 * @param showsMessage whether the message is open at first
 * @returns the card, and a function that brings it up to date while the job has not ended. It does not throw
 */
export function jobWay(found, showsMessage, signal) {
  const {stream, topic_id: topicId, group_id: groupId} = found;
  const topic = path`/streams/${stream.id}/topics/${topicId}`;
  const board = path`#/groups/${stream.id}/${topicId}/${groupId}`;
  const [way, stale] = [h('div', {}), h('div', {})];
  let job = found;
  let shown = '';

  function show() {
    const state = JSON.stringify([job.state, job.delivery_count, job.failures?.length, job.due, job.moved]);
    if (state === shown) {
      return;
    }
    shown = state;
    const link = (text) => h('a', {href: `${board}?state=${job.state}`}, text);
    const name = found.queue ? ['Queue ', link(found.queue), h('span', {class: 'quiet'}, ` in ${stream.name}`)] : ['Group ', link(found.group), h('span', {class: 'quiet'}, ` of ${stream.name}/${found.topic}`)];
    const failures = (job.failures ?? []).toReversed().map((one) => failure(one, job));
    refill(way, h('div', {class: 'report-head'}, h('h2', {}, name), pill(spaced(job.state), STATES[job.state]?.tone)), h('ol', {class: 'way'}, arrival(job), failures, present({...job, queue: found.queue})));
  }

  async function refresh() {
    if (hasEnded(job.state)) {
      return;
    }
    try {
      job = await get(`${topic}/consumer-groups/${groupId}/jobs/${found.partition_id}/${found.offset}?payload=base64`, {signal});
      refill(stale);
      show();
    } catch (e) {
      if (!signal.aborted) {
        refill(stale, errorBox({message: `This job is out of date. ${e.message}`, code: e.code}));
      }
    }
  }

  show();
  const message = h('details', {open: showsMessage}, h('summary', {}, 'The message'), h('div', {class: 'message-body'}, jobMessage(topic, found)));
  return {node: h('section', {class: 'card job-way'}, stale, way, message), refresh};
}
