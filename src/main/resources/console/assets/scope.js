// SPDX-License-Identifier: Apache-2.0
// The server leaves out of a list what its user may not see. A page that shows such a list says so with this module.
import {h} from './dom.js';
import {may} from './permissions.js';
import {empty} from './ui.js';

/**
 * @typedef {object} Scope
 * @property {string} noun what the list has, in the plural
 * @property {string[]} needs each of these permissions shows the items of a topic
 */

/** @param {Scope} scope */
const seesAll = ({needs}) => needs.some((name) => may(name));

const ADVICE = 'To see more, ask an administrator for the role “Viewer” on a stream.';

/**
 * Returns what stands in place of an empty list. It says that there is nothing only to a user who would see everything.
 * @param {Scope} scope
 * @param {string} howToCreate
 */
export const emptyList = (scope, howToCreate) =>
  seesAll(scope)
    ? empty(`No ${scope.noun} yet`, howToCreate)
    : empty(`No ${scope.noun} that you may see`, `Your permissions may hide some ${scope.noun}. ${ADVICE}`);

/**
 * Returns the note below a list that may lack hidden items, and otherwise false.
 * @param {Scope} scope
 */
export const scopeNote = (scope) =>
  !seesAll(scope) && h('p', {class: 'hint'}, `This list has only the ${scope.noun} that you may see. ${ADVICE}`);
