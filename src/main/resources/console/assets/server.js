// SPDX-License-Identifier: Apache-2.0
// What does not change while somebody is logged in, asked for once.
import {get} from './api.js';

const SINGLE = 'single-node';
/** The promises of the replies, by their paths. */
const replies = new Map();

/** A failure is not remembered, so the next call asks again. */
function getOnce(at) {
  if (!replies.has(at)) {
    const reply = get(at).catch((e) => {
      replies.delete(at);
      throw e;
    });
    replies.set(at, reply);
  }
  return replies.get(at);
}

/** Whether messages are kept by bookies. */
export async function clustered() {
  return (await getOnce('/cluster/metadata')).name !== SINGLE;
}

export const optionsOfTopics = () => getOnce('/options/topic');

export const optionsOfStreams = () => getOnce('/options/stream');

export function forget() {
  replies.clear();
}
