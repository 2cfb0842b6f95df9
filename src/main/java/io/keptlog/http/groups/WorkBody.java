// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall.Release;
import io.keptlog.domain.claims.JobOutcome;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.groups.WorkService.Outcome;
import jakarta.servlet.http.HttpServletResponse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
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
 * Reads the body of {@code POST …/work} without building a tree. Results and progress are cut out of the text as they
 * are. A result that cannot be stored is replaced by the reason, so its job is still done.
 */
final class WorkBody {
    static final int JOBS_MAX = 10_000;
    static final int UNANSWERED_MAX = 16;
    /** Every number with so many digits fits into a long. */
    private static final int OFFSET_DIGITS_MAX = 18;

    private static final int RESULT_ERROR_MAX_BYTES = 1 << 10;

    /** No result of the allowed size is deeper. Each level costs the parser an object. */
    private static final int PARSED_DEPTH_MAX = JobValue.RESULT_MAX_BYTES / 2 + 8;

    private static final Pattern CALL_ID = Pattern.compile("[!-~]{1,64}");
    /** Matches each escape of JSON. Its group has the digits of half a surrogate pair. */
    private static final Pattern ESCAPE = Pattern.compile(
            "\\\\(?:ud[89ab]\\p{XDigit}{2}\\\\ud[c-f]\\p{XDigit}{2}|u(d[89a-f]\\p{XDigit}{2})|.)",
            Pattern.CASE_INSENSITIVE);

    private static final String OUTCOMES = "outcomes";
    private static final String EXTEND = "extend";
    private static final String PROGRESS = "progress";
    private static final String UNANSWERED = "unanswered";
    private static final String CLAIM_ID = "claim_id";
    private static final String OFFSET = "offset";
    private static final String OFFSETS = "offsets";
    private static final String OUTCOME = "outcome";
    private static final String RESULT = "result";
    private static final String RESULT_ERROR = "result_error";
    private static final String ON_DEAD = "on_dead";
    private static final String REASON = "reason";
    private static final String DETAIL = "detail";
    private static final List<String> MEMBERS = List.of(OUTCOMES, EXTEND, PROGRESS, UNANSWERED);
    private static final List<String> OF_OUTCOME = List.of(
            CLAIM_ID,
            OFFSET,
            OFFSETS,
            OUTCOME,
            RESULT,
            RESULT_ERROR,
            REASON,
            DETAIL,
            Releases.DELAY,
            Releases.MIN_DELAY,
            ON_DEAD);
    private static final List<String> OF_PROGRESS = List.of(CLAIM_ID, OFFSET, PROGRESS);

