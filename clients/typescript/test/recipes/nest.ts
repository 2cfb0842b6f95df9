// SPDX-License-Identifier: Apache-2.0
// docs/typescript.md quotes this recipe.
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from "@nestjs/common";
import { Queue } from "keptlog";
import { Mailer } from "./mailer.js";

@Injectable()
export class MailJobs implements OnApplicationBootstrap, OnModuleDestroy {
  private readonly queue = new Queue("mails");
  private readonly stopping = new AbortController();
  private working?: Promise<void>;

  readonly welcome = this.queue.task("welcome", ({ to }: { to: string }) => this.mailer.send(to, "Welcome!"));

  constructor(@Inject(Mailer) private readonly mailer: Mailer) {}

  onApplicationBootstrap() {
    this.working = this.queue.work({ signal: this.stopping.signal });
  }

  async onModuleDestroy() {
    this.stopping.abort();
    await this.working;
  }
}
