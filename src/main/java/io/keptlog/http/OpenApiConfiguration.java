// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.SecretRoute;
import io.swagger.v3.core.util.Yaml31;
import io.swagger.v3.oas.models.OpenAPI;
import io.swagger.v3.oas.models.Operation;
import io.swagger.v3.oas.models.PathItem;
import io.swagger.v3.oas.models.PathItem.HttpMethod;
import io.swagger.v3.oas.models.media.Content;
import io.swagger.v3.oas.models.media.MediaType;
import io.swagger.v3.oas.models.media.Schema;
import io.swagger.v3.oas.models.media.StringSchema;
import io.swagger.v3.oas.models.parameters.Parameter;
import io.swagger.v3.oas.models.parameters.PathParameter;
import io.swagger.v3.oas.models.parameters.RequestBody;
import io.swagger.v3.oas.models.responses.ApiResponse;
import io.swagger.v3.oas.models.responses.ApiResponses;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springdoc.core.customizers.GlobalOpenApiCustomizer;
import org.springdoc.core.providers.ObjectMapperProvider;
import org.springdoc.webmvc.api.OpenApiWebMvcResource;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.io.ClassPathResource;
import tools.jackson.databind.module.SimpleModule;

/**
 * The OpenAPI document. It consists of {@code openapi-base.yaml}, what springdoc reads from the controllers, and what follows from rules:
 * member names in snake case, path parameters with examples, the error statuses of each operation, and reply headers. Everything without an order of its
 * own is sorted, so that the document is the same on every machine.
 */
@Configuration(proxyBeanMethods = false)
class OpenApiConfiguration {
    private static final String REFUSED = "Refused";
    private static final String SECRET = "{secret}";
    private static final Pattern PATH_PARAMETER = Pattern.compile("\\{(\\w+)}");

    /** Pulsar uses camel case. */
    private static final String PULSAR_POLICIES = "PersistencePolicies";

    /** The resources that the examples for request bodies create. */
    private static final Map<String, Object> PARAMETER_EXAMPLES = Map.ofEntries(
            Map.entry("stream_id", "orders"),
            Map.entry("topic_id", "events"),
            Map.entry("partition_id", 0),
            Map.entry("consumer_id", "billing"),
            Map.entry("group_id", "billing"),
            Map.entry("user_id", "orders-writer"),
            Map.entry("name", "build"),
            Map.entry("tenant", "public"),
            Map.entry("namespace", "orders"),
            Map.entry("bookie_id", "10.0.0.1:3181"),
            Map.entry("secret", "the-end-of-the-url"));

    /** Operations that need a login but no permission. */
    private static final Set<String> FOR_EVERY_USER = Set.of(
            "listPersonalAccessTokens",
            "deletePersonalAccessToken",
            "deleteAccessKey",
            "getClusterMetadata",
            "getMetrics",
            "listOptions",
            "listOwnStreams",
            "exportDefinitions",
            "listAllConsumerGroups",
            "makeCalls",
            "logout");

    /** Operations that the present state of their resource can forbid. */
    private static final Set<String> MAY_CONFLICT = Set.of(
            "createPartitions",
            "deletePartitions",
            "applyDefinitions",
            "storeConsumerOffset",
            "deleteConsumerOffset",
            "resetConsumerGroup");

    /** Operations that read or wait for storage, which can fail or time out with an unknown outcome. */
    private static final Set<String> MAY_FAIL_IN_STORAGE = Set.of(
            "sendMessages",
            "sendEvents",
            "testInbox",
            "postToInbox",
            "putToInbox",
            "readEvents",
            "readByLink",
            "readEventPayload",
            "pollMessages",
            "pollDeferred",
            "pollDeferredAndCommit",
            "flushMessages",
            "flushPartition",
            "claimMessages",
            "reportAndClaim",
            "acknowledgeClaim",
            "extendClaim",
            "releaseClaim",
            "retryBlockedMessage",
            "skipBlockedMessage",
            "listJobs",
            "retryJobs",
            "skipJobs",
            "cancelJob",
            "cancelWaitingJobs",
            "getJobBound",
            "clearLostJobs",
            "startMoveTask",
            "resetConsumerGroup",
            "storeConsumerOffset",
            "deleteConsumerOffset");

