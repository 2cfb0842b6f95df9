// SPDX-License-Identifier: Apache-2.0
// The expiry of a token or an access key. The server lists an expired one until somebody deletes it.
import * as format from './format.js';
import {h} from './dom.js';
import {pill} from './ui.js';

/** @typedef {{expiry_at?: ?(number | string)}} Credential */

/** @param {Credential} credential */
export const hasExpired = ({expiry_at: micros}) => Boolean(micros) && Number(micros) / 1000 <= Date.now();

/** @param {Credential} credential */
export function expiryCell(credential) {
  const time = credential.expiry_at ? format.time(credential.expiry_at).slice(0, 16) : 'never';
  return hasExpired(credential) ? h('span', {}, pill('expired', 'bad'), ` ${time}`) : time;
}
