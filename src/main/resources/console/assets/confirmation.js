// SPDX-License-Identifier: Apache-2.0
// The confirmation of a dangerous step. It loads the step's effects when it opens and again when it is confirmed, and asks again if they
// have grown.
import * as format from './format.js';
import {ApiError} from './api.js';
import {fill, h} from './dom.js';
import {isTypedName, withVisibleSpaces} from './name-text.js';
import {button, dialog, errorBox, field, form, input} from './ui.js';

/** A count may exceed what the dialog has shown by this factor, because that of a busy topic never stands still. */
const GROWTH_MAX = 1.1;
const NAMES_SHOWN_MAX = 10;

/**
 * One thing that a step does.
 *
 * @typedef {object} Effect
 * @property {string} text whole sentences
 * @property {string} [kind] is equal for two effects that are the same one, counted at different times. The default is the text
 * @property {number | string | bigint} [count] how much it affects. An effect with the count 0 is left out
 * @property {string[]} [names] what it affects. An effect with no names is left out
 */
/** @typedef {Effect | false | null | undefined | Effects[]} Effects */

/**
 * Opens the dialog. The promise is settled when the dialog shows the effects, or why it cannot.
 *
 * @param {object} step
 * @param {string} step.title
 * @param {string} step.text what is true of the step in any case
 * @param {string} step.verb the text of the button
 * @param {string} [step.name] what the user must type, for a step that cannot be undone
 * @param {() => Promise<Effects>} step.load reads the effects from the server
 * @param {HTMLElement[]} [step.fields] are shown below the effects
 * @param {(values: Record<string, string>) => Promise<unknown>} step.act gets the values of the fields
 * @returns {Promise<void>}
 */
export async function confirmDanger({title, text, verb, name, load, fields = [], act}) {
  const body = h('div', {});
  const element = dialog(title, () => body);
  const close = () => element.close();
  const cancel = button('Cancel', close);
  const list = h('ul', {class: 'effects'});
  /** @type {Effect[]} */
  const shown = [];

  const read = async () => present(await orUnknown('what this affects', load));
  const show = (effects, grown) => {
    fill(
      list,
      effects.map((effect) => h('li', {}, grown.includes(effect) ? h('strong', {}, effect.text) : effect.text)),
    );
    shown.push(...effects);
  };

  async function submit(values) {
    if (name !== undefined) {
      requireTypedName(values.confirm, name);
    }
    const effects = await read();
    if (!element.open) {
      return; // The user has cancelled during the count.
    }
    const grown = effects.filter((effect) => exceeds(effect, shown));
    show(effects, grown);
    if (grown.length > 0) {
      throw new Error(
        `Nothing was done, because the lines in bold have changed. Check them, and press “${verb}” again.`,
      );
    }
    await act(values);
    close();
  }

  fill(body, withoutForm(h('p', {role: 'status'}, 'Counting…'), cancel));
  cancel.focus();
  try {
    show(await read(), []);
  } catch (e) {
    fill(body, withoutForm(errorBox(e), cancel));
    cancel.focus();
    return;
  }
  const typed = name === undefined ? null : input('confirm', {required: true});
  const content = [h('p', {}, text), list, fields, typed && nameField(name, typed)];
  fill(body, form(content, verb, submit, {kind: 'danger', extra: [cancel], label: title}));
  (typed ?? cancel).focus();
}

/**
 * The field in which the user types a name to confirm a step.
 *
 * @param {string} name
 * @param {HTMLInputElement} control
 */
export const nameField = (name, control) =>
  field(['Type ', h('strong', {class: 'verbatim'}, withVisibleSpaces(name)), ' to confirm'], control);

/**
 * @param {string} typed
 * @param {string} name
 */
export function requireTypedName(typed, name) {
  if (!isTypedName(typed, name)) {
    throw new Error('The name doesn’t match.');
  }
}

const withoutForm = (content, cancel) => h('div', {class: 'counting'}, content, h('div', {class: 'actions'}, cancel));

/**
 * @param {Effects} effects
 * @returns {Effect[]}
 */
const present = (effects) =>
  [effects].flat(Infinity).filter((effect) => effect && Number(effect.count) !== 0 && effect.names?.length !== 0);

const kindOf = (effect) => effect.kind ?? effect.text;

/**
 * Compares with all that the dialog has shown so far, so that a count that goes up and down does not ask forever.
 *
 * @param {Effect} effect
 * @param {Effect[]} shown
 */
function exceeds(effect, shown) {
  const earlier = shown.filter((one) => kindOf(one) === kindOf(effect));
  if (earlier.length === 0) {
    return true;
  }
  const known = new Set(earlier.flatMap((one) => one.names ?? []));
  return (
    earlier.every((one) => Number(effect.count ?? 0) > Number(one.count ?? 0) * GROWTH_MAX) ||
    (effect.names ?? []).some((one) => !known.has(one))
  );
}

/**
 * Turns a count that the server refuses or fails to give into an effect that says so. A damaged topic must still be deletable, and a user
 * may be allowed a step without being allowed to see all that it affects.
 *
 * @template T
 * @param {string} what the end of "Could not check …"
 * @param {() => Promise<T>} load
 * @returns {Promise<T | Effect>}
 */
export async function orUnknown(what, load) {
  try {
    return await load();
  } catch (e) {
    if (e instanceof ApiError && (e.status === 0 || e.status === 403 || e.status >= 500)) {
      return {kind: `unknown: ${what}`, text: `Could not check ${what}. ${e.message}`};
    }
    throw e;
  }
}

/**
 * Names in a sentence, such as "a, b and 12 more".
 *
 * @param {string[]} names
 */
export function listed(names) {
  const rest = names.length - NAMES_SHOWN_MAX;
  return new Intl.ListFormat('en-GB').format(
    rest > 0 ? [...names.slice(0, NAMES_SHOWN_MAX), `${format.count(rest)} more`] : names,
  );
}

/**
 * Finds what a step is about in a list that was just loaded.
 *
 * @template {{name: string}} T
 * @param {T[]} all
 * @param {string} name
 * @returns {T}
 */
export function stillThere(all, name) {
  const found = all.find((one) => one.name === name);
  if (found === undefined) {
    throw new Error(`${name} no longer exists.`);
  }
  return found;
}
