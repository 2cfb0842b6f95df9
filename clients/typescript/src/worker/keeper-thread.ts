// SPDX-License-Identifier: Apache-2.0
// The program of the keeper's thread. The build bundles it into a text, which keeper.ts runs.
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { RequestFailed } from "../errors.js";
import { adoptAddresses } from "../http/addresses.js";
import { Log } from "../http/log.js";
import { Transport } from "../http/transport.js";
import { trustAuthorities } from "./authorities.js";
import { type ClaimRequest, Claims } from "./claims.js";
import { Lease } from "./lease.js";
import type { FromKeeper, Held, KeeperSettings, ToKeeper } from "./messages.js";

const port = parentPort as MessagePort;
const post = (message: FromKeeper): void => port.postMessage(message);

/** The newest value of each secret that the application supplies through a function, by the index of its client. */
const secrets = new Map<number, string>();
const leases = new Map<string, Lease>();
let isStopping = false;

const { clients: clientSettings, addresses, authorities, stopTimeout } = workerData as KeeperSettings;
adoptAddresses(addresses);
trustAuthorities(authorities);

const clients = clientSettings.map((settings, client) => {
  const { secret: first } = settings.login;
  const secret = typeof first === "string" ? () => secrets.get(client) ?? first : undefined;
  const log = new Log((message) => post({ type: "warning", client, message }));
  const claims = new Claims(new Transport({ ...settings, login: { ...settings.login, secret } }, log));
  // The keeper gets claims only after the credentials have worked on the main thread.
  claims.outage.succeeded();
  return claims;
});
void Promise.all(clients.map(({ transport }) => transport.logInEarly())).then(() => post({ type: "ready" }));

function hold(client: number, held: Held): void {
  const { id } = held;
  const lease = new Lease(held, clients[client] as Claims, stopTimeout, {
    interrupt: (job, why) => post({ type: "interrupt", id, job, why }),
    givenUp: (job) => post({ type: "givenUp", id, job }),
    closed: (byKeeper) => {
      leases.delete(id);
      if (byKeeper) post({ type: "closed", id });
    },
  });
  leases.set(id, lease);
  if (isStopping) lease.takeOver();
}

async function claim(client: number, request: ClaimRequest): Promise<void> {
  try {
    const claimed = await (clients[client] as Claims).claim(request);
    post({ type: "claimed", claimed });
    if (claimed !== undefined) hold(client, claimed.held);
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    const { message, status, code, field, retryAfter } = error;
    post({ type: "claimFailed", message, refusal: { status, code, field, retryAfter } });
  }
}

port.on("message", (message: ToKeeper) => {
  switch (message.type) {
    case "hold":
      return hold(message.client, message.held);
    case "claim":
      return void claim(message.client, message.request);
    case "started":
      return leases.get(message.id)?.watchTimeLimits();
    case "progress":
      return leases.get(message.id)?.progress(message.job, message.json);
    case "ended":
      return leases.get(message.id)?.ended(message.job, message.outcome);
    case "secret":
      return void secrets.set(message.client, message.secret);
    case "authorities":
      return trustAuthorities(message.authorities);
    case "stop":
      isStopping = true;
      for (const lease of leases.values()) lease.takeOver();
  }
});
