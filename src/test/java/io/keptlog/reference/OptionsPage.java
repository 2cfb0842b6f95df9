// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static io.keptlog.reference.Page.code;
import static io.keptlog.reference.Page.plain;
import static org.springframework.test.util.ReflectionTestUtils.getField;
import static org.springframework.test.util.ReflectionTestUtils.invokeMethod;

import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.catalog.ClusterStreamOptions;
import io.keptlog.service.catalog.TopicOption;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.catalog.TopicOption.OptionValue;
import io.keptlog.service.groups.GroupOption;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;

/** The options of streams, topics and groups. */
final class OptionsPage {
    private OptionsPage() {}

    static Page write() {
        Page page = new Page("Options of streams, topics and groups").paragraph("""
                Give options in the member `options` when you create a stream, a topic or a group, or on the command line with
                `--option KEY=VALUE`. `GET /options/topic` and `GET /options/stream` list those that your server has.
                """);
        topics(page);
        groups(page);
        streams(page);
        return page.heading(2, "Units").paragraph("""
                | kind | forms |
                |---|---|
                | duration | `500ms`, `1.5h`, `1h 30min`, `7 days`, or ISO 8601 such as `PT1H` and `P7D`. The units are `us`, `ms`, `s`, `m`, `h`, `d`, `w`, `month` (a twelfth of a year) and `y` (365.25 days). `M` is refused, because it could mean minutes or months. Only 0 needs no unit. As in Iggy, the API reads a plain `message_expiry` as microseconds |
                | size | `10G` and `10 GB` are powers of 1,000; `10Gi` and `10 GiB` are powers of 1,024. A plain number is bytes |
                """);
    }

    private static void topics(Page page) {
        page.heading(2, "Topics").paragraph("""
                A `PUT` of the topic changes the options that can be changed, and `{"reset": ["max_topic_size"]}` returns one to its default.
                An update that contains any other option is refused and changes nothing.
                """).table("option", "default", "values", "can be changed", "meaning");
        for (OptionValue value : OptionValue.of(TopicOptions.DEFAULT, 1)) {
            TopicOption option = TopicOption.valueOf(value.key().toUpperCase(Locale.ROOT));
            String rule = (String) getField(option, "rule");
            page.row(
                    code(value.key()),
                    code(readable(value, rule)),
                    plain(rule),
                    (boolean) getField(option, "updatable") ? "yes" : "no",
                    plain((String) getField(option, "description")));
        }
    }

    /** Durations and sizes are 64-bit numbers of microseconds and bytes. */
    private static String readable(OptionValue option, String rule) {
        if (!option.kind().equals("uint64")) {
            return option.value();
        }
        long number = Long.parseUnsignedLong(option.value());
        if (number == -1) {
            return "unlimited";
        }
        if (rule.contains("duration")) {
            return Duration.of(number, ChronoUnit.MICROS)
                    .toString()
                    .substring(2)
                    .toLowerCase(Locale.ROOT);
        }
        int power = Math.min(3, Long.numberOfTrailingZeros(number) / 10);
        return (number >> (10 * power)) + List.of("", " KiB", " MiB", " GiB").get(power);
    }

    private static void groups(Page page) {
        page.heading(2, "Groups").paragraph("""
                A `PUT` of the group with `{"options": {…}}` changes them, and `null` returns one to its default. Setting an option needs
                `manage_topic`. So does resetting or deleting a group that [protects its jobs](groups.md#where-a-group-starts), and storing the offset of a group with options.
                """).table("option", "default", "meaning");
        for (GroupOption option : GroupOption.values()) {
            String value = invokeMethod(option, "value", GroupOptions.DEFAULT, "");
            page.row(code(option.key()), value.isEmpty() ? "none" : code(value), Javadoc.of(option));
        }
    }

    private static void streams(Page page) {
        page.heading(2, "Streams").paragraph("""
                Only a cluster has these. All can be changed, and new quorums apply to each partition from its next ledger on. They must satisfy
                `ensemble_size` ≥ `write_quorum` ≥ `ack_quorum` ≥ 1.
                """).table("option", "default", "meaning");
        for (OptionSpec option : ClusterStreamOptions.specs()) {
            String fallback = option.kind().equals("bool")
                    ? Boolean.toString(option.defaultValue()[0] != 0)
                    : "keptlog.cluster." + option.key().replace('_', '-');
            page.row(code(option.key()), code(fallback), plain(option.description()));
        }
    }
}
