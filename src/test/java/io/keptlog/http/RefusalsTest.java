// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.web.server.LocalServerPort;

/** Errors have one format, whoever refuses a request (Tomcat, the firewall, Spring MVC, a filter), and a client's mistake is a 4xx. */
// Reported elsewhere: kafka-rest #759, belgif #38, pulsar #5209.
@ServerTest
class RefusalsTest {
    private static final String JSON = "Content-Type: application/json";

    @LocalServerPort
    int port;

    private Reply post(String path, String body, String... headers) {
        var all = new ArrayList<>(List.of(headers));
        all.add(RawSocket.ROOT);
        return RawSocket.send(port, "POST", path, body, all.toArray(String[]::new));
    }

    @ParameterizedTest
    @EnumSource(ErrorCode.class)
    void everyCodeHasTheOneFormat(ErrorCode code) {
        for (int retrySeconds : new int[] {0, 7}) {
            Reply reply = RawSocket.get(port, "/echo-error/" + code + "?retry=" + retrySeconds)
                    .refused(ErrorWriter.status(code), code.id(), code.code())
                    .has("/field", "echoed")
                    .has("/reason", "Reason of " + code + ": \"\u20ac\".");
            assertThat(reply.header("Retry-After")).isEqualTo(retrySeconds == 0 ? "" : "7");
            assertThat(reply.header("WWW-Authenticate")).isEqualTo(reply.status() == 401 ? "Bearer" : "");
        }
    }

    /** A status without an explanation, from a filter or the container. One without a code of its own becomes one that means the same. */
    @ParameterizedTest
    @ValueSource(
            ints = {400, 401, 403, 404, 405, 406, 408, 410, 412, 413, 414, 415, 418, 431, 500, 501, 503, 504, 505, 507})
    void aBareStatusGetsTheOneFormat(int status) {
        int expected =
                switch (status) {
                    case 410, 418, 501, 505 -> 400;
                    case 504, 507 -> 500;
                    default -> status;
                };
        Reply reply = RawSocket.get(port, "/echo-status/" + status).refused(expected);
        assertThat(reply.number("/id"))
                .isIn((long) expected, expected == 401 ? 40L : expected, expected == 403 ? 41L : expected);
    }

