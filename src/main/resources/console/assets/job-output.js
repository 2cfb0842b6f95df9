// SPDX-License-Identifier: Apache-2.0
// This module shows the progress and the result that a worker has reported for a job.
import {h} from './dom.js';
import {copyButton} from './ui.js';

/**
 * Shows a number from 0 to 100 as a bar, and any other progress as text.
 * @param {{progress?: unknown, progressText?: string}} job
 */
export function progressOf({progress, progressText}) {
  if (typeof progress === 'number' && progress >= 0 && progress <= 100) {
    return h(
      'span',
      {class: 'job-progress'},
      h('progress', {max: 100, value: progress, 'aria-label': 'Progress'}),
      `${Math.floor(progress)}\u00a0%`,
    );
  }
  return (
    progress !== undefined &&
    h(
      'span',
      {class: 'progress-text verbatim'},
      typeof progress === 'string' ? progress : (progressText ?? JSON.stringify(progress)),
    )
  );
}

/** @param {{resultText?: string, result_error?: string, result_gone?: boolean}} job */
export function resultOf({resultText, result_error: error, result_gone: isGone}) {
  if (error !== undefined) {
    return h('p', {class: 'hint'}, `The job is done, but its result could not be stored. ${error}`);
  }
  if (resultText === undefined) {
    return isGone && h('p', {class: 'hint'}, 'If the job had a result, it is no longer kept.');
  }
  return h(
    'div',
    {class: 'job-result'},
    h(
      'div',
      {class: 'list-head'},
      h('h3', {}, 'Result'),
      copyButton('result', () => resultText, 'small'),
    ),
    h('pre', {class: 'payload', tabindex: '0', role: 'region', 'aria-label': 'Result'}, resultText),
  );
}
