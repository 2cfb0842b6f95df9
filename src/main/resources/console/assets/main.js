// SPDX-License-Identifier: Apache-2.0
// Starts the console: the login page, or the frame with the page that the address names.
import * as api from './api.js';
import * as issuer from './issuer.js';
import * as session from './session.js';
import {fill, h, icon} from './dom.js';
import {ICONS} from './icons.js';
import {searchBox} from './job-search.js';
import {button} from './ui.js';
import {currentUser, may, mayAnywhere} from './permissions.js';
import {ignoreRepeatedPresses} from './presses.js';
import {router} from './router.js';
import {clustered, forget} from './server.js';
import {forgetHistory} from './history.js';
import {loginPage} from './pages/login.js';
import {overviewPage} from './pages/overview.js';
import {streamsPage} from './pages/streams.js';
import {streamPage} from './pages/stream.js';
import {durabilityPage} from './pages/durability.js';
import {settingsPage} from './pages/settings.js';
import {messagesPage} from './pages/messages.js';
import {producePage} from './pages/produce.js';
import {consumersPage} from './pages/consumers.js';
import {inboxesPage} from './pages/inboxes.js';
import {schedulesPage} from './pages/schedules.js';
import {groupsPage} from './pages/groups.js';
import {groupPage} from './pages/group.js';
import {jobPage} from './pages/job.js';
import {taskPage} from './pages/task.js';
import {jobSearchPage} from './pages/job-finds.js';
import {allSchedulesPage} from './pages/all-schedules.js';
import {replicationPage} from './pages/replication.js';
import {recoveryPage} from './pages/recovery.js';
import {archivePage} from './pages/archive.js';
import {serverPage} from './pages/server.js';
import {clusterPage} from './pages/cluster.js';
import {usersPage} from './pages/users.js';
import {userPage} from './pages/user.js';
import {accessKeysPage} from './pages/access-keys.js';
import {tokensPage} from './pages/tokens.js';

const RENEW_EVERY_MILLIS = 60_000;
const ROUTES = [
  ['', homePage],
  ['streams', streamsPage],
  ['streams/:stream', streamPage],
  ['streams/:stream/topics/:topic', messagesPage],
  ['streams/:stream/topics/:topic/produce', producePage],
  ['streams/:stream/topics/:topic/consumers', consumersPage],
  ['streams/:stream/topics/:topic/inboxes', inboxesPage],
  ['streams/:stream/topics/:topic/schedules', schedulesPage],
  ['streams/:stream/topics/:topic/durability', durabilityPage],
  ['streams/:stream/topics/:topic/settings', settingsPage],
  ['streams/:stream/topics/:topic/replication', replicationPage],
  ['groups', groupsPage],
  ['groups/:stream/:topic/:group', groupPage],
  ['groups/:stream/:topic/:group/jobs/:partition/:offset', jobPage],
  ['groups/:stream/:topic/:group/task', taskPage],
  ['jobs', jobSearchPage],
  ['schedules', allSchedulesPage],
  ['server', serverPage],
  ['recovery', recoveryPage],
  ['archive', archivePage],
  ['cluster', clusterPage],
  ['users', usersPage],
  ['users/:user', userPage],
  ['users/:user/tokens', tokensPage],
  ['users/:user/access-keys', accessKeysPage],
  ['tokens', tokensPage],
  ['access-keys', accessKeysPage],
];

const app = document.getElementById('app');
let running = null;

function themeButton() {
  const text = () => `Theme: ${window.keptlogTheme.current()}`;
  const label = h('span', {class: 'label'}, text());
  const element = h('button', {type: 'button', class: 'quiet-button', 'aria-label': text(), 'data-repeatable': true, on: {click: () => {
    window.keptlogTheme.next();
    label.textContent = text();
    element.setAttribute('aria-label', text());
  }}}, icon(ICONS.theme), label);
  return element;
}

/** The next user begins at the start page. After an expired session, the same page is shown again. */
function logOut() {
  history.replaceState(null, '', '#/');
  return api.logOut();
}

function brand() {
  return h('a', {class: 'brand', href: '#/'}, h('img', {src: 'assets/icon.svg', alt: '', width: 28, height: 28}), 'Keptlog');
}

const seesStreams = () => may('read_streams') || Object.keys(currentUser().permissions?.streams ?? {}).length > 0;

/** The overview, or the streams for a user who may see only those. */
function homePage(context) {
  if (may('read_servers') || !seesStreams()) {
    return overviewPage(context);
  }
  history.replaceState(null, '', '#/streams');
  return streamsPage(context);
}

