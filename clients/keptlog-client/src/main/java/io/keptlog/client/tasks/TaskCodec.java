// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.lang.reflect.Type;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.AnnotationIntrospector;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectWriter;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.NopAnnotationIntrospector;
import tools.jackson.databind.json.JsonMapper;

/**
 * Turns tasks and results into plain JSON and back, with the application's mapper. Whatever that mapper's settings
 * are, a member that a job lacks gets Java's default, and {@link Members} decides about surplus ones. Thread-safe.
 */
final class TaskCodec {
    static final String MEMBERS_HEADER = "keptlog-members";

    private static final int PAYLOAD_MAX_BYTES = 1 << 20;

    private final JsonMapper json;
    private final ObjectWriter inGivenOrder;
    private final ObjectWriter withSortedMaps;
    /** Also writes the members that the application leaves out while they are null or have their default. */
    private final ObjectWriter withAllMembers;

    /** @param members the value of {@link #MEMBERS_HEADER}, or null for a task without members */
    @SuppressWarnings("ArrayRecordComponent")
    record Payload(byte[] json, @Nullable String members) {}

    /** @param surplus the paths that the sender has listed, and that the task neither takes nor ignores */
    record Decoded<T>(T task, List<String> surplus) {}

    /** A job that this code cannot read. The message says why. */
    static final class UnfitJobException extends Exception {
        private static final long serialVersionUID = 1;

        private final boolean isObject;

        UnfitJobException(String message, boolean isObject, @Nullable Throwable cause) {
            super(message, cause);
            this.isObject = isObject;
        }

        /** Whether the payload is a JSON object, which other code may be able to read. */
        boolean isObject() {
            return isObject;
        }
    }

    TaskCodec(JsonMapper mapper) {
        json = mapper.rebuild()
                .disable(
                        DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES,
                        DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES,
                        DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES,
                        DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES,
                        DeserializationFeature.UNWRAP_ROOT_VALUE)
                .disable(
                        SerializationFeature.FAIL_ON_EMPTY_BEANS,
                        SerializationFeature.INDENT_OUTPUT,
                        SerializationFeature.WRAP_ROOT_VALUE)
                // A time keeps its offset. In the mapper's zone, it could have another date than its sender has meant.
                .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
                .disable(DateTimeFeature.WRITE_DATES_WITH_CONTEXT_TIME_ZONE)
                .build();
        inGivenOrder = json.writer();
        withSortedMaps = inGivenOrder
                .with(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
                .without(SerializationFeature.FAIL_ON_ORDER_MAP_BY_INCOMPARABLE_KEY);
        JsonMapper.Builder listing = json.rebuild();
        withAllMembers = listing.annotationIntrospector(
                        AnnotationIntrospector.pair(new AlwaysIncluded(), listing.annotationIntrospector()))
                .build()
                .writer();
    }

    private static final class AlwaysIncluded extends NopAnnotationIntrospector {
        private static final long serialVersionUID = 1;

        @Override
        public JsonInclude.Value findPropertyInclusion(MapperConfig<?> config, Annotated member) {
            return JsonInclude.Value.construct(JsonInclude.Include.ALWAYS, JsonInclude.Include.ALWAYS);
        }
    }

    /**
     * @param isRepeatable whether the caller may repeat the send under its own idempotency key. Maps are then sorted,
     *     because the order of {@code Map.of} differs between two runs
     * @throws IllegalArgumentException if the task is no JSON object, or is too large
     */
    Payload encode(Object task, boolean isRepeatable) {
        var bytes = new ByteArrayOutputStream();
        Members members;
        try {
            members = write(isRepeatable ? withSortedMaps : inGivenOrder, task, bytes);
        } catch (JacksonException e) {
            throw new IllegalArgumentException(nameOf(task) + " cannot be written as JSON: " + e.getMessage(), e);
        }
        byte[] payload = bytes.toByteArray();
        if (payload.length == 0 || payload[0] != '{') {
            throw new IllegalArgumentException(nameOf(task) + " must be written as a JSON object.");
        }
        if (payload.length > PAYLOAD_MAX_BYTES) {
            throw new IllegalArgumentException(
                    nameOf(task) + " has " + payload.length
                            + " bytes as JSON, but a job can have at most 1 MiB. Send an id, and load the rest in the handler.");
        }
        return new Payload(payload, members.header());
    }

    private static String nameOf(Object task) {
        return "The task " + task.getClass().getName();
    }

    private static Members write(ObjectWriter writer, Object value, OutputStream out) {
        try (var recorder = new MemberRecorder(writer.createGenerator(out))) {
            writer.writeValue(recorder, value);
            return recorder.members();
        }
    }

    /**
     * @param members the job's {@link #MEMBERS_HEADER}, or null if it has none
     * @param ignores paths such as {@code order.lines.*.gift}, which may be listed although the task lacks them
     */
    <T> Decoded<T> decode(Class<T> type, byte[] payload, @Nullable String members, List<String> ignores)
            throws UnfitJobException {
        T task;
        try {
            task = beginsAsObject(payload) ? json.readValue(payload, type) : null;
        } catch (JacksonException e) {
            throw isObject(payload)
                    ? new UnfitJobException("The job does not fit " + type.getName() + ": " + e.getMessage(), true, e)
                    : noObject(e);
        }
        if (task == null) {
            throw noObject(null);
        }
        return new Decoded<>(task, members == null ? List.of() : surplus(task, members, ignores));
    }

    private List<String> surplus(Object task, String listed, List<String> ignores) throws UnfitJobException {
        try {
            Members own = write(withAllMembers, task, OutputStream.nullOutputStream());
            if (listed.equals(own.header())) {
                return List.of();
            }
            JsonNode tree = JsonMapper.shared().readTree(listed);
            if (!tree.isObject()) {
                throw new UnfitJobException("The job's header " + MEMBERS_HEADER + " is no JSON object.", true, null);
            }
            return own.missing(tree, ignores);
        } catch (JacksonException e) {
            throw new UnfitJobException(
                    "The job's header " + MEMBERS_HEADER + " cannot be compared with its task: " + e.getMessage(),
                    true,
                    e);
        }
    }

    private static UnfitJobException noObject(@Nullable Throwable cause) {
        return new UnfitJobException("The job's payload is no JSON object.", false, cause);
    }

    private boolean beginsAsObject(byte[] payload) {
        if (payload.length > 0 && payload[0] == '{') {
            return true;
        }
        try (JsonParser parser = json.createParser(payload)) {
            return parser.nextToken() == JsonToken.START_OBJECT;
        }
    }

    private static boolean isObject(byte[] payload) {
        try {
            return JsonMapper.shared().readTree(payload).isObject();
        } catch (JacksonException noJson) {
            return false;
        }
    }

    /** @throws JacksonException if the value cannot be JSON */
    String write(Object value) {
        return inGivenOrder.writeValueAsString(value);
    }

    /**
     * Reads a result or a progress. A task of {@link Void} has no result, whatever its handler has returned.
     *
     * @throws JacksonException if the JSON does not fit the type
     */
    @SuppressWarnings("TypeParameterUnusedInFormals")
    <V> @Nullable V read(@Nullable String value, JavaType type) {
        return value == null || type.hasRawClass(Void.class) ? null : json.readValue(value, type);
    }

    JavaType typeOf(Type type) {
        return json.constructType(type);
    }
}
