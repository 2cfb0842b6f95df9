// SPDX-License-Identifier: Apache-2.0
// Sends one message and shows its receipt. The form can begin with a copy of another message.
import * as bytes from '../bytes.js';
import * as format from '../format.js';
import {ApiError, get} from '../api.js';
import {fill, h} from '../dom.js';
import {eventHeader, headersOf, valueText} from '../event.js';
import {ICONS} from '../icons.js';
import {timingFields, timingOf} from '../job-timing.js';
import {withLineEndsOf} from '../line-ends.js';
import {postOnce, wasStoredBefore} from '../post-once.js';
import {partitionOptions, readTopic, topicFrame} from '../topic-frame.js';
import {button, card, choice, empty, facts, field, form, input, pill, select} from '../ui.js';
import {POLICIES, STORED_IN, spaced} from '../words.js';

/** Iggy's limit for a key, and for the name and the value of a header. */
const SHORT_BYTES = 255;
const READERS = {
  text: (text) => bytes.utf8(text),
  hex: (text) => bytes.fromHex(text),
  base64: (text) => {
    try {
      return bytes.fromBase64(text.trim());
    } catch {
      return null;
    }
  },
};

export async function producePage({params, query, signal}) {
  const frame = await readTopic(params, signal);
  if (!frame.allows('send_messages')) {
    throw new ApiError(403, {code: 'unauthorized', reason: 'You need the permission send_messages.'});
  }
  const original = query.has('copy') ? await messageAt(frame, query.get('copy'), signal) : null;
  const receipt = h('div', {'aria-live': 'polite'});
  const content = frame.topic.partitions.length === 0 ? empty('No partitions', 'Add a partition on the Settings tab to store messages.') : h('div', {class: 'columns wide-first'}, card('Message', produceForm(frame, receipt, original)), receipt);
  fill(receipt, noReceipt());
  return {title: `Produce to ${frame.topic.name}`, node: topicFrame(frame, '/produce', content)};
}

const noReceipt = () => card('Receipt', h('p', {class: 'hint'}, 'Send a message to see how safely it was stored.'));

/** @param place partition and offset, as 2:4711 */
async function messageAt(frame, place, signal) {
  const [partition, offset] = place.split(':');
  const {messages} = await get(`${frame.at}/messages?${new URLSearchParams({partition_id: partition, kind: 'offset', value: offset, count: 1, with_event: true})}`, {signal});
  if (messages.length === 0 || String(messages[0].header.offset) !== offset) {
    throw new ApiError(404, {code: 'not_found', reason: `The message at offset ${offset} of partition ${partition} no longer exists.`, field: 'message'});
  }
  return {...messages[0], partition};
}

function levels(frame) {
  const own = frame.topic.options.durability.value;
  const topic = {title: `Topic default (${own})`, text: frame.inCluster ? POLICIES[own].cluster : POLICIES[own].text};
  return {
    topic,
    ...(own === 'persisted' ? {} : {persisted: {title: 'Persisted', text: 'Waits for fsync, for this message only.'}}),
    none: {title: 'None', text: 'The server answers before the message is stored, so it can be lost without an error.'},
  };
}

