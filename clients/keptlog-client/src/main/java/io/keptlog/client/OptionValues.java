// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.DurationText;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Compares the options that a call names for a topic with those that the server reports. The server spells a value in its own way, such as
 * {@code 1m} for {@code 60s}, or a number of bytes for {@code 10 GiB}, so this class compares what the texts mean.
 */
final class OptionValues {
    private static final String NUMBER = "([0-9]+(?:\\.[0-9]+)?|\\.[0-9]+)";
    private static final Pattern SIZE = Pattern.compile(NUMBER + " ?(?:([kmgtp])(i)?)?b?");

    private static final long SECOND = 1_000_000;

    /** The server reports a topic's missing limit as the largest unsigned 64-bit number. */
    private static final String UNLIMITED = Long.toUnsignedString(-1);

    private static final Set<String> NO_LIMIT =
            Set.of("", "0", "none", "off", "never", "unlimited", "default", "server_default", UNLIMITED);
    /** For these options, 0 selects the server's default. */
    private static final Set<String> DEFAULT_IF_ZERO =
            Set.of("segment_size", "size_of_messages_required_to_save", "idempotency_window");

    private OptionValues() {}

    /**
     * @param subject begins the error's message, such as "The topic shop/orders"
     * @throws KeptlogException with the code {@code options_differ}
     */
    static void requireSame(String subject, Map<String, String> named, Map<String, String> actual) {
        requireNone(
                subject,
                new TreeMap<>(named)
                        .entrySet().stream()
                                .filter(one ->
                                        !isMet(one.getKey(), one.getValue(), actual.getOrDefault(one.getKey(), "")))
                                .map(one -> difference(
                                        one.getKey(), actual.getOrDefault(one.getKey(), ""), one.getValue())));
    }

    static String difference(String option, String actual, String named) {
        return option + " is '" + actual + "', not '" + named + "'";
    }

    static void requireNone(String subject, Stream<String> each) {
        String differences = each.collect(Collectors.joining("; "));
        if (!differences.isEmpty()) {
            throw new KeptlogException(
                    "options_differ",
                    0,
                    subject + " exists with other options: " + differences
                            + ". Update it, use another name, or leave these options out of the call.",
                    null);
        }
    }

    private static boolean isMet(String option, String named, String actual) {
        if (option.equals("replication_factor")) {
            // The call names the fewest copies that it needs, and the server reports how many there are.
            return number(named)
                    .flatMap(fewest -> number(actual).map(copies -> copies.compareTo(fewest) >= 0))
                    .orElse(false);
        }
        return (DEFAULT_IF_ZERO.contains(option) && named.strip().equals("0"))
                || meaning(option, named).equals(meaning(option, actual));
    }

    /** Returns the same text for all spellings of a value. */
    private static String meaning(String option, String written) {
        String text = written.strip().toLowerCase(Locale.ROOT);
        Optional<String> meaning = switch (option) {
            case "message_expiry" -> limit(text, limited -> duration(limited, 1));
            case "idempotency_window" -> duration(text, SECOND);
            case "max_topic_size" -> limit(text, OptionValues::size);
            case "segment_size", "size_of_messages_required_to_save" -> size(text);
            default -> flag(text).or(() -> number(text).map(OptionValues::whole));
        };
        return meaning.orElse(text);
    }

    private static Optional<String> limit(String text, Function<String, Optional<String>> parser) {
        return NO_LIMIT.contains(text)
                ? Optional.of(UNLIMITED)
                : parser.apply(text).map(amount -> amount.equals("0") ? UNLIMITED : amount);
    }

    private static Optional<String> flag(String text) {
        return switch (text) {
            case "yes", "on" -> Optional.of("true");
            case "no", "off" -> Optional.of("false");
            default -> Optional.empty();
        };
    }

    private static Optional<String> size(String text) {
        Matcher size = SIZE.matcher(text);
        if (!size.matches()) {
            return Optional.empty();
        }
        int power = size.group(2) == null ? 0 : "kmgtp".indexOf(size.group(2)) + 1;
        BigDecimal unit =
                BigDecimal.valueOf(size.group(3) == null ? 1_000 : 1_024).pow(power);
        return Optional.of(whole(new BigDecimal(size.group(1)).multiply(unit)));
    }

    /** @param stepMicros the server rounds this option up to a multiple of it */
    private static Optional<String> duration(String text, long stepMicros) {
        return number(text)
                .or(() -> DurationText.micros(text))
                .map(micros -> whole(micros.divide(BigDecimal.valueOf(stepMicros), 0, RoundingMode.CEILING)));
    }

    private static Optional<BigDecimal> number(String text) {
        return text.matches("[0-9]+") ? Optional.of(new BigDecimal(text)) : Optional.empty();
    }

    private static String whole(BigDecimal amount) {
        return amount.setScale(0, RoundingMode.CEILING).toPlainString();
    }
}
