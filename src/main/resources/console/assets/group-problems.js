// SPDX-License-Identifier: Apache-2.0
// The box at the top of a job board that says what is wrong with the group, and what to do.
import * as format from './format.js';
import {toneOf} from './attention.js';
import {h} from './dom.js';
import {nounOf, pauseEnd} from './groups.js';
import {problemBox} from './ui.js';

/** @param {object} group as the API returns it */
function problems(group) {
  return [
    group.paused_until &&
      !group.paused &&
      `The ${nounOf(group)} is paused until ${pauseEnd(group)}, and then goes on by itself.`,
    ...group.attention.map(({text, advice = ''}) => `${text[0].toUpperCase()}${text.slice(1)}. ${advice}`),
    group.pause_reason,
    ...group.partitions.map((p) => p.retention_hold),
    ...group.partitions.map((p) => p.hindrance && `Partition ${p.partition_id}: ${p.hindrance}`),
  ].filter(Boolean);
}

/**
 * Returns nothing if all is well. The box is red only if a finding is critical.
 * @param {object} group as the API returns it
 */
export function groupProblems(group) {
  const [worst, ...others] = problems(group);
  if (!worst) {
    return null;
  }
  // Only one problem is open, so that the first jobs stay on a phone's first screen.
  const box = problemBox(
    [worst],
    others.length > 0 &&
      h(
        'details',
        {},
        h('summary', {}, format.plural(others.length, 'more problem')),
        others.map((text) => h('p', {}, text)),
      ),
  );
  box.classList.add(group.attention.some((finding) => toneOf(finding) === 'bad') ? 'bad' : 'warn');
  return box;
}
