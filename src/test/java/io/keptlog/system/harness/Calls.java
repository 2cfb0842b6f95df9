// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.http.HttpHeaders;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Writes the calls of {@code POST /calls}, and reads their answers. */
public final class Calls {
    private Calls() {}

    /** @param headers such as "Accept: text/plain" */
    public static String call(String path, String body, String... headers) {
        return path + " " + body.getBytes(UTF_8).length + "\n"
                + Stream.of(headers).map(line -> line + "\n").collect(Collectors.joining()) + "\n" + body;
    }

    /** In the order of their calls. None may have come in several parts. */
    public static List<Reply> answers(Reply reply) {
        String text = new String(reply.expect(200).body(), ISO_8859_1);
        var answers = new TreeMap<Integer, Reply>();
        for (int at = 0; at < text.length(); ) {
            int bodyAt = text.indexOf("\n\n", at) + 2;
            List<String> head = text.substring(at, bodyAt).strip().lines().toList();
            int[] numbers = Stream.of(head.getFirst().split(" "))
                    .mapToInt(Integer::parseInt)
                    .toArray();
            Map<String, List<String>> headers = head.stream()
                    .skip(1)
                    .map(line -> line.split(": ", 2))
                    .collect(Collectors.groupingBy(
                            pair -> pair[0], Collectors.mapping(pair -> pair[1], Collectors.toList())));
            at = bodyAt + numbers[2];
            answers.put(
                    numbers[0],
                    new Reply(
                            numbers[1],
                            HttpHeaders.of(headers, (name, value) -> true),
                            Arrays.copyOfRange(reply.body(), bodyAt, at)));
        }
        return List.copyOf(answers.values());
    }
}