    private static final JsonFactory JSON = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNestingDepth(PARSED_DEPTH_MAX)
                    .maxNumberLength(Integer.MAX_VALUE)
                    .maxNameLength(Integer.MAX_VALUE)
                    .build())
            .disable(TokenStreamFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
            .build();

    /** Names a job within its claim. */
    record JobName(String claimId, long offset) {}

    record Detail(String reason, String text) {}

    final List<Outcome> outcomes = new ArrayList<>();
    final Map<String, List<JobValue>> extensions = new LinkedHashMap<>();
    final List<String> unanswered = new ArrayList<>();
    final Map<JobName, Detail> details = new HashMap<>();
    /** Says why the first result that cannot be stored was replaced; null if all can be stored. */
    @Nullable
    String resultNotKept;

    private final String text;
    private final JsonParser parser;
    private final HttpServletResponse response;
    private int jobs;

    private WorkBody(String text, JsonParser parser, HttpServletResponse response) {
        this.text = text;
        this.parser = parser;
        this.response = response;
    }

    /** @param response gets the warnings about what was cut or dropped */
    static WorkBody parse(String text, HttpServletResponse response) {
        // Only a parser that has the whole text in one array reports exact positions.
        try (JsonParser parser = JSON.createParser(ObjectReadContext.empty(), withWholeCharacters(text))) {
            var body = new WorkBody(text, parser, response);
            JsonToken first = parser.nextToken();
            if (first != null && first != JsonToken.VALUE_NULL) {
                body.readObject("The body", null, MEMBERS, body::readMember);
            }
            if (parser.nextToken() != null) {
                throw invalid(null, "The body must be one JSON object, with nothing after it.");
            }
            return body;
        } catch (StreamConstraintsException e) {
            throw invalid(null, "The body can have at most " + PARSED_DEPTH_MAX + " levels.");
        } catch (JacksonException e) {
            String place = e.getLocation() == null
                    ? "."
                    : " at character " + (e.getLocation().getCharOffset() + 1) + ".";
            throw invalid(null, "The body is not valid JSON" + place);
        }
    }

    /** The parser refuses half a surrogate pair in a member's name, which would let one result fail the whole call. */
    private static char[] withWholeCharacters(String text) {
        char[] characters = text.toCharArray();
        if (text.contains("\\ud") || text.contains("\\uD")) {
            ESCAPE.matcher(text)
                    .results()
                    .filter(escape -> escape.start(1) >= 0)
                    .forEach(half -> "fffd".getChars(0, 4, characters, half.start(1)));
        }
        return characters;
    }

    static String requireCallId(String id, String field) {
        if (!CALL_ID.matcher(id).matches()) {
            throw invalid(field, "The id of a call must have 1 to 64 characters of ASCII, without spaces.");
        }
        return id;
    }

    private void readMember(String name) {
        switch (name) {
            case OUTCOMES -> readList(name, JOBS_MAX, this::readOutcome);
            case EXTEND -> readList(name, JOBS_MAX, () -> extension(readText(name)));
            case PROGRESS -> readList(name, JOBS_MAX, this::readProgress);
            default -> readList(name, UNANSWERED_MAX, () -> unanswered.add(requireCallId(readText(name), name)));
        }
    }

    private List<JobValue> extension(String claimId) {
        return extensions.computeIfAbsent(claimId, first -> new ArrayList<>());
    }

    /** The members of one element of {@code outcomes} or of {@code progress}. */
    private final class Element {
        final Map<String, String> texts = new HashMap<>();
        final List<Long> offsets = new ArrayList<>();
        boolean hasOneOffset;
        boolean hasOffsetList;
        boolean onDead;

        @Nullable
        Value value;

        Element(String list, List<String> members) {
            readObject("Each element of '" + list + "'", list, members, this::read);
            if (!texts.containsKey(CLAIM_ID) || hasOneOffset == hasOffsetList) {
                String offset = members.contains(OFFSETS) ? "either 'offset' or 'offsets'" : "'offset'";
                throw invalid(list, "Each element of '" + list + "' needs 'claim_id' and " + offset + ".");
            }
        }

        private void read(String name) {
            if (name.equals(RESULT) || name.equals(PROGRESS)) {
                value = readValue();
            } else if (parser.currentToken() != JsonToken.VALUE_NULL) {
                switch (name) {
                    case OFFSET -> {
                        hasOneOffset = true;
                        offsets.add(readOffset(name));
                    }
                    case OFFSETS -> {
                        hasOffsetList = true;
                        readList(name, JOBS_MAX, () -> offsets.add(readOffset(name)));
                    }
                    case ON_DEAD -> onDead = readFlag(name);
                    default -> texts.put(name, readText(name));
                }
            }
        }

        String claimId() {
            return Objects.requireNonNull(texts.get(CLAIM_ID));
        }
    }

    private record Value(byte[] json, int depth, boolean hasBrokenName) {
        /** Returns null, or the end of a sentence that says why the value cannot be stored. */
        @Nullable
        String excess(int maxBytes) {
            if (json.length > maxBytes) {
                return "has " + json.length + " bytes, but can have at most " + maxBytes + ".";
            }
            if (hasBrokenName) {
                return "has half a surrogate pair in the name of a member, which many parsers refuse.";
            }
            return depth > JobValues.DEPTH_MAX
                    ? "has " + depth + " levels, but can have at most " + JobValues.DEPTH_MAX + "."
                    : null;
        }
    }

    private void readOutcome() {
        var element = new Element(OUTCOMES, OF_OUTCOME);
        jobs += element.offsets.size();
        if (jobs > JOBS_MAX) {
            throw invalid(OUTCOMES, "One call can report the outcomes of at most " + JOBS_MAX + " jobs.");
        }
        String word = element.texts.getOrDefault(OUTCOME, "");
        Release.Outcome release = Releases.outcome(word);
        if (release == null && !word.equalsIgnoreCase("done")) {
            throw invalid(OUTCOME, "'outcome' must be done, retry, return, unstarted or reject.");
        }
        if (element.value != null && (release != null || !element.hasOneOffset)) {
            throw invalid(RESULT, "Only the outcome done of a single 'offset' can have a 'result'.");
        }
        if (element.texts.containsKey(RESULT_ERROR)
                && (release != null || !element.hasOneOffset || element.value != null)) {
            throw invalid(
                    RESULT_ERROR,
                    "Only the outcome done of a single 'offset' can have a 'result_error', in place of its 'result'.");
        }
        if (element.onDead && (release == null || !release.isFailure())) {
            throw invalid(ON_DEAD, "Only the outcomes retry and reject can have 'on_dead'.");
        }
        if (release == null) {
            addDone(element);
        } else {
            addRelease(element, release);
        }
    }

    private void addDone(Element element) {
        for (String name : element.texts.keySet()) {
            if (!name.equals(CLAIM_ID) && !name.equals(OUTCOME) && !name.equals(RESULT_ERROR)) {
                throw invalid(name, "'" + name + "' cannot be combined with the outcome done.");
            }
        }
        outcomes.add(new Outcome(element.claimId(), JobOutcome.done(element.offsets, storedResult(element))));
    }

    private byte @Nullable [] storedResult(Element element) {
        String error = element.texts.get(RESULT_ERROR);
        if (error != null) {
            if (error.isBlank()) {
                throw invalid(RESULT_ERROR, "'result_error' must not be empty.");
            }
            return JobResult.encodeError(Releases.cut(error, RESULT_ERROR, RESULT_ERROR_MAX_BYTES, response));
        }
        Value result = element.value;
        if (result == null) {
            return null;
        }
        String excess = result.excess(JobValue.RESULT_MAX_BYTES);
        if (excess == null) {
            return result.json;
        }
        if (resultNotKept == null) {
            resultNotKept = "The result of job " + element.offsets.getFirst() + " " + excess;
        }
        return JobResult.encodeError("The result " + excess);
    }

    private void addRelease(Element element, Release.Outcome release) {
        Map<String, String> texts = element.texts;
        Releases.Pause pause = Releases.pause(release, texts.get(Releases.DELAY), texts.get(Releases.MIN_DELAY));
        String reason = Releases.reason(texts.get(REASON), response);
        outcomes.add(new Outcome(
                element.claimId(),
                new JobOutcome(
                        element.offsets,
                        release,
                        null,
                        pause.delayMillis(),
                        pause.minDelayMillis(),
                        reason,
                        element.onDead)));
        String detail = texts.getOrDefault(DETAIL, "");
        if (!detail.isBlank()) {
            var kept = new Detail(Objects.requireNonNullElse(reason, ""), detail);
            element.offsets.forEach(offset -> details.putIfAbsent(new JobName(element.claimId(), offset), kept));
        }
    }

    /** Progress that cannot be kept is dropped with a warning, because the worker must still keep its lease. */
    private void readProgress() {
        var element = new Element(PROGRESS, OF_PROGRESS);
        Value progress = element.value;
        if (progress == null) {
            throw invalid(PROGRESS, "Each element of 'progress' needs the member 'progress'.");
        }
        List<JobValue> ofClaim = extension(element.claimId());
        String excess = progress.excess(JobValue.PROGRESS_MAX_BYTES);
        if (excess == null) {
            ofClaim.add(new JobValue(element.offsets.getFirst(), progress.json));
        } else {
            Warning.PROGRESS_NOT_KEPT.add(response, "The progress of a job " + excess);
        }
    }

    // Each of the following methods begins at the first token of its value, and ends at the last one.

    private void readObject(String subject, @Nullable String field, List<String> members, Consumer<String> readMember) {
        if (parser.currentToken() != JsonToken.START_OBJECT) {
            throw invalid(field, subject + " must be a JSON object.");
        }
        Set<String> seen = new HashSet<>();
        for (String name = parser.nextName(); name != null; name = parser.nextName()) {
            if (!members.contains(name)) {
                Extras.refuseMembers(List.of(name), members, List.of());
            }
            if (!seen.add(name)) {
                throw invalid(name, "'" + name + "' appears more than once.");
            }
            parser.nextToken();
            readMember.accept(name);
        }
    }

    private void readList(String name, int max, Runnable readElement) {
        if (parser.currentToken() == JsonToken.VALUE_NULL) {
            return;
        }
        if (parser.currentToken() != JsonToken.START_ARRAY) {
            throw invalid(name, "'" + name + "' must be a list.");
        }
        for (int count = 1; parser.nextToken() != JsonToken.END_ARRAY; count++) {
            if (count > max) {
                throw invalid(name, "'" + name + "' can have at most " + max + " elements.");
            }
            readElement.run();
        }
    }

    private String readText(String name) {
        if (parser.currentToken() != JsonToken.VALUE_STRING) {
            throw invalid(name, "'" + name + "' takes only strings.");
        }
        return parser.getString();
    }

    private boolean readFlag(String name) {
        if (!parser.currentToken().isBoolean()) {
            throw invalid(name, "'" + name + "' must be true or false.");
        }
        return parser.currentToken() == JsonToken.VALUE_TRUE;
    }

    private long readOffset(String name) {
        boolean fits =
                parser.currentToken() == JsonToken.VALUE_NUMBER_INT && parser.getStringLength() <= OFFSET_DIGITS_MAX;
        long offset = fits ? parser.getLongValue() : -1;
        if (offset < 0) {
            throw invalid(name, "'" + name + "' takes only the offsets of a claim's jobs.");
        }
        return offset;
    }

    private Value readValue() {
        int from = (int) parser.currentTokenLocation().getCharOffset();
        int depth = parser.currentToken().isStructStart() ? 1 : 0;
        int deepest = depth;
        boolean hasReplacement = false;
        while (depth > 0) {
            JsonToken token = parser.nextToken();
            hasReplacement |=
                    token == JsonToken.PROPERTY_NAME && parser.currentName().contains("\ufffd");
            depth += token.isStructStart() ? 1 : token.isStructEnd() ? -1 : 0;
            deepest = Math.max(deepest, depth);
        }
        parser.finishToken();
        String json = text.substring(from, (int) parser.currentLocation().getCharOffset());
        boolean hasBrokenName = hasReplacement && !json.equals(new String(withWholeCharacters(json)));
        return new Value(json.getBytes(UTF_8), deepest, hasBrokenName);
    }

    private static KeptlogException invalid(@Nullable String field, String reason) {
        return new KeptlogException(ErrorCode.INVALID_FORMAT, reason, field);
    }
}
