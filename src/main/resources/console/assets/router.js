// SPDX-License-Identifier: Apache-2.0
// Which page belongs to the address behind the #. One page at a time: the one before is told to stop.
import {errorBox} from './ui.js';
import {fill, h, refill} from './dom.js';
import {loadCurrentUser} from './permissions.js';

const RETRY_MILLIS = 3_000;
const NOUNS = {stream_id: 'Stream', topic_id: 'Topic', user_id: 'User', partition_id: 'Partition', group_id: 'Group', message: 'Message', offset: 'Job'};

/** A short title for an error. The box below has the details. */
function headline({status, field}) {
  return {undefined: 'Something went wrong', 0: 'Server not reachable', 403: 'Permission denied', 404: `${NOUNS[field] ?? 'Page'} not found`, 412: 'Not available on this server', 503: 'Not available right now'}[status] ?? 'The server reported an error';
}

/**
 * @param routes [pattern, page]; a segment that begins with : is a parameter
 * @param place element that a page is put in
 */
export function router(routes, place) {
  const compiled = routes.map(([pattern, page]) => [pattern.split('/'), page]);
  let leaving = new AbortController();
  let shown = null;

  function find(path) {
    const segments = path.split('/').filter(Boolean);
    for (const [pattern, page] of compiled) {
      const wanted = pattern.filter(Boolean);
      if (wanted.length === segments.length && wanted.every((w, i) => w.startsWith(':') || w === segments[i])) {
        const params = {};
        wanted.forEach((w, i) => {
          if (w.startsWith(':')) {
            params[w.slice(1)] = decodeURIComponent(segments[i]);
          }
        });
        return {page, params};
      }
    }
    return null;
  }

  async function show({keepFocus = false} = {}) {
    const [path, search = ''] = location.hash.replace(/^#/, '').split('?');
    leaving.abort();
    const stopped = new AbortController();
    leaving = stopped;
    place.setAttribute('aria-busy', 'true');
    const samePath = shown === path;
    try {
      await loadCurrentUser(stopped.signal);
      const found = find(path);
      const content =
        found === null
          ? {title: 'Page not found', node: h('div', {}, h('h1', {tabindex: '-1'}, 'Page not found'), h('p', {}, h('a', {href: '#/'}, 'Back to the start page')))}
          : await found.page({params: found.params, query: new URLSearchParams(search), signal: stopped.signal, again: () => show({keepFocus: true})});
      if (!stopped.signal.aborted) {
        (samePath ? refill : fill)(place, content.node);
        document.title = `${content.title} · Keptlog`;
        shown = path;
      }
    } catch (e) {
      if (!stopped.signal.aborted) {
        const title = headline(e);
        // A failover or a restart ends by itself.
        const passes = [0, 503, 504].includes(e.status);
        fill(place, h('h1', {tabindex: '-1'}, title), errorBox(passes ? {message: e.message, code: e.code} : e), passes && h('p', {}, 'This page keeps trying.'), h('p', {}, h('a', {href: '#/'}, 'Back to the start page')));
        if (passes) {
          setTimeout(() => stopped.signal.aborted || show({keepFocus: true}), RETRY_MILLIS);
        }
        document.title = `${title} · Keptlog`;
        shown = path;
      }
    }
    if (!stopped.signal.aborted) {
      place.removeAttribute('aria-busy');
      if (!samePath && !keepFocus) {
        place.querySelector('h1')?.focus({preventScroll: true});
        scrollTo(0, 0);
      }
      document.dispatchEvent(new CustomEvent('keptlog:page'));
    }
  }

  const onHash = () => {
    // A dialog belongs to the page that opened it.
    document.querySelectorAll('dialog').forEach((d) => d.close());
    show();
  };
  addEventListener('hashchange', onHash);
  return {
    show,
    stop() {
      leaving.abort();
      removeEventListener('hashchange', onHash);
    },
  };
}

/** Goes to another page. */
export function go(hash) {
  location.hash = hash;
}

/** Like go, but it also loads the page that is already shown again. */
export function goAgain(hash) {
  if (location.hash === hash) {
    dispatchEvent(new HashChangeEvent('hashchange'));
  } else {
    go(hash);
  }
}
