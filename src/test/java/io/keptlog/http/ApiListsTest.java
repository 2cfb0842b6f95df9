// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.edge.SecretRoute;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerMapping;

/** Holds the handlers to the lists of reply headers and warnings, and openapi.yaml to the routes that the server has. */
@ServerTest
class ApiListsTest {
    /** Headers that only browsers and proxies act on, as the source writes them. {@code name} passes on a header of Spring's. */
    private static final Pattern NOT_FOR_PROGRAMS = Pattern.compile(
            "HttpHeaders\\.(ACCESS_CONTROL_\\w+|CACHE_CONTROL|CONNECTION|CONTENT_ENCODING|VARY)|name"
                    + "|\"(Connection|Content-Security-Policy|Referrer-Policy|X-Accel-Buffering|X-Content-Type-Options|X-Frame-Options)\"");

    /** The console is no part of the API. */
    private static final Set<String> NO_OPERATIONS = Set.of("GET /");

    @Autowired
    Client root;

    @Autowired
    @Qualifier("requestMappingHandlerMapping")
    RequestMappingHandlerMapping controllers;

    @Autowired
    List<SecretRoute> secretRoutes;

    private static String handlers() throws IOException {
        var source = new StringBuilder();
        try (Stream<Path> files = Files.walk(Path.of("src/main/java/io/keptlog/http"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                source.append(file.getParent().endsWith("headers") ? "" : Files.readString(file));
            }
        }
        return source.toString();
    }

    @Test
    void handlersSendHeadersOnlyThroughTheirList() throws IOException {
        Stream<String> direct = Pattern.compile("\\.(?:set|add)(?:Int|Date)?Header\\(\\s*([^,]+),")
                .matcher(handlers())
                .results()
                .map(call -> call.group(1));
        assertThat(direct)
                .as("add these to ReplyHeader, and send them with its set or add")
                .isNotEmpty()
                .allMatch(NOT_FOR_PROGRAMS.asMatchPredicate());
    }

    @Test
    void everyListedHeaderAndWarningIsSent() throws IOException {
        // Handlers pass the warnings of the services on by their names.
        String passedOn = Stream.of(ChangeWarnings.Code.values())
                .map(code -> "Warning." + Warning.valueOf(code.name()).name())
                .collect(Collectors.joining(" "));
        String source = handlers() + " ReplyHeader.WARNING " + passedOn;
        Stream<String> listed = Stream.concat(
                Stream.of(ReplyHeader.values()).map(header -> "ReplyHeader." + header.name()),
                Stream.of(Warning.values()).map(warning -> "Warning." + warning.name()));
        assertThat(listed.filter(
                        name -> !Pattern.compile(name + "\\b").matcher(source).find()))
                .isEmpty();
    }

    @Test
    void theDocumentHasExactlyTheRoutesOfTheServer() {
        Set<String> served = new TreeSet<>();
        controllers.getHandlerMethods().forEach((mapping, handler) -> {
            String code = handler.getBeanType()
                    .getProtectionDomain()
                    .getCodeSource()
                    .getLocation()
                    .getPath();
            if (handler.getBeanType().getName().startsWith("io.keptlog.") && !code.contains("test-classes")) {
                mapping.getMethodsCondition()
                        .getMethods()
                        .forEach(method -> mapping.getPatternValues().forEach(path -> served.add(method + " " + path)));
            }
        });
        for (SecretRoute route : secretRoutes) {
            Stream.of(route.methods().split(", "))
                    .filter(method -> !method.equals("HEAD") && !method.equals("OPTIONS"))
                    .forEach(method -> served.add(method + " " + route.prefix() + "{secret}"));
        }
        served.removeAll(NO_OPERATIONS);
        Set<String> described = new TreeSet<>();
        root.get("/v3/api-docs")
                .at("/paths")
                .properties()
                .forEach(path -> path.getValue()
                        .propertyNames()
                        .forEach(method -> described.add(method.toUpperCase(Locale.ROOT) + " " + path.getKey())));
        assertThat(described)
                .as("a route that is hidden from springdoc needs an entry in openapi-base.yaml")
                .containsExactlyInAnyOrderElementsOf(served);
    }
}
