// SPDX-License-Identifier: Apache-2.0
// How many jobs a group finishes and fails a second. The server has only the totals, so the rates begin when the group's page is opened.
import * as format from './format.js';
import {svg} from './dom.js';
import {tile} from './ui.js';

const BARS = 20;
/** A rate is the mean over about this time. */
const MEAN_MILLIS = 10_000;
const HEIGHT = 20;

/** Kept while the user goes from tab to tab of one group. */
let watched = {at: null, totals: []};

/** Notes the group's totals, and returns a tile for each rate. */
export function rateTiles(at, group) {
  const now = {millis: performance.now(), done: Number(group.done), failed: Number(group.failed)};
  const last = watched.totals.at(-1);
  // A reset lowers the totals, and so does a partition that has not answered.
  const continues = watched.at === at && last !== undefined && now.done >= last.done && now.failed >= last.failed;
  watched = {at, totals: group.complete ? [...(continues ? watched.totals.slice(-BARS) : []), now] : []};
  return [rateTile('Done', 'done', group), rateTile('Failed', 'failed', group)];
}

const between = (from, to, member) => ((to[member] - from[member]) * 1000) / (to.millis - from.millis);

function rateTile(name, member, group) {
  const {totals} = watched;
  const from = totals.findLast((one) => one.millis <= totals.at(-1).millis - MEAN_MILLIS) ?? totals[0];
  const value = totals.length < 2 ? '–' : `${format.rate(between(from, totals.at(-1), member))}/s`;
  const rates = totals.slice(1).map((one, i) => between(totals[i], one, member));
  return tile(name, [value, bars(rates, member)], `${format.count(group[member])} in all`);
}

/** The newest rate is at the right. */
function bars(rates, kind) {
  const top = Math.max(1, ...rates);
  const padded = [...Array(BARS - rates.length).fill(0), ...rates];
  const lines = padded.map((rate, i) => `M${i + 0.5} ${HEIGHT}v${-Math.max(0.5, (HEIGHT * rate) / top)}`);
  return svg(lines.join(''), {class: `bars ${kind}`, viewBox: `0 0 ${BARS} ${HEIGHT}`, preserveAspectRatio: 'none'});
}
