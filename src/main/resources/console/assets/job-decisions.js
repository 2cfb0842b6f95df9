// SPDX-License-Identifier: Apache-2.0
// Retrying and skipping the jobs of a group: those that are selected, or all that a search finds.
import * as format from './format.js';
import {call, post} from './api.js';
import {nameField, requireTypedName} from './confirmation.js';
import {h} from './dom.js';
import {attempt, button, dialog, form, input, notice} from './ui.js';

const VERBS = {
  retry: {
    text: 'Retry',
    done: 'will run again',
    effect: 'They come to this group’s workers now. No other group gets them.',
  },
  run: {
    text: 'Run',
    route: 'retry',
    done: 'will run now',
    effect: 'They come to this group’s workers now, before their time. Other groups still wait.',
  },
  skip: {
    text: 'Skip',
    done: 'will not run',
    effect: 'This group will never run them, and that cannot be undone. Their messages stay in the topic.',
    effectOnOne: 'This group will never run the job, and that cannot be undone. Its message stays in the topic.',
    danger: true,
  },
};
const SKIPPING_LETTERS =
  'This also ends the dead jobs of their sources, so you can no longer retry them there or send them back. That cannot be undone.';
const OF_STATE = {
  ready: ['skip'],
  running: [],
  retrying: ['retry', 'skip'],
  scheduled: ['run', 'skip'],
  held: ['skip'],
  dead: ['retry', 'skip'],
};

/** What the user may do with jobs in this state. Whoever may poll them may cancel scheduled ones. */
export function verbsFor(state, allows) {
  return OF_STATE[state]
    .filter((verb) => allows('manage_jobs') || (allows('poll_messages') && state === 'scheduled' && verb === 'skip'))
    .map((verb) => ({route: verb, ...VERBS[verb]}));
}

/** The verb as a dead letter queue explains it. */
export const forLetters = (verb) =>
  verb.route === 'skip' ? {...verb, effect: SKIPPING_LETTERS, effectOnOne: SKIPPING_LETTERS} : verb;

/**
 * Returns a function that calls until the server has no more, and then says how many jobs were changed. After an error,
 * it can be called again, and goes on where it was.
 *
 * @param {object[]} choices the bodies of the requests
 * @param {number} announced how many jobs the user has selected, or the dialog has counted
 * @param goOn gets the count so far after each call that was not the last of its choice
 * @returns {(followsLostTry?: boolean) => Promise<void>}
 */
function decision(at, verb, choices, announced, goOn) {
  const left = [...choices];
  let count = 0;
  let paused = false;
  return async (followsLostTry) => {
    while (left.length > 0) {
      const {data, headers} = await call('POST', `${at}/jobs/${verb.route}`, {body: left[0]});
      count += data.count;
      paused ||= /group_paused/.test(headers.get('Keptlog-Warning'));
      const choice = left.shift();
      if (data.more && goOn(count)) {
        left.unshift({...choice, bound: data.bound ?? choice.bound});
      }
    }
    const missed = announced - count;
    const sentences = [
      (count > 0 || missed <= 0) && `${format.plural(count, 'job')} ${verb.done}.`,
      missed > 0 && aboutMissed(choices, missed, followsLostTry),
      paused && 'The group is paused, so they wait until it is resumed.',
    ];
    notice(sentences.filter(Boolean).join(' '), count > 0 || followsLostTry ? 'good' : 'bad');
  };
}

/** Explains why a decision has changed fewer jobs than the user saw. */
function aboutMissed(choices, missed, followsLostTry) {
  const jobs = format.plural(missed, 'job');
  if (followsLostTry) {
    return `Your earlier try has probably changed ${jobs}, although its reply was lost. Check whether any still wait.`;
  }
  if (choices[0].jobs === undefined) {
    return `That leaves ${format.count(missed)} of the counted jobs unchanged. Repeat this step if any still wait.`;
  }
  const states = choices.map(({state}) => state).join(' or ');
  return `${jobs} ${missed === 1 ? 'was left alone, because it is' : 'were left alone, because they are'} no longer ${states}.`;
}

