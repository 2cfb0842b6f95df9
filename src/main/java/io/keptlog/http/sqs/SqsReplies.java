// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.sqs.QueueAttribute;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import tools.jackson.core.json.JsonWriteFeature;
import tools.jackson.databind.json.JsonMapper;

/** Writes replies and errors as SQS does. */
final class SqsReplies {
    static final String CONTENT_TYPE = "application/x-amz-json-1.0";

    static final JsonMapper JSON = JsonMapper.builder()
            // A long text is written in pieces, which may end between the two halves of a character.
            .disable(JsonWriteFeature.COMBINE_UNICODE_SURROGATES_IN_UTF8)
            .build();

    /** The errors that a request gets while its partition changes its owner. Celery stops polling after a 5xx, so a receive comes back empty instead. */
    private static final Set<ErrorCode> PARTITION_MOVES = EnumSet.of(
            ErrorCode.NOT_PRIMARY,
            ErrorCode.TRANSIENT_NOT_ACCEPTED,
            ErrorCode.PARTITION_NOT_FOUND,
            ErrorCode.OFFSET_WRITE_TIMEOUT,
            ErrorCode.SHUTTING_DOWN);

    private SqsReplies() {}

    static void write(HttpServletResponse response, Map<String, ?> body) throws IOException {
        write(response, CONTENT_TYPE, JSON.writeValueAsBytes(body));
    }

    static void write(HttpServletResponse response, String type, byte[] body) throws IOException {
        response.setContentType(type);
        response.setContentLength(body.length);
        response.getOutputStream().write(body);
    }

    static void refuse(HttpServletResponse response, @Nullable Action action, KeptlogException failure)
            throws IOException {
        if (action == Action.RECEIVE_MESSAGE && PARTITION_MOVES.contains(failure.code())) {
            response.setStatus(HttpServletResponse.SC_OK);
            write(response, Map.of());
            return;
        }
        SqsError error = errorOf(action, failure);
        response.setStatus(status(error, failure));
        nameError(response, error);
        write(response, Map.of("__type", "com.amazonaws.sqs#" + error.shape(), "message", message(failure)));
    }

    /** A request that is too large to be parsed has most likely broken one of these limits. */
    private static String message(KeptlogException failure) {
        return failure.code() != ErrorCode.PAYLOAD_TOO_LARGE
                ? failure.reason()
                : "A message or a batch can have at most " + QueueAttribute.MESSAGE_MAX_BYTES + " bytes, and a batch "
                        + Parameters.BATCH_MAX_ENTRIES + " entries. " + failure.reason();
    }

    static void nameError(HttpServletResponse response, SqsError error) {
        ReplyHeader.SQS_ERROR.set(response, error.code() + ";Sender");
    }

    /** The server's own failures keep their status, except 507, which the SDKs for Go and JavaScript don't retry. */
    static int status(SqsError error, KeptlogException failure) {
        int own = failure.code() == ErrorCode.NO_SPACE
                ? HttpServletResponse.SC_SERVICE_UNAVAILABLE
                : ErrorWriter.status(failure.code());
        return own >= HttpServletResponse.SC_INTERNAL_SERVER_ERROR ? own : ErrorWriter.status(error.kind());
    }

    static SqsError errorOf(@Nullable Action action, KeptlogException failure) {
        if (failure instanceof SqsException named) {
            return named.error();
        }
        return switch (failure.code()) {
            case UNAUTHENTICATED -> SqsError.INVALID_CLIENT_TOKEN_ID;
            case UNAUTHORIZED -> SqsError.ACCESS_DENIED;
            case STREAM_ID_NOT_FOUND, TOPIC_ID_NOT_FOUND, CONSUMER_GROUP_ID_NOT_FOUND -> SqsError.QUEUE_DOES_NOT_EXIST;
            case CLAIM_NOT_FOUND -> SqsError.RECEIPT_HANDLE_IS_INVALID;
            case PAYLOAD_TOO_LARGE ->
                action == Action.SEND_MESSAGE_BATCH
                        ? SqsError.BATCH_REQUEST_TOO_LONG
                        : SqsError.INVALID_PARAMETER_VALUE;
            case REQUEST_TIMEOUT -> SqsError.REQUEST_TIMEOUT;
            // The topic was purged during the request, and a retry finds the new partition.
            case PARTITION_NOT_FOUND -> SqsError.SERVICE_UNAVAILABLE;
            default -> ofStatus(ErrorWriter.status(failure.code()));
        };
    }

    private static SqsError ofStatus(int status) {
        if (status == HttpStatus.TOO_MANY_REQUESTS.value()) {
            return SqsError.REQUEST_THROTTLED;
        }
        if (status < HttpServletResponse.SC_INTERNAL_SERVER_ERROR) {
            return SqsError.INVALID_PARAMETER_VALUE;
        }
        return status == HttpServletResponse.SC_INTERNAL_SERVER_ERROR
                ? SqsError.INTERNAL_FAILURE
                : SqsError.SERVICE_UNAVAILABLE;
    }

    /** The reply to a batch. */
    static final class Batch {
        private final List<Map<String, Object>> successful = new ArrayList<>();
        private final List<Map<String, Object>> failed = new ArrayList<>();

        void succeeded(String id, Map<String, String> result) {
            var entry = new LinkedHashMap<String, Object>(Map.of("Id", id));
            entry.putAll(result);
            successful.add(entry);
        }

        void failed(String id, KeptlogException failure) {
            // As at AWS, a stale handle has another code in a batch than in a single call. Clients rely on both.
            SqsError error = failure.code() == ErrorCode.CLAIM_EXPIRED
                    ? SqsError.RECEIPT_HANDLE_IS_INVALID
                    : errorOf(null, failure);
            failed.add(Map.of(
                    "Id",
                    id,
                    "Code",
                    error.code(),
                    "Message",
                    failure.reason(),
                    "SenderFault",
                    error.kind() == ErrorCode.BAD_REQUEST));
        }

        void writeTo(HttpServletResponse response) throws IOException {
            write(response, Map.of("Successful", successful, "Failed", failed));
        }
    }
}
