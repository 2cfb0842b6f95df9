// SPDX-License-Identifier: Apache-2.0
// docs/hooks.md quotes this recipe.
import * as Sentry from "@sentry/node";
import { type AroundHook, Snooze } from "keptlog";

export const reportToSentry: AroundHook = (job, run) =>
  Sentry.withIsolationScope(async (scope) => {
    scope.setTags({ task: job.task, job: job.id, try: job.deliveryCount });
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof Snooze)) Sentry.captureException(error);
      throw error;
    }
  });
