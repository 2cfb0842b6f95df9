// SPDX-License-Identifier: Apache-2.0
// Sends messages and jobs with an idempotency key, so that sending again after a lost reply stores no second copy.
import * as json from './json.js';
import * as session from './session.js';
import {ApiError, call} from './api.js';

/**
 * For each session, the keys of the contents that the server has not confirmed yet. They outlast their dialog, because a user
 * may close it and type the same again.
 *
 * @type {WeakMap<object, Map<string, string>>}
 */
const unconfirmed = new WeakMap();

const newKey = () => crypto.getRandomValues(new Uint32Array(4)).join('-');

/**
 * Posts the same content with the same key until the server has confirmed it. The next send after that stores a new copy.
 * An error keeps the key, because even a refusal of this try does not say what has become of an earlier one.
 *
 * @param {string} at a route that accepts the header Idempotency-Key
 * @param {object} body
 * @param {{headers?: Record<string, string>, content?: unknown}} [options] `content` is what two tries have in common, if their
 *   paths or headers can differ
 * @returns {Promise<{status: number, headers: Headers, data: any}>}
 */
export async function postOnce(at, body, {headers = {}, content = [at, headers]} = {}) {
  const own = session.current();
  const keys = unconfirmed.get(own) ?? new Map();
  unconfirmed.set(own, keys);
  const request = json.stringify([content, body]);
  const key = keys.get(request) ?? newKey();
  keys.set(request, key);
  try {
    const reply = await call('POST', at, {body, headers: {...headers, 'Idempotency-Key': key}});
    keys.delete(request);
    return reply;
  } catch (e) {
    if (e instanceof ApiError) {
      e.isSafeToRepeat = true;
    }
    throw e;
  }
}

/**
 * Whether a send of messages or events has found them already stored.
 * @param {{status: number}} reply
 */
export const wasStoredBefore = (reply) => reply.status === 200;
