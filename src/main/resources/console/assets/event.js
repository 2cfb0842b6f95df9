// SPDX-License-Identifier: Apache-2.0
// A polled message as an event. Its member `event` has the key, the content type and all headers; each value is text or {base64}.
import * as bytes from './bytes.js';

/** A key, or the name or value of a header: its text, or else hex. */
export function valueText(value) {
  return typeof value === 'string' ? value : bytes.hex(bytes.fromBase64(value.base64));
}

const part = (value) =>
  typeof value === 'string'
    ? {kind: 'string', value: bytes.toBase64(bytes.utf8(value))}
    : {kind: 'raw', value: value.base64};
const isBytes = ({kind}) => kind === 'string' || kind === 'raw';

/** All headers in the form of Iggy's user headers. Those lack an event's long and empty values, but only they have types. */
export function headersOf({user_headers: typed, event}) {
  const all = [...Object.entries(event.headers), ...(event.other_headers ?? []).map(({name, value}) => [name, value])];
  return Array.isArray(typed) && typed.length === all.length
    ? typed
    : all.map(([name, value]) => ({key: part(name), value: part(value)}));
}

/** A user header as one of an event's `other_headers`. Numbers become text. */
export function eventHeader({key, value}) {
  const converted = (one) => (isBytes(one) ? {base64: one.value} : bytes.headerText(one));
  return {name: converted(key), value: converted(value)};
}

/** The event that stores the same bytes when it is sent. That rules out `data`, which loses the layout of JSON. */
export function asEvent({event, payload}) {
  const text = bytes.textOf(bytes.fromBase64(payload));
  return {...event, ...(text === null ? {base64: payload} : {text})};
}

/**
 * The options with which a job was sent, as rows for a list of facts.
 * @param {{job_options?: {expires?: string, unique?: string, replace?: string, batch_jobs?: number}}} event
 */
export const jobOptionFacts = ({job_options: options = {}}) => [
  options.expires !== undefined && ['Expires', `${options.expires} after it is due, unless it has begun`],
  options.unique !== undefined && ['Unique', options.unique],
  options.replace !== undefined && ['Replaces', options.replace],
  options.batch_jobs !== undefined && ['Other jobs of its batch', String(options.batch_jobs)],
];
