// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import java.io.StringReader;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.springframework.boot.origin.OriginTrackedValue;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.boot.origin.TextResourceOrigin.Location;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.error.Mark;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.events.Event;
import org.yaml.snakeyaml.events.ScalarEvent;

/**
 * The values of a YAML file as they were typed. YAML 1.1 turns {@code 0123} into 83, {@code 1:30} into 90, {@code 1.10} into 1.1 and {@code no}
 * into false, whether or not the setting is a text.
 */
final class YamlScalars {
    /** Names that only a placeholder can refer to count as texts. */
    private static final Pattern NOT_TEXT = Pattern.compile(
            "(?i)(keptlog|server|spring|springdoc|management|logging)\\..*(?<!password|secret|name|alias|dir|log|bundle|host)");

    private static final Pattern OCTAL_OR_BASE_60 = Pattern.compile("[-+]?0[0-9_]+|.*:.*");
    private static final Pattern BELOW_PASSWORD = Pattern.compile("(?i)(keptlog\\.root[-_]?password)[.\\[].*");
    private static final String QUOTE = "Put a value in single quotes if it has special characters.";

    private final Map<Location, String> typed = new HashMap<>();

    YamlScalars(String text) {
        for (Event event : new Yaml().parse(new StringReader(text))) {
            if (event instanceof ScalarEvent scalar) {
                Mark start = scalar.getStartMark();
                typed.put(new Location(start.getLine(), start.getColumn()), scalar.getValue());
            }
        }
    }

    /** Replaces the numbers and booleans among Spring's values that differ from what was meant. */
    Map<String, Object> asTyped(Map<String, Object> values) {
        values.replaceAll((name, value) -> {
            var password = BELOW_PASSWORD.matcher(name);
            if (password.matches()) {
                throw new IllegalStateException(password.group(1) + " is a list or a map. " + QUOTE);
            }
            return value instanceof OriginTrackedValue tracked ? asTyped(name, tracked) : value;
        });
        return values;
    }

    private Object asTyped(String name, OriginTrackedValue value) {
        String text = value.getOrigin() instanceof TextResourceOrigin origin ? typed.get(origin.getLocation()) : null;
        if (text == null || value.getValue() instanceof String) {
            return value;
        }
        if (!NOT_TEXT.matcher(name).matches()) {
            return OriginTrackedValue.of(text, value.getOrigin());
        }
        return OCTAL_OR_BASE_60.matcher(text).matches()
                ? OriginTrackedValue.of(text.replace("_", ""), value.getOrigin())
                : value;
    }

    /** The place and the cause, without the line itself, which the parser's message quotes and which may hold a password. */
    static String describe(YAMLException failure) {
        if (!(failure instanceof MarkedYAMLException marked) || marked.getProblemMark() == null) {
            return ": " + failure.getMessage();
        }
        Mark at = marked.getProblemMark();
        String problem = String.valueOf(marked.getProblem())
                .replaceFirst("(?s)(?<=alias|the tag|tag handle|but found|unknown escape character) .*", "");
        return " at line " + (at.getLine() + 1) + ", column " + (at.getColumn() + 1) + ": " + problem + ". " + QUOTE;
    }
}