/** The main navigation. Its update() shows the links that the user may follow, and marks the current one. */
function navigation() {
  let inCluster = false;
  const links = [
    ['Overview', '', () => may('read_servers')],
    ['Streams', 'streams', seesStreams],
    ['Queues', 'groups', () => seesStreams() || may('read_topics') || may('manage_jobs')],
    ['Schedules', 'schedules', () => mayAnywhere('manage_jobs') && mayAnywhere('send_messages')],
    ['Recovery', 'recovery', () => may('read_servers')],
    ['Archive', 'archive', () => may('read_servers')],
    ['Users', 'users', () => may('read_users')],
    ['Cluster', 'cluster', () => inCluster && may('read_servers')],
  ].map(([text, path, allowed]) => ({path, allowed, item: h('li', {hidden: true}, h('a', {href: `#/${path}`}, icon(ICONS[text.toLowerCase()]), h('span', {}, text)))}));
  const update = () => {
    for (const {path, allowed, item} of links) {
      item.hidden = !allowed();
      item.firstChild.ariaCurrent = path === (location.hash.split(/[/?]/)[1] ?? '') ? 'page' : null;
    }
  };
  clustered().then((yes) => {
    inCluster = yes;
    update();
  }, () => {});
  return {list: h('ul', {}, links.map(({item}) => item)), update};
}

/** Whoever has just opened the address begins at its top; whoever has logged in is taken to the page. */
function showConsole({keepFocus = false} = {}) {
  running?.stop();
  const {list, update: mark} = navigation();
  const main = h('main', {id: 'main', tabindex: '-1'});
  fill(
    app,
    h(
      'div',
      {class: 'frame'},
      h(
        'header',
        {class: 'top'},
        brand(),
        searchBox(),
        h('div', {class: 'top-actions'}, h('a', {class: 'quiet-button', href: 'swagger-ui.html', 'aria-label': 'API reference'}, icon(ICONS.docs), h('span', {class: 'label'}, 'API')), themeButton(), h('a', {class: 'quiet-button who', href: '#/tokens', title: 'Your access tokens', 'aria-label': `${session.current().username}: your access tokens`}, icon(ICONS.user), h('span', {class: 'label'}, session.current().username)), button('Log out', logOut, {kind: 'quiet-button', picture: ICONS.leave, 'aria-label': 'Log out'})),
      ),
      h('nav', {class: 'side', 'aria-label': 'Main'}, list),
      main,
    ),
  );
  const pages = router(ROUTES, main);
  document.addEventListener('keptlog:page', mark);
  const renew = () => !document.hidden && api.renew();
  const renewing = setInterval(renew, RENEW_EVERY_MILLIS);
  // After a pause, the token may not last until the next turn.
  document.addEventListener('visibilitychange', renew);
  renew();
  running = {
    stop() {
      pages.stop();
      clearInterval(renewing);
      document.removeEventListener('visibilitychange', renew);
      document.removeEventListener('keptlog:page', mark);
    },
  };
  pages.show({keepFocus});
}

function showLogin(reason, choice) {
  running?.stop();
  running = null;
  forget();
  forgetHistory();
  document.querySelectorAll('dialog').forEach((d) => d.close());
  document.title = 'Log in · Keptlog';
  fill(app, loginPage({reason, choice, done: () => showConsole(), theme: themeButton()}));
  app.querySelector('input, select')?.focus();
}

async function finishSignIn() {
  let grant;
  try {
    grant = await issuer.finish();
    await api.logInWithGrant(grant);
    showConsole();
  } catch (e) {
    const users = e.details?.users;
    showLogin(users ? 'You can act as several users.' : e.message, users && {grant, users});
  }
}

/** Logs in as root, also after a restart has ended the session. Whoever logs out can try another user. */
function enterDevelopment() {
  app.before(h('aside', {class: 'development'}, 'This server is for development. Anybody who reaches it can use it without a login.'));
  const enter = () => api.logIn('iggy', 'iggy').then(() => showConsole({keepFocus: true}), (e) => showLogin(e.message));
  session.whenEnded((reason) => (reason.includes('expired') ? enter() : showLogin(reason)));
  if (session.current() === null) {
    enter();
  }
}

document.getElementById('skip').addEventListener('click', (event) => {
  event.preventDefault();
  document.getElementById('main')?.focus();
});
ignoreRepeatedPresses();
session.whenEnded(showLogin);
if (session.current() !== null && (session.remainingSeconds() > 0 || session.current().refreshToken)) {
  showConsole({keepFocus: true});
} else if (session.current() === null && issuer.hasReturned()) {
  finishSignIn();
} else {
  session.end();
}
// If this fails, the login page or the present page already says that the server is away.
api.isForDevelopment().then((yes) => yes && enterDevelopment(), () => {});
