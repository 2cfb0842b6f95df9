// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import com.google.common.base.Utf8;
import com.google.common.primitives.Ints;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Supplier;
import org.springframework.http.converter.HttpMessageNotReadableException;
import org.springframework.http.server.ServletServerHttpRequest;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.exc.StreamConstraintsException;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Reads a small body as a JSON object, whatever its content type says, and refuses unknown members. No body is the same as an empty object. */
public final class StrictBody {
    /** A tree needs far more memory for a token than its text does. A body of the usual size has fewer than these. */
    private static final int TOKENS_MAX = 50_000;

    private static final JsonMapper FEW_VALUES = JsonMapper.builder(JsonFactory.builder()
                    .streamReadConstraints(StreamReadConstraints.builder()
                            .maxTokenCount(TOKENS_MAX)
                            .maxNestingDepth(Limits.JSON_DEPTH_MAX)
                            .maxNumberLength(Limits.JSON_NUMBER_MAX_CHARS)
                            .build())
                    .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                    .build())
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    private StrictBody() {}

    /**
     * Call this before asking for any parameter: Tomcat would take what {@code curl -d} sends for a form.
     *
     * @param elsewhere as for {@link Extras#refuseMembers}
     */
    public static <T> T read(
            HttpServletRequest request,
            JsonMapper mapper,
            Class<T> type,
            List<String> members,
            Supplier<List<Setting>> elsewhere)
            throws IOException {
        return bind(object(request, mapper, members, elsewhere), request, mapper, type);
    }

    /** The same for a body of a few long texts, which may be larger than others. It limits the values instead. */
    public static <T> T readLarge(HttpServletRequest request, JsonMapper mapper, Class<T> type, List<String> members)
            throws IOException {
        return bind(largeObject(request, members), request, mapper, type);
    }

    /** The same, for a route that checks the members further before it binds them. */
    public static JsonNode largeObject(HttpServletRequest request, List<String> members) throws IOException {
        return object(request, FEW_VALUES, members, List::of);
    }

    /** Converts an object that {@link #object} has returned. */
    public static <T> T bind(JsonNode object, HttpServletRequest request, JsonMapper mapper, Class<T> type) {
        try {
            return mapper.treeToValue(object, type);
        } catch (JacksonException e) {
            throw unreadable(e, request);
        }
    }

    /** The same, for a route that reads the members itself, or has none. */
    public static JsonNode object(
            HttpServletRequest request, JsonMapper mapper, List<String> members, Supplier<List<Setting>> elsewhere)
            throws IOException {
        return object(text(request), request, mapper, members, elsewhere);
    }

    /** The same, for a body that was read with {@link #text}. */
    public static JsonNode object(
            String text,
            HttpServletRequest request,
            JsonMapper mapper,
            List<String> members,
            Supplier<List<Setting>> elsewhere) {
        JsonNode body;
        try {
            body = text.isEmpty() ? mapper.missingNode() : mapper.readTree(text);
        } catch (JacksonException e) {
            if (e instanceof StreamConstraintsException
                    && e.getOriginalMessage().startsWith("Token count")) {
                throw new KeptlogException(
                        ErrorCode.PAYLOAD_TOO_LARGE, "The body can have at most " + TOKENS_MAX + " names and values.");
            }
            throw unreadable(e, request);
        }
        if (body.isMissingNode() || body.isNull()) {
            return mapper.createObjectNode();
        }
        if (!body.isObject()) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, "The body must be a JSON object.");
        }
        if (!members.containsAll(body.propertyNames())) {
            Extras.refuseMembers(body.propertyNames(), members, elsewhere.get());
        }
        return body;
    }

    /** Reads the whole body as UTF-8, without a byte order mark. */
    public static String text(HttpServletRequest request) throws IOException {
        var in = request.getInputStream();
        long declared = request.getContentLengthLong();
        if (declared == 0) {
            return "";
        }
        // Without a length, the stream allocates 16 KiB. The extra byte makes it read on to the end, where the caller
        // is checked again.
        byte[] bytes = declared < 0 ? in.readAllBytes() : in.readNBytes(Ints.saturatedCast(declared + 1));
        if (!Utf8.isWellFormed(bytes)) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, "The body is not valid UTF-8.");
        }
        String text = new String(bytes, StandardCharsets.UTF_8);
        return text.startsWith("\uFEFF") ? text.substring(1) : text;
    }

    /** As Spring reports it, so that the client gets the same explanation as from other routes. */
    private static HttpMessageNotReadableException unreadable(JacksonException cause, HttpServletRequest request) {
        return new HttpMessageNotReadableException(
                "The body cannot be read.", cause, new ServletServerHttpRequest(request));
    }
}