    /** Few users ask for the document, so its beans are created for the first one and not at the start. Some of them only work by being created. */
    @Bean
    static BeanFactoryPostProcessor documentAtFirstUse() {
        return beans -> {
            List<BeanDefinition> endpoint = Stream.of(
                            beans.getBeanNamesForType(OpenApiWebMvcResource.class, true, false))
                    .map(beans::getBeanDefinition)
                    .toList();
            String[] parts = Stream.of(beans.getBeanDefinitionNames())
                    .filter(name -> String.valueOf(beans.getBeanDefinition(name).getFactoryBeanName())
                            .matches("org\\.springdoc\\.(webmvc\\.)?core\\..*"))
                    .filter(name -> !endpoint.contains(beans.getBeanDefinition(name)))
                    .toArray(String[]::new);
            Stream.of(parts).forEach(name -> beans.getBeanDefinition(name).setLazyInit(true));
            for (BeanDefinition one : endpoint) {
                one.setLazyInit(true);
                one.setDependsOn(parts);
            }
        };
    }

    /** Swagger UI shows the operations of a path in the order of the document, where the alphabet would put DELETE first. */
    @JsonPropertyOrder({"get", "post", "put", "delete"})
    private interface OperationOrder {}

    @Bean
    @Lazy
    OpenAPI openApi() throws IOException {
        ObjectMapperProvider.registerModules(
                new SimpleModule("operation-order").setMixInAnnotation(PathItem.class, OperationOrder.class));
        OpenAPI api = Yaml31.mapper()
                .readValue(new ClassPathResource("openapi-base.yaml").getContentAsByteArray(), OpenAPI.class);
        var error =
                new Content().addMediaType("application/json", new MediaType().schema(new Schema<>().$ref("Error")));
        api.getComponents().getResponses().values().forEach(response -> response.setContent(error));
        return api;
    }

    @Bean
    GlobalOpenApiCustomizer documentByRules() {
        return OpenApiConfiguration::complete;
    }

    /** The library declares its map with a raw type. */
    @SuppressWarnings("rawtypes")
    private static void complete(OpenAPI api) {
        Map<String, Schema> schemas = new TreeMap<>(api.getComponents().getSchemas());
        schemas.forEach((name, schema) -> {
            if (!name.equals(PULSAR_POLICIES)) {
                useSnakeCase(schema);
            }
        });
        // A type of the domain, which has no annotations.
        Objects.requireNonNull(schemas.get("Permissions"))
                .description("On the whole server, and on single streams by id. An absent permission is not granted.")
                .addRequiredItem("global");
        // A single value in JSON. springdoc describes the record around it, depending on which route it reads first.
        Schema<?> optionText = Objects.requireNonNull(schemas.get("OptionText"));
        optionText.setProperties(null);
        optionText.setType(null);
        optionText.setTypes(new LinkedHashSet<>(List.of("boolean", "string", "integer")));
        optionText.setExample("7 days");
        // springdoc cannot copy a base document in which additionalProperties is a schema.
        Schema<?> event = Objects.requireNonNull(schemas.get("Event"));
        Objects.requireNonNull(event.getProperties().get("headers"))
                .setAdditionalProperties(new Schema<>().$ref("EventValue"));
        api.getComponents().setSchemas(schemas);
        completeSecretUrls(api);
        api.getPaths()
                .forEach((path, item) -> item.readOperationsMap().forEach((method, operation) -> {
                    completeParameters(path, operation);
                    for (int status : errors(method, path, operation)) {
                        operation
                                .getResponses()
                                .putIfAbsent(String.valueOf(status), new ApiResponse().$ref(REFUSED + status));
                    }
                }));
        OpenApiHeaders.addTo(api);
    }

    /** Secret URLs take and return what the paths of events do. */
    private static void completeSecretUrls(OpenAPI api) {
        PathItem events = Objects.requireNonNull(api.getPaths().get(ApiPaths.TOPIC + "/events"));
        PathItem inbox = Objects.requireNonNull(api.getPaths().get(SecretRoute.INBOXES + SECRET));
        var body = new RequestBody().content(new Content());
        body.getContent().putAll(events.getPost().getRequestBody().getContent());
        // An inbox does not unpack this envelope.
        body.getContent().remove("application/vnd.keptlog.events+json");
        inbox.getPost().setRequestBody(body);
        inbox.getPut().setRequestBody(body);
        Operation link = Objects.requireNonNull(api.getPaths().get(SecretRoute.READ_LINKS + SECRET))
                .getGet();
        link.setParameters(events.getGet().getParameters().stream()
                .filter(parameter -> !parameter.getIn().equals("path"))
                .toList());
        link.setResponses(new ApiResponses()
                .addApiResponse("200", events.getGet().getResponses().get("200")));
    }

