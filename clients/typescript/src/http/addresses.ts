// SPDX-License-Identifier: Apache-2.0
// Node looks names up in the thread pool that all threads of a process share. Handlers can fill that pool for longer
// than a lease, so a worker remembers its servers' addresses, and connects to those whenever a lookup is slow.
import dns, { type LookupAddress } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { urlToHttpOptions } from "node:url";

/** The last known addresses of each host. The list is empty if no lookup has succeeded yet. */
export type Addresses = Map<string, LookupAddress[]>;

/** How long a connection waits for a lookup, if earlier addresses are known. */
const LOOKUP_WAIT = 100;
/** How long a worker's start waits for the first lookups. */
const FIRST_LOOKUP_WAIT = 2_000;

const known: Addresses = new Map();
/** Each host has at most one lookup under way. */
const pending = new Map<string, Promise<LookupAddress[]>>();

/** Looks up the hosts of these URLs, and remembers their addresses from now on. Returns all that this thread knows. */
export async function rememberHosts(urls: readonly string[]): Promise<Addresses> {
  const hosts = urls.map((url) => urlToHttpOptions(new URL(url)).hostname ?? "").filter((host) => isIP(host) === 0);
  for (const host of hosts) known.set(host, known.get(host) ?? []);
  // A request to a host whose lookup has failed tries again, and reports the failure.
  await within(FIRST_LOOKUP_WAIT, Promise.allSettled(hosts.map(lookUp)), []);
  return known;
}

/** Takes over what another thread knows. */
export function adoptAddresses(addresses: Addresses): void {
  for (const [host, list] of addresses) known.set(host, list);
}

/** The option `lookup` of a connection. It leaves the hosts that are not remembered to Node. */
export const lookup: LookupFunction = (host, options, callback) => {
  const last = known.get(host);
  if (last === undefined) return dns.lookup(host, options, callback);
  (last.length === 0 ? lookUp(host) : within(LOOKUP_WAIT, lookUp(host), last)).then(
    (addresses) => {
      const [{ address, family }] = addresses as [LookupAddress];
      if (options.all) callback(null, addresses);
      else callback(null, address, family);
    },
    (error: unknown) => callback(error as NodeJS.ErrnoException, []),
  );
};

function lookUp(host: string): Promise<LookupAddress[]> {
  const answer =
    pending.get(host) ??
    new Promise<LookupAddress[]>((resolve, reject) => {
      dns.lookup(host, { all: true }, (error, addresses) => {
        if (error) return reject(error);
        known.set(host, addresses);
        resolve(addresses);
      });
    }).finally(() => pending.delete(host));
  pending.set(host, answer);
  return answer;
}

/** Returns the promise's value, or else `fallback` after so many milliseconds. */
function within<Value>(time: number, promise: Promise<Value>, fallback: Value): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, time, fallback);
    void promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
