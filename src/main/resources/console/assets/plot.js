// SPDX-License-Identifier: Apache-2.0
// Plots of the last hour, drawn by uPlot in the colours of the theme.
import {h} from './dom.js';

const HEIGHT = 160;
/** A server that has just started shows these minutes instead of a nearly empty hour. */
const SPAN_MIN_SECONDS = 300;
/** Labels have no seconds, so the grid must not be finer than a minute. */
const TIME_STEPS = [60, 120, 300, 600, 900, 1800, 3600];
/** If two samples are more than so many intervals apart, the server was stopped or frozen in between. */
const GAP_INTERVALS = 1.8;

/** The indexes of values without a neighbour. No line reaches them, so they are drawn as dots. */
const isolated = (values) => values.flatMap((value, i) => (value !== null && (values[i - 1] ?? values[i + 1] ?? null) === null ? [i] : []));

const clock = (seconds) => new Date(seconds * 1000).toISOString().slice(11, 19);

/** Adds an empty sample at both ends of each gap, so that no line crosses it and the pointer finds no value in it. */
function withGaps(samples, intervalSeconds) {
  return samples.flatMap((sample, i) => {
    const before = samples[i - 1]?.time ?? sample.time;
    return sample.time - before > GAP_INTERVALS * intervalSeconds ? [{time: before + 1, missing: true}, {time: sample.time - 1, missing: true}, sample] : [sample];
  });
}

/** A colour of the style sheet as the canvas wants it. */
function colour(name) {
  const probe = h('span', {class: 'probe', 'data-colour': name});
  document.body.append(probe);
  const value = getComputedStyle(probe).color;
  probe.remove();
  return value;
}

/**
 * A plot of some series over time.
 *
 * @param series [{name, tone, value(sample)}]; tone is one of the style sheet's series colours
 * @param format a value as text
 * @param steps the distances that lines of the grid can have, for values that are not decimal
 * @param least the scale ends there at the lowest, so that noise does not look like a load
 * @param height of the drawing, in pixels
 * @param uPlot the library
 */
export function plot(uPlot, {title, note, series, format, steps, least, height = HEIGHT}) {
  const canvas = h('div', {class: 'canvas', 'aria-hidden': 'true'});
  canvas.style.height = `${height}px`;
  const at = h('li', {class: 'quiet'});
  const now = series.map(() => h('strong', {class: 'verbatim'}, '–'));
  const legend = h('ul', {class: 'legend'}, series.map((s, i) => h('li', {}, h('span', {class: `dot ${s.tone}`}), s.name, ' ', now[i])), at);
  const figure = h('figure', {class: 'card plot'}, h('figcaption', {}, h('h2', {}, title), h('p', {class: 'hint'}, note), legend), canvas);
  let chart = null;
  let data = [[], ...series.map(() => [])];

  /** The newest values, or those under the pointer. */
  function tell(index) {
    const i = index ?? data[0].length - 1;
    at.textContent = index === null || index === undefined ? '' : `at ${clock(data[0][i])}`;
    series.forEach((_, s) => {
      const value = data[s + 1][i];
      now[s].textContent = value === null || value === undefined ? '–' : format(value);
    });
  }

  function build() {
    chart?.destroy();
    const axis = {stroke: colour('axis'), font: '12px system-ui, sans-serif', grid: {stroke: colour('grid'), width: 1}, ticks: {show: false}};
    chart = new uPlot(
      {
        width: Math.max(120, canvas.clientWidth),
        height,
        legend: {show: false},
        cursor: {y: false, points: {show: false}, drag: {x: false}, sync: {key: 'overview'}},
        // Room for half a label at the right edge.
        padding: [10, 22, 0, 0],
        scales: {
          x: {
            range: () => {
              const end = data[0].at(-1) ?? Date.now() / 1000;
              return [Math.min(data[0][0] ?? end, end - SPAN_MIN_SECONDS), end];
            },
          },
          y: {range: (_, low, high) => [0, Math.max((high ?? 0) * 1.15, least)]},
        },
        axes: [
          {...axis, size: 26, space: 70, incrs: TIME_STEPS, values: (_, ticks) => ticks.map((tick) => clock(tick).slice(0, 5))},
          {...axis, size: 72, space: 34, incrs: steps, values: (_, ticks) => ticks.map(format)},
        ],
        series: [
          {},
          ...series.map((s) => ({label: s.name, stroke: colour(s.tone), width: 1.5, fill: series.length === 1 ? colour(`${s.tone}-area`) : undefined, points: {show: false, size: 5, fill: colour(s.tone), filter: (u, i) => isolated(u.data[i])}, spanGaps: false})),
        ],
        hooks: {setCursor: [(u) => tell(u.cursor.idx)]},
      },
      data,
      canvas,
    );
  }

  const resized = new ResizeObserver(() => {
    if (chart !== null && canvas.clientWidth > 0) {
      chart.setSize({width: canvas.clientWidth, height});
    }
  });
  return {
    figure,
    /** Shows the samples; the last value of each series is also text. */
    update(samples, intervalSeconds = 5) {
      const points = withGaps(samples, intervalSeconds);
      data = [points.map((p) => p.time), ...series.map((s) => points.map((p) => (p.missing ? null : s.value(p))))];
      if (chart === null) {
        build();
        resized.observe(canvas);
      } else {
        chart.setData(data);
      }
      tell(chart.cursor.idx);
    },
    recolour: build,
    stop() {
      resized.disconnect();
      chart?.destroy();
    },
  };
}

/** The library. The page loads it behind everything else, so the first paint does not wait for it. */
export async function library() {
  if (window.uPlot === undefined && document.readyState !== 'complete') {
    await new Promise((resolve) => addEventListener('load', resolve, {once: true}));
  }
  if (window.uPlot === undefined) {
    throw new Error('The plotting library could not be loaded.');
  }
  return window.uPlot;
}
