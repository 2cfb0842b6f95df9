// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.filter;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.service.sqs.MessageAttribute;
import io.keptlog.service.sqs.SqsException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class FilterPolicyTest {
    private static FilterPolicy onBody(String policy) {
        return FilterPolicy.of(policy.replace('\'', '"'), FilterScope.MESSAGE_BODY);
    }

    private static FilterPolicy onAttributes(String policy) {
        return FilterPolicy.of(policy.replace('\'', '"'), FilterScope.MESSAGE_ATTRIBUTES);
    }

    private static FilterInput body(String json) {
        return new FilterInput(json.replace('\'', '"'), Map.of());
    }

    private static FilterInput attribute(String type, String value) {
        return new FilterInput("", Map.of("k", new MessageAttribute(type, value.getBytes(UTF_8))));
    }

    private static String numbers(int count) {
        return IntStream.range(0, count).boxed().toList().toString();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'a', ''                                 | 'a'; ''; ['x', ['a']]     | 'A'; null; []; {'a': 'a'}
            100, 0                                  | 100; 1e2; 100.0; -0.0     | '100'; 101; false
            true, null                              | true; null                | 'true'; 'null'; false
            {'prefix': '1'}                         | '1'; '12'                 | '21'; 12
            {'suffix': '.png'}                      | 'a.png'                   | 'a.PNG'; 'a.png.gz'
            {'equals-ignore-case': 'Été'}           | 'éTÉ'                     | 'ete'; 'étés'
            {'wildcard': 'ab*b*ba'}                 | 'abbba'; 'ab-b-b-ba'      | 'abba'; 'aba'; 'xabbba'; ''
            {'wildcard': 'a\\\\*'}                  | 'a*'                      | 'ab'
            {'anything-but': ['a', 5]}              | 'b'; '5'; ['a', 'b']      | 'a'; 5.0; ['a', 5]; []
            {'anything-but': {'prefix': 'a'}}       | 'ba'                      | 'ab'
            {'anything-but': {'suffix': ['a','b']}} | 'ac'                      | 'ca'; 'cb'
            {'numeric': ['>', 0, '<=', 5]}          | 5; 0.1234567890123456789  | 0; 5.01; '3'; 1e999
            {'numeric': ['=', -2]}                  | -2.0                      | 2
            {'cidr': '10.0.0.0/23'}                 | '10.0.0.0'; '10.0.1.255'  | '10.0.2.0'; '10.0.0.256'; '::1'; 10
            {'cidr': '10.0.0.1/32'}                 | '10.0.0.1'                | '10.0.0.0'
            {'cidr': '2001:db8::/32'}               | '2001:DB8:ffff::1'        | '2001:db9::'; '32.1.13.184'
            {'exists': true}                        | 0; false; 'a'             | null; ''; []; {'a': 1}
            {'exists': false}                       | []; {'a': 1}              | 0; null; ''
            """)
    void eachOperatorChoosesItsValues(String conditions, String matching, String others) {
        FilterPolicy policy = onBody("{'k': [" + conditions + "]}");
        assertThat(matching.split(";", -1)).allMatch(value -> policy.matches(body("{'k': " + value + "}")));
        assertThat(others.split(";", -1)).noneMatch(value -> policy.matches(body("{'k': " + value + "}")));
    }

    @Test
    void allKeysAndOneChoiceMustMatchAtAnyDepth() {
        FilterPolicy policy = onBody("{'kind': ['order'], 'item': {'$or': [{'size': [1]}, {'a': [2], 'b': [3]}]}}");
        assertThat(List.of("'item': {'size': 1}", "'item.size': 1", "'item': [{'a': 2}, {'b': 3}]"))
                .allMatch(item -> policy.matches(body("{'kind': 'order', " + item + "}")))
                .noneMatch(item -> policy.matches(body("{" + item + "}")));
        assertThat(policy.matches(body("{'kind': 'order', 'size': 1, 'item': {'a': 2}}")))
                .isFalse();
    }

    @Test
    void attributesAreComparedByTheirTypes() {
        FilterPolicy policy = onAttributes("{'k': [7, 'a']}");
        assertThat(List.of(
                        attribute("Number.java.lang.Long", "7.0"),
                        attribute("String", "a"),
                        attribute("String.Array", "[1, 7]")))
                .allMatch(policy::matches);
        assertThat(List.of(
                        attribute("String", "7"),
                        attribute("Binary", "a"),
                        attribute("String.Array", "[7"),
                        body("{'k': 7}")))
                .noneMatch(policy::matches);
    }

    @Test
    void onlyAnEmptyPolicyMatchesAMessageWithNothingToLookAt() {
        String absent = "{'x': [{'exists': false}]}";
        assertThat(onAttributes(absent).matches(attribute("String", "a"))).isTrue();
        assertThat(Stream.of("text", "[{}]", "{} {}", "", "{'a':" + "[".repeat(100_000))
                        .map(FilterPolicyTest::body))
                .noneMatch(onBody(absent)::matches)
                .noneMatch(onAttributes(absent)::matches)
                .allMatch(onBody("")::matches)
                .allMatch(onAttributes("{ }")::matches);
    }

    @Test
    void largeArraysAndLongNamesAreNotMultiplied() {
        String many = IntStream.range(0, 9_000).mapToObj(i -> "'" + i + "':0").collect(Collectors.joining(","));
        FilterInput message = body("{'a': %1$s, 'b': %1$s, 'c': %1$s, '%2$s': {%3$s}}"
                .formatted(numbers(5_000), "n".repeat(40_000), many));
        assertThat(onBody("{'a': [4999], 'b': [{'numeric': ['>', 4998]}], 'c': [0]}")
                        .matches(message))
                .isTrue();
        assertThat(message.values(FilterScope.MESSAGE_BODY).orElseThrow().keySet())
                .containsOnly("a", "b", "c");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "[1]",
                "{}",
                "{'regex': 'a'}",
                "{'prefix': 1}",
                "{'prefix': 'a', 'suffix': 'b'}",
                "{'exists': 'no'}",
                "{'anything-but': []}",
                "{'anything-but': [{}]}",
                "{'anything-but': {'exists': true}}",
                "{'numeric': ['>', '1']}",
                "{'numeric': [null, 1]}",
                "{'numeric': ['<', 1, '>', 0]}",
                "{'numeric': ['>', 1, '<', 1]}",
                "{'numeric': {'a': 1, 'b': 2}}",
                "{'cidr': '10.0.0.0'}",
                "{'cidr': '10.0.0.0/33'}",
                "{'wildcard': 'a\\\\'}"
            })
    void aConditionThatIsNotUnderstoodIsRefused(String condition) {
        assertThatThrownBy(() -> onBody("{'k': [" + condition + "]}")).isInstanceOf(SqsException.class);
    }

    @Test
    void aPolicyIsRefusedPastItsLimits() {
        assertThat(onBody("{'a': " + numbers(15) + ", '$or': [{'b': {'c': [1, 2, 3]}}, {'d': [1, 2, 3, 4]}]}")
                        .isEmpty())
                .isFalse();
        Map.of(
                        "{'a': " + numbers(151) + "}",
                        "150 combinations",
                        "{'a': {'b': " + numbers(76) + "}}",
                        "150 combinations",
                        "{'$or': [".repeat(240) + "{'a': [1]}" + ", {'a': [1]}]}".repeat(240),
                        "150 combinations",
                        "{'a': [1], 'b': [1], 'c': [1], 'd': [1], 'e': [1], 'f': [1]}",
                        "5 keys",
                        "{'a': ['" + "x".repeat(8_192) + "']}",
                        "8192 characters",
                        "{'" + "x".repeat(257) + "': [1]}",
                        "256 characters",
                        "{'a': [1], 'a': [2]}",
                        "more than once",
                        "{'$or': [{'a': [1]}]}",
                        "two objects",
                        "[]",
                        "an object")
                .forEach((policy, told) ->
                        assertThatThrownBy(() -> onBody(policy)).hasMessageContaining(told));
        assertThatThrownBy(() -> onAttributes("{'a': {'b': [1]}}")).hasMessageContaining("nested");
    }
}
