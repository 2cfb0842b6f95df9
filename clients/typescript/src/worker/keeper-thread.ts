// SPDX-License-Identifier: Apache-2.0
// The program of the keeper's thread. The build bundles it into a text, which keeper.ts runs.
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { adoptAddresses } from "../http/addresses.js";
import { Log } from "../http/log.js";
import { Transport } from "../http/transport.js";
import { trustAuthorities } from "./authorities.js";
import { Dispatcher } from "./dispatcher.js";
import type { FromKeeper, KeeperSettings, ToKeeper } from "./messages.js";

const port = parentPort as MessagePort;
const post = (message: FromKeeper): void => port.postMessage(message);

const settings = workerData as KeeperSettings;
const { secrets } = settings;
adoptAddresses(settings.addresses);
trustAuthorities(settings.authorities);

const transports = settings.clients.map((own, client) => {
  const secret = secrets.has(client) ? () => secrets.get(client) as string : own.login.secret;
  const log = new Log((message) => post({ type: "warning", client, message }));
  return new Transport({ ...own, login: { ...own.login, secret } }, log);
});
const dispatcher = new Dispatcher(settings, transports, post);

port.on("message", (message: ToKeeper) => {
  switch (message.type) {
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
});
