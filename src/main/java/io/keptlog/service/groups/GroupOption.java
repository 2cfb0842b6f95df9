// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Flags;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.GroupOptions.OnDeadLetter;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.RateLimit;
import io.keptlog.service.FormatGate;
import io.keptlog.service.Micros;
import io.keptlog.storage.Format;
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
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The options of a consumer group, in the order in which clients see them, and their values as text. The comment of a constant is its entry in
 * docs/reference/options.md.
 */
// The functions are stateless.
@SuppressWarnings("ImmutableEnumChecker")
public enum GroupOption {
    /**
     * {@code key}: one claim at a time for each key. {@code partition}: one claim at a time in each partition. {@code none}: no order. The
     * group's first claim fixes it.
     */
    ORDER("order", choice(Order.values())),
    /**
     * Where the group begins in a partition without a stored offset: {@code first}, {@code now}, an RFC 3339 time, or a
     * duration ago. The group also gets the earlier events that are scheduled for after that time. The server stores it as offsets. Once the group protects its jobs, only an earlier start has an effect.
     */
    START("startMicros", start()),
    /** How long a worker has a claim before its messages come again, from 1s to 1h. */
    LEASE("leaseMillis", lease()),
    /** The pause before the first retry, at most 30d. It doubles with each further retry, and jitter adds up to 20 %. */
    BACKOFF("backoffMillis", pause()),
    /** The longest pause before a retry, at most 30d. A longer {@code backoff} raises its default. */
    BACKOFF_MAX("backoffMaxMillis", pause()),
    /** After so many deliveries, a message is a dead letter. At most 10,000. */
    MAX_DELIVERIES("maxDeliveries", deliveries()),
    /** A topic of the same stream that gets the dead letters. */
    DEAD_LETTER_TOPIC("deadLetterTopic", reference()),
    /**
     * For a queue: another queue of the same stream and kind, which gets the dead letters and owns them. It sets {@code dead_letter_topic}, so give only one of
     * the two. The queue's reply shows it, and the group's does not.
     */
    DEAD_LETTER_QUEUE("deadLetterTopic", reference()),
    /**
     * What happens to a dead letter if there is no such topic. {@code block} keeps it until somebody retries or skips it. {@code skip}
     * counts it, logs it and goes on.
     */
    ON_DEAD_LETTER("onDeadLetter", choice(OnDeadLetter.values())),
    /** A message can be claimed this long after its append, at most 30d. */
    DELAY("delayMillis", pause()),
    /** A paused group hands out nothing. Open claims can still be acknowledged. */
    PAUSED("paused", flag()),
    /** The group pauses itself after so many dead letters in a row in one partition; 0 means never. */
    PAUSE_AFTER("pauseAfter", number(1_000_000)),
    /**
     * Makes the group an SQS queue of this name, which must be unique in the stream. A queue has the order {@code none}, or {@code key} if its name ends in
     * {@code .fifo}. Its {@code lease} may be from 0s to 12h, and {@code backoff} and {@code pause_after} default to 0. Without a {@code dead_letter_topic},
     * so does {@code max_deliveries}, which means no limit.
     */
    QUEUE("queue", reference()),
    /** The most deliveries in any span of time, such as {@code 10/s}, {@code 0.5/s} or {@code 500/1h}, including retries. The span is from 1s to 31d. */
    RATE_LIMIT("rateLimit", rate(RateLimit.SPAN_MAX_MILLIS)),
    /** The most jobs that are under a lease at once; 0 means no limit. */
    MAX_IN_FLIGHT("maxInFlight", number(1_000_000)),
    /** Keys take turns, so that one with a backlog does not delay the others. A new standard queue has this on. */
    FAIR("fair", flag()),
    /** How long the result of a job is kept after its acknowledgement, from 1s to 365d. */
    RESULT_EXPIRY(
            "resultExpiryMillis", span(GroupOptions.RESULT_EXPIRY_MIN_MILLIS, GroupOptions.RESULT_EXPIRY_MAX_MILLIS)),
    /** The most jobs of one key that are under a lease at once; 0 means no limit. Jobs without a key have no such limit. */
    MAX_IN_FLIGHT_PER_KEY("maxInFlightPerKey", number(1_000_000)),
    /** The most deliveries of one key's jobs in any span of time. It is written like {@code rate_limit}, with a span from 1s to 1h. */
    RATE_LIMIT_PER_KEY("rateLimitPerKey", rate(RateLimit.SPAN_MAX_PER_KEY_MILLIS));

