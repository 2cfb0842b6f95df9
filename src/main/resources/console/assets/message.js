// SPDX-License-Identifier: Apache-2.0
// Everything about one message: its payload as JSON, text or hex, its headers, and what can be done with it.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {cutNote} from './cut-note.js';
import {envelopeOf} from './envelope.js';
import {headersOf, jobOptionFacts, valueText} from './event.js';
import {h} from './dom.js';
import {download} from './download.js';
import {ICONS} from './icons.js';
import {button, copyButton, facts} from './ui.js';

/** Longer payloads are cut in the page; the download has all of it. */
const SHOWN_BYTES = 64 * 1024;
const VIEWS = {message: 'Message', json: 'JSON', text: 'Text', hex: 'Hex'};

export function messageDetails(frame, message, content) {
  const {header, partition, offset, event} = message;
  return h(
    'div',
    {class: 'message-body'},
    payloadView(content),
    h(
      'div',
      {class: 'actions'},
      copyButton('payload', () => bytes.textOf(content) ?? bytes.hex(content), 'small'),
      downloadButton(`${frame.topic.name}-${partition}-${offset}`, content),
      frame.allows('send_messages') && h('a', {class: 'button small', href: `#${frame.at}/produce?copy=${partition}:${offset}`}, 'Produce a copy'),
    ),
    facts([
      event.key !== undefined && ['Key', h('span', {class: 'verbatim', data: {name: 'key'}}, valueText(event.key))],
      event.content_type !== undefined && ['Content type', h('span', {class: 'verbatim', data: {name: 'content-type'}}, event.content_type)],
      ['Message ID', h('span', {class: 'verbatim', data: {name: 'id'}}, String(header.id))],
      ['Appended', format.time(header.timestamp)],
      event.deliver_at !== undefined && ['Groups get it from', h('span', {data: {name: 'deliver-at'}}, format.isoTime(event.deliver_at))],
      ...jobOptionFacts(event),
      String(header.origin_timestamp) !== '0' && ['Sent', format.time(header.origin_timestamp)],
      ['Checksum', h('span', {class: 'verbatim'}, String(header.checksum))],
    ]),
    userHeaders(typeof message.user_headers === 'string' ? message.user_headers : headersOf(message)),
  );
}

/** Saves a whole payload. The file's ending follows from the content. */
export function downloadButton(name, content) {
  const ending = () => ({json: 'json', text: 'txt', hex: 'bin'})[bytes.kindOf(content)];
  return button('Download', () => download(`${name}.${ending()}`, content), {kind: 'small', picture: ICONS.download});
}

/** The payload as what it is; it can also be looked at in the other ways. An envelope of SNS opens on its message. */
export function payloadView(content) {
  const kind = bytes.kindOf(content);
  const short = content.length > SHOWN_BYTES ? content.subarray(0, SHOWN_BYTES) : content;
  const envelope = envelopeOf(short);
  const inside = envelope && bytes.utf8(envelope.Message);
  const text = h('pre', {class: 'payload', tabindex: '0', role: 'region', 'aria-label': 'Payload'});
  const choices = Object.entries(VIEWS)
    .filter(([view]) => view === 'hex' || view === kind || (view === 'text' && kind === 'json') || (view === 'message' && inside))
    .map(([view, name]) => button(inside && view === 'json' ? 'SNS envelope' : name, () => show(view), {kind: 'small', data: {view}}));
  const show = (view) => {
    text.textContent = view === 'message' ? bytes.view(inside, bytes.kindOf(inside)) : bytes.view(short, view);
    choices.forEach((b) => b.setAttribute('aria-pressed', String(b.dataset.view === view)));
  };
  show(inside ? 'message' : kind);
  return [
    h('div', {class: 'segments', role: 'group', 'aria-label': 'Show the payload as'}, choices),
    text,
    cutNote({subject: 'This view', noun: 'byte', shown: short.length, total: content.length}, '“Download” saves the whole payload.'),
  ];
}

export function userHeaders(headers) {
  if (typeof headers === 'string') {
    return headers !== '' && facts([['Headers (raw)', h('span', {class: 'verbatim'}, headers)]]);
  }
  return (
    headers?.length > 0 &&
    h('div', {}, h('h3', {}, 'Headers'), facts(headers.map(({key, value}) => [h('span', {class: 'verbatim'}, bytes.headerText(key)), [h('span', {class: 'verbatim'}, bytes.headerText(value)), value.kind !== 'string' && h('span', {class: 'quiet'}, ` ${value.kind}`)]])))
  );
}

/** A message as a line of JSON, with the members of `keptlog tail -o json`, and those of its event: the key, the content type, all headers and a job's options. */
export function messageJson({partition, offset, header, payload: encoded, user_headers: headers, event}) {
  return {
    ...event,
    partition_id: Number(partition),
    offset: BigInt(offset),
    timestamp: BigInt(header.timestamp),
    origin_timestamp: BigInt(header.origin_timestamp),
    id: BigInt(header.id),
    user_headers: headers,
    payload: encoded,
  };
}
