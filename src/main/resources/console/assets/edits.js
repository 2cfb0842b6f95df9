// SPDX-License-Identifier: Apache-2.0
// Saves forms without undoing what somebody else has changed since they were opened.
import {call, warningsOf} from './api.js';
import {Outdated} from './error-text.js';
import {notice} from './ui.js';

const PRECONDITION_FAILED = 412;
/** A try fails only if another write arrives between its read and its write. */
const TRIES_MAX = 3;

/** @typedef {Record<string, unknown>} Fields the values of a form by name. Each one is changed as a whole */

/**
 * Something that a form edits.
 *
 * @typedef {object} Editable
 * @property {string} at the path from which it is read
 * @property {string} [to] the path to which it is written, if that is another one
 * @property {(reply: object) => Fields | Promise<Fields>} fieldsOf
 * @property {(name: string) => string} labelOf what the form calls a field
 * @property {(changes: Fields, latest: Fields) => ?object} bodyOf returns the request's body, or null to send none
 */

const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/**
 * Applies the fields that the user has changed to what the server has now. If somebody else has given one of these
 * fields another value, it throws and saves nothing.
 *
 * @param {Editable} editable
 * @param {Fields} shown the fields as they were when the form was opened
 * @param {Fields} edited
 * @returns {Promise<boolean>} whether a request was sent
 */
export async function saveChanges({at, to, fieldsOf, labelOf, bodyOf}, shown, edited) {
  const changed = Object.keys({...shown, ...edited}).filter((name) => !same(shown[name], edited[name]));
  const merge = async (reply) => {
    const latest = await fieldsOf(reply);
    const conflicts = changed.filter((name) => !same(latest[name], shown[name]) && !same(latest[name], edited[name]));
    if (conflicts.length > 0) {
      const labels = conflicts.map((name) => `“${labelOf(name)}”`).join(', ');
      throw new Outdated(
        `Nothing was saved, because there was a change to ${labels} after you opened this form. Reload the page to see it.`,
      );
    }
    return bodyOf(Object.fromEntries(changed.map((name) => [name, edited[name]])), latest);
  };
  try {
    return await changeLatest(at, merge, to);
  } catch (e) {
    // A confirmation may have taken the form's place, and then has none of its labels.
    e.labelOf = (name) => (Object.hasOwn(edited, name) ? labelOf(name) : undefined);
    throw e;
  }
}

/**
 * Reads a resource, and writes what `change` makes of it. Users and schedules are replaced as a whole, so they have
 * an ETag, with which the server refuses a write after another one has come in between. This then begins again.
 *
 * @param {string} at
 * @param {(reply: object) => ?object | Promise<?object>} change returns the request's body, or null to send none
 * @param {string} [to] the path to write to
 * @returns {Promise<boolean>} whether a request was sent
 */
export async function changeLatest(at, change, to = at) {
  for (let tries = 1; ; tries += 1) {
    const {data, headers} = await call('GET', at);
    const body = await change(data);
    if (body === null) {
      return false;
    }
    try {
      await write(to, body, headers.has('ETag') ? {'If-Match': headers.get('ETag')} : {});
      return true;
    } catch (e) {
      if (e.status !== PRECONDITION_FAILED || tries === TRIES_MAX) {
        throw e;
      }
    }
  }
}

/**
 * Creates a resource with a PUT, which would otherwise replace one of the same name.
 *
 * @param {string} at
 * @param {object} body
 * @param {string} taken the error's text if the resource exists
 * @returns {Promise<void>}
 */
export async function createOnly(at, body, taken) {
  try {
    await write(at, body, {'If-None-Match': '*'});
  } catch (e) {
    throw e.status === PRECONDITION_FAILED ? new Outdated(taken, {cause: e}) : e;
  }
}

async function write(at, body, headers) {
  const reply = await call('PUT', at, {body, headers});
  warningsOf(reply.headers).forEach((warning) => notice(warning, 'bad'));
}
