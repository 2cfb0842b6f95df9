// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.keptlog.cluster.peer.proto.AppendReply;
import io.keptlog.cluster.peer.proto.AppendRequest;
import io.keptlog.cluster.peer.proto.ManyReply;
import io.keptlog.cluster.peer.proto.ManyRequest;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class CallBatcherTest {
    private static final long PATIENT_MILLIS = 50_000;

    private final BlockingQueue<Call> calls = new LinkedBlockingQueue<>();
    private final CompletableFuture<AppendReply> firstReply = new CompletableFuture<>();
    private final CallBatcher<AppendReply> batcher = new CallBatcher<>(
            (request, call, replies) -> calls.add(new Call(request, call, replies)),
            AppendReply.parser(),
            true,
            Duration.ofMinutes(1));

    private record Call(ManyRequest request, PeerCall progress, StreamObserver<ManyReply> replies) {
        ManyReply.Builder resultOf(int number) {
            List<Integer> numbers = request.getPartsList().stream()
                    .map(part -> PeerCodec.parse(AppendRequest.parser(), part.getRequest())
                            .getCount())
                    .toList();
            return ManyReply.newBuilder().setIndex(numbers.indexOf(number));
        }
    }

    /** The first append goes alone and at once. */
    @BeforeEach
    void keepTheOwnerBusy() throws Exception {
        var sent = new CompletableFuture<Void>();
        Thread.startVirtualThread(
                () -> batcher.call(AppendRequest.getDefaultInstance(), Deadline.inMillis(PATIENT_MILLIS), () -> {
                    sent.complete(null);
                    return firstReply.join();
                }));
        sent.get();
    }

    @AfterEach
    void answerTheFirst() {
        firstReply.complete(at(0));
    }

    private static AppendReply at(long offset) {
        return AppendReply.newBuilder().setBaseOffset(offset).build();
    }

    /** The offset or the error's code. A call of its own stores it at its number. */
    private Object append(int number, long millis) {
        try {
            return batcher.call(
                            AppendRequest.newBuilder().setCount(number).build(),
                            Deadline.inMillis(millis),
                            () -> at(number))
                    .getBaseOffset();
        } catch (KeptlogException e) {
            return e.code();
        }
    }

    /** Append 0 has no time. */
    private List<CompletableFuture<Object>> fillACall() {
        return IntStream.range(0, CallBatcher.CALL_MAX_PARTS)
                .mapToObj(number -> CompletableFuture.supplyAsync(
                        () -> append(number, number == 0 ? 0 : PATIENT_MILLIS), Thread::startVirtualThread))
                .toList();
    }

    @Test
    void appendsShareOneCallAndEachEndsByItself() throws Exception {
        var results = fillACall();
        Call call = calls.take();
        call.progress.outboundHeaders();
        assertThat(call.request.getPartsCount()).isEqualTo(results.size());
        assertThat(results.get(0).get()).isEqualTo(ErrorCode.PRODUCE_TIMEOUT);

        call.replies.onNext(call.resultOf(1).setReply(at(77).toByteString()).build());
        call.replies.onNext(call.resultOf(2)
                .setRefusal(PeerCodec.reason(new KeptlogException(ErrorCode.SEQUENCE_GAP, "gap")))
                .build());
        assertThat(results.get(1).get()).isEqualTo(77L);
        assertThat(results.get(2).get()).isEqualTo(ErrorCode.SEQUENCE_GAP);
        assertThat(results.get(3)).isNotDone();

        call.replies.onError(Status.UNAVAILABLE.asRuntimeException());
        assertThat(results.get(3).get()).as("it may be stored").isEqualTo(ErrorCode.PRODUCE_TIMEOUT);
    }

    @Test
    void appendsThatHaveNotLeftCanGoToAnotherOwner() throws Exception {
        var results = fillACall();
        calls.take().replies.onError(Status.UNAVAILABLE.asRuntimeException());
        assertThat(results.get(1).get()).isEqualTo(ErrorCode.NOT_PRIMARY);
    }
}
