// SPDX-License-Identifier: Apache-2.0
import { openTelemetry } from "../base/tracing.js";
import type { OutboxHealth } from "./health.js";

const GAUGES = [
  ["rows", "{row}", "The rows in the outbox's table"],
  ["refused", "{row}", "The rows of the outbox that the server has refused"],
  ["age", "s", "The time since the outbox's oldest row was written"],
] as const;

/** Adds the outbox's gauges if the application has a provider of metrics, and then returns a function that removes them. */
export function registerGauges(health: () => Promise<OutboxHealth>): (() => void) | undefined {
  const meter = openTelemetry().metrics?.getMeter("keptlog");
  if (meter === undefined) return undefined;
  const gauges = GAUGES.map(([name, unit, description]) =>
    meter.createObservableGauge(`keptlog.outbox.${name}`, { unit, description }),
  );
  const observe = async (result: { observe(gauge: unknown, value: number): void }): Promise<void> => {
    const now = await health();
    GAUGES.forEach(([name], index) => result.observe(gauges[index], now[name]));
  };
  meter.addBatchObservableCallback(observe, gauges);
  return () => meter.removeBatchObservableCallback(observe, gauges);
}
