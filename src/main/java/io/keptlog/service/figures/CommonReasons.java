// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Counts the commonest reasons of one task's failures. Reasons that differ only in numbers or ids count as one. A new
 * reason replaces one that has not come for an hour, or else the rarest, so a count can be too low. Not thread-safe.
 */
public final class CommonReasons {
    private static final int KEPT_MAX = 10;
    /** Matches a UUID, or a word that contains a digit. */
    private static final Pattern ID =
            Pattern.compile("\\p{XDigit}{8}(?:-\\p{XDigit}{4}){3}-\\p{XDigit}{12}|\\b[\\p{Alpha}_]*+\\d\\w*+");

    private final Map<String, Reason> reasons = new HashMap<>();

    /** Describes the latest of {@code count} failures. Brokers send it to each other as JSON. */
    public record Reason(String text, long count, long lastMillis, int partitionId, long offset) {
        private Reason plus(Reason other) {
            Reason later = other.lastMillis >= lastMillis ? other : this;
            return new Reason(later.text, count + other.count, later.lastMillis, later.partitionId, later.offset);
        }
    }

    void add(Reason reason) {
        String key = ID.matcher(reason.text).replaceAll("0");
        if (reasons.size() >= KEPT_MAX && !reasons.containsKey(key)) {
            Comparator<Reason> leastWantedFirst = Comparator.comparing(
                            (Reason one) -> one.lastMillis > reason.lastMillis - LastHour.MILLIS)
                    .thenComparingLong(Reason::count)
                    .thenComparingLong(Reason::lastMillis);
            reasons.values().remove(Collections.min(reasons.values(), leastWantedFirst));
        }
        reasons.merge(key, reason, Reason::plus);
    }

    List<Reason> commonestFirst() {
        return reasons.values().stream()
                .sorted(Comparator.comparingLong(Reason::count)
                        .thenComparingLong(Reason::lastMillis)
                        .reversed())
                .toList();
    }
}
