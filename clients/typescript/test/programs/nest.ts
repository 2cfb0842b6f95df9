// SPDX-License-Identifier: Apache-2.0
// A NestJS application with the guide's recipe. It sends one job, and prints its id.
import { NestFactory } from "@nestjs/core";
import { Mailer } from "../recipes/mailer.js";
import { MailJobs } from "../recipes/nest.js";

const app = await NestFactory.createApplicationContext({ module: Object, providers: [Mailer, MailJobs] });
app.enableShutdownHooks();
console.log(`id=${(await app.get(MailJobs).welcome.send({ to: "ann" })).id}`);