    public static final List<String> KEYS =
            Arrays.stream(values()).map(GroupOption::key).toList();

    /** Leaves out numbers such as 1.500, which many people write for 1500. */
    private static final Pattern RATE =
            Pattern.compile("(?![1-9][0-9]{0,2}\\.[0-9]{3}$)(?=.*[0-9])[0-9]{0,18}(\\.[0-9]{1,9})?");

    private static final ErrorCode INVALID = ErrorCode.INVALID_OPTION_VALUE;

    /**
     * @param kind as in the options of a topic
     * @param parser null for the name of something in the catalog, which {@link GroupOptionsUpdate} looks up
     */
    private record Type(
            String kind, @Nullable Function<Input, @Nullable Object> parser, Function<Object, String> printer) {}

    private record Input(String key, String text, boolean ofQueue, Instant now) {
        KeptlogException mustBe(String rule) {
            return new KeptlogException(INVALID, "'" + key + "' must be " + rule + ".", key);
        }

        int number(int min, int max) {
            return Quantities.number(text)
                    .filter(number -> number >= min && number <= max)
                    .orElseThrow(() -> mustBe("a whole number from " + min + " to " + max))
                    .intValue();
        }

        long millis(long min, long max) {
            return GroupOption.millis(text, key, min, max, INVALID);
        }
    }

    private final String component;
    private final Type type;
    private final @Nullable Format since;

    /** @param component that of {@link GroupOptions} which holds the value */
    GroupOption(String component, Type type) {
        this(component, type, null);
    }

    /** @param since the format that adds the option, or null if the previous release can read it */
    GroupOption(String component, Type type, @Nullable Format since) {
        this.component = component;
        this.type = type;
        this.since = since;
    }

    /** @throws KeptlogException UPGRADE_IN_PROGRESS if a broker of the cluster cannot read this option */
    void requireAvailable(FormatGate gate) {
        if (since != null) {
            gate.require(since, "Groups with the option '" + key() + "'");
        }
    }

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

    String kind() {
        return type.kind;
    }

    /** @param deadLetterTopic its name; empty if there is none */
    String value(GroupOptions options, String deadLetterTopic) {
        Object value = options.get(component);
        return this == DEAD_LETTER_TOPIC ? deadLetterTopic : value == null ? "" : type.printer.apply(value);
    }

    /** @throws KeptlogException INVALID_OPTION_VALUE */
    GroupOptions parseInto(GroupOptions options, String text, boolean ofQueue, Instant now) {
        return type.parser == null
                ? options
                : set(options, type.parser.apply(new Input(key(), text.strip(), ofQueue, now)));
    }

    /**
     * Spells a value as the server shows it, such as {@code 1m} for {@code 60s}. A name stays as it is.
     *
     * @throws KeptlogException UNSUPPORTED_OPTION_KEY, INVALID_OPTION_VALUE
     */
    public static String shown(String key, String text, boolean ofQueue, Instant now) {
        GroupOption option = of(key);
        return option.type.parser == null
                ? text
                : option.value(option.parseInto(GroupOptions.DEFAULT, text, ofQueue, now), "");
    }

    GroupOptions set(GroupOptions options, @Nullable Object value) {
        return options.with(component, value);
    }

    GroupOptions copy(GroupOptions from, GroupOptions to) {
        return set(to, from.get(component));
    }

    private static Type flag() {
        return new Type(
                "bool", in -> Flags.parse(in.text).orElseThrow(() -> in.mustBe("true or false")), String::valueOf);
    }

    private static Type number(int max) {
        return new Type("uint32", in -> in.number(0, max), String::valueOf);
    }

    private static Type deliveries() {
        return new Type(
                "uint32",
                in -> {
                    int max = in.number(in.ofQueue ? 0 : 1, GroupOptions.DELIVERIES_MAX);
                    return max == 0 ? GroupOptions.UNLIMITED_DELIVERIES : max;
                },
                max -> max.equals(GroupOptions.UNLIMITED_DELIVERIES) ? "0" : max.toString());
    }

    private static Type pause() {
        return span(0, GroupOptions.PAUSE_MAX_MILLIS);
    }

