// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import com.google.common.base.Splitter;
import com.google.common.hash.Hashing;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import jakarta.servlet.http.HttpServletRequest;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.method.HandlerMethod;
import tools.jackson.databind.json.JsonMapper;

/**
 * The headers {@code If-Match} and {@code If-None-Match} of a write, as in RFC 9110. An entity tag is a digest of the
 * resource's settings, so it is not stored, and all brokers compute the same one.
 *
 * @param ifMatch null if the request lacks the header
 * @param ifNoneMatch null if the request lacks the header
 */
public record Preconditions(
        @Nullable String ifMatch, @Nullable String ifNoneMatch) {
    /** Describes {@code If-Match} in openapi.yaml. */
    public static final String IF_MATCH = "The ETag that you have read. If it is out of date, the request gets 412.";

    /** Describes {@code If-None-Match} in openapi.yaml. */
    public static final String IF_NONE_MATCH = "With *, the request only creates, and gets 412 if the name is taken.";

    private static final int TAG_CHARS = 32;
    private static final Set<String> READS = Set.of("GET", "HEAD", "OPTIONS");
    private static final List<String> HEADERS = List.of(HttpHeaders.IF_MATCH, HttpHeaders.IF_NONE_MATCH);

    /**
     * Refuses a write with a precondition that its handler would ignore. A handler evaluates the headers that it has as
     * parameters.
     *
     * @throws KeptlogException BAD_REQUEST
     */
    static void refuseIgnored(HttpServletRequest request, Object handler) {
        if (READS.contains(request.getMethod())) {
            return;
        }
        for (String header : HEADERS) {
            if (request.getHeader(header) != null && !takes(handler, header)) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "This call cannot check the header " + header + ", so nothing was changed. Send it without.",
                        header);
            }
        }
    }

    private static boolean takes(Object handler, String header) {
        return handler instanceof HandlerMethod method
                && Stream.of(method.getMethodParameters())
                        .map(parameter -> parameter.getParameterAnnotation(RequestHeader.class))
                        .anyMatch(
                                declared -> declared != null && declared.name().equals(header));
    }

    /** @param settings a record whose maps are sorted. The tag is public, so the record must contain no secret */
    public static String entityTag(Record settings) {
        return '"' + digest(settings) + '"';
    }

    private static String digest(Record settings) {
        byte[] json = JsonMapper.shared().writeValueAsBytes(settings);
        return Hashing.sha256().hashBytes(json).toString().substring(0, TAG_CHARS);
    }

    /**
     * Call this with the very state that the write is applied to, so that no other write can come in between.
     *
     * @param noun what the error calls the resource, such as "schedule"
     * @param settings as for {@link #entityTag}, or null if the resource does not exist
     * @throws KeptlogException PRECONDITION_FAILED
     */
    public void require(String noun, @Nullable Record settings) {
        if (ifMatch != null && !matches(ifMatch, settings)) {
            throw new KeptlogException(
                    ErrorCode.PRECONDITION_FAILED,
                    "The " + noun + " was changed or deleted since you read it. Nothing was saved.",
                    HttpHeaders.IF_MATCH);
        }
        if (ifNoneMatch != null && matches(ifNoneMatch, settings)) {
            throw new KeptlogException(
                    ErrorCode.PRECONDITION_FAILED,
                    "The " + noun + " already exists. Nothing was saved.",
                    HttpHeaders.IF_NONE_MATCH);
        }
    }

    /**
     * A proxy that compresses a reply changes its tag: it marks the tag as weak, or appends a suffix such as
     * {@code -gzip}. Such tags count too.
     */
    private static boolean matches(String header, @Nullable Record settings) {
        if (settings == null) {
            return false;
        }
        String start = '"' + digest(settings);
        return Splitter.on(',')
                .trimResults()
                .splitToStream(header)
                .anyMatch(given -> given.equals("*") || given.startsWith(start) || given.startsWith("W/" + start));
    }
}