    // Members and parameters

    @SuppressWarnings({"unchecked", "rawtypes"})
    private static void useSnakeCase(Schema schema) {
        Map<String, Schema> properties = schema.getProperties();
        List<String> required = schema.getRequired();
        if (properties != null) {
            var renamed = new LinkedHashMap<String, Schema>();
            properties.forEach((name, property) -> renamed.put(snakeCase(name), property));
            schema.setProperties(renamed);
        }
        if (required != null) {
            // The setter drops names that are not among the properties.
            schema.setRequired(required.stream()
                    .map(OpenApiConfiguration::snakeCase)
                    .sorted()
                    .toList());
        }
    }

    private static String snakeCase(String javaName) {
        return javaName.replaceAll("([a-z0-9])([A-Z])", "$1_$2").toLowerCase(Locale.ROOT);
    }

    /** Adds the path parameters that a method reads from its request, and what generators of clients and Swagger UI need. */
    private static void completeParameters(String path, Operation operation) {
        List<Parameter> given = operation.getParameters() == null ? List.of() : operation.getParameters();
        var parameters = new ArrayList<Parameter>();
        Matcher names = PATH_PARAMETER.matcher(path);
        while (names.find()) {
            if (given.stream().noneMatch(p -> p.getName().equals(names.group(1)))) {
                parameters.add(new PathParameter().name(names.group(1)).schema(new StringSchema()));
            }
        }
        parameters.addAll(given);
        operation.setParameters(parameters.isEmpty() ? null : parameters);
        for (Parameter parameter : parameters) {
            Schema<?> schema = parameter.getSchema();
            if (Set.of("integer").equals(schema.getTypes()) && schema.getFormat() == null) {
                // Otherwise generated clients use signed 32-bit integers.
                schema.setFormat(schema.getMaximum() == null ? "uint64" : "int64");
            }
            if (parameter.getExample() == null) {
                parameter.setExample(PARAMETER_EXAMPLES.get(parameter.getName()));
            }
        }
    }

    // Errors

    /**
     * The error statuses of an operation. Errors that happen before an operation is selected (such as 405) and defects of the server are
     * left out.
     */
    private static Set<Integer> errors(HttpMethod method, String path, Operation operation) {
        var statuses = new TreeSet<Integer>(Set.of(400));
        boolean needsLogin =
                operation.getSecurity() == null || !operation.getSecurity().isEmpty() || path.endsWith(SECRET);
        if (needsLogin) {
            statuses.addAll(List.of(401, 429, 503));
            if (!FOR_EVERY_USER.contains(operation.getOperationId())) {
                statuses.add(403);
            }
            if (method != HttpMethod.GET) {
                statuses.add(507);
            }
        }
        if (path.contains("{")) {
            statuses.add(404);
        }
        if (path.startsWith("/admin/")
                || path.startsWith("/bookies")
                || path.equals("/cluster/partitions")
                || path.equals("/cluster/status")
                || path.equals("/cluster/zookeeper")
                || path.contains("/replication")
                || isConditional(operation)) {
            statuses.add(412);
        }
        if (operation.getResponses().values().stream().anyMatch(reply -> reply.getContent() != null)) {
            statuses.add(406);
        }
        if (operation.getRequestBody() != null) {
            statuses.addAll(List.of(401, 408, 413, 415, 429, 503));
        }
        if (MAY_CONFLICT.contains(operation.getOperationId())) {
            statuses.add(409);
        }
        if (MAY_FAIL_IN_STORAGE.contains(operation.getOperationId())) {
            statuses.addAll(List.of(500, 504));
        }
        return statuses;
    }

    private static boolean isConditional(Operation operation) {
        return operation.getParameters() != null
                && operation.getParameters().stream()
                        .anyMatch(parameter -> parameter.getName().startsWith("If-"));
    }
}
