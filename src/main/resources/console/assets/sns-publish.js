// SPDX-License-Identifier: Apache-2.0
// The dialog that publishes a message to an SNS topic, or only shows which subscriptions it would match.
import {post} from './api.js';
import {fill, h} from './dom.js';
import {postOnce} from './post-once.js';
import {button, dialog, field, form, input, pill, table} from './ui.js';

const FIFO_RULE =
  'For five minutes, a FIFO topic drops messages with the same deduplication ID, or without one, with the same text.';

/** Reads lines such as kind=paid and total:Number=12.5, the form that `keptlog sns publish` takes too. */
function attributesOf(text) {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return Object.fromEntries(
    lines.map((line) => {
      const parts = /^\s*(?<name>[^:=\s]+)\s*(?::\s*(?<type>[^=\s]+)\s*)?=(?<value>.*)$/.exec(line)?.groups;
      if (parts === undefined) {
        throw new Error(`“${line}” is not an attribute. Write NAME=VALUE or NAME:TYPE=VALUE.`);
      }
      return [parts.name, {type: parts.type ?? 'String', value: parts.value.trim()}];
    }),
  );
}

function outcome({matches, queue_exists: exists}) {
  if (!matches) {
    return pill('filtered out');
  }
  return exists ? pill('matches', 'good') : pill('queue is missing', 'bad');
}

function result({message_id: id, sequence_number: number, duplicate, subscriptions}) {
  const reached = subscriptions.some((one) => one.matches && one.queue_exists);
  const shownId = id && h(reached ? 'a' : 'span', {class: 'verbatim', href: reached && `#/jobs?id=${id}`}, id);
  if (duplicate) {
    return h(
      'p',
      {},
      number === undefined
        ? ['Your earlier try had already published this message as ', shownId, '.']
        : ['Dropped as a duplicate of ', shownId, '. ', FIFO_RULE],
    );
  }
  return [
    h(
      'p',
      {},
      id ? ['Published as ', shownId, '.'] : 'Nothing was published.',
      !reached && ' This message reaches no queue.',
    ),
    subscriptions.length > 0 &&
      table(
        'Subscriptions',
        [
          ['Queue', (one) => one.queue],
          ['Result', outcome],
        ],
        subscriptions,
      ),
  ];
}

/**
 * @param {string} at the SNS topic's path
 * @param {{name: string}} topic
 * @param {function(): void} changed is called when the dialog closes after a message was published
 */
export function publishDialog(at, topic, changed) {
  const place = h('div', {class: 'publish-result', role: 'status'});
  const row = [field('Subject', input('subject'))];
  if (topic.name.endsWith('.fifo')) {
    row.push(
      field('Message group', input('group_id', {required: true, data: {members: 'MessageGroupId'}})),
      field('Deduplication ID', input('deduplication_id', {data: {members: 'MessageDeduplicationId'}})),
    );
  }
  const fields = [
    field('Message', h('textarea', {name: 'message', rows: 4, required: true, spellcheck: 'false'})),
    field(
      'Attributes',
      h('textarea', {name: 'attributes', rows: 2, spellcheck: 'false', placeholder: 'kind=paid\ntotal:Number=12.5'}),
      'One on each line. The type is String, unless you name another.',
    ),
    h('div', {class: 'row'}, row),
    place,
  ];
  let dryRun = false;
  let published = false;
  const submit = async ({attributes, ...typed}) => {
    fill(place);
    const given = Object.fromEntries(Object.entries(typed).filter(([, text]) => text !== ''));
    const message = {...given, attributes: attributesOf(attributes)};
    const reply = dryRun
      ? await post(`${at}/publish`, {...message, dry_run: true})
      : (await postOnce(`${at}/publish`, message)).data;
    published ||= reply.message_id !== undefined;
    fill(place, result(reply));
    place.scrollIntoView({block: 'nearest'});
  };
  const title = `Publish to ${topic.name}`;
  const element = dialog(title, (close) => {
    const tryOut = button('Only show matches', null, {type: 'submit'});
    const all = form(fields, 'Publish', submit, {extra: [tryOut, button('Close', close)], label: title});
    // While it captures, this listener runs before the form's own.
    all.addEventListener('submit', ({submitter}) => (dryRun = submitter === tryOut), {capture: true});
    // Enter in a field would press the first button, which publishes.
    all.addEventListener('keydown', (event) => {
      if (event.key === 'Enter' && !event.isComposing && event.target.matches('input')) {
        event.preventDefault();
        all.requestSubmit(tryOut);
      }
    });
    return all;
  });
  const page = location.hash;
  element.addEventListener('close', () => published && location.hash === page && changed());
}
