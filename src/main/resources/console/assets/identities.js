// SPDX-License-Identifier: Apache-2.0
// The outside identities of a user.
import {get} from './api.js';
import {confirmDanger} from './confirmation.js';
import {h} from './dom.js';
import {changeLatest} from './edits.js';
import {currentUser} from './permissions.js';
import {button, card, dialog, field, form, input, notice, table} from './ui.js';

const claimLines = (identity) => Object.entries(identity.claims).map(([name, value]) => `${name}=${value}`);

export const identityFields = (required) => [
  field('Issuer', input('issuer', {required}), 'A name from the setting keptlog.issuers.'),
  field(
    'Claims',
    h('textarea', {name: 'claims', rows: 2, required, spellcheck: 'false'}),
    'One on each line, such as groups=shop-operators. A token must have all of them.',
  ),
  h(
    'label',
    {class: 'check'},
    h('input', {type: 'checkbox', name: 'anybody'}),
    h('span', {}, 'Accept claims that anybody with an account at the issuer can get, such as aud alone'),
  ),
];

export function typedIdentity({issuer, claims, anybody}) {
  const pairs = claims
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean)
    .map((line) => line.match(/^(.+?)\s*=\s*(.+)$/)?.slice(1));
  if (pairs.includes(undefined) || new Map(pairs).size < pairs.length) {
    throw new Error('Write each claim once, as name=value.');
  }
  return {
    issuer: issuer.trim(),
    claims: Object.fromEntries(pairs),
    ...(anybody !== undefined && {allow_anybody: true}),
  };
}

export function identitiesCard(at, user, changeable, again) {
  // The page may be old, and must not bring back what somebody else has removed.
  const change = async (how) => {
    await changeLatest(at, (latest) => ({identities: how(latest.identities ?? [])}), `${at}/identities`);
    again();
  };
  const removeOne = (identity) => {
    const isOther = (other) => JSON.stringify(other) !== JSON.stringify(identity);
    return confirmDanger({
      title: 'Remove the identity',
      text: `Tokens of ${identity.issuer} with ${claimLines(identity).join(', ')} can no longer act as ${user.username} through this identity.`,
      verb: 'Remove',
      load: async () => [
        !((await get(at)).identities ?? []).some(isOther) && {text: 'It is the last identity of this user.'},
        user.id === currentUser().id && {
          text: 'This is your own user. If you have signed in this way, you are logged out.',
        },
      ],
      act: async () => {
        await change((all) => all.filter(isOther));
        notice('The identity was removed.');
      },
    });
  };
  const add = () =>
    dialog(`Add an identity to ${user.username}`, (close) =>
      form(
        identityFields(true),
        'Add',
        async (values) => {
          await change((all) => [...all, typedIdentity(values)]);
          close();
          notice('The identity was added.');
        },
        {extra: [button('Cancel', close)], label: 'Add an identity'},
      ),
    );
  return (
    (changeable || user.identities) &&
    card(
      'Identities',
      h('p', {class: 'hint'}, 'Whoever has a matching token of an outside issuer can act as this user.'),
      user.identities &&
        table(
          'Identities',
          [
            ['Issuer', (one) => one.issuer],
            [
              'Claims',
              (one) =>
                h(
                  'div',
                  {},
                  claimLines(one).map((line) => h('div', {class: 'verbatim'}, line)),
                ),
            ],
            ['', (one) => changeable && button('Remove', () => removeOne(one), {kind: 'danger-quiet'})],
          ],
          user.identities,
        ),
      changeable && h('div', {class: 'actions'}, button('Add identity', add)),
    )
  );
}