function produceForm(frame, receipt, original) {
  const content = original === null ? new Uint8Array() : bytes.fromBase64(original.payload);
  const isText = bytes.kindOf(content) !== 'hex';
  const payload = h('textarea', {name: 'payload', rows: 5, required: original === null || content.length > 0, spellcheck: 'false', value: isText ? bytes.textOf(content) : bytes.hex(content)});
  const read = (as) => READERS[as](isText ? withLineEndsOf(bytes.textOf(content), payload.value) : payload.value);
  const copied = original === null ? [] : headersOf(original);
  const headers = h('div', {class: 'header-rows'}, copied.map(headerRow));
  const copiedKey = original?.event.key;
  const key = input('key', {verbatim: true, value: valueText(copiedKey ?? '')});
  // A key that is not text is shown as hex, so an unedited one is sent from the original bytes.
  const uneditedKey = key.value;
  const readKey = () => (copiedKey !== undefined && key.value === uneditedKey ? (original.key ?? '') : bytes.toBase64(bytes.utf8(key.value)));
  const partition = select('partition', partitionOptions(frame.topic), original?.partition ?? '0');
  const kind = select('kind', [['partition_id', 'A partition'], ['balanced', 'Any partition'], ['messages_key', 'The partition of a key']], copiedKey === undefined ? 'partition_id' : 'messages_key');
  const timing = timingFields(original?.event);
  const partitionField = field('Partition', partition);
  const keyField = field('Key', key, 'Messages with the same key go to the same partition.');
  const adapt = () => {
    partitionField.hidden = kind.value !== 'partition_id';
    keyField.hidden = kind.value !== 'messages_key';
  };
  kind.addEventListener('change', adapt);
  // Jobs of one name meet only within a partition, so a name must be able to choose it.
  const followName = ({target}) => {
    kind.value = target.name !== 'expires' && target.value !== '' && kind.value === 'partition_id' ? 'balanced' : kind.value;
    adapt();
  };
  const skipping = h('details', {open: timing.skips, on: {input: followName}}, h('summary', {}, 'Skipping the job'), timing.skipping);
  skipping.querySelectorAll('input').forEach((target) => followName({target}));
  return form(
    [
      field('Payload', payload),
      h('div', {class: 'row'}, field('Format', select('as', [['text', 'Text'], ['hex', 'Hex'], ['base64', 'Base64']], isText ? 'text' : 'hex')), field('Send to', kind), partitionField, keyField),
      timing.delivery,
      choice('Acknowledgement', 'level', levels(frame), 'topic'),
      h(
        'details',
        {open: copied.length > 0 || original?.event.content_type !== undefined},
        h('summary', {}, 'Content type, headers and message ID'),
        field('Content type', input('content_type', {placeholder: 'none', value: original?.event.content_type}), 'With application/json, readers of events get the payload as JSON.'),
        headers,
        button('Add header', () => headers.appendChild(headerRow()).querySelector('input').focus(), {picture: ICONS.plus, kind: 'small', 'data-repeatable': true}),
        field('Message ID', input('id', {placeholder: 'chosen by the server'}), 'A UUID or a number. Consumers can use it to detect duplicates.'),
      ),
      skipping,
    ],
    'Send',
    (values) => {
      // The receipt of the previous message must not stand beside an error of this one.
      fill(receipt, noReceipt());
      return send(frame, {...values, key: readKey()}, read(values.as), headers, receipt);
    },
    {label: 'Message'},
  );
}

function headerRow({key, value} = {}) {
  const row = h('div', {class: 'row header-row'}, headerField('Name', 'header-key', key), headerField('Value', 'header-value', value));
  const remove = () => {
    row.parentElement.nextElementSibling.focus();
    row.remove();
  };
  row.append(button('Remove', remove, {kind: 'small', picture: ICONS.cross}));
  return row;
}

/** A copied name or value keeps its type and bytes until it is edited. Only text can be edited. */
function headerField(label, name, copied) {
  const typed = copied !== undefined && copied.kind !== 'string';
  const control = input(name, {verbatim: true, required: copied?.value !== '', readonly: typed, value: copied && bytes.headerText(copied), data: {copied: copied ? JSON.stringify(copied) : ''}});
  control.addEventListener('input', () => delete control.dataset.copied);
  return field(typed ? `${label} (${copied.kind})` : label, control);
}

/** @param key in base64 */
function partitioning({kind, partition, key}) {
  switch (kind) {
    case 'partition_id': {
      const value = new Uint8Array(4);
      new DataView(value.buffer).setUint32(0, Number(partition), true);
      return {kind, value: bytes.toBase64(value)};
    }
    case 'messages_key':
      return {kind, value: key};
    default:
      return {kind, value: ''};
  }
}

const headerPart = ({dataset, value}) => (dataset.copied ? JSON.parse(dataset.copied) : {kind: 'string', value: bytes.toBase64(bytes.utf8(value))});

