// SPDX-License-Identifier: Apache-2.0
// The findings that are cured on the server's machine, in full, and which machine and disk that is. The page refreshes itself.
import {get} from '../api.js';
import {findingsInFull} from '../attention.js';
import {fill, h} from '../dom.js';
import {pageOf, SERVER_PAGE} from '../finding-pages.js';
import {refreshing} from '../repeat.js';
import {durabilityCard, machineCard} from '../server-cards.js';
import {errorBox, heading} from '../ui.js';

const REFRESH_EVERY_MILLIS = 5_000;

/** @param {{signal: AbortSignal}} page */
export async function serverPage({signal}) {
  const findings = await refreshing(signal, REFRESH_EVERY_MILLIS, () => ownFindings(signal));
  // The server may be too ill to give its figures, so the findings do not wait for them.
  const figures = h('div', {});
  refreshing(signal, REFRESH_EVERY_MILLIS, () => cards(signal)).then(
    (live) => fill(figures, live),
    (e) => fill(figures, errorBox(e)),
  );
  const note = 'The machine that has answered, and the problems that you fix on it or in its settings.';
  const head = heading('Server', {crumbs: [['Overview', '#/']], note});
  return {title: 'Server', node: h('div', {}, head, findings, figures)};
}

/** @param {AbortSignal} signal */
async function ownFindings(signal) {
  const {findings} = await get('/attention', {signal});
  const own = findings.filter((finding) => pageOf(finding)[0] === SERVER_PAGE);
  return own.length > 0 && findingsInFull(own);
}

/** @param {AbortSignal} signal */
async function cards(signal) {
  const [stats, durability] = await Promise.all([get('/stats', {signal}), get('/durability', {signal})]);
  return h('div', {class: 'columns'}, machineCard(stats), durabilityCard(durability));
}
