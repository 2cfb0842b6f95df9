// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import io.grpc.CallOptions;
import io.grpc.ClientStreamTracer;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** One call to another broker. It knows whether the request has left this one, and so what a failure means. */
final class PeerCall extends ClientStreamTracer {
    /** The other broker has not started the request. */
    private static final Set<Status.Code> REFUSED_UNSEEN =
            Set.of(Status.Code.UNIMPLEMENTED, Status.Code.UNAUTHENTICATED);

    private final Deadline deadline;
    private final boolean write;
    private volatile boolean sent;

    PeerCall(Deadline deadline, boolean write) {
        this.deadline = deadline;
        this.write = write;
    }

    CallOptions options() {
        return CallOptions.DEFAULT
                .withDeadlineAfter(Math.max(1, deadline.remainingNanos()), TimeUnit.NANOSECONDS)
                .withStreamTracerFactory(new ClientStreamTracer.Factory() {
                    @Override
                    public ClientStreamTracer newClientStreamTracer(
                            ClientStreamTracer.StreamInfo info, Metadata headers) {
                        return PeerCall.this;
                    }
                });
    }

    @Override
    public void outboundHeaders() {
        sent = true;
    }

    KeptlogException explain(StatusRuntimeException e) {
        KeptlogException refusal = PeerCodec.refusal(e);
        if (refusal != null) {
            return write && refusal.code() == ErrorCode.INTERNAL_ERROR ? ClusterErrors.afterAppend(refusal) : refusal;
        }
        if (write && sent && !REFUSED_UNSEEN.contains(e.getStatus().getCode())) {
            return mayBeStored(e);
        }
        return unreachable(e);
    }

    /** Nothing was done, or it was a question: whoever owns the partition then can be asked again. */
    static KeptlogException unreachable(StatusRuntimeException e) {
        return new KeptlogException(
                ErrorCode.NOT_PRIMARY,
                "The broker that owns the partition cannot be reached ("
                        + inPlainWords(e.getStatus().getCode()) + ").",
                null,
                1,
                Map.of(),
                e);
    }

    static KeptlogException mayBeStored(StatusRuntimeException e) {
        return KeptlogException.causedBy(
                e,
                ErrorCode.PRODUCE_TIMEOUT,
                "The broker that owns the partition has not answered ("
                        + inPlainWords(e.getStatus().getCode()) + "); the write may be stored.");
    }

    /** gRPC's own descriptions mean nothing to a client, and name addresses inside the cluster. */
    private static String inPlainWords(Status.Code code) {
        return switch (code) {
            case DEADLINE_EXCEEDED -> "it took too long";
            case UNAVAILABLE, CANCELLED -> "the connection failed";
            case UNAUTHENTICATED ->
                "it does not accept this broker's secret, or their clocks are more than "
                        + Limits.CLOCKS_APART_MAX_SECONDS + " s apart";
            case UNIMPLEMENTED -> "its version does not know this request";
            default -> "gRPC status " + code;
        };
    }
}
