// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.RateLimit;
import io.keptlog.service.Micros;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The options of a consumer group, in the order in which clients see them, and their values as text. The comment of a constant is its entry in
 * docs/reference/options.md.
 */
public enum GroupOption {
    /**
     * {@code key}: one claim at a time for each key. {@code partition}: one claim at a time in each partition. {@code none}: no order. The
     * group's first claim fixes it.
     */
    ORDER,
    /**
     * Where the group begins in a partition without a stored offset: {@code first}, {@code now}, an RFC 3339 time, or a
     * duration ago. The server stores it as offsets. Once the group protects its jobs, only an earlier start has an effect.
     */
    START,
    /** How long a worker has a claim before its messages come again, from 1s to 1h. */
    LEASE,
    /** The pause before the first retry, at most 30d. It doubles with each further retry, and jitter adds up to 20 %. */
    BACKOFF,
    /** The longest pause before a retry, at most 30d. A longer {@code backoff} raises its default. */
    BACKOFF_MAX,
    /** After so many deliveries, a message is a dead letter. At most 10,000. */
    MAX_DELIVERIES,
    /** A topic of the same stream that gets the dead letters. */
    DEAD_LETTER_TOPIC,
    /**
     * For a queue: another queue of the same stream and kind, which gets the dead letters and owns them. It sets {@code dead_letter_topic}, so give only one of
     * the two. The queue's reply shows it, and the group's does not.
     */
    DEAD_LETTER_QUEUE,
    /**
     * What happens to a dead letter if there is no such topic. {@code block} keeps it until somebody retries or skips it. {@code skip}
     * counts it, logs it and goes on.
     */
    ON_DEAD_LETTER,
    /** A message can be claimed this long after its append, at most 30d. */
    DELAY,
    /** A paused group hands out nothing. Open claims can still be acknowledged. */
    PAUSED,
    /** The group pauses itself after so many dead letters in a row in one partition; 0 means never. */
    PAUSE_AFTER,
    /**
     * Makes the group an SQS queue of this name, which must be unique in the stream. A queue has the order {@code none}, or {@code key} if its name ends in
     * {@code .fifo}. Its {@code lease} may be from 0s to 12h, and {@code backoff} and {@code pause_after} default to 0. Without a {@code dead_letter_topic},
     * so does {@code max_deliveries}, which means no limit.
     */
    QUEUE,
    /** With a {@code start} other than {@code first}: the group also runs the events that were sent before that time and scheduled for after it. */
    KEEP_SCHEDULED,
    /** The most deliveries in any span of time, such as {@code 10/s}, {@code 0.5/s} or {@code 500/1h}, including retries. The span is from 1s to 31d. */
    RATE_LIMIT,
    /** The most jobs that are under a lease at once; 0 means no limit. */
    MAX_IN_FLIGHT,
    /** Keys take turns, so that one with a backlog does not delay the others. A new standard queue has this on. */
    FAIR;

    public static final List<String> KEYS =
            Arrays.stream(values()).map(GroupOption::key).toList();

    /** Leaves out numbers such as 1.500, which many people write for 1500. */
    private static final Pattern RATE =
            Pattern.compile("(?![1-9][0-9]{0,2}\\.[0-9]{3}$)(?=.*[0-9])[0-9]{0,18}(\\.[0-9]{1,9})?");

    public String key() {
        return word(this);
    }

    /** @throws KeptlogException UNSUPPORTED_OPTION_KEY */
    static GroupOption of(String key) {
        int index = KEYS.indexOf(key);
        if (index < 0) {
            String shown = key.substring(
                    0,
                    key.offsetByCodePoints(0, Math.min(key.codePointCount(0, key.length()), Limits.NAME_SHOWN_CHARS)));
            throw new KeptlogException(
                    ErrorCode.UNSUPPORTED_OPTION_KEY,
                    "Unsupported option key: " + shown + ". A group has these options: " + String.join(", ", KEYS)
                            + ".",
                    shown);
        }
        return values()[index];
    }

    /** As in the options of a topic. */
    String kind() {
        return switch (this) {
            case MAX_DELIVERIES, PAUSE_AFTER, MAX_IN_FLIGHT -> "uint32";
            case PAUSED, KEEP_SCHEDULED, FAIR -> "bool";
            default -> "string";
        };
    }

    /** @param deadLetterTopic its name; empty if there is none */
    String value(GroupOptions options, String deadLetterTopic) {
        return switch (this) {
            case ORDER -> word(options.order());
            case START ->
                options.startMicros() == GroupOptions.FIRST
                        ? "first"
                        : Instant.EPOCH
                                .plus(options.startMicros(), ChronoUnit.MICROS)
                                .toString();
            case LEASE -> duration(options.leaseMillis());
            case BACKOFF -> duration(options.backoffMillis());
            case BACKOFF_MAX -> duration(options.backoffMaxMillis());
            case MAX_DELIVERIES ->
                Integer.toString(
                        options.maxDeliveries() == GroupOptions.UNLIMITED_DELIVERIES ? 0 : options.maxDeliveries());
            case DEAD_LETTER_TOPIC -> deadLetterTopic;
            case DEAD_LETTER_QUEUE -> "";
            case ON_DEAD_LETTER -> word(options.onDeadLetter());
            case DELAY -> duration(options.delayMillis());
            case PAUSED -> Boolean.toString(options.paused());
            case PAUSE_AFTER -> Integer.toString(options.pauseAfter());
            case KEEP_SCHEDULED -> Boolean.toString(options.keepScheduled());
            case RATE_LIMIT -> text(options.rateLimit());
            case MAX_IN_FLIGHT -> Integer.toString(options.maxInFlight());
            case FAIR -> Boolean.toString(options.fair());
            case QUEUE -> options.queue() == null ? "" : options.queue().name();
        };
    }

