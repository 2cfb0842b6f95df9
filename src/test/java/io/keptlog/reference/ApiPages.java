// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static io.keptlog.reference.Page.code;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The errors, warnings and headers of the HTTP API. */
final class ApiPages {
    private ApiPages() {}

    static Page errors() {
        Page page = new Page("Errors").paragraph("""
                Every error of the HTTP API is a JSON object with four members, and some errors add more. Programs should look at `code`, which
                never changes. `reason` is for people and includes the offending values. `field` names the member, parameter or header at fault,
                or is null. `id` is Apache Iggy's number for the error, or else the HTTP status.

                A 429 or 503 with the header `Retry-After` has changed nothing, and can be repeated after that time. An error of a request that is
                stored in several batches lists what was stored before it, in `confirmations` or `stored_lines`. On `…/messages/deferred`, errors
                that are worth a retry have the ids that Iggy's clients retry: 58 or 90 with status 503, and 90 with 429.
                """).table("code", "status", "id", "meaning");
        Stream.of(ErrorCode.values())
                .sorted(Comparator.comparing(ErrorCode::code))
                .forEach(error -> page.row(
                        code(error.code()),
                        Integer.toString(ErrorWriter.status(error)),
                        Integer.toString(error.id()),
                        Javadoc.of(error)));
        return page;
    }

    static Page warnings() {
        Page page = new Page("Warnings").paragraph("""
                A request that succeeds, but perhaps not as its sender expects, gets a warning. Each is a header of its own, at most eight in a
                reply: `Keptlog-Warning: ignored; reason="The member 'description' has no effect here."`. Commands print each warning once on
                standard error, and keep their exit code.
                """).table("code", "meaning");
        Stream.of(Warning.values())
                .sorted(Comparator.comparing(Warning::code))
                .forEach(warning -> page.row(code(warning.code()), warning.description()));
        page.heading(2, "Quorums of a stream").paragraph("""
                These warn of a stream's ensemble size (E), write quorum (Qw) and ack quorum (Qa). The header has only the code, and the stream's
                member `warnings` has the text.
                """).table("code", "meaning");
        Stream.of(QuorumPolicy.Warning.values()).forEach(warning -> page.row(code(warning.code()), warning.text()));
        return page;
    }

    static Page headers() throws IOException {
        JsonNode api =
                JsonMapper.shared().valueToTree(new Yaml().<Object>load(Files.readString(Path.of("openapi.yaml"))));
        // By header, then by description.
        Map<String, Map<String, List<String>>> ofRequests = new TreeMap<>();
        Map<String, List<String>> ofReplies = new TreeMap<>();
        api.path("paths")
                .forEachEntry((path, methods) -> methods.forEachEntry((method, operation) -> {
                    String route = route(method, path);
                    for (JsonNode parameter : operation.path("parameters")) {
                        if (parameter.path("in").asString().equals("header")) {
                            ofRequests
                                    .computeIfAbsent(parameter.path("name").asString(), name -> new LinkedHashMap<>())
                                    .computeIfAbsent(
                                            parameter.path("description").asString(""), text -> new ArrayList<>())
                                    .add(route);
                        }
                    }
                    for (JsonNode reply : operation.path("responses")) {
                        reply.path("headers")
                                .propertyNames()
                                .forEach(name -> ofReplies
                                        .computeIfAbsent(name, absent -> new ArrayList<>())
                                        .add(route));
                    }
                }));
        Page page = new Page("Headers")
                .paragraph("The headers of the HTTP API, beyond those that every HTTP client knows.")
                .heading(2, "Requests")
                .paragraph("""
                Besides these, any request can have an `X-Request-Id`. `POST …/events` stores `traceparent`, `tracestate` and `ce-*` with the
                events, and `Keptlog-Header-NAME` as their header `name`.
                """)
                .table("header", "requests", "meaning");
        ofRequests.forEach(
                (name, uses) -> uses.forEach((text, routes) -> page.row(code(name), joined(routes), Page.plain(text))));
        page.heading(2, "Replies")
                .paragraph(
                        "Web pages of an allowed origin can read all of them. Where no request is named, the meaning says when it comes.")
                .table("header", "requests", "meaning");
        ofReplies.remove(ReplyHeader.WARNING.wireName());
        for (ReplyHeader header : ReplyHeader.values()) {
            page.row(
                    code(header.wireName()),
                    joined(ofReplies.getOrDefault(header.wireName(), List.of())),
                    header.description());
        }
        return page;
    }

    /** Without the way to the topic or the group. */
    private static String route(String method, String path) {
        return code(method.toUpperCase(Locale.ROOT) + " " + path.replaceFirst(".*\\{(topic_id|group_id)}", "…"));
    }

    private static String joined(List<String> routes) {
        return routes.stream().distinct().collect(Collectors.joining(", "));
    }
}
