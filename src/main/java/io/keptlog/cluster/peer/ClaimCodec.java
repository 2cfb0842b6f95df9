// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.keptlog.cluster.peer.proto.ClaimsRequest;
import io.keptlog.cluster.peer.proto.Partition;
import io.keptlog.cluster.peer.proto.Report;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.Reported;
import io.keptlog.domain.message.Slice;
import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;
import tools.jackson.databind.json.JsonMapper;

/** The calls of groups between brokers, as JSON under the name of their type. */
final class ClaimCodec {
    private static final JsonMapper JSON = JsonMapper.builder()
            .withConfigOverride(Slice.class, type -> type.setIsIgnoredType(true))
            .build();
    private static final Map<String, Class<?>> CALLS = Arrays.stream(ClaimCall.class.getDeclaredClasses())
            .filter(Class::isRecord)
            .collect(Collectors.toUnmodifiableMap(Class::getSimpleName, type -> type));

    private ClaimCodec() {}

    static ClaimsRequest request(Partition partition, int groupId, ClaimCall<?> call) {
        return ClaimsRequest.newBuilder()
                .setPartition(partition)
                .setGroupId(groupId)
                .setCall(call.getClass().getSimpleName())
                .setJson(json(call))
                .build();
    }

    static ClaimCall<?> call(ClaimsRequest request) {
        Class<?> type = CALLS.get(request.getCall());
        if (type == null) {
            throw KeptlogException.retryable(
                    ErrorCode.UPGRADE_IN_PROGRESS,
                    "The broker that owns this partition does not know this call yet. Nothing was changed.",
                    5);
        }
        return (ClaimCall<?>) JSON.readValue(request.getJson().newInput(), type);
    }

    static Report reply(Object reply) {
        return Report.newBuilder().setJson(json(reply)).build();
    }

    static <R> R reply(Report reply, ClaimCall<R> call) {
        R result = JSON.readValue(reply.getJson().newInput(), call.replyType());
        Grant grant = Grant.in(result);
        if (grant != null && reply.hasMessages()) {
            var messages = PeerCodec.parse(io.keptlog.cluster.peer.proto.Slice.parser(), reply.getMessages());
            Grant whole = grant.with(PeerCodec.slice(messages));
            return call.replyType().cast(result instanceof Reported reported ? reported.with(whole) : whole);
        }
        return result;
    }

    private static ByteString json(Object value) {
        return UnsafeByteOperations.unsafeWrap(JSON.writeValueAsBytes(value));
    }
}
