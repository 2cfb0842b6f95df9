// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.util.Map;

/**
 * A result, stored as one line of JSON.
 *
 * @param latency at a fixed rate it counts from the time when a request was due, so that a stalled server does not look better than it is
 * @param failures counts by HTTP status or exception
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record Measurement(
        @JsonUnwrapped Plan plan,
        double seconds,
        long requests,
        double requestsPerSecond,
        double messagesPerSecond,
        double megabytesPerSecond,
        Latency latency,
        Map<String, Long> failures) {

    /** Microseconds. */
    record Latency(long p50, long p90, long p99, long p999, long max) {}

    private static final double NANOS = 1e9;
    private static final double MEGABYTE = 1e6;

    public static Measurement of(Plan plan, Tally tally, long nanos) {
        double seconds = nanos / NANOS;
        // End to end, the tally counts each message that was read.
        long messages = tally.successes() * (plan.workload() == Workload.END_TO_END ? 1 : plan.batch());
        double perSecond = messages / seconds;
        return new Measurement(
                plan,
                seconds,
                messages / plan.batch(),
                perSecond / plan.batch(),
                perSecond,
                perSecond * plan.payloadBytes() / MEGABYTE,
                new Latency(
                        tally.micros(50), tally.micros(90), tally.micros(99), tally.micros(99.9), tally.maxMicros()),
                tally.failures());
    }
}
