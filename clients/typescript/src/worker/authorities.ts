// SPDX-License-Identifier: Apache-2.0
// Each thread has its own list of the authorities that TLS trusts by default. The keeper's thread begins without what
// --use-system-ca and tls.setDefaultCACertificates have added, so it gets the main thread's list.
import tls from "node:tls";
import { isDeepStrictEqual } from "node:util";
import type { TransportSettings } from "../http/transport.js";

/** This thread's list, if one of these clients relies on it. It is the same array until somebody changes the list. */
export function defaultAuthorities(clients: readonly TransportSettings[]): readonly string[] | undefined {
  const isUsed = clients.some(({ urls, caFile }) => caFile === undefined && urls.some((url) => /^https:/i.test(url)));
  return isUsed ? tls.getCACertificates() : undefined;
}

export function trustAuthorities(certificates: readonly string[] | undefined): void {
  // Under --use-openssl-ca, the list lacks OpenSSL's authorities, and setting it without need would drop them.
  if (certificates === undefined || isDeepStrictEqual(certificates, tls.getCACertificates())) return;
  tls.setDefaultCACertificates(certificates);
}
