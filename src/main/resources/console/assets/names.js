// SPDX-License-Identifier: Apache-2.0
// The names of streams and topics, for replies that contain only their IDs.
import {get, path} from './api.js';

/** Browsers fail requests when thousands are waiting. */
const REQUESTS_MAX = 50;

/**
 * Returns a function that describes a stream, or a topic in it. It uses the ID for one that was deleted or that this user may not see.
 *
 * @param places objects with a stream_id, and perhaps a topic_id
 */
export async function loadNames(places, signal) {
  const names = new Map();
  const topicsOf = Map.groupBy(places.filter((place) => place.stream_id !== null), (place) => String(place.stream_id));
  const hidden = [];
  await inBatches([...topicsOf], async ([id, wanted]) => {
    try {
      const stream = await get(path`/streams/${id}`, {signal});
      names.set(id, stream.name);
      stream.topics.forEach((topic) => names.set(`${id}/${topic.id}`, topic.name));
    } catch (e) {
      // A user may see a topic without seeing its stream.
      hidden.push(...wanted.filter((place) => e.status === 403 && place.topic_id !== undefined));
    }
  });
  await inBatches(hidden, async ({stream_id: id, topic_id: topic}) => names.set(`${id}/${topic}`, (await get(path`/streams/${id}/topics/${topic}`, {signal})).name));
  return (streamId, topicId) => {
    const [stream, topic] = [names.get(String(streamId)), names.get(`${streamId}/${topicId}`)];
    const where = `stream ${stream ?? `ID ${streamId}`}`;
    if (topicId === undefined) {
      return where;
    }
    return stream && topic ? `${stream}/${topic}` : `${where}, topic ${topic ?? `ID ${topicId}`}`;
  };
}

async function inBatches(all, load) {
  for (let i = 0; i < all.length; i += REQUESTS_MAX) {
    await Promise.allSettled(all.slice(i, i + REQUESTS_MAX).map(load));
  }
}
