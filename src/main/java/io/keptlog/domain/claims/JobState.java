// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.Lag;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.ToLongFunction;

/**
 * The one list of the job states that users see. Filters, meters and the command line are derived from
 * this list, and {@code JobStatesTest} holds replies, openapi.yaml, the console and the Java client to it. {@code claims.JobStates} says which jobs are in a
 * state. Brokers send the names of the constants to each other.
 */
public enum JobState {
    RUNNING("claimed", Lag::claimed, "Jobs that a worker has under a lease"),
    RETRYING("retrying", Lag::retrying, "Messages that have failed and will come again"),
    SCHEDULED("scheduled", lag -> lag.jobs().scheduled(), "Jobs that have never been due"),
    HELD(
            "held",
            lag -> lag.jobs().held(),
            "Jobs behind an earlier one of their key that is dead or retrying, and last jobs that wait for their batch"),
    DEAD("dead", lag -> lag.jobs().dead(), "Dead letters that nobody has retried or skipped, including the moved ones"),
    READY("ready", Lag::ready, "Jobs that are due, have not been tried, and only wait for a worker");

    public static final List<String> WIRE_NAMES =
            Arrays.stream(values()).map(JobState::wireName).toList();

    private final String countMember;

    @SuppressWarnings("ImmutableEnumChecker")
    private final ToLongFunction<Lag> count;

    private final String description;

    JobState(String countMember, ToLongFunction<Lag> count, String description) {
        this.countMember = countMember;
        this.count = count;
        this.description = description;
    }

    /** In any case, and with or without spaces around it. */
    public static Optional<JobState> parse(String text) {
        return Arrays.stream(values())
                .filter(state -> state.name().equalsIgnoreCase(text.strip()))
                .findAny();
    }

    /** All names, for a sentence: "a, b or c". */
    public static String choices() {
        return String.join(", ", WIRE_NAMES.subList(0, WIRE_NAMES.size() - 1)) + " or " + WIRE_NAMES.getLast();
    }

    public String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** The member of a group's reply that counts these jobs. */
    public String countMember() {
        return countMember;
    }

    public long countIn(Lag lag) {
        return count.applyAsLong(lag);
    }

    public String description() {
        return description;
    }
}
