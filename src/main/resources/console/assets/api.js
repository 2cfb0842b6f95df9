// SPDX-License-Identifier: Apache-2.0
// Calls the server. Every failure is an ApiError with the server's own code and reason.
import * as issuer from './issuer.js';
import * as json from './json.js';
import * as session from './session.js';
import {reasonOf} from './error-text.js';

const TIMEOUT_MILLIS = 30_000;
const RENEW_BELOW_SECONDS = 900;
/** How long a duplicate of this tab may take to pass on the token that it has renewed. */
const DUPLICATE_MILLIS = 2_000;

/** Requests wait for an issuer only if their token ends within this time. */
const NEARLY_EXPIRED_SECONDS = 5;
const ISSUER_RETRY_SECONDS = 5;
/** The statuses after which a change may have been made or not. 0 stands for no answer. */
const IN_DOUBT = [0, 500, 502, 504];

/** A renewal revokes the old token, so requests wait for it, and it does not begin while a change is under way. Never rejected. */
let renewal = null;
let changes = 0;
/** The renewal at an outside issuer, which leaves the old token valid. Never rejected. */
let refreshing = null;
/** Other requests are refused once the token is revoked, which may be before the logout has its answer. */
let loggingOut = false;

/** What the server refused or could not do: the members of its error body, and the status (0 = no answer). */
export class ApiError extends Error {
  constructor(status, body) {
    super(reasonOf(status, body));
    this.status = status;
    this.code = body.code ?? 'error';
    this.field = body.field ?? null;
    this.details = body;
    /** Whether the request may have changed something nevertheless. */
    this.isInDoubt = false;
    /** Whether the same request would be sent with the same idempotency key. */
    this.isSafeToRepeat = false;
  }
}

/** A path whose values are encoded: path`/streams/${id}`. */
export function path(parts, ...values) {
  return parts.reduce((text, part, i) => text + encodeURIComponent(String(values[i - 1])) + part);
}

/** The reply's status, headers and body; JSON is parsed without losing digits. */
export async function call(method, at, {body, headers = {}, signal, as = 'json'} = {}) {
  const own = session.current();
  const change = method === 'GET' ? 0 : 1;
  changes += change;
  try {
    for (let isFirstTry = true; ; isFirstTry = false) {
      await (own?.issuer ? refreshIfDue(own) : renewal);
      const token = own?.token;
      const response = await send(method, at, token, {body, headers: {...headers, ...(own?.issuer && actingAs(own.username))}, signal});
      const text = await read(response);
      if (response.ok) {
        return {status: response.status, headers: response.headers, data: as === 'text' || text === '' ? text : json.parse(text)};
      }
      const error = refused(response, text);
      // A broker without ZooKeeper answers an expired token with 503, but still lets an operator log in.
      const denied = error.status === 401 || (error.status === 503 && session.remainingSeconds() <= 0);
      // A wrong current password is a 401 too, but says nothing about the token.
      if (!denied || error.code === 'invalid_credentials' || own === null || !(await wasRenewed(own, token, isFirstTry))) {
        throw error;
      }
    }
  } catch (e) {
    if (e instanceof ApiError) {
      e.isInDoubt = change > 0 && own !== null && IN_DOUBT.includes(e.status);
    }
    throw e;
  } finally {
    changes -= change;
  }
}

/** For a token that the server has refused: whether the session has a newer one. If not, the session ends, unless another has begun since. */
async function wasRenewed(own, token, isFirstTry) {
  if (own.issuer) {
    // The token may have ended earlier than this machine's clock says, so the issuer is asked for a new one, once for each request.
    if (isFirstTry && own.token === token && !loggingOut) {
      own.renewAt = 0;
    }
    refreshIfDue(own);
  }
  await (own.issuer ? refreshing : renewal);
  if (own.token === token && !loggingOut && session.remainingSeconds() < RENEW_BELOW_SECONDS) {
    await new Promise((resolve) => setTimeout(resolve, DUPLICATE_MILLIS));
  }
  if (session.current() === own && own.token === token && !loggingOut) {
    session.end('Your session has expired. Log in again.');
  }
  return session.current() === own && own.token !== token;
}

export const get = async (at, options) => (await call('GET', at, options)).data;
export const post = async (at, body, options) => (await call('POST', at, {body, ...options})).data;
export const put = async (at, body, options) => (await call('PUT', at, {body, ...options})).data;
export const remove = async (at, options) => (await call('DELETE', at, options)).data;

/** The reasons of a reply's warnings. */
export const warningsOf = (headers) => [...(headers.get('Keptlog-Warning') ?? '').matchAll(/; reason="([^"]*)"/g)].map(([, reason]) => reason);

/** These routes refuse an ID that is also the name of something else, unless it has a leading zero. */
const withClearIds = (at) => at.replace(/^\/streams\/(\d+)\/topics\/(\d+)(?=\/(?:events|inboxes|read-links|schedules))/, '/streams/0$1/topics/0$2');

