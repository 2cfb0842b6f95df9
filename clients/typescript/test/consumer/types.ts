// SPDX-License-Identifier: Apache-2.0
// This file is only compiled. It fails if a type is lost, or if a mistake is accepted.
import { Queue, type TaskOptions } from "keptlog";
import { z } from "zod";

type Same<One, Other> = (<T>() => T extends One ? 1 : 2) extends <T>() => T extends Other ? 1 : 2 ? true : false;
declare function typeOf<Actual>(value: Actual): { is<Expected>(proof: Same<Actual, Expected>): void };

interface Photo {
  url: string;
  tags?: string[];
}

const queue = new Queue("types");
const resize = queue.task("resize", async (photo: Photo) => ({ url: photo.url, at: new Date() }));
const sweep = queue.task("sweep", { timeLimit: "1m" }, () => {});
const schema = z.object({ day: z.string().transform((day) => new Date(day)), width: z.number().default(200) });
const report = queue.task("report", { schema }, (input) => {
  typeOf(input).is<{ day: Date; width: number }>(true);
  return input.width;
});

queue.task("hooked", { schema, onDead: (input) => typeOf(input.day).is<Date>(true) }, (input) => input.width);
queue.task("hooked too", { onDead: (photo) => typeOf(photo).is<Photo>(true) }, (photo: Photo) => photo.url);
// @ts-expect-error The hook expects another input than the handler.
queue.task("badly hooked", { onDead: (input: { id: number }) => input.id }, (photo: Photo) => photo.url);

const shared: TaskOptions = { timeLimit: "10m" };
const sharing = queue.task("sharing", shared, (photo: Photo) => photo.url);
typeOf(await (await sharing.send({ url: "a" })).result()).is<string>(true);
queue.task("sharing too", { ...shared, schema }, (input) => typeOf(input.day).is<Date>(true));

typeOf(await (await resize.send({ url: "a" })).result()).is<{ url: string; at: string }>(true);
typeOf((await resize.job("id").status()).result?.url).is<string | undefined>(true);
typeOf(await (await report.send({ day: "2027-01-04" })).result()).is<number>(true);
typeOf(await (await queue.send<typeof report>("report", { day: "" })).result()).is<number>(true);
typeOf(await queue.job<typeof report>("id").result()).is<number>(true);
typeOf(await (await queue.send("any", { thing: 1 })).result()).is<unknown>(true);
typeOf((await sweep.send()).offset).is<number>(true);
sweep.schedule("hourly", { every: "1h" });

// @ts-expect-error The input has the wrong type.
await resize.send({ url: 7 });
// @ts-expect-error The input is missing.
await resize.send();
// @ts-expect-error The input has an unknown member.
await resize.send({ url: "a", with: 200 });
// @ts-expect-error A sender gives the schema's input, and not its output.
await report.send({ day: new Date() });
// @ts-expect-error The name is that of another task.
await queue.send<typeof resize>("report", { url: "a" });
// @ts-expect-error The input is that of another task.
await queue.send<typeof resize>("resize", { day: "" });
// @ts-expect-error The schedule lacks the task's input.
resize.schedule("nightly", { cron: "@daily" });
// @ts-expect-error The handler expects something that the schema does not give.
queue.task("wrong", { schema }, (input: { day: string }) => input.day);
// @ts-expect-error A job's input is an object.
queue.task("plain", (n: number) => n);
// @ts-expect-error Without a schema, a Date would reach the handler as a string.
await queue.task("remind", (input: { at: Date }) => input.at).send({ at: new Date() });
