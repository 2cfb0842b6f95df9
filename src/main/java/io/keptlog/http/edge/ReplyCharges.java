// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import com.google.common.io.CountingOutputStream;
import io.keptlog.domain.ReplyMemory;
import java.io.OutputStream;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.springframework.core.MethodParameter;
import org.springframework.http.HttpMethod;
import org.springframework.http.MediaType;
import org.springframework.http.converter.HttpMessageConverter;
import org.springframework.http.converter.json.JacksonJsonHttpMessageConverter;
import org.springframework.http.server.ServerHttpRequest;
import org.springframework.http.server.ServerHttpResponse;
import org.springframework.web.bind.annotation.RestControllerAdvice;
import org.springframework.web.servlet.mvc.method.annotation.ResponseBodyAdvice;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/**
 * Charges each object that a controller returns to the request's {@link ReplyMemory}, because it stays in memory until the
 * client has read the reply. If there is no room, a GET gets 503. Any other request may have changed something, so it gets
 * its reply.
 */
@RestControllerAdvice(basePackages = "io.keptlog.http")
class ReplyCharges implements ResponseBodyAdvice<Object> {
    /** Objects take about this many times the bytes of their JSON. */
    private static final int HEAP_PER_JSON_BYTE = 2;

    /** Stands for the source of one element of a {@link LazyList}. */
    private static final String LAZY_ELEMENT = " ".repeat(32);

    private final JsonMapper measuring;

    ReplyCharges(JsonMapper mapper) {
        var lazyLists = new SimpleModule().addSerializer(LazyList.class, new ValueSerializer<Object>() {
            @Override
            public void serialize(Object list, JsonGenerator json, SerializationContext context) {
                json.writeStartArray();
                IntStream.range(0, ((List<?>) list).size()).forEach(i -> json.writeString(LAZY_ELEMENT));
                json.writeEndArray();
            }
        });
        measuring = mapper.rebuild().addModule(lazyLists).build();
    }

    @Override
    public boolean supports(MethodParameter returned, Class<? extends HttpMessageConverter<?>> converter) {
        return JacksonJsonHttpMessageConverter.class.isAssignableFrom(converter);
    }

    @Override
    public @Nullable Object beforeBodyWrite(
            @Nullable Object body,
            MethodParameter returned,
            MediaType type,
            Class<? extends HttpMessageConverter<?>> converter,
            ServerHttpRequest request,
            ServerHttpResponse response) {
        if (body != null && ReplyMemory.CURRENT.isBound()) {
            var json = new CountingOutputStream(OutputStream.nullOutputStream());
            measuring.writeValue(json, body);
            long bytes = HEAP_PER_JSON_BYTE * json.getCount();
            if (request.getMethod().equals(HttpMethod.GET)) {
                ReplyMemory.current().hold(bytes);
            } else {
                ReplyMemory.current().holdAnyway(bytes);
            }
        }
        return body;
    }
}
