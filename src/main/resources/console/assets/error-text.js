// SPDX-License-Identifier: Apache-2.0
// Words errors for people. The server writes its reasons for programmers, so they name members of the request and HTTP headers.
import * as format from './format.js';

const TOO_LONG = 'What you have entered is too long.';

/** Replaces the reasons that speak of HTTP, by the error's code. */
const REASONS = new Map([
  [
    'too_many_login_attempts',
    ({retry_after_seconds: wait}) => `There were too many attempts to log in. ${tryAgain(wait)}`,
  ],
  ['headers_too_large', () => TOO_LONG],
  ['uri_too_long', () => TOO_LONG],
]);

const ADVICE = new Map([
  [403, 'Ask an administrator for the permission.'],
  [503, 'Nothing was stored. You can try again.'],
  [507, 'The server’s disk is full. You can still read and delete.'],
]);

/** @param {string} [seconds] */
const tryAgain = (seconds) =>
  Number(seconds) > 0 ? `Try again in ${format.span(Number(seconds))}.` : 'Try again later.';

/**
 * Returns the sentence for a refusal.
 *
 * @param {number} status
 * @param {{code?: string, reason?: string, retry_after_seconds?: string}} body the server's error. A proxy's has no reason
 */
export function reasonOf(status, body) {
  const reason = REASONS.get(body.code)?.(body) ?? body.reason;
  if (!reason) {
    return status >= 500 ? 'The server is not answering properly.' : 'The request was refused without a reason.';
  }
  return reason.replace(/^('\w+') must not be null\b/, '$1 must not be empty');
}

/**
 * Returns what the user should know or do after an error, or undefined if its message says all.
 * @param {{status?: number, isInDoubt?: boolean, isSafeToRepeat?: boolean}} error
 */
export function adviceFor({status, isInDoubt, isSafeToRepeat}) {
  if (isSafeToRepeat && (isInDoubt || status === 503)) {
    return 'It may have been stored. Send it again without changes, and it will be stored only once.';
  }
  return isInDoubt ? 'It is not known whether the request succeeded.' : ADVICE.get(status);
}

/**
 * Returns the label of the form's control for a member of the request, or undefined if it has none.
 *
 * @param {HTMLFormElement} form
 * @param {?string} member
 */
export function labelOf(form, member) {
  const control = form.elements.namedItem(member) ?? form.elements.namedItem(`option.${member}`);
  return control?.labels?.[0]?.textContent;
}

/**
 * Replaces the members that a reason names, such as 'deliver_after' or max_deliveries, with their labels in the form.
 * A reason also quotes the user's values, so a word that the user has typed stays as it is.
 *
 * @param {string} reason
 * @param {HTMLFormElement} form
 */
export function withLabels(reason, form) {
  const typed = [...form.querySelectorAll('input:not([type=password]), textarea')].map(({value}) => value);
  return reason.replace(/'(\w+)'|(?<![\w'=-])([a-z]+(?:_[a-z]+)+)(?![\w'=-])/g, (text, quoted, bare) => {
    const member = quoted ?? bare;
    const label = labelOf(form, member);
    return label === undefined || typed.includes(member) ? text : `“${label}”`;
  });
}
