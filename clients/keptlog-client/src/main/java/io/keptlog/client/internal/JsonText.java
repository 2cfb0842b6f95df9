// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.exc.StreamConstraintsException;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.node.POJONode;
import tools.jackson.databind.util.RawValue;

/** Handles the results and the progress of jobs as text, because a tree of nodes would round their numbers. */
public final class JsonText {
    private static final Set<String> KEPT_AS_TEXT = Set.of("result", "progress");

    /** The server refuses a result or progress with more levels. */
    private static final int DEPTH_MAX = 100;

    /** Numbers are only copied, so their length costs nothing extra. */
    private static final JsonMapper JSON = JsonMapper.builder(JsonFactory.builder()
                    .streamReadConstraints(StreamReadConstraints.builder()
                            .maxNumberLength(Integer.MAX_VALUE)
                            .maxNameLength(Integer.MAX_VALUE)
                            .build())
                    .build())
            .disable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    private JsonText() {}

    /**
     * Returns the same JSON without white space.
     *
     * @throws JacksonException if the text is not exactly one JSON value, or is nested too deeply
     */
    public static String compact(String json) {
        try (JsonParser parser = JSON.createParser(json)) {
            if (parser.nextToken() == null) {
                throw new StreamReadException(parser, "The text is empty");
            }
            String value = copyValue(parser);
            if (parser.nextToken() != null) {
                throw new StreamReadException(parser, "The text has more than one value");
            }
            return value;
        }
    }

    /** Copies the value that begins at the parser's token, and leaves the parser at the value's last token. */
    private static String copyValue(JsonParser parser) {
        var bytes = new ByteArrayOutputStream();
        try (JsonGenerator out = JSON.createGenerator(bytes)) {
            int depth = 0;
            do {
                JsonToken token = parser.currentToken();
                if (token.isNumeric()) {
                    out.writeNumber(parser.getString());
                } else {
                    out.copyCurrentEvent(parser);
                }
                depth += token.isStructStart() ? 1 : token.isStructEnd() ? -1 : 0;
                if (depth > DEPTH_MAX) {
                    throw new StreamConstraintsException("It is nested deeper than " + DEPTH_MAX + " levels");
                }
            } while (depth > 0 && parser.nextToken() != null);
        }
        return bytes.toString(UTF_8);
    }

    /** Reads a reply that has one job. Its result and its progress stay text, which {@link #of} returns. */
    public static ObjectNode readJob(Answer answer) throws IOException {
        return read(answer, JsonText::readJob);
    }

    /** Reads the {@code jobs} of a reply in the same way. */
    public static List<ObjectNode> readJobs(Answer answer) throws IOException {
        return read(answer, parser -> {
            List<ObjectNode> jobs = new ArrayList<>();
            for (String name = parser.nextName(); name != null; name = parser.nextName()) {
                if (parser.nextToken() == JsonToken.START_ARRAY && name.equals("jobs")) {
                    while (parser.nextToken() == JsonToken.START_OBJECT) {
                        jobs.add(readJob(parser));
                    }
                } else {
                    parser.skipChildren();
                }
            }
            return jobs;
        });
    }

    /** @param members gets the parser at the beginning of the reply's object */
    private static <T> T read(Answer answer, Function<JsonParser, T> members) throws IOException {
        try (JsonParser parser = JSON.createParser(answer.body())) {
            if (parser.nextToken() != JsonToken.START_OBJECT) {
                throw new StreamReadException(parser, "Expected an object");
            }
            return members.apply(parser);
        } catch (JacksonException e) {
            throw new IOException("The reply is not a job in JSON. Is this the address of a Keptlog server?", e);
        }
    }

    private static ObjectNode readJob(JsonParser parser) {
        ObjectNode job = JSON.createObjectNode();
        for (String name = parser.nextName(); name != null; name = parser.nextName()) {
            parser.nextToken();
            if (KEPT_AS_TEXT.contains(name)) {
                job.putRawValue(name, new RawValue(copyValue(parser)));
            } else {
                job.set(name, JSON.readTree(parser));
            }
        }
        return job;
    }

    /** Returns the JSON of a job's result or progress. */
    public static String of(JsonNode member) {
        return member instanceof POJONode node && node.getPojo() instanceof RawValue raw
                ? String.valueOf(raw.rawValue())
                : member.toString();
    }
}
