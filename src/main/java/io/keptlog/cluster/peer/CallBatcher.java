// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import io.keptlog.cluster.peer.proto.ManyReply;
import io.keptlog.cluster.peer.proto.ManyRequest;
import io.keptlog.domain.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets small requests of one kind for one other broker share a call. While that broker has none of them to answer,
 * nothing waits. Each keeps its own deadline and result, so a slow partition delays no other. Thread-safe.
 *
 * @param <A> the reply to one request
 */
final class CallBatcher<A> {
    /** About the time in which a request hands over all its batches. */
    static final Duration LINGER = Duration.ofNanos(250_000);

    /** For a longer request, a call costs little beside its bytes. */
    private static final int SMALL_BYTES = 64 << 10;

    private static final int CALL_MAX_BYTES = 1 << 20;
    static final int CALL_MAX_PARTS = 256;

    private final Caller caller;
    private final Parser<A> replies;
    private final boolean write;
    private final Duration linger;
    private final AtomicInteger inFlight = new AtomicInteger();
    private @Nullable SharedCall gathering;

    /** Starts a call without waiting for it. */
    interface Caller {
        void start(ManyRequest request, PeerCall call, StreamObserver<ManyReply> replies);
    }

    private record Part(ByteString request, Deadline deadline, CompletableFuture<ByteString> reply) {}

    /** @param write whether a request must not be repeated once it may have arrived */
    CallBatcher(Caller caller, Parser<A> replies, boolean write, Duration linger) {
        this.caller = caller;
        this.replies = replies;
        this.write = write;
        this.linger = linger;
    }

    /** @param alone makes a call for this request only */
    A call(MessageLite request, Deadline deadline, Supplier<A> alone) {
        boolean busy = inFlight.getAndIncrement() > 0;
        try {
            return busy && request.getSerializedSize() <= SMALL_BYTES
                    ? share(new Part(request.toByteString(), deadline, new CompletableFuture<>()))
                    : alone.get();
        } finally {
            inFlight.decrementAndGet();
        }
    }

    private A share(Part part) {
        SharedCall shared;
        boolean first;
        synchronized (this) {
            shared = gathering == null || gathering.full ? new SharedCall() : gathering;
            gathering = shared;
            first = shared.parts.isEmpty();
            shared.add(part);
        }
        if (first) {
            Deadline.in(linger).parkUntil(shared::isFull);
            synchronized (this) {
                gathering = shared.equals(gathering) ? null : gathering;
            }
            shared.start();
        }
        part.deadline.parkUntilDone(part.reply);
        try {
            return PeerCodec.parse(replies, part.deadline.get(part.reply));
        } catch (TimeoutException e) {
            // The call may still leave, for the sake of the others.
            StatusRuntimeException late = Status.DEADLINE_EXCEEDED.withCause(e).asRuntimeException();
            throw write ? PeerCall.mayBeStored(late) : PeerCall.unreachable(late);
        } catch (ExecutionException e) {
            throw shared.explain(Status.fromThrowable(e).asRuntimeException(Status.trailersFromThrowable(e)));
        }
    }

    /** Its list does not change once it has started. */
    private final class SharedCall implements StreamObserver<ManyReply> {
        private final List<Part> parts = new ArrayList<>();
        private final Thread starter = Thread.currentThread();
        private int bytes;
        private volatile boolean full;
        private @Nullable PeerCall call;

        boolean isFull() {
            return full;
        }

        void add(Part part) {
            parts.add(part);
            bytes += part.request.size();
            if (parts.size() == CALL_MAX_PARTS || bytes >= CALL_MAX_BYTES) {
                full = true;
                LockSupport.unpark(starter);
            }
        }

        void start() {
            var request = ManyRequest.newBuilder();
            Deadline last = parts.getFirst().deadline;
            for (Part part : parts) {
                last = part.deadline.atNanos() - last.atNanos() > 0 ? part.deadline : last;
            }
            for (Part part : parts) {
                request.addPartsBuilder()
                        .setRequest(part.request)
                        .setEarlierNanos(last.atNanos() - part.deadline.atNanos());
            }
            call = new PeerCall(last, write);
            try {
                caller.start(request.build(), call, this);
            } catch (RuntimeException e) {
                onError(e);
            }
        }

        RuntimeException explain(StatusRuntimeException failure) {
            return Objects.requireNonNull(call).explain(failure);
        }

        @Override
        public void onNext(ManyReply result) {
            CompletableFuture<ByteString> reply = parts.get(result.getIndex()).reply;
            if (result.hasReply()) {
                reply.complete(result.getReply());
            } else {
                reply.completeExceptionally(PeerCodec.status(result.getRefusal()));
            }
        }

        @Override
        public void onError(Throwable failure) {
            parts.forEach(part -> part.reply.completeExceptionally(failure));
        }

        @Override
        public void onCompleted() {
            if (parts.stream().anyMatch(part -> !part.reply.isDone())) {
                onError(Status.INTERNAL.asRuntimeException());
            }
        }
    }
}