/**
 * With the id, the server refuses the call if a purge, a restore or a recovery has given the offset to another message.
 * @param {import('./job-names.js').Job} job
 */
const named = (job) => ({partition_id: job.partition_id, offset: BigInt(job.offset), id: job.message_id});

/**
 * Acts only on the jobs that are still in the state in which they were shown.
 * @param after runs when jobs may have changed, also after an error
 */
export async function decideSelected(at, verb, jobs, after) {
  if (jobs.length === 0) {
    notice('Select jobs first.', 'bad');
    return;
  }
  const choices = [...Map.groupBy(jobs, (job) => job.state)].map(([state, all]) => ({state, jobs: all.map(named)}));
  const decide = decision(at, verb, choices, jobs.length, (sum) => sum < jobs.length);
  const act = async (followsLostTry) => {
    try {
      await decide(followsLostTry);
    } finally {
      after();
    }
  };
  if (verb.danger) {
    confirm(
      `${verb.text} ${format.plural(jobs.length, 'job')}`,
      jobs.length === 1 ? {...verb, effect: verb.effectOnOne} : verb,
      [],
      act,
    );
  } else {
    await attempt(act);
  }
}

/** Counts the jobs of a choice, and asks. */
export async function decideAll(at, group, verb, choice, after) {
  const page = location.hash;
  const counted = await attempt(() => post(`${at}/jobs/${verb.route}`, {...choice, dry_run: true}));
  // A count can take seconds. Above another queue's page, the dialog would seem to be about that queue.
  if (counted === undefined || location.hash !== page) {
    return;
  }
  // The bound limits the calls to the counted jobs. A backlog that is too long to count is limited by its time instead.
  const isOpenEnded = counted.more && choice.before !== undefined;
  const bound = isOpenEnded ? undefined : counted.bound;
  if (counted.count === 0 && !isOpenEnded) {
    notice(
      counted.more ? 'The count has stopped before it found such a job. Narrow the search.' : 'There are no such jobs.',
      'bad',
    );
    return;
  }
  const typed = input('confirm', {required: true});
  const progress = h('p', {role: 'status'});
  const filters = [
    choice.task !== undefined && `the task “${choice.task}”`,
    choice.key !== undefined && `the key “${choice.key}”`,
    choice.reason !== undefined && `“${choice.reason}” in their reason`,
  ].filter(Boolean);
  const fields = [
    filters.length > 0 && h('p', {}, `These are the ${choice.state} jobs with ${filters.join(' and ')}.`),
    counted.more &&
      !isOpenEnded &&
      h(
        'p',
        {},
        'The count has stopped before the last job. Any further jobs stay as they are, so repeat this step for them.',
      ),
    verb.danger && nameField(group.name, typed),
    progress,
  ];
  const decide = decision(at, verb, [{...choice, before: counted.before, bound}], counted.count, (sum) => {
    progress.textContent = `${format.plural(sum, 'job')} so far. Cancel stops here.`;
    // Jobs that fail again as fast as they are retried must not keep this going.
    return progress.isConnected && (isOpenEnded || sum < counted.count);
  });
  confirm(
    `${verb.text} ${isOpenEnded ? 'at least ' : ''}${format.plural(counted.count, choice.state ? `${choice.state} job` : 'job')}`,
    verb,
    fields,
    async (followsLostTry) => {
      if (verb.danger) {
        requireTypedName(typed.value, group.name);
      }
      try {
        await decide(followsLostTry);
      } finally {
        after();
      }
    },
  );
}

/** Counts the jobs that were sent before a time, and asks whether to skip them. */
export const skipBefore = (at, group, before, after) =>
  decideAll(at, group, {route: 'skip', ...VERBS.skip}, {before}, after);

function confirm(title, verb, fields, act) {
  dialog(title, (close) =>
    form(
      [h('p', {}, verb.effect), fields],
      verb.text,
      async (values, followsLostTry) => {
        await act(followsLostTry);
        close();
      },
      {kind: verb.danger ? 'danger' : 'primary', extra: [button('Cancel', close)], label: title},
    ),
  );
}
