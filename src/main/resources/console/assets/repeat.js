// SPDX-License-Identifier: Apache-2.0
// Keeps a page current.
import {fill, h, update} from './dom.js';
import {errorBox} from './ui.js';

/** A slow answer is followed by a pause this many times as long, so that an open page does not add much to a server's load. */
const PAUSE_PER_WORK = 4;
const PAUSE_MAX_MILLIS = 30_000;

/** Runs the action after each pause until the page is left, but not while the tab is hidden. The action must not throw. */
export async function repeat(signal, everyMillis, action) {
  let pauseMillis = everyMillis;
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, pauseMillis));
    if (signal.aborted) {
      return;
    }
    if (!document.hidden) {
      const began = performance.now();
      await action();
      pauseMillis = Math.max(everyMillis, Math.min(PAUSE_MAX_MILLIS, PAUSE_PER_WORK * (performance.now() - began)));
    }
  }
}

/** The elements that show what `load` returns, and follow it. If a later call fails, they say so. */
export async function refreshing(signal, everyMillis, load) {
  const [stale, live] = [h('div', {}), h('div', {})];
  update(live, await load());
  repeat(signal, everyMillis, async () => {
    try {
      update(live, await load());
      fill(stale);
    } catch (e) {
      if (!signal.aborted) {
        update(stale, errorBox({message: `This page is out of date. ${e.message}`, code: e.code}));
      }
    }
  });
  return [stale, live];
}
