// SPDX-License-Identifier: Apache-2.0
// The program of the keeper's thread. The build bundles it into a text, which keeper.ts runs.
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { messageOf } from "../base/errors.js";
import { adoptAddresses } from "../http/addresses.js";
import { Log } from "../http/log.js";
import { Transport } from "../http/transport.js";
import { trustAuthorities } from "./authorities.js";
import { Dispatcher } from "./dispatcher.js";
import { Health } from "./health.js";
import type { FromKeeper, KeeperData, KeeperSettings, ToKeeper } from "./messages.js";

const port = parentPort as MessagePort;
const post = (message: FromKeeper): void => port.postMessage(message);

const { healthPort } = workerData as KeeperData;
const health = new Health();
let secrets = new Map<number, string>();
/** The main thread sends `start` before any message that needs it. */
let dispatcher: Dispatcher;

function start(settings: KeeperSettings): void {
  ({ secrets } = settings);
  adoptAddresses(settings.addresses);
  trustAuthorities(settings.authorities);
  const transports = settings.clients.map((own, client) => {
    const secret = secrets.has(client) ? () => secrets.get(client) as string : own.login.secret;
    const log = new Log((message) => post({ type: "warning", client, message }));
    return new Transport({ ...own, login: { ...own.login, secret } }, log);
  });
  health.worker = dispatcher = new Dispatcher(settings, transports, post);
}

function receive(message: ToKeeper): void {
  if (healthPort !== undefined) health.heard();
  switch (message.type) {
    case "start":
      return start(message.settings);
    case "heartbeat":
      return;
    case "ended":
      return dispatcher.ended(message.job, message.outcome);
    case "readRing":
      return dispatcher.readRing();
    case "progress":
      return dispatcher.progress(message.job, message.json);
    case "onDead":
      return dispatcher.onDead(message.job, message.outcome);
    case "pong":
      return dispatcher.pong();
    case "tasks":
      return dispatcher.setTasks(message.tasks);
    case "concurrency":
      return dispatcher.setConcurrency(message.pools);
    case "secret":
      return void secrets.set(message.client, message.secret);
    case "authorities":
      return trustAuthorities(message.authorities);
    case "stop":
      return dispatcher.stop();
  }
}

// The messages wait until the port is open, so a worker whose port is taken claims no job.
(healthPort === undefined ? Promise.resolve() : health.listen(healthPort)).then(
  () => port.on("message", receive),
  (error: unknown) => post({ type: "failed", message: `The worker cannot open its healthPort: ${messageOf(error)}` }),
);
