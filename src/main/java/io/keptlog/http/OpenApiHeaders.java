// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.http.headers.ReplyHeader;
import io.swagger.v3.oas.models.OpenAPI;
import io.swagger.v3.oas.models.Operation;
import io.swagger.v3.oas.models.PathItem;
import io.swagger.v3.oas.models.headers.Header;
import io.swagger.v3.oas.models.media.BooleanSchema;
import io.swagger.v3.oas.models.media.IntegerSchema;
import io.swagger.v3.oas.models.media.Schema;
import io.swagger.v3.oas.models.media.StringSchema;
import io.swagger.v3.oas.models.responses.ApiResponse;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

/** Describes each {@link ReplyHeader} once in the OpenAPI document, and refers to it from the replies that have it. */
final class OpenApiHeaders {
    private OpenApiHeaders() {}

    static void addTo(OpenAPI api) {
        Map<String, ApiResponse> replies = new HashMap<>(api.getComponents().getResponses());
        for (PathItem path : api.getPaths().values()) {
            for (Operation operation : path.readOperations()) {
                operation
                        .getResponses()
                        .forEach((status, reply) -> replies.put(operation.getOperationId() + " " + status, reply));
            }
        }
        List<String> names = List.copyOf(replies.keySet());
        for (ReplyHeader header : ReplyHeader.values()) {
            var described = new Header().description(header.description()).schema(schema(header.type()));
            api.getComponents().addHeaders(header.wireName(), described);
            for (String name : header.repliesAmong(names)) {
                Objects.requireNonNull(replies.get(name))
                        .addHeaderObject(header.wireName(), new Header().$ref(header.wireName()));
            }
        }
    }

    private static Schema<?> schema(ReplyHeader.Type type) {
        return switch (type) {
            case TEXT -> new StringSchema();
            case BOOLEAN -> new BooleanSchema();
            case INT32, INT64, UINT64 -> new IntegerSchema().format(type.name().toLowerCase(Locale.ROOT));
        };
    }
}