    private static String text(@Nullable RateLimit limit) {
        if (limit == null) {
            return "";
        }
        String span = duration(limit.spanMillis());
        return limit.deliveries() + "/" + (span.equals("1s") ? "s" : span);
    }

    /**
     * Parses a rate such as {@code 10/s}, {@code 500/1h} or {@code 5 per minute}.
     *
     * @return null for no limit
     * @throws KeptlogException INVALID_OPTION_VALUE
     */
    static @Nullable RateLimit rateLimit(String text) {
        if (List.of("", "0", "none", "off", "unlimited").contains(text.strip().toLowerCase(Locale.ROOT))) {
            return null;
        }
        String[] parts = text.split("(?i)/| per ", 2);
        String span = parts.length == 2 ? parts[1].strip() : "";
        String number = parts[0].strip();
        BigDecimal rate = RATE.matcher(number).matches() ? new BigDecimal(number) : BigDecimal.ZERO;
        long deliveries = rate.setScale(0, RoundingMode.CEILING).longValue();
        // A capital M is a month, but whoever writes 10/M is as likely to mean a minute.
        long spanMillis = span.endsWith("M")
                ? 0
                : Quantities.duration(span)
                        .or(() -> Quantities.duration("1" + span))
                        .map(Duration::toMillis)
                        .orElse(0L);
        if (deliveries > 0 && spanMillis <= RateLimit.SPAN_MAX_MILLIS) {
            // A fraction becomes the next whole number in a longer span, so 0.5/s is 1/2s.
            spanMillis = BigDecimal.valueOf(spanMillis)
                    .multiply(BigDecimal.valueOf(deliveries))
                    .divide(rate, 0, RoundingMode.CEILING)
                    .longValue();
        }
        if (deliveries < 1
                || deliveries > RateLimit.DELIVERIES_MAX
                || spanMillis < RateLimit.SPAN_MIN_MILLIS
                || spanMillis > RateLimit.SPAN_MAX_MILLIS) {
            throw new KeptlogException(
                    ErrorCode.INVALID_OPTION_VALUE,
                    "'rate_limit' must be a number up to " + RateLimit.DELIVERIES_MAX
                            + " without separators of thousands, a slash and a duration from "
                            + duration(RateLimit.SPAN_MIN_MILLIS) + " to "
                            + duration(RateLimit.SPAN_MAX_MILLIS)
                            + ", such as 10/s, 0.5/s, 100/min or 500/1h, or else none.",
                    RATE_LIMIT.key());
        }
        return new RateLimit((int) deliveries, spanMillis);
    }

    static String word(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    /** In the largest unit that leaves no fraction. */
    private static String duration(long millis) {
        List<TimeUnit> units = List.of(TimeUnit.DAYS, TimeUnit.HOURS, TimeUnit.MINUTES, TimeUnit.SECONDS);
        for (TimeUnit unit : units) {
            if (millis > 0 && millis % unit.toMillis(1) == 0) {
                return millis / unit.toMillis(1) + word(unit).substring(0, 1);
            }
        }
        return millis == 0 ? "0s" : millis + "ms";
    }

    /**
     * A duration with its unit, rounded up to milliseconds. Only 0 needs no unit.
     *
     * @throws KeptlogException with the code {@code invalid}
     */
    public static long millis(String text, String field, long minMillis, long maxMillis, ErrorCode invalid) {
        String plain = text.strip();
        return Quantities.duration(plain.equals("0") ? "0s" : plain)
                .map(duration -> duration.plusMillis(1).minusNanos(1).toMillis())
                .filter(millis -> millis >= minMillis && millis <= maxMillis)
                .orElseThrow(() -> new KeptlogException(
                        invalid,
                        "'" + field + "' must be a duration with its unit, such as 30s, from " + duration(minMillis)
                                + " to " + duration(maxMillis) + ".",
                        field));
    }

    /**
     * Where a group starts, or is reset to: {@code first}, {@code now}, an RFC 3339 time, or a duration ago.
     *
     * @return microseconds since the epoch, or {@link GroupOptions#FIRST}
     * @throws KeptlogException with the code {@code invalid}
     */
    static long startMicros(String text, String field, Instant now, ErrorCode invalid) {
        String plain = text.strip();
        Instant time;
        try {
            time = switch (plain.toLowerCase(Locale.ROOT)) {
                case "first" -> Instant.EPOCH;
                case "now" -> now;
                default -> {
                    Duration ago = Quantities.duration(plain).orElse(null);
                    yield ago != null
                            ? now.minus(ago)
                            : OffsetDateTime.parse(plain.replace(' ', 'T')).toInstant();
                }
            };
        } catch (DateTimeParseException e) {
            throw new KeptlogException(
                    invalid,
                    "'" + field
                            + "' must be first, now, a time with its zone such as 2026-12-26T08:00:00Z, or a duration ago such as 15m.",
                    field);
        }
        if (time.isAfter(now)) {
            throw new KeptlogException(
                    invalid, "'" + field + "' must not be in the future; the server's time is " + now + ".", field);
        }
        return time.isAfter(Instant.EPOCH) ? Micros.of(time) : GroupOptions.FIRST;
    }
}
