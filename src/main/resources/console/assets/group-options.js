// SPDX-License-Identifier: Apache-2.0
// A group's options, and the dialog that changes them.
import {get, path} from './api.js';
import {declaredWarning} from './declared.js';
import {h} from './dom.js';
import {saveChanges} from './edits.js';
import {saveWithLosses} from './option-losses.js';
import {attempt, button, card, dialog, facts, field, form, input, notice, select} from './ui.js';

const OPTIONS = {
  order: {label: 'Order', hint: 'It cannot be changed after the first claim.', choices: ['key', 'partition', 'none']},
  start: {label: 'Start', hint: 'first, now or a time. A stored offset wins.'},
  lease: {
    label: 'Lease',
    hint: 'How long a worker has for a claim, from 1s to 1h. For a queue, the visibility timeout, up to 12h.',
  },
  backoff: {
    label: 'First back-off',
    hint: 'The pause before the first retry. It doubles with each one.',
    notForSqs: true,
  },
  backoff_max: {label: 'Longest back-off', notForSqs: true},
  max_deliveries: {label: 'Deliveries', hint: 'After so many, a message is a dead letter.'},
  dead_letter_queue: {
    label: 'Dead letter queue',
    hint: 'Another queue in the same stream. It also sets the dead letter topic.',
  },
  dead_letter_topic: {
    label: 'Dead letter topic',
    hint: 'A topic in the same stream, which gets a copy of each dead letter.',
  },
  on_dead_letter: {
    label: 'Without that topic',
    hint: 'Whether a dead letter blocks what must follow it, or is skipped.',
    choices: ['block', 'skip'],
  },
  delay: {label: 'Delay', hint: 'A message can be claimed this long after it was stored.'},
  pause_after: {label: 'Pause after', hint: 'So many dead letters in a row pause the group; 0 means never.'},
  rate_limit: {label: 'Rate limit', hint: 'The most deliveries over all workers, such as 10/s or 500/1h.'},
  max_in_flight: {label: 'Most jobs in flight', hint: 'So many jobs can run at once; 0 means no limit.'},
  max_in_flight_per_key: {
    label: 'Most jobs in flight for a key',
    hint: 'So many jobs of one key can run at once; 0 means no limit.',
  },
  rate_limit_per_key: {label: 'Rate limit for a key', hint: 'The most deliveries for one key, such as 10/s or 500/1h.'},
  fair: {
    label: 'Fair',
    hint: 'Whether keys take turns, so that one with a backlog does not delay the others.',
    choices: ['false', 'true'],
  },
  result_expiry: {label: 'Keep results for', hint: 'How long the result of a job is kept, such as 1h or 7d.'},
};

const SOURCES = {code: 'code', file: 'a file'};

/** A dead letter queue is stored as its topic. */
const declarerOf = (options, key) => options[key === 'dead_letter_queue' ? 'dead_letter_topic' : key].declared_by;

const offered = (options) => Object.entries(OPTIONS).filter(([key]) => key in options);

/**
 * @param queue the reply about the group's queue, if it is one
 * @param at the group's path
 */
export function optionsCard(group, queue, at, mayEdit, again) {
  const target = queue?.dead_letter_queue ?? '';
  const options = queue
    ? {...group.options, dead_letter_queue: {value: target, explicit: target !== ''}}
    : group.options;
  const shown = ([key, {label, notForSqs}]) => [
    label,
    [
      options[key].value || 'none',
      !options[key].explicit && h('span', {class: 'quiet'}, ' (default)'),
      declarerOf(options, key) && h('span', {class: 'quiet'}, ` (from ${SOURCES[declarerOf(options, key)]})`),
      queue && notForSqs && h('p', {class: 'hint'}, 'It does not apply to SQS workers.'),
    ],
  ];
  return card(
    'Options',
    mayEdit &&
      h(
        'div',
        {class: 'actions'},
        button('Edit', () => attempt(() => edit(at, again))),
      ),
    facts(offered(options).map(shown)),
  );
}

/**
 * The server gets only the changed options, so that the others keep their defaults.
 *
 * @param {string} at the group's path
 * @returns {import('./edits.js').Editable}
 */
function editable(at) {
  const stream = at.slice(0, at.indexOf('/topics/'));
  return {
    at,
    async fieldsOf({options}) {
      const fields = Object.fromEntries(offered(options).map(([key]) => [key, options[key].value]));
      const queue = options.queue?.value && (await get(stream + path`/queues/${options.queue.value}`));
      return queue ? {...fields, dead_letter_queue: queue.dead_letter_queue ?? ''} : fields;
    },
    labelOf: (key) => OPTIONS[key].label,
    bodyOf(changes) {
      const options = Object.entries(changes).map(([key, text]) => [key, text.trim() || null]);
      return options.length > 0 ? {options: Object.fromEntries(options)} : null;
    },
  };
}

async function edit(at, again) {
  const group = editable(at);
  const reply = await get(at);
  const shown = await group.fieldsOf(reply);
  const control = ([key, {label, hint, choices}]) =>
    field(
      label,
      choices
        ? select(
            key,
            choices.map((choice) => [choice, choice]),
            shown[key],
          )
        : input(key, {value: shown[key]}),
      hint,
    );
  const withWarning = (entry) => {
    const node = control(entry);
    node.append(declaredWarning(declarerOf(reply.options, entry[0]), 'this option') ?? '');
    return node;
  };
  dialog('Edit the options', (close) =>
    form(
      [
        h(
          'p',
          {class: 'hint'},
          'An empty field returns to its default. If code or a definitions file names an option, the next worker or run sets it again.',
        ),
        offered(shown).map(withWarning),
      ],
      'Save',
      async (values) => {
        const save = async () => {
          if (await saveChanges(group, shown, values)) {
            notice('The options were changed.');
          }
          again();
        };
        await saveWithLosses(at, shown, values, close, save);
      },
      {extra: [button('Cancel', close)], label: 'Edit the options'},
    ),
  );
}
