// SPDX-License-Identifier: Apache-2.0
// Logs in with a name and password, or with a personal access token.
import * as api from '../api.js';
import {fill, h} from '../dom.js';
import {leaveFor} from '../issuer.js';
import {field, form, input, select} from '../ui.js';

/** A button for each issuer. Without an answer there are none, and the other ways to log in say what is wrong. */
function issuerButtons() {
  const place = h('div', {class: 'issuers', hidden: true});
  api.get('/sign-in').then((issuers) => {
    place.hidden = issuers.length === 0;
    fill(place, issuers.map((one) => form([], `Sign in with ${one.name}`, () => leaveFor(one), {label: `Sign in with ${one.name}`})));
  }, () => {});
  return place;
}

/** For a sign-in that matches several users. */
function userChoice({grant, users}, done) {
  return form([field('Act as', select('user', users.map((name) => [name, name]), users[0]))], 'Continue', async ({user}) => {
    await api.logInWithGrant(grant, user);
    done();
  }, {label: 'Choose a user'});
}

export function loginPage({reason, done, theme, choice}) {
  const byName = form(
    [
      field('User name', input('username', {required: true, verbatim: true, autocomplete: 'username', autocapitalize: 'none'})),
      field('Password', input('password', {required: true, type: 'password', autocomplete: 'current-password'})),
    ],
    'Log in',
    async ({username, password}) => {
      await api.logIn(username, password);
      done();
    },
    {label: 'Log in'},
  );
  const byToken = form(
    [field('Personal access token', input('token', {required: true, type: 'password'}))],
    'Log in with token',
    async ({token}) => {
      await api.logInWithToken(token.trim());
      done();
    },
    {kind: '', label: 'Log in with a token'},
  );
  return h(
    'main',
    {class: 'alone', id: 'main', tabindex: '-1'},
    h('div', {class: 'login card'},
      h('img', {src: 'assets/icon.svg', alt: '', width: 56, height: 56}),
      h('h1', {}, 'Keptlog'),
      h('p', {class: 'note'}, 'Log in to the message log.'),
      reason && h('p', {class: 'reason', role: 'status'}, reason),
      choice ? userChoice(choice, done) : [issuerButtons(), byName, h('details', {}, h('summary', {}, 'Use a personal access token instead'), byToken)],
      h('p', {class: 'hint'}, 'First start? The server’s log names the first user, and the file with its password unless you have set one.'),
      h('div', {class: 'actions centred'}, theme, h('a', {class: 'quiet-button', href: 'swagger-ui.html'}, 'API reference'))),
  );
}
