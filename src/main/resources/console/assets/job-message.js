// SPDX-License-Identifier: Apache-2.0
// The message of one job.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {h} from './dom.js';
import {headersOf, jobOptionFacts, valueText} from './event.js';
import {idOf, numberOf} from './job-names.js';
import {downloadButton, payloadView, userHeaders} from './message.js';
import {copyButton, facts} from './ui.js';

/** @param {[string, string | undefined][]} pairs */
const texts = (pairs) =>
  facts(pairs.map(([name, text]) => text !== undefined && [name, h('span', {class: 'verbatim'}, text)]));

/**
 * A job's task, payload and headers.
 *
 * @param {string} topic the topic's path
 * @param {object} job
 * @param {...HTMLElement} links are shown beside the payload's buttons
 */
export function jobMessage(topic, job, ...links) {
  const content = job.base64 === undefined ? null : bytes.fromBase64(job.base64);
  const message = `#${topic}?partition=${job.partition_id}&from=offset&value=${job.offset}`;
  return [
    texts([
      ['Task', job.task],
      ['ID', idOf(job)],
      ['Arguments', job.task_args],
      ['Keyword arguments', job.task_kwargs],
    ]),
    content === null
      ? [h('p', {class: 'hint'}, 'Its message was deleted or is damaged.'), h('div', {class: 'actions'}, links)]
      : [
          job.task_args === undefined
            ? payloadView(content)
            : h('details', {}, h('summary', {}, 'The encoded message'), payloadView(content)),
          h(
            'div',
            {class: 'actions'},
            links,
            copyButton('payload', () => bytes.textOf(content) ?? bytes.hex(content), 'small'),
            downloadButton(`job-${job.partition_id}-${job.offset}`, content),
            h('a', {class: 'button small', href: message}, 'Show in the topic'),
          ),
        ],
    facts([
      job.key !== undefined && ['Key', h('span', {class: 'verbatim'}, valueText(job.key))],
      job.time !== undefined && ['Stored', format.isoTime(job.time)],
      job.due !== undefined && ['Due', format.isoTime(job.due)],
      ...jobOptionFacts(job),
      job.content_type !== undefined && ['Content type', h('span', {class: 'verbatim'}, job.content_type)],
      job.moved && ['Moved', 'to the dead letter topic'],
    ]),
    job.headers !== undefined && userHeaders(headersOf({event: job})),
    h(
      'details',
      {class: 'other-ids'},
      h('summary', {}, 'Other IDs'),
      texts([
        ['Number', numberOf(job)],
        ['MessageId', job.task_id && job.message_id],
        ['Decimal ID', job.id],
      ]),
    ),
  ];
}