    private static Type span(long minMillis, long maxMillis) {
        return new Type("string", in -> in.millis(minMillis, maxMillis), millis -> duration((long) millis));
    }

    private static Type lease() {
        return new Type(
                "string",
                in -> in.ofQueue
                        ? in.millis(0, GroupOptions.QUEUE_LEASE_MAX_MILLIS)
                        : in.millis(GroupOptions.LEASE_MIN_MILLIS, GroupOptions.LEASE_MAX_MILLIS),
                millis -> duration((long) millis));
    }

    private static Type start() {
        return new Type(
                "string",
                in -> startMicros(in.text, in.key, in.now, INVALID),
                micros -> micros.equals(GroupOptions.FIRST)
                        ? "first"
                        : Instant.EPOCH.plus((long) micros, ChronoUnit.MICROS).toString());
    }

    private static Type choice(Enum<?>[] all) {
        List<String> words = Arrays.stream(all).map(GroupOption::word).toList();
        return new Type(
                "string",
                in -> Arrays.stream(all)
                        .filter(one -> word(one).equals(in.text.toLowerCase(Locale.ROOT)))
                        .findAny()
                        .orElseThrow(() -> in.mustBe("one of: " + String.join(", ", words))),
                one -> word((Enum<?>) one));
    }

    private static Type reference() {
        return new Type("string", null, value -> value instanceof QueueEntry queue ? queue.name() : "");
    }

    private static Type rate(long spanMaxMillis) {
        return new Type("string", in -> rateLimit(in.text, in.key, spanMaxMillis), limit -> text((RateLimit) limit));
    }

    private static String text(RateLimit limit) {
        String span = duration(limit.spanMillis());
        return limit.deliveries() + "/" + (span.equals("1s") ? "s" : span);
    }

    /**
     * Parses a rate such as {@code 10/s}, {@code 500/1h} or {@code 5 per minute}.
     *
     * @return null for no limit
     * @throws KeptlogException INVALID_OPTION_VALUE
     */
    private static @Nullable RateLimit rateLimit(String text, String key, long spanMaxMillis) {
        if (List.of("", "0", "none", "off", "unlimited").contains(text.strip().toLowerCase(Locale.ROOT))) {
            return null;
        }
        String[] parts = text.split("(?i)/| per ", 2);
        String span = parts.length == 2 ? parts[1].strip() : "";
        String number = parts[0].strip();
        BigDecimal rate = RATE.matcher(number).matches() ? new BigDecimal(number) : BigDecimal.ZERO;
        long deliveries = rate.setScale(0, RoundingMode.CEILING).longValue();
        long spanMillis = Quantities.duration(span)
                .or(() -> Quantities.duration("1" + span))
                .map(Duration::toMillis)
                .orElse(0L);
        if (deliveries > 0 && spanMillis <= spanMaxMillis) {
            // A fraction becomes the next whole number in a longer span, so 0.5/s is 1/2s.
            spanMillis = BigDecimal.valueOf(spanMillis)
                    .multiply(BigDecimal.valueOf(deliveries))
                    .divide(rate, 0, RoundingMode.CEILING)
                    .longValue();
        }
        if (deliveries < 1
                || deliveries > RateLimit.DELIVERIES_MAX
                || spanMillis < RateLimit.SPAN_MIN_MILLIS
                || spanMillis > spanMaxMillis) {
            throw new KeptlogException(
                    ErrorCode.INVALID_OPTION_VALUE,
                    "'" + key + "' must be a number up to " + RateLimit.DELIVERIES_MAX
                            + " without separators of thousands, a slash and a duration from "
                            + duration(RateLimit.SPAN_MIN_MILLIS) + " to "
                            + duration(spanMaxMillis)
                            + ", such as 10/s, 0.5/s, 100/min or 500/1h, or else none.",
                    key);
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
                                + " to " + duration(maxMillis) + "." + Quantities.durationHint(plain),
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
                            + "' must be first, now, a time with its zone such as 2026-12-26T08:00:00Z, or a duration ago such as 15m."
                            + Quantities.durationHint(plain),
                    field);
        }
        if (time.isAfter(now)) {
            throw new KeptlogException(
                    invalid, "'" + field + "' must not be in the future; the server's time is " + now + ".", field);
        }
        return time.isAfter(Instant.EPOCH) ? Micros.of(time) : GroupOptions.FIRST;
    }
}
