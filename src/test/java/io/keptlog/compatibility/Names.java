// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;

/** Names that programs rely on, by subject. In a file, each line is {@code subject: name name …}. */
final class Names {
    private static final Pattern METRIC_ROW =
            Pattern.compile("(?m)^\\| `([A-Za-z_]+)` \\| (gauge|counter|histogram|summary) \\|([^|]*)\\|");
    private static final Pattern SPRINGS_METRIC = Pattern.compile("(?m)^# TYPE ((?:http|tomcat)_\\S+) (\\S+)$");

    private final Map<String, Set<String>> bySubject = new TreeMap<>();

    Names add(String subject, List<String> names) {
        bySubject.computeIfAbsent(subject, absent -> new TreeSet<>()).addAll(names);
        return this;
    }

    static Names read(Path file) throws IOException {
        var names = new Names();
        for (String line : Files.readAllLines(file)) {
            int colon = line.indexOf(':');
            names.add(line.substring(0, colon), words(line.substring(colon + 1)));
        }
        return names;
    }

    private static List<String> words(String text) {
        return text.isBlank() ? List.of() : List.of(text.strip().split(" +"));
    }

    void write(Path file) throws IOException {
        Files.createDirectories(file.getParent());
        Files.write(
                file,
                bySubject.entrySet().stream()
                        .map(entry -> (entry.getKey() + ": " + String.join(" ", entry.getValue())).strip())
                        .toList());
    }

    List<String> missingIn(Names present) {
        List<String> missing = new ArrayList<>();
        bySubject.forEach((subject, names) -> {
            Set<String> there = present.bySubject.get(subject);
            if (there == null) {
                missing.add(subject);
            } else {
                names.stream()
                        .filter(name -> !there.contains(name))
                        .forEach(name -> missing.add(subject + ": " + name));
            }
        });
        return missing;
    }

    /** Each operation of an OpenAPI document with its parameters, its statuses and the headers of its replies. */
    static Names routes(JsonNode api) {
        var routes = new Names();
        operations(api).forEach((route, operation) -> {
            List<String> names = new ArrayList<>();
            for (JsonNode listed : operation.path("parameters")) {
                JsonNode parameter = resolved(api, listed);
                if (!parameter.path("in").asString().equals("path")) {
                    String name = parameter.path("in").asString() + "."
                            + parameter.path("name").asString();
                    members(api, parameter.path("schema"), name, Set.of(), names);
                }
            }
            operation.path("responses").properties().forEach(reply -> {
                names.add(reply.getKey());
                resolved(api, reply.getValue())
                        .path("headers")
                        .propertyNames()
                        .forEach(name -> names.add("reply." + name));
            });
            routes.add(route, names);
        });
        return routes;
    }

    /** The members of requests and successful replies by their paths, with the values of enumerations. Schemas may be renamed. */
    static Names members(JsonNode api) {
        var members = new Names();
        operations(api).forEach((route, operation) -> {
            members.addBodies(api, route + " request", operation.path("requestBody"));
            operation.path("responses").properties().stream()
                    .filter(reply -> reply.getKey().startsWith("2"))
                    .forEach(reply -> members.addBodies(api, route + " " + reply.getKey(), reply.getValue()));
        });
        List<String> ofErrors = new ArrayList<>();
        members(api, api.at("/components/schemas/Error"), "", Set.of(), ofErrors);
        return members.add("error", ofErrors);
    }

    private void addBodies(JsonNode api, String subject, JsonNode body) {
        resolved(api, body).path("content").properties().forEach(content -> {
            List<String> names = new ArrayList<>();
            members(api, content.getValue().path("schema"), "", Set.of(), names);
            add(subject + " " + content.getKey(), names);
        });
    }

    /** @param around the references that lead here, because a schema may contain itself */
    private static void members(JsonNode api, JsonNode listed, String path, Set<JsonNode> around, List<String> names) {
        Set<JsonNode> inside = new HashSet<>(around);
        if (listed.isMissingNode() || (listed.has("$ref") && !inside.add(listed.path("$ref")))) {
            return;
        }
        JsonNode schema = resolved(api, listed);
        if (!path.isEmpty() && !path.endsWith("[]")) {
            names.add(path);
        }
        schema.path("enum").forEach(value -> names.add(path + "=" + value.asString("null")));
        String prefix = path.isEmpty() ? "" : path + ".";
        schema.path("properties")
                .properties()
                .forEach(member -> members(api, member.getValue(), prefix + member.getKey(), inside, names));
        members(api, schema.path("items"), path + "[]", inside, names);
        if (schema.path("additionalProperties").isObject()) {
            members(api, schema.path("additionalProperties"), prefix + "*", inside, names);
        }
        for (String choice : List.of("oneOf", "anyOf", "allOf")) {
            schema.path(choice).forEach(part -> members(api, part, path, inside, names));
        }
    }

    private static Map<String, JsonNode> operations(JsonNode api) {
        Map<String, JsonNode> operations = new TreeMap<>();
        api.path("paths")
                .properties()
                .forEach(path -> path.getValue()
                        .properties()
                        .forEach(method -> operations.put(
                                method.getKey().toUpperCase(Locale.ROOT) + " "
                                        + path.getKey().replaceAll("\\{[^}]*}", "{}"),
                                method.getValue())));
        return operations;
    }

    private static JsonNode resolved(JsonNode api, JsonNode node) {
        return node.has("$ref") ? api.at(node.path("$ref").asString().substring(1)) : node;
    }

    /** Each metric with its kind and labels: Keptlog's from the tables in the docs, and those of the web server from a scrape. */
    static Names metrics(String docs, String scrape) {
        var metrics = new Names();
        METRIC_ROW
                .matcher(docs)
                .results()
                .forEach(row -> metrics.add(
                        row.group(1) + " " + row.group(2), words(row.group(3).replaceAll("[`,]", " "))));
        SPRINGS_METRIC
                .matcher(scrape)
                .results()
                .forEach(type -> metrics.add(type.group(1) + " " + type.group(2), List.of()));
        return metrics;
    }
}