    private static Map<String, String> requestsThatTomcatRefuses() {
        String host = " HTTP/1.1\r\nHost: x\r\n";
        var requests = new LinkedHashMap<String, String>();
        requests.put("no request line at all", "NONSENSE\r\n\r\n");
        requests.put("no host", "GET /ping HTTP/1.1\r\n\r\n");
        requests.put("two hosts", "GET /ping" + host + "Host: y\r\n\r\n");
        requests.put("header without colon", "GET /ping" + host + "Broken header\r\n\r\n");
        requests.put("bad escape", "GET /streams/%zz" + host + "\r\n");
        requests.put("raw angle bracket", "GET /streams/a<b" + host + "\r\n");
        requests.put("unknown protocol", "GET /ping HTTP/9.9\r\nHost: x\r\n\r\n");
        requests.put("a method for proxies", "CONNECT x:80" + host + "\r\n");
        requests.put(
                "an unknown transfer encoding",
                "POST /echo-body" + host + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n");
        requests.put("an expectation", "POST /echo-body" + host + "Expect: the-worst\r\n\r\n");
        requests.put("a long request line", "GET /" + "x".repeat(20_000) + host + "\r\n");
        requests.put("a large header", "GET /ping" + host + "Big: " + "x".repeat(20_000) + "\r\n\r\n");
        requests.put("two lengths", "POST /echo-body" + host + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n{}");
        requests.put("no number as length", "POST /echo-body" + host + "Content-Length: x\r\n\r\n{}");
        requests.put("trace", "TRACE /ping" + host + "\r\n");
        return requests;
    }

    @TestFactory
    Stream<DynamicTest> whatTomcatRefuses() {
        return requestsThatTomcatRefuses().entrySet().stream()
                .map(request ->
                        DynamicTest.dynamicTest(request.getKey(), () -> RawSocket.exchange(port, request.getValue())
                                .refused(request.getKey().equals("trace") ? 405 : 400)));
    }

    /** A parser of YAML is on the class path for the documentation: it is for nothing else. */
    @Test
    void yamlIsNeitherReadNorWritten() {
        post("/users", "name: why", "Content-Type: application/yaml").refused(415);
        RawSocket.get(port, "/users", "Accept: application/yaml").refused(406);
    }

    @ParameterizedTest
    @CsvSource({
        "GET, /no/such/path, 404, not_found",
        "GET, /error, 404, not_found",
        "PATCH, /users, 405, method_not_allowed",
        "FOO, /users, 405, method_not_allowed",
        "DELETE, /users, 405, method_not_allowed"
    })
    void whatSpringRefuses(String method, String path, int status, String code) {
        Reply reply = RawSocket.send(port, method, path, "", RawSocket.ROOT)
                .refused(status)
                .has("/code", code);
        if (status == 405) {
            assertThat(reply.header("Allow")).contains("GET", "POST");
        }
    }

    @Test
    void aTypeThatIsNotTakenOrNotOfferedIsRefused() {
        Reply reply = post("/users", "x", "Content-Type: text/plain").refused(415, 415, "unsupported_media_type");
        assertThat(reply.text("/reason")).endsWith("; send Content-Type: application/json, application/*+json.");
        assertThat(reply.header("Accept")).contains("application/json");
        RawSocket.get(port, "/users", "Accept: image/png").refused(406);
        RawSocket.get(port, "/users/99", "Accept: text/csv").refused(404, 406);
    }

    // Reported elsewhere: oneuptime PR 3404.
    @Test
    void aContentEncodingIsRefused() {
        Reply encoded = post("/echo-body", "{}", JSON, "Content-Encoding: gzip").refused(415);
        assertThat(encoded.header("Accept-Encoding")).isEqualTo("identity");
    }

    @Test
    void headIsAnsweredWithoutABody() {
        for (String path : List.of("/users/me", "/no/such/path")) {
            Reply reply = RawSocket.send(port, "HEAD", path, "", RawSocket.ROOT);
            assertThat(reply.status()).isEqualTo(path.equals("/users/me") ? 200 : 404);
            assertThat(reply.text()).isEmpty();
        }
    }

    @Test
    void aDefectTellsNothingToTheClient() {
        assertThat(RawSocket.get(port, "/echo-defect")
                        .refused(500)
                        .has("/code", "internal_error")
                        .text())
                .doesNotContain("secret detail");
    }

    static Stream<String> malformed() {
        return Stream.of(
                "{\"a\":",
                "nonsense",
                "[]",
                "{} {}",
                "{\"a\":".repeat(10_000) + "1" + "}".repeat(10_000),
                "{\"a\":" + "[".repeat(40_000) + "]".repeat(40_000) + "}",
                "{\"a\":" + "9".repeat(10_000) + "}");
    }

    @ParameterizedTest
    @MethodSource("malformed")
    void malformedJsonIsAClientsFault(String body) {
        post("/echo-body", body, JSON).refused(400);
    }

    @Test
    void aBodyThatIsTooLongIsRefusedWithAndWithoutALength() {
        String body = "{\"a\":\"" + "x".repeat((128 << 10)) + "\"}";
        post("/echo-body", body, JSON).refused(413);
        RawSocket.exchange(
                        port,
                        RawSocket.head("POST", "/echo-body", RawSocket.ROOT, JSON, "Transfer-Encoding: chunked")
                                + "\r\n" + Integer.toHexString(body.length()) + "\r\n" + body + "\r\n0\r\n\r\n")
                .refused(413);
    }

    @Test
    void aBodyThatEndsEarlyIsAClientsFault() {
        String head = RawSocket.head("POST", "/echo-body", RawSocket.ROOT, JSON, "Content-Length: 100");
        RawSocket.exchange(port, head + "\r\n{\"a\":").expect(-1, 400);
    }

    // Reported elsewhere: spring-security #2014.
    @Test
    void aLineBreakNeverReachesAResponseHeader() {
        Reply reply = RawSocket.get(port, "/echo-header?value=a%0d%0aSet-Cookie:%20x=1");
        assertThat(reply.status()).isNotEqualTo(200);
        assertThat(reply.header("Set-Cookie")).isEmpty();
    }
}
