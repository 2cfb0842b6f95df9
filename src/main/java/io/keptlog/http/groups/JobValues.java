// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import com.google.common.primitives.Longs;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.JobValue;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.TokenStreamFactory;
import tools.jackson.core.exc.StreamConstraintsException;
import tools.jackson.core.json.JsonFactory;

/**
 * Splits a worker's request body into its list of results or of progress, and the rest. The values are cut out of the text
 * as they are, so numbers keep all their digits, and no tree is built for them.
 *
 * @param values empty if the body has no such list
 * @param rest the same body with null in the place of the list
 */
record JobValues(List<JobValue> values, String rest) {
    /** Below the limits of common JSON parsers, which must be able to read the job that shows the value. */
    static final int DEPTH_MAX = 100;

    /** The body, the list and its element surround each value. */
    private static final int OUTER_LEVELS = 3;

    private static final String OFFSET = "offset";

    private static final JsonFactory JSON = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNestingDepth(OUTER_LEVELS + DEPTH_MAX)
                    .maxNumberLength(Integer.MAX_VALUE)
                    .maxNameLength(Integer.MAX_VALUE)
                    .build())
            .disable(TokenStreamFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
            .build();

    /**
     * @param list the name of the body's member that has the list
     * @param value the name of the member that has the value in each element of the list
     */
    static JobValues split(String body, String list, String value) {
        if (body.length() <= list.length()) {
            return new JobValues(List.of(), body);
        }
        boolean isInList = false;
        // Only a parser that has the whole text in one array reports exact positions.
        try (JsonParser parser = JSON.createParser(ObjectReadContext.empty(), body.toCharArray())) {
            if (parser.nextToken() == JsonToken.START_OBJECT) {
                for (String name = parser.nextName(); name != null; name = parser.nextName()) {
                    isInList = parser.nextToken() != JsonToken.VALUE_NULL && name.equals(list);
                    if (isInList) {
                        int from = start(parser);
                        List<JobValue> values = elements(parser, body, list, value);
                        return new JobValues(values, body.substring(0, from) + "null" + body.substring(end(parser)));
                    }
                    parser.skipChildren();
                }
            }
        } catch (JacksonException e) {
            // A mistake outside the list is left to the parser of the rest, which explains it as on other routes.
            if (isInList) {
                throw invalid(
                        list,
                        e instanceof StreamConstraintsException
                                ? "Each '" + value + "' can have at most " + DEPTH_MAX + " levels."
                                : "'" + list + "' is not valid JSON"
                                        + (e.getLocation() == null
                                                ? "."
                                                : " at character "
                                                        + (e.getLocation().getCharOffset() + 1) + "."));
            }
        }
        return new JobValues(List.of(), body);
    }

    private static List<JobValue> elements(JsonParser parser, String body, String list, String value) {
        if (parser.currentToken() != JsonToken.START_ARRAY) {
            throw wrongShape(list, value);
        }
        var values = new ArrayList<JobValue>();
        var offsets = new HashSet<Long>();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            JobValue element = parser.currentToken() == JsonToken.START_OBJECT ? element(parser, body, value) : null;
            if (element == null || values.size() == ClaimCall.MESSAGES_MAX) {
                throw wrongShape(list, value);
            }
            if (!offsets.add(element.offset())) {
                throw invalid(list, "Message " + element.offset() + " appears more than once in '" + list + "'.");
            }
            values.add(element);
        }
        return values;
    }

    /** Returns null unless the object has exactly an offset and a value. */
    private static @Nullable JobValue element(JsonParser parser, String body, String value) {
        Long offset = null;
        String json = null;
        for (String name = parser.nextName(); name != null; name = parser.nextName()) {
            JsonToken token = parser.nextToken();
            if (name.equals(OFFSET) && offset == null && token == JsonToken.VALUE_NUMBER_INT) {
                offset = Objects.requireNonNullElse(Longs.tryParse(parser.getString()), -1L);
            } else if (name.equals(value) && json == null) {
                int from = start(parser);
                parser.skipChildren().finishToken();
                json = body.substring(from, end(parser));
            } else {
                return null;
            }
        }
        return offset == null || offset < 0 || json == null
                ? null
                : new JobValue(offset, json.getBytes(StandardCharsets.UTF_8));
    }

    private static int start(JsonParser parser) {
        return (int) parser.currentTokenLocation().getCharOffset();
    }

    private static int end(JsonParser parser) {
        return (int) parser.currentLocation().getCharOffset();
    }

    private static KeptlogException wrongShape(String list, String value) {
        return invalid(
                list,
                "'" + list + "' must list at most " + ClaimCall.MESSAGES_MAX + " objects such as {\"offset\": 7, \""
                        + value + "\": 42}, each with just these two members.");
    }

    private static KeptlogException invalid(String field, String reason) {
        return new KeptlogException(ErrorCode.INVALID_FORMAT, reason, field);
    }
}
