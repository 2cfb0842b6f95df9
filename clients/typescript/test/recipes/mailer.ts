// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from "node:timers/promises";
import { Injectable, type OnApplicationShutdown } from "@nestjs/common";

/** A provider of the application, which the recipe for NestJS injects. Its mail takes long enough to meet a shutdown. */
@Injectable()
export class Mailer implements OnApplicationShutdown {
  async send(to: string, text: string) {
    console.log("sending");
    await sleep(300);
    console.log("sent");
    return `${text} ${to}`;
  }

  onApplicationShutdown() {
    console.log("closed");
  }
}
