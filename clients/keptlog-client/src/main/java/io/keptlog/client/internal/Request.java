// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import tools.jackson.databind.json.JsonMapper;

/**
 * One HTTP request, for whichever server gets it.
 *
 * @param path with its query, percent-encoded
 * @param timeout for the whole response of one server
 * @param onHead sees each response before its body is read, and so without it
 * @param onPartialBody sees the bytes so far, and their number, while a successful response of unknown length arrives
 */
public record Request(
        String method,
        String path,
        Map<String, String> headers,
        Body body,
        Duration timeout,
        Consumer<Answer> onHead,
        ObjIntConsumer<byte[]> onPartialBody) {
    private static final Pattern NUMBER = Pattern.compile("/(?:streams|topics|consumer-groups)/[0-9]+(?:[/?]|$)");

    public Request(String method, String path, Map<String, String> headers, Body body, Duration timeout) {
        this(method, path, headers, body, timeout, head -> {}, (bytes, length) -> {});
    }

    public Request withOnHead(Consumer<Answer> listener) {
        return new Request(method, path, headers, body, timeout, listener, onPartialBody);
    }

    Request withHeader(String name, String value) {
        var all = new LinkedHashMap<>(headers);
        all.put(name, value);
        return new Request(method, path, all, body, timeout, onHead, onPartialBody);
    }

    /** The server reads a number in a path as an id. This asks it to refuse one that is also the name of something else. */
    Request refusingAmbiguousNumbers() {
        return NUMBER.matcher(path).find() ? withHeader("Prefer", "handling=strict") : this;
    }

    /** Returns this request with the value as its body, in JSON. */
    public Request withJson(Object value) {
        Body json = Body.of(JsonMapper.shared().writeValueAsBytes(value));
        return new Request(method, path, headers, json, timeout, onHead, onPartialBody)
                .withHeader("Content-Type", "application/json");
    }

    Request withTimeoutAtMost(Duration limit) {
        return timeout.compareTo(limit) <= 0
                ? this
                : new Request(method, path, headers, body, limit, onHead, onPartialBody);
    }

    public Request withOnPartialBody(ObjIntConsumer<byte[]> listener) {
        return new Request(method, path, headers, body, timeout, onHead, listener);
    }

    /** Whether repeating the request changes nothing. A poll with {@code auto_commit} is an unsafe GET, so don't send one through this package. */
    boolean isSafe() {
        return method.equals("GET");
    }

    /** A request without a body. */
    public static Request of(String method, String path, Duration timeout) {
        return new Request(method, path, Map.of(), Body.NONE, timeout);
    }

    /** A request whose body is the value as JSON. */
    public static Request json(String method, String path, Object value, Duration timeout) {
        return of(method, path, timeout).withJson(value);
    }

    /** Joins the parts to a path and percent-encodes each. */
    public static String path(String... parts) {
        return Arrays.stream(parts).map(part -> "/" + encoded(part)).collect(Collectors.joining());
    }

    public static String encoded(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }
}
