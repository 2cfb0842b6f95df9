// SPDX-License-Identifier: Apache-2.0
// Words errors for people. The server writes its reasons for programmers, so they name members of the request and HTTP headers.
import * as format from './format.js';
import {TOPIC_OPTIONS} from './words.js';

const TOO_LONG = 'What you have entered is too long.';
const MEMBER = /'(\w+)'|(?<![\w'=-])([a-z]+(?:_[a-z]+)+|(?:[A-Z][a-z]+){2,})(?![\w'=-])/g;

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

/** A step has done nothing, because what its user saw is no longer so. */
export class Outdated extends Error {}

/**
 * Returns whether an earlier try, whose reply was lost, is the likely cause of an error: the step has found its work
 * already done.
 *
 * @param {{status?: number, code?: string, followsLostTry?: boolean}} error
 */
export const isOwnDoing = (error) =>
  error.followsLostTry &&
  (error instanceof Outdated || [404, 412].includes(error.status) || error.code?.endsWith('already_exists'));

/**
 * Returns what the user should know or do after an error, or undefined if its message says all.
 * @param {{status?: number, isInDoubt?: boolean, isSafeToRepeat?: boolean, followsLostTry?: boolean}} error
 */
export function adviceFor(error) {
  const {status, isInDoubt, isSafeToRepeat, followsLostTry} = error;
  if (isSafeToRepeat && (isInDoubt || status === 503)) {
    return 'It may have been stored. Send it again without changes, and it will be stored only once.';
  }
  if (isInDoubt) {
    return 'It is not known whether the request succeeded.';
  }
  if (followsLostTry) {
    return isOwnDoing(error) ? undefined : 'Your earlier try got no reply, and may have succeeded.';
  }
  return ADVICE.get(status);
}

/**
 * Returns the error's message as the form should show it.
 *
 * @param {Error & {status?: number, followsLostTry?: boolean}} error
 * @param {HTMLFormElement} [form] the form whose request has failed
 */
export function messageOf(error, form) {
  const message = form && error.status > 0 ? withLabels(error, form) : error.message;
  // After a lost reply, that nothing has happened is known only of the present try.
  return error.followsLostTry
    ? message.replace(
        /\b(n)othing was (\w+)/i,
        (_, n, done) => `${n === 'N' ? 'This' : 'this'} try has ${done} nothing`,
      )
    : message;
}

/**
 * Returns the label for a member of the request, or undefined if it has none. A control stands for the member of its
 * name, and for those in its attribute `data-members`. An error can bring the labels of a form that is already closed.
 *
 * @param {{labelOf?: (member: string) => string | undefined}} error
 * @param {HTMLFormElement} form
 * @param {?string} path a member, or a path that ends in one, such as events[0].key
 */
export function labelOf(error, form, path) {
  const member = path?.split('.').at(-1);
  const control = [...form.elements].find(
    ({name, dataset}) => [member, `option.${member}`].includes(name) || dataset.members?.split(' ').includes(member),
  );
  const label = control?.type === 'radio' ? control.closest('fieldset').querySelector('legend') : control?.labels?.[0];
  return label?.textContent ?? error.labelOf?.(member) ?? TOPIC_OPTIONS[member]?.label;
}

/**
 * Replaces the members that a reason names, such as 'deliver_after', max_deliveries or MessageGroupId, with their
 * labels. A reason also quotes the user's values, so a word that the user has typed stays as it is.
 *
 * @param {Error} error
 * @param {HTMLFormElement} form
 */
function withLabels(error, form) {
  const typed = [...form.querySelectorAll('input:not([type=password]), textarea')].map(({value}) => value);
  const [, path, reason] = /^(?:(\w+\[\d+\][\w.[\]]*): )?(.*)$/s.exec(error.message);
  const labelled = reason.replace(MEMBER, (text, quoted, bare) => {
    const member = quoted ?? bare;
    const label = labelOf(error, form, member);
    return label === undefined || typed.includes(member) ? text : `“${label}”`;
  });
  const subject = labelOf(error, form, path);
  return subject === undefined || labelled.includes(`“${subject}”`) ? labelled : `${subject}: ${labelled}`;
}