async function send(frame, values, payload, headers, receipt) {
  if (payload === null) {
    throw new Error(`The payload isn’t valid ${values.as === 'hex' ? 'hex' : 'Base64'}.`);
  }
  const rows = [...headers.children].map((row) => [...row.querySelectorAll('input')].map(headerPart));
  const message = {
    id: values.id.trim() === '' ? undefined : values.id.trim(),
    payload: bytes.toBase64(payload),
    user_headers: rows.length === 0 ? undefined : rows.map(([key, value]) => ({key, value})),
  };
  const began = performance.now();
  const ofJob = timingOf(values);
  const query = String(new URLSearchParams({...ofJob, ...(values.level === 'none' ? {ack: 'none'} : {})}));
  const request = Object.keys(ofJob).length > 0 || needsEvent(values, message) ? eventRequest(values, message) : {route: 'messages', body: {partitioning: partitioning(values), messages: [message]}};
  const reply = await postOnce(`${frame.at}/${request.route}${query && `?${query}`}`, request.body, {
    // The time "now" differs between two tries, and another acknowledgement does not make another message.
    content: [frame.at, {...values, level: null}],
    headers: {...request.headers, ...(values.level === 'persisted' ? {'Keptlog-Durability': 'persisted'} : {})},
  });
  fill(receipt, shown(frame, reply, (performance.now() - began) / 1000));
  receipt.scrollIntoView({block: 'nearest'});
}

/** Whether it has something that Iggy's form of a message cannot carry. Only that form keeps the types of headers. */
function needsEvent(values, {payload, user_headers: headers = []}) {
  const parts = [...headers.flatMap(({key, value}) => [key.value, value.value]), ...(values.kind === 'messages_key' && values.key !== '' ? [values.key] : [])];
  return values.content_type.trim() !== '' || payload === '' || parts.some((part) => part === '' || bytes.fromBase64(part).length > SHORT_BYTES);
}

function eventRequest({kind, partition, key, content_type: type}, {id, payload, user_headers: headers = []}) {
  const event = {id, key: kind === 'messages_key' ? {base64: key} : undefined, content_type: type.trim() || undefined, other_headers: headers.map(eventHeader), base64: payload};
  return {route: 'events', body: {events: [event]}, headers: {'Content-Type': 'application/vnd.keptlog.events+json', ...(kind === 'partition_id' ? {'Keptlog-Partition': partition} : {})}};
}

function shown(frame, reply, seconds) {
  const proof = reply.data?.confirmations?.[0];
  if (!proof) {
    return card('Receipt', h('p', {}, pill('not acknowledged', 'warn')), h('p', {class: 'hint'}, `The server received the message after ${format.latency(seconds)}, but did not confirm that it is stored.`));
  }
  const tone = proof.stored_in === 'page_cache' ? 'plain' : 'good';
  return card(
    'Receipt',
    h('p', {class: 'receipt-head'}, pill(proof.durability, proof.durability === 'persisted' ? 'good' : 'plain'), ' ', pill(spaced(proof.stored_in), tone), h('span', {class: 'hint'}, ` after ${format.latency(seconds)}, including the network`)),
    wasStoredBefore(reply) && h('p', {class: 'strong'}, 'Your earlier try had already stored this message.'),
    h('p', {}, STORED_IN[proof.stored_in] ?? ''),
    facts([
      ['Partition', String(proof.partition_id)],
      ['Offset', h('span', {class: 'verbatim', data: {name: 'offset'}}, String(proof.base_offset))],
      ['Confirmed copies', format.count(proof.copies)],
      ['Persisted up to offset', format.lastOffset(proof.persisted_end_offset)],
      ['Epoch', String(proof.epoch)],
      proof.ledger_id !== undefined && ['Ledger and entry', `${proof.ledger_id}:${proof.entry_id}`],
    ]),
    h('p', {}, h('a', {class: 'strong', href: `#${frame.at}?partition=${proof.partition_id}&from=offset&value=${proof.base_offset}`}, 'Show the message')),
    h('details', {}, h('summary', {}, 'Server reply'), h('pre', {class: 'payload', tabindex: '0', 'aria-label': 'Server reply', role: 'region'}, JSON.stringify(proof, null, 2))),
  );
}
