// SPDX-License-Identifier: Apache-2.0
// Signs in at an OpenID Connect issuer, by the authorization code flow with PKCE (RFC 7636).

const PENDING = 'keptlog.sign-in';
const TIMEOUT_MILLIS = 10_000;
const RETRY_SECONDS = 60;

const base64Url = (bytes) =>
  btoa(String.fromCharCode(...new Uint8Array(bytes)))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
const random = () => base64Url(crypto.getRandomValues(new Uint8Array(32)));
const redirectUri = () => location.origin + location.pathname;

async function ask(url, form) {
  let response;
  let body;
  try {
    response = await fetch(url, {
      ...(form && {method: 'POST', body: new URLSearchParams(form)}),
      signal: AbortSignal.timeout(TIMEOUT_MILLIS),
      cache: 'no-store',
    });
    body = await response.json();
  } catch (cause) {
    throw new Error(`The issuer can’t be reached at ${url}, or does not allow calls from ${location.origin}.`, {cause});
  }
  if (!response.ok) {
    throw refusal(body);
  }
  return body;
}

function refusal(reply) {
  const wantsSecret =
    reply.error === 'invalid_client' || /client.(secret|credentials)/i.test(reply.error_description ?? '');
  const advice = wantsSecret ? ' Keptlog does not support a client secret, so the client must be a public one.' : '';
  return new Error(`The issuer has refused the sign-in: ${reply.error_description ?? reply.error}${advice}`);
}

/** The audience of an ID token is the client's id. */
const usesIdToken = (issuer) => issuer.audience === issuer.client_id;

/** Leaves the page for the issuer, which is an entry of GET /sign-in. */
export async function leaveFor(issuer) {
  if (!window.isSecureContext) {
    throw new Error('Signing in needs HTTPS, unless the server is on this machine.');
  }
  const discovered = await ask(`${issuer.url.replace(/\/$/, '')}/.well-known/openid-configuration`);
  const origins = [issuer.url, issuer.token_endpoint ?? issuer.url].map((url) => new URL(url).origin);
  if (!origins.includes(new URL(discovered.token_endpoint).origin)) {
    throw new Error(
      `The console may not call ${discovered.token_endpoint}, because the Keptlog server has not found that address in the issuer’s discovery.` +
        ' The server must be able to reach the issuer, and must have no keys-file for it.',
    );
  }
  const [state, verifier] = [random(), random()];
  const target = new URL(discovered.authorization_endpoint);
  Object.entries({
    response_type: 'code',
    client_id: issuer.client_id,
    scope: issuer.scope,
    ...(!usesIdToken(issuer) && {audience: issuer.audience}),
    redirect_uri: redirectUri(),
    state,
    code_challenge_method: 'S256',
    code_challenge: base64Url(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(verifier))),
  }).forEach(([name, value]) => target.searchParams.set(name, value));
  sessionStorage.setItem(
    PENDING,
    JSON.stringify({
      issuer: {...issuer, token_endpoint: discovered.token_endpoint},
      state,
      verifier,
      page: location.hash,
    }),
  );
  location.assign(target);
}

export const hasReturned = () => new URLSearchParams(location.search).has('state');

/** Exchanges the code in the address, and returns the members of a session. */
export async function finish() {
  const reply = Object.fromEntries(new URLSearchParams(location.search));
  const pending = JSON.parse(sessionStorage.getItem(PENDING));
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, '', redirectUri() + (pending?.page ?? ''));
  if (pending?.state !== reply.state || (reply.iss ?? pending.issuer.url) !== pending.issuer.url) {
    throw new Error('This sign-in was not started in this tab. Sign in again.');
  }
  if (reply.error) {
    throw refusal(reply);
  }
  return grant(pending.issuer, {
    grant_type: 'authorization_code',
    code: reply.code,
    redirect_uri: redirectUri(),
    code_verifier: pending.verifier,
  });
}

export const refresh = (own) => grant(own.issuer, {grant_type: 'refresh_token', refresh_token: own.refreshToken});

async function grant(issuer, form) {
  const reply = await ask(issuer.token_endpoint, {client_id: issuer.client_id, ...form});
  const token = usesIdToken(issuer) ? reply.id_token : reply.access_token;
  const refreshToken = reply.refresh_token ?? form.refresh_token;
  const now = Date.now() / 1000;
  if (!token && form.refresh_token) {
    // A renewal need not bring an ID token, but it may have used up the old refresh token.
    return {refreshToken, renewAt: now + RETRY_SECONDS};
  }
  const lifetime = secondsLeft(token, now) || Number(reply.expires_in);
  return {issuer, token, refreshToken, expiry: now + lifetime, renewAt: now + lifetime / 2};
}

/**
 * For how long a new token is valid, which only decides when to renew it. Its lifetime does not depend on this machine's clock, but can be too long,
 * because Entra ID dates `iat` five minutes back. So the token also ends at `exp`, unless this machine's clock is so far ahead that it has already passed that time.
 */
function secondsLeft(token, now) {
  try {
    const {exp, iat} = JSON.parse(atob(token.split('.')[1].replaceAll('-', '+').replaceAll('_', '/')));
    return exp > now ? Math.min(exp - iat, exp - now) : exp - iat;
  } catch (cause) {
    throw new Error(
      'The issuer’s token is not a JWT. To use its ID tokens, set the audience to the console’s client id.',
      {cause},
    );
  }
}
