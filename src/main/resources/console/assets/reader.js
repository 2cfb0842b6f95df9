// SPDX-License-Identifier: Apache-2.0
// Reads messages of several partitions in the order of their time, forwards or backwards. Reading here stores no offset.
import {get} from './api.js';

const CHUNK_MIN = 5;
const CHUNK_MAX = 1_000;
/** Messages that all partitions together hold in memory while they are searched. */
const BUFFERED_MAX = 4_000;

export const max = (a, b) => (a > b ? a : b);
const min = (a, b) => (a < b ? a : b);

export class MessageReader {
  #at;
  #lanes;
  #backwards;
  #persisted;
  #found = [];

  /** Messages to look at, and how many of them were looked at. */
  total;
  looked = 0n;
  /** Append time of the last message that was looked at, in microseconds. */
  reached = null;
  /** Offsets that no longer exist: {partition, from_offset, to_offset, reason}. */
  gaps = [];
  /** By partition: the offset after the newest message that was read. */
  ends = new Map();

  /**
   * @param at the topic's path
   * @param ranges [{id, from, to}]: a partition and the offsets to read, as BigInt, without `to`
   */
  constructor(at, ranges, {backwards = false, persisted = false} = {}) {
    this.#at = at;
    this.#backwards = backwards;
    this.#persisted = persisted;
    this.#lanes = ranges.filter((r) => r.from < r.to).map((r) => ({...r, ready: []}));
    this.total = this.#lanes.reduce((sum, l) => sum + l.to - l.from, 0n);
  }

  get done() {
    return this.#lanes.every((l) => l.ready.length === 0 && l.from >= l.to);
  }

  /**
   * Up to `count` further messages that match, each with `partition`, `offset` and `time`. Fewer when there are no more.
   *
   * @param matches null for all messages
   * @param goOn called now and then; false ends the search early
   */
  async next(count, matches, signal, goOn = () => true) {
    let matched = 0;
    const perLane = (matches === null ? 2 * count : BUFFERED_MAX) / Math.max(1, this.#lanes.length);
    const chunk = BigInt(Math.round(Math.min(CHUNK_MAX, Math.max(CHUNK_MIN, perLane))));
    while (matched < count && goOn()) {
      await Promise.all(this.#lanes.filter((l) => l.ready.length === 0).map((l) => this.#fill(l, chunk, signal)));
      this.#lanes = this.#lanes.filter((l) => l.ready.length > 0);
      if (this.#lanes.length === 0) {
        break;
      }
      // Until one partition has to be asked again: its next message may be the next of all.
      let lane;
      do {
        lane = this.#lanes.reduce((a, b) => (this.#isBefore(b.ready.at(-1), a.ready.at(-1)) ? b : a));
        const message = lane.ready.pop();
        this.looked += 1n;
        this.reached = message.time;
        if (matches === null || matches(message)) {
          this.#found.push(message);
          matched += 1;
        }
      } while (matched < count && lane.ready.length > 0);
    }
    return this.takeFound();
  }

  /** While `next` runs, or after it has failed, takes the messages that it has found so far. `next` does not return them again. */
  takeFound() {
    return this.#found.splice(0);
  }

  #isBefore(a, b) {
    return this.#backwards ? a.time > b.time : a.time < b.time;
  }

  /** Reads the next chunk that has messages. The next message is the last of `ready`. */
  async #fill(lane, chunk, signal) {
    let most = chunk;
    while (lane.ready.length === 0 && lane.from < lane.to) {
      const size = min(lane.to - lane.from, most);
      const start = this.#backwards ? lane.to - size : lane.from;
      let end;
      try {
        ({messages: lane.ready, end} = await this.#read(lane.id, start, start + size, signal));
      } catch (error) {
        if (!this.#backwards || size === 1n || error.code !== 'partition_damaged') {
          throw error;
        }
        // The newer messages of this chunk may be readable.
        most = size / 2n;
        continue;
      }
      // Don't count offsets in a gap as messages.
      this.total -= end - start - BigInt(lane.ready.length);
      if (this.#backwards) {
        lane.to = lane.ready.length > 0 ? start : await this.#endBefore(lane, start, signal);
        this.total -= start - lane.to;
      } else {
        lane.from = end;
        lane.ready.reverse();
      }
    }
  }

  /**
   * Returns the offset after a lane's newest message before `gapEnd`, or the lane's start if it has none. A gap can have
   * billions of offsets, so this bisects it. It tries the lane's start first, because retention deletes from there.
   */
  async #endBefore(lane, gapEnd, signal) {
    let [low, high] = [lane.from, gapEnd];
    for (let probe = low; low < high; probe = (low + high) / 2n) {
      const next = await this.#firstFrom(lane.id, probe, signal);
      if (next === null || next >= high) {
        high = probe;
      } else {
        low = next + 1n;
      }
    }
    return high;
  }

  /** Returns the offset of the first message at or after this one, or null. A damaged message counts, so that reading it reports the damage. */
  async #firstFrom(partition, offset, signal) {
    try {
      const [first] = await this.#poll(partition, offset, 1, signal);
      return first === undefined ? null : BigInt(first.header.offset);
    } catch (error) {
      if (error.code !== 'partition_damaged') {
        throw error;
      }
      return offset;
    }
  }

  async #poll(partition, offset, count, signal) {
    const query = new URLSearchParams({partition_id: partition, kind: 'offset', value: offset, count, with_event: true});
    if (this.#persisted) {
      query.set('visibility', 'persisted');
    }
    const {gap, messages} = await get(`${this.#at}/messages?${query}`, {signal});
    if (gap) {
      this.#addGap({...gap, partition, from_offset: BigInt(gap.from_offset), to_offset: BigInt(gap.to_offset)});
    }
    return messages;
  }

  /** One reply may have fewer messages than asked for, because its size is limited or damage follows. */
  async #read(partition, start, end, signal) {
    const all = [];
    let at = start;
    while (at < end) {
      const messages = await this.#poll(partition, at, end - at, signal);
      if (messages.length === 0) {
        break;
      }
      for (const message of messages) {
        const offset = BigInt(message.header.offset);
        at = offset + 1n;
        if (offset < end) {
          all.push({...message, partition, offset, time: BigInt(message.header.timestamp)});
          this.ends.set(partition, max(at, this.ends.get(partition) ?? 0n));
        }
      }
      if (!this.#backwards) {
        // These messages can be shown even if the next request fails.
        return {messages: all, end: min(at, end)};
      }
    }
    return {messages: all, end};
  }

  /** The server reports a long gap again for each chunk that begins in it. */
  #addGap(gap) {
    const known = this.gaps.find((g) => g.partition === gap.partition && g.reason === gap.reason && g.to_offset === gap.to_offset);
    if (known === undefined) {
      this.gaps.push(gap);
    } else {
      known.from_offset = min(known.from_offset, gap.from_offset);
    }
  }
}

/** The offsets that a partition has, without `to`. One that retention has emptied still names its newest offset. */
export function offsets({current_offset: newest, messages_count: count}) {
  const to = BigInt(count) === 0n && BigInt(newest) === 0n ? 0n : BigInt(newest) + 1n;
  return {from: to - BigInt(count), to};
}

/** The offset of a partition's first message at or after this time; null if there is none. */
export async function offsetAt(at, partition, micros, signal) {
  const query = new URLSearchParams({partition_id: partition, kind: 'timestamp', value: micros, count: 1});
  const {messages} = await get(`${at}/messages?${query}`, {signal});
  return messages.length === 0 ? null : BigInt(messages[0].header.offset);
}
