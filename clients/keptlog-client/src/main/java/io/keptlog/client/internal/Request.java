// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;
import tools.jackson.databind.json.JsonMapper;

/**
 * One HTTP request, for whichever server gets it.
 *
 * @param path with its query, percent-encoded
 * @param timeout for the whole response of one server
 */
public record Request(String method, String path, Map<String, String> headers, Body body, Duration timeout) {
    /** A request without a body. */
    public static Request of(String method, String path, Duration timeout) {
        return new Request(method, path, Map.of(), Body.NONE, timeout);
    }

    /** A request whose body is the value as JSON. */
    public static Request json(String method, String path, Object value, Duration timeout) {
        byte[] body = JsonMapper.shared().writeValueAsBytes(value);
        return new Request(method, path, Map.of("Content-Type", "application/json"), Body.of(body), timeout);
    }

    /** Joins the parts to a path and percent-encodes each. */
    public static String path(String... parts) {
        return Arrays.stream(parts).map(part -> "/" + encoded(part)).collect(Collectors.joining());
    }

    public static String encoded(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }
}