async function send(method, at, token, {body, headers, signal}) {
  const limit = AbortSignal.timeout(TIMEOUT_MILLIS);
  try {
    // Relative to the page, so that a proxy may serve it below a prefix.
    return await fetch(new URL(`.${withClearIds(at)}`, document.baseURI), {
      method,
      headers: {
        Accept: 'application/json',
        ...(token === undefined ? {} : {Authorization: `Bearer ${token}`}),
        ...(body === undefined ? {} : {'Content-Type': 'application/json'}),
        ...headers,
      },
      body: body === undefined ? undefined : json.stringify(body),
      signal: signal ? AbortSignal.any([signal, limit]) : limit,
      cache: 'no-store',
    });
  } catch (e) {
    throw unanswered(e, signal);
  }
}

async function read(response) {
  try {
    return await response.text();
  } catch (e) {
    throw unanswered(e, null);
  }
}

function unanswered(cause, signal) {
  if (signal?.aborted) {
    return cause; // The page was left: nobody waits for this.
  }
  const late = cause.name === 'TimeoutError';
  return new ApiError(0, {
    code: late ? 'timeout' : 'unreachable',
    reason: late ? 'The server did not answer within 30 seconds.' : 'The server can’t be reached.',
  });
}

function refused(response, text) {
  let body;
  try {
    body = json.parse(text);
  } catch {
    body = {code: `http_${response.status}`};
  }
  const retry = response.headers.get('Retry-After');
  return new ApiError(response.status, retry === null ? body : {...body, retry_after_seconds: retry});
}

/** The token of a reply, with its expiry by this machine's clock, which may differ from the server's. */
function access({access_token: {token, expiry}}, headers) {
  const aheadMillis = Date.now() - Date.parse(headers.get('Date'));
  return {token, expiry: Number(expiry) + (aheadMillis || 0) / 1000};
}

/** Logs in with a name and password. */
export async function logIn(username, password) {
  const {data, headers} = await call('POST', '/users/login', {body: {username, password}});
  session.begin(username, access(data, headers));
}

/** Whether keptlog dev has started the server. */
export const isForDevelopment = async () => (await call('GET', '/sign-in')).headers.has('Keptlog-Development');

/** Logs in with a personal access token. */
export async function logInWithToken(token) {
  const {data, headers} = await call('POST', '/personal-access-tokens/login', {body: {token}});
  // The reply has only the ID, and asking for the name needs the session.
  session.begin(`user ${data.user_id}`, access(data, headers));
  session.update({username: (await get('/users/me')).username});
}

const actingAs = (username) => username && {'Keptlog-User': encodeURIComponent(username)};

/** Logs in with what an issuer has granted. If that matches several users and none is named, the error's details list them. */
export async function logInWithGrant(grant, username) {
  const user = await get('/users/me', {headers: {Authorization: `Bearer ${grant.token}`, ...actingAs(username)}});
  session.begin(user.username, grant);
}

/** Returns what a request has to wait for. After a failure, the old token serves until it ends. */
function refreshIfDue(own) {
  if (refreshing === null && own.refreshToken && Date.now() / 1000 >= own.renewAt) {
    refreshing = issuer.refresh(own)
      .then((grant) => session.current() === own && session.renewed(grant), () => {
        own.renewAt = Date.now() / 1000 + ISSUER_RETRY_SECONDS;
      })
      .finally(() => {
        refreshing = null;
      });
  }
  return session.remainingSeconds() < NEARLY_EXPIRED_SECONDS ? refreshing : null;
}

/** Revokes the token, then forgets it. It is forgotten in any case, because the user may already have left the screen. */
export async function logOut() {
  const own = session.current();
  let outcome = 'You are logged out.';
  loggingOut = true;
  try {
    await remove('/users/logout');
  } catch (e) {
    // There is nothing to revoke if the token is no longer valid, or if it comes from an issuer.
    if (e.status !== 401 && !own.issuer && session.remainingSeconds() > 0) {
      outcome = `The logout failed. ${e.message} This tab has forgotten your session, but a duplicate of the tab may still have it.`;
    }
  }
  loggingOut = false;
  if (session.current() !== null) {
    session.end(outcome);
  }
}

/** Asks for a new token when the one there is ends soon. Whoever works is not logged out in the middle of it. */
export function renew() {
  const own = session.current();
  if (own?.issuer) {
    return refreshIfDue(own);
  }
  if (own !== null && renewal === null && changes === 0 && session.remainingSeconds() < RENEW_BELOW_SECONDS) {
    // After a failure, the next request finds out whether the old token still works, and the next call tries again.
    renewal = exchangeToken(own)
      .catch(() => {})
      .finally(() => {
        renewal = null;
      });
  }
  return renewal;
}

async function exchangeToken(own) {
  const response = await send('POST', '/users/refresh-token', own.token, {body: {token: own.token}});
  const text = await read(response);
  if (response.ok && session.current() === own) {
    session.renewed(access(json.parse(text), response.headers));
  }
}
