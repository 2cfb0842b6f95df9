// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.filter;

import com.google.common.collect.Range;
import com.google.common.net.InetAddresses;
import com.google.common.primitives.Ints;
import io.keptlog.domain.LongComputation;
import io.keptlog.service.sqs.SqsException;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.NullNode;

/**
 * The operators of filter policies. A condition tests all values of one key, as {@link FilterInput#valueOf} gives them.
 *
 * <p>AWS's library event-ruler has the same operators, but it passes a message's text to the resolver if that resembles an IP address, and a
 * policy can take 300 times its size there.
 */
final class Conditions {
    /** Bounds the time of a search in a long value. */
    private static final int WILDCARD_MAX_CHARS = 256;

    private static final Pattern IP_CHARS = Pattern.compile("[0-9a-fA-F.:]{2,45}");

    private Conditions() {}

    static Predicate<Set<Object>> parse(JsonNode condition) {
        if (!condition.isContainer()) {
            Object wanted = FilterInput.valueOf(condition);
            return values -> values.contains(wanted);
        }
        String operator = operatorOf(condition);
        JsonNode operand = condition.path(operator);
        return switch (operator) {
            case "exists" -> exists(operand);
            case "numeric" -> anyValue(numeric(operand));
            case "cidr" -> anyValue(cidr(text(operator, operand)));
            case "anything-but" -> anyValue(excluded(operand).negate());
            default -> anyValue(onText(operator, operand));
        };
    }

    private static String operatorOf(JsonNode condition) {
        if (!condition.isObject() || condition.size() != 1) {
            throw invalid("a condition must be a string, a number, true, false, null, or an object with one operator");
        }
        return condition.propertyNames().iterator().next();
    }

    private static Predicate<Set<Object>> anyValue(Predicate<Object> test) {
        return values -> {
            LongComputation.awaitTimeSlice();
            return values.stream().anyMatch(test);
        };
    }

    /** As at AWS, null and an empty text match neither true nor false. */
    private static Predicate<Set<Object>> exists(JsonNode operand) {
        if (!operand.isBoolean()) {
            throw invalid("exists needs true or false");
        }
        return operand.booleanValue()
                ? anyValue(value -> !(value instanceof NullNode || value.equals("")))
                : Set::isEmpty;
    }

    private static Predicate<Object> excluded(JsonNode operand) {
        if (operand.isObject()) {
            String operator = operatorOf(operand);
            List<Predicate<Object>> tests = oneOrMore(operand.path(operator))
                    .map(each -> onText(operator, each))
                    .toList();
            return value -> tests.stream().anyMatch(test -> {
                // These tests do not count towards a policy's combinations, so there can be hundreds.
                LongComputation.awaitTimeSlice();
                return test.test(value);
            });
        }
        if (oneOrMore(operand).anyMatch(JsonNode::isContainer)) {
            throw invalid("the array of anything-but can have only plain values");
        }
        return oneOrMore(operand).map(FilterInput::valueOf).collect(Collectors.toSet())::contains;
    }

    private static Stream<JsonNode> oneOrMore(JsonNode operand) {
        if (operand.isArray() && operand.isEmpty()) {
            throw invalid("anything-but needs at least one value");
        }
        return operand.isArray() ? operand.valueStream() : Stream.of(operand);
    }

    private static Predicate<Object> onText(String operator, JsonNode operand) {
        Function<String, Predicate<String>> compile = switch (operator) {
            case "prefix" -> prefix -> value -> value.startsWith(prefix);
            case "suffix" -> suffix -> value -> value.endsWith(suffix);
            case "equals-ignore-case" -> wanted -> wanted::equalsIgnoreCase;
            case "wildcard" -> Conditions::wildcard;
            default ->
                throw invalid(
                        "the operator " + SqsException.quoted(operator)
                                + " is not supported here. Use prefix, suffix,"
                                + " equals-ignore-case or wildcard, alone or inside anything-but, or else numeric, cidr or exists");
        };
        Predicate<String> test = compile.apply(text(operator, operand));
        return value -> value instanceof String text && test.test(text);
    }

