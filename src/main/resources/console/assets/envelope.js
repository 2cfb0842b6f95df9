// SPDX-License-Identifier: Apache-2.0
// The message inside the JSON envelope in which SNS delivers it.
import * as bytes from './bytes.js';

const PREVIEW_BYTES = 6_000;
const BEGINNING = /^\{\s*"Type"\s*:\s*"Notification"/;
/** It also matches a message whose end is cut off. */
const MESSAGE = /"Message"\s*:\s*("(?:[^"\\]|\\u[0-9a-fA-F]{4}|\\[^u])*)/;

const beginningOf = (content) => bytes.looseText(content.subarray(0, PREVIEW_BYTES));

function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null; // It only begins like an envelope.
  }
}

/** The envelope's members, or null for any other payload. */
export function envelopeOf(content) {
  const envelope = BEGINNING.test(beginningOf(content)) ? parsed(bytes.looseText(content)) : null;
  return typeof envelope?.Message === 'string' ? envelope : null;
}

/** One line for a list, for which the beginning of a payload is enough. It shows the message of an envelope. */
export function preview(content) {
  const text = beginningOf(content);
  const quoted = BEGINNING.test(text) && MESSAGE.exec(text)?.[1];
  const message = quoted ? parsed(`${quoted}"`) : null;
  return bytes.preview(message === null ? content : bytes.utf8(message));
}
