// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.LoadingCache;
import com.google.common.collect.Sets;
import com.google.common.io.Resources;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.joda.time.DateTimeZone;

/**
 * The time zones of schedules. Their rules come from the Joda-Time library instead of the Java runtime. The library's
 * rules are newer, and they are the same on all servers of a release, whichever Java each one runs on. Thread-safe.
 */
final class TimeZones {
    /** Changes of the clocks are listed up to this time. A zone keeps its last offset after it. */
    private static final long END_MILLIS = Instant.parse("2300-01-01T00:00:00Z").toEpochMilli();

    private static final Map<String, String> NAMES_BY_UPPER_CASE =
            Sets.union(DateTimeZone.getAvailableIDs(), ZoneId.getAvailableZoneIds()).stream()
                    .collect(Collectors.toUnmodifiableMap(name -> name.toUpperCase(Locale.ROOT), Function.identity()));

    private static final LoadingCache<String, ZoneRules> RULES =
            Caffeine.newBuilder().maximumSize(1_000).build(TimeZones::load);

    private TimeZones() {}

    /** Returns the proper spelling of a zone's name or of an offset such as +02:00, or empty if the text is neither. */
    static Optional<String> properName(String text) {
        String upperCase = text.strip().toUpperCase(Locale.ROOT);
        String name = NAMES_BY_UPPER_CASE.get(upperCase);
        return name != null || !isKnownToJava(upperCase) ? Optional.ofNullable(name) : Optional.of(upperCase);
    }

    /** Returns whether the Java runtime knows this zone. The schedules that release 0.7.0 stored have only such zones. */
    static boolean isKnownToJava(String name) {
        try {
            var _ = ZoneId.of(name);
            return true;
        } catch (DateTimeException unknown) {
            return false;
        }
    }

    /**
     * Returns the offsets that a zone has over time.
     *
     * @param name a name that {@link #properName} has returned
     */
    static ZoneRules rules(String name) {
        return RULES.get(name);
    }

    private static ZoneRules load(String name) {
        if (!DateTimeZone.getAvailableIDs().contains(name)) {
            // The name is a fixed offset, or one of the old SystemV zones that only Java still has.
            return ZoneId.of(name).getRules();
        }
        DateTimeZone zone = DateTimeZone.forID(name);
        var transitions = new ArrayList<ZoneOffsetTransition>();
        // Joda-Time returns the given time if no transition follows it.
        for (long time = 0, next = zone.nextTransition(0);
                next > time && next < END_MILLIS;
                time = next, next = zone.nextTransition(time)) {
            ZoneOffset before = offset(zone, time);
            ZoneOffset after = offset(zone, next);
            if (!before.equals(after)) {
                transitions.add(
                        ZoneOffsetTransition.of(LocalDateTime.ofEpochSecond(next / 1_000, 0, before), before, after));
            }
        }
        return ZoneRules.of(offset(zone, 0), offset(zone, 0), List.of(), transitions, List.of());
    }

    private static ZoneOffset offset(DateTimeZone zone, long millis) {
        return ZoneOffset.ofTotalSeconds(zone.getOffset(millis) / 1_000);
    }

    /** Returns the release of the IANA database that the rules come from, such as 2026f. */
    static String version() {
        try {
            String pom = Resources.toString(
                    Resources.getResource(DateTimeZone.class, "/META-INF/maven/joda-time/joda-time/pom.xml"),
                    StandardCharsets.UTF_8);
            Matcher version =
                    Pattern.compile("<tz.database.version>([0-9]{4}[a-z])").matcher(pom);
            return version.find() ? version.group(1) : "unknown";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
