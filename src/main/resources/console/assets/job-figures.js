// SPDX-License-Identifier: Apache-2.0
// The jobs of the last hour, of one group or of all: tiles for the done and the failed ones, and a plot of their rates.
import * as format from './format.js';
import {get} from './api.js';
import {fill, h, update} from './dom.js';
import {library, plot} from './plot.js';
import {repeat} from './repeat.js';
import {errorBox, tile} from './ui.js';

const REFRESH_EVERY_MILLIS = 5_000;
/** The brokers’ last intervals differ a little, so a whole history can be slightly shorter than an hour. */
const WHOLE_HOUR_SECONDS = 3_540;

const sum = (counts) => counts.reduce((total, count) => total + count, 0);

/** Leaves out the last interval, which is still being counted. */
const samplesOf = ({times, done, failed, interval_seconds: seconds}) =>
  times.slice(0, -1).map((time, i) => ({time, done: done[i] / seconds, failed: failed[i] / seconds}));

/** After a restart, the tiles count only the time for which every broker has counts. */
function countTiles(rates, hasJobs) {
  const whole = rates.times.at(-1) - rates.counted_since >= WHOLE_HOUR_SECONDS;
  const period = whole
    ? 'in the last hour'
    : `since ${new Date(rates.counted_since * 1000).toISOString().slice(11, 19)}\u00a0UTC`;
  const [done, failed] = [rates.done, rates.failed].map((counts) =>
    sum(counts.filter((_, i) => rates.times[i] > rates.counted_since)),
  );
  if (!hasJobs && done + failed === 0) {
    return [tile('Done', '–', 'only claimed jobs count'), tile('Failed', '–', 'only claimed jobs count')];
  }
  const counted = (count) => `${rates.complete ? '' : '≥ '}${format.count(count)}`;
  return [tile('Done', counted(done), `jobs ${period}`), tile('Failed', counted(failed), `tries ${period}`)];
}

/**
 * Keeps itself current, and does not throw.
 *
 * @param at the path of the rates
 * @param hasJobs returns false for a group that only stores offsets
 * @returns the element, and the place in it for two more tiles
 */
export async function jobFigures(at, signal, hasJobs = () => true) {
  const [counts, more] = [h('div', {class: 'tile-pair'}), h('div', {class: 'tile-pair'})];
  const place = h('div', {class: 'job-plot'});
  const drawing = rateDrawing(place, signal);

  async function refresh() {
    try {
      const rates = await get(at, {signal});
      update(counts, countTiles(rates, hasJobs()));
      drawing.then((chart) => signal.aborted || chart?.update(samplesOf(rates), rates.interval_seconds));
    } catch {
      // The page's other requests fail too, and it shows their error.
      update(counts, tile('Done', '–', 'no current data'), tile('Failed', '–', 'no current data'));
    }
  }

  await refresh();
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  return {node: h('div', {class: 'job-figures'}, h('div', {class: 'tiles'}, counts, more), place), more};
}

/** Null if the library is missing. */
async function rateDrawing(place, signal) {
  try {
    const series = [
      {name: 'done', tone: 'one', value: (s) => s.done},
      {name: 'failed', tone: 'three', value: (s) => s.failed},
    ];
    const chart = plot(await library(), {
      title: 'Jobs per second',
      note: 'The last hour, in UTC',
      least: 1,
      height: 140,
      format: format.rate,
      series,
    });
    fill(place, chart.figure);
    document.addEventListener('keptlog:theme', chart.recolour, {signal});
    signal.addEventListener('abort', chart.stop);
    return chart;
  } catch (e) {
    fill(place, errorBox(e));
    return null;
  }
}