    private static String text(String operator, JsonNode operand) {
        if (!operand.isString()) {
            throw invalid(operator + " needs a string");
        }
        return operand.stringValue();
    }

    /** The first place of each part is as good as any later one, so the search never goes back. */
    private static Predicate<String> wildcard(String pattern) {
        List<String> parts = betweenStars(pattern);
        if (parts.size() == 1) {
            return parts.getFirst()::equals;
        }
        return value -> {
            int end = parts.getFirst().length();
            for (String part : parts.subList(1, parts.size() - 1)) {
                int found = value.indexOf(part, end);
                if (found < 0) {
                    return false;
                }
                end = found + part.length();
            }
            return value.startsWith(parts.getFirst())
                    && value.endsWith(parts.getLast())
                    && end + parts.getLast().length() <= value.length();
        };
    }

    private static List<String> betweenStars(String pattern) {
        if (pattern.length() > WILDCARD_MAX_CHARS) {
            throw invalid("a wildcard can have at most " + WILDCARD_MAX_CHARS + " characters");
        }
        var parts = new ArrayList<String>();
        var part = new StringBuilder();
        for (int at = 0; at < pattern.length(); at++) {
            if (pattern.charAt(at) == '*') {
                parts.add(part.toString());
                part.setLength(0);
            } else if (pattern.charAt(at) != '\\') {
                part.append(pattern.charAt(at));
            } else if (pattern.startsWith("*", at + 1) || pattern.startsWith("\\", at + 1)) {
                part.append(pattern.charAt(++at));
            } else {
                throw invalid("in a wildcard, a backslash can only escape a star or another backslash");
            }
        }
        parts.add(part.toString());
        return parts;
    }

    private static Predicate<Object> numeric(JsonNode terms) {
        if (terms.size() != 2 && terms.size() != 4) {
            throw invalidNumeric();
        }
        Range<Double> first = comparison(terms, 0);
        Range<Double> last = comparison(terms, terms.size() - 2);
        if (terms.size() == 4
                && (first.hasUpperBound() || last.hasLowerBound() || first.lowerEndpoint() >= last.upperEndpoint())) {
            throw invalidNumeric();
        }
        Range<Double> range = first.intersection(last);
        return value -> value instanceof Double number && range.contains(number);
    }

    private static Range<Double> comparison(JsonNode terms, int at) {
        if (!(FilterInput.valueOf(terms.path(at)) instanceof String sign
                && FilterInput.valueOf(terms.path(at + 1)) instanceof Double number)) {
            throw invalidNumeric();
        }
        return switch (sign) {
            case "=" -> Range.singleton(number);
            case "<" -> Range.lessThan(number);
            case "<=" -> Range.atMost(number);
            case ">" -> Range.greaterThan(number);
            case ">=" -> Range.atLeast(number);
            default -> throw invalidNumeric();
        };
    }

    private static SqsException invalidNumeric() {
        return invalid(
                "numeric needs one comparison, such as [\"=\", 5], or a lower and then a higher bound, such as [\">\", 0, \"<=\", 5]");
    }

    private static Predicate<Object> cidr(String block) {
        int slash = block.indexOf('/');
        byte[] network = address(block.substring(0, Math.max(0, slash)));
        Integer bits = Ints.tryParse(block.substring(slash + 1));
        if (network.length == 0 || bits == null || bits < 0 || bits > Byte.SIZE * network.length) {
            throw invalid("cidr needs a block of addresses, such as 10.0.0.0/24");
        }
        int hostBits = Byte.SIZE * network.length - bits;
        var first = new BigInteger(1, network);
        return value -> {
            byte[] address = address(value);
            return address.length == network.length
                    && new BigInteger(1, address).xor(first).bitLength() <= hostBits;
        };
    }

    /** Empty for anything else. It asks no resolver, and no network interface. */
    private static byte[] address(Object value) {
        return value instanceof String text && IP_CHARS.matcher(text).matches() && InetAddresses.isInetAddress(text)
                ? InetAddresses.forString(text).getAddress()
                : new byte[0];
    }

    static SqsException invalid(String rule) {
        return SqsException.invalid("The filter policy is not valid: " + rule + ".");
    }
}
