// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.common.primitives.Longs;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.Context;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.peer.proto.AppendReply;
import io.keptlog.cluster.peer.proto.AppendRequest;
import io.keptlog.cluster.peer.proto.ClaimsRequest;
import io.keptlog.cluster.peer.proto.ConsumerOffset;
import io.keptlog.cluster.peer.proto.ConsumerOffsetRequest;
import io.keptlog.cluster.peer.proto.ConsumerOffsets;
import io.keptlog.cluster.peer.proto.ConsumerRequest;
import io.keptlog.cluster.peer.proto.DeleteSegmentsRequest;
import io.keptlog.cluster.peer.proto.Evidence;
import io.keptlog.cluster.peer.proto.LogStatus;
import io.keptlog.cluster.peer.proto.ManyReply;
import io.keptlog.cluster.peer.proto.ManyRequest;
import io.keptlog.cluster.peer.proto.Nothing;
import io.keptlog.cluster.peer.proto.Offset;
import io.keptlog.cluster.peer.proto.OffsetAtRequest;
import io.keptlog.cluster.peer.proto.OffsetRequest;
import io.keptlog.cluster.peer.proto.Partition;
import io.keptlog.cluster.peer.proto.PeerGrpc;
import io.keptlog.cluster.peer.proto.ReadRequest;
import io.keptlog.cluster.peer.proto.Report;
import io.keptlog.cluster.peer.proto.Segments;
import io.keptlog.cluster.peer.proto.Slice;
import io.keptlog.cluster.peer.proto.Versions;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.Appended;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Answers the requests of other brokers for the partitions that this broker owns. */
public final class PeerService extends PeerGrpc.PeerImplBase {
    private static final Logger LOG = LoggerFactory.getLogger(PeerService.class);
    /** The reply needs a part of the caller's time. */
    private static final long RETURN_NANOS = TimeUnit.MILLISECONDS.toNanos(150);

    /** The caller holds them outside its budget for reads, for as long as it writes one reply. */
    private static final int GRANT_MESSAGES_MAX_BYTES = 16 << 10;

    private static final String NEWER_CATALOG = "lookup_revision";

    private final LocalPartitions partitions;
    private final Function<PartitionSpec, KeptDepth> auditedCopies;

    /**
     * @param auditedCopies what is known about the copies of a partition that this broker owns
     */
    public PeerService(LocalPartitions partitions, Function<PartitionSpec, KeptDepth> auditedCopies) {
        this.partitions = partitions;
        this.auditedCopies = auditedCopies;
    }

    private <A> void answer(StreamObserver<A> reply, Supplier<A> work) {
        answer(reply, work, partitions::current);
    }

    /** @param refusal what to tell the caller of a refusal */
    static <A> void answer(StreamObserver<A> reply, Supplier<A> work, UnaryOperator<KeptlogException> refusal) {
        A answer;
        try {
            answer = work.get();
        } catch (RuntimeException e) {
            reply.onError(PeerCodec.refusal(explained(e, refusal)));
            return;
        }
        reply.onNext(answer);
        reply.onCompleted();
    }

    private static KeptlogException explained(RuntimeException failure, UnaryOperator<KeptlogException> refusal) {
        if (failure instanceof KeptlogException known) {
            return refusal.apply(known);
        }
        LOG.error("A request of another broker failed.", failure);
        return new KeptlogException(
                ErrorCode.INTERNAL_ERROR, "The broker that owns this partition failed; see its log.");
    }

    static Deadline deadline() {
        io.grpc.Deadline ofCall = Context.current().getDeadline();
        return deadline(ofCall == null ? 0 : ofCall.timeRemaining(TimeUnit.NANOSECONDS));
    }

    private static Deadline deadline(long callersNanos) {
        return Deadline.inNanos(Math.max(TimeUnit.MILLISECONDS.toNanos(1), callersNanos - RETURN_NANOS));
    }

    /** The caller may have made a change that it has not told anybody yet, such as a new group. */
    private PartitionRef ref(Partition partition) {
        long _ = partitions.catchUp(partition.getCatalogRevision());
        return PeerCodec.ref(partition);
    }

    private PartitionLog log(Partition partition) {
        return partitions.log(ref(partition), partition.getIncarnation());
    }

    private PartitionLog readable(Partition partition) {
        return partitions.readableLog(ref(partition), partition.getIncarnation());
    }

    private OffsetLedger offsets(Partition partition) {
        return partitions.offsets(ref(partition), partition.getIncarnation());
    }

    private static Offset offset(long offset) {
        return Offset.newBuilder().setOffset(offset).build();
    }

    @Override
    public void catalogChanged(Versions request, StreamObserver<Nothing> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> {
            partitions.catalogChanged(request.getVersionsList(), deadline);
            return Nothing.getDefaultInstance();
        });
    }

    // --- messages ---

    @Override
    public void append(AppendRequest request, StreamObserver<AppendReply> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> store(request, deadline));
    }

    private AppendReply store(AppendRequest request, Deadline deadline) {
        Partition partition = request.getPartition();
        long revision = partitions.catchUp(partition.getCatalogRevision());
        if (request.getLookupRevision() != CatalogLease.NO_REVISION && request.getLookupRevision() < revision) {
            throw new KeptlogException(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED, "The catalog has changed; nothing was stored.", NEWER_CATALOG);
        }
        Appended appended = partitions.append(
                PeerCodec.ref(partition), partition.getIncarnation(), PeerCodec.batch(request), deadline);
        return AppendReply.newBuilder()
                .setBaseOffset(appended.baseOffset())
                .setEndOffset(appended.endOffset())
                .setEpoch(appended.epoch())
                .setDuplicate(appended.duplicate())
                .setEvidence(PeerCodec.evidence(appended.awaitReplicated(deadline)))
                .setPersistedEnd(appended.syncTarget().persistedEnd())
                .setTimeMicros(appended.timeMicros())
                .build();
    }

    /** Whether an owner has refused an append because its catalog is newer than the sender's lookup. */
    public static boolean isNewerCatalog(KeptlogException refusal) {
        return NEWER_CATALOG.equals(refusal.field());
    }

    @Override
    public void appendMany(ManyRequest request, StreamObserver<ManyReply> replies) {
        answerMany(request, replies, AppendRequest.parser(), this::store);
    }

    private <Q> void answerMany(
            ManyRequest request,
            StreamObserver<ManyReply> replies,
            Parser<Q> parser,
            BiFunction<Q, Deadline, MessageLite> work) {
        // Without a handler, a reply to a caller that has left would throw.
        ((ServerCallStreamObserver<ManyReply>) replies).setOnCancelHandler(() -> {});
        long ofCallNanos = deadline().remainingNanos() + RETURN_NANOS;
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < request.getPartsCount(); i++) {
                ManyRequest.Part part = request.getParts(i);
                Deadline deadline = deadline(ofCallNanos - part.getEarlierNanos());
                var result = ManyReply.newBuilder().setIndex(i);
                threads.execute(() -> {
                    try {
                        result.setReply(work.apply(PeerCodec.parse(parser, part.getRequest()), deadline)
                                .toByteString());
                    } catch (RuntimeException e) {
                        result.setRefusal(PeerCodec.reason(explained(e, partitions::current)));
                    }
                    synchronized (replies) {
                        replies.onNext(result.build());
                    }
                });
            }
        }
        replies.onCompleted();
    }

    @Override
    public void awaitReplicated(OffsetRequest request, StreamObserver<Evidence> reply) {
        Deadline deadline = deadline();
        answer(
                reply,
                () -> PeerCodec.evidence(
                        log(request.getPartition()).syncTarget().awaitReplicated(request.getOffset(), deadline)));
    }

    @Override
    public void read(ReadRequest request, StreamObserver<Slice> reply) {
        answer(reply, () -> {
            var slice = partitions.current(readable(request.getPartition())
                    .read(request.getFromOffset(), request.getMaxMessages(), request.getMaxBytes(), Visibility.TOPIC));
            // The reply uses its memory.
            var call = (ServerCallStreamObserver<Slice>) reply;
            call.setOnCloseHandler(slice::close);
            call.setOnCancelHandler(slice::close);
            return PeerCodec.slice(slice);
        });
    }

    @Override
    public void offsetAt(OffsetAtRequest request, StreamObserver<Offset> reply) {
        answer(
                reply,
                () -> offset(partitions.current(
                        readable(request.getPartition()).offsetAt(request.getTimestampMicros(), Visibility.TOPIC))));
    }

    @Override
    public void awaitBeyond(OffsetRequest request, StreamObserver<Offset> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> {
            PartitionLog log = readable(request.getPartition());
            return offset(partitions.current(log.watch(Visibility.TOPIC)
                    .awaitBeyond(request.getOffset(), log.syncTarget()::persistedEnd, deadline)));
        });
    }

    @Override
    public void status(Partition request, StreamObserver<LogStatus> reply) {
        answer(
                reply,
                () -> PeerCodec.status(partitions.current(readable(request).status())));
    }

    @Override
    public void sealedSegments(Partition request, StreamObserver<Segments> reply) {
        answer(
                reply,
                () -> PeerCodec.segments(partitions.current(readable(request).segments())));
    }

    @Override
    public void deleteSegments(DeleteSegmentsRequest request, StreamObserver<Segments> reply) {
        answer(
                reply,
                () -> PeerCodec.segments(log(request.getPartition())
                        .deleteSegments(request.getEndOffset(), Gap.Reason.valueOf(request.getReason()))));
    }

    // --- consumer offsets ---

    @Override
    public void getConsumerOffset(ConsumerRequest request, StreamObserver<ConsumerOffset> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> {
            var found = ConsumerOffset.newBuilder().setConsumer(request.getConsumer());
            partitions
                    .current(offsets(request.getPartition()).get(PeerCodec.consumer(request.getConsumer()), deadline))
                    .ifPresent(found::setOffset);
            return found.build();
        });
    }

    @Override
    public void storeConsumerOffset(ConsumerOffsetRequest request, StreamObserver<Evidence> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> {
            OffsetLedger offsets = offsets(request.getPartition());
            long number = offsets.store(PeerCodec.consumer(request.getConsumer()), request.getOffset(), deadline);
            return PeerCodec.evidence(offsets.awaitReplicated(number, deadline));
        });
    }

    @Override
    public void deleteConsumerOffset(ConsumerRequest request, StreamObserver<Evidence> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> {
            OffsetLedger offsets = offsets(request.getPartition());
            long number = offsets.delete(PeerCodec.consumer(request.getConsumer()), deadline);
            return PeerCodec.evidence(offsets.awaitReplicated(number, deadline));
        });
    }

    @Override
    public void listConsumerOffsets(Partition request, StreamObserver<ConsumerOffsets> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> {
            var all = ConsumerOffsets.newBuilder();
            partitions
                    .current(offsets(request).list(deadline))
                    .forEach(o -> all.addOffsetsBuilder()
                            .setConsumer(PeerCodec.consumer(o.consumer()))
                            .setOffset(o.offset()));
            return all.build();
        });
    }

    @Override
    public void claims(ClaimsRequest request, StreamObserver<Report> reply) {
        Deadline deadline = deadline();
        answer(reply, () -> step(request, deadline));
    }

    @Override
    public void claimsMany(ManyRequest request, StreamObserver<ManyReply> replies) {
        answerMany(request, replies, ClaimsRequest.parser(), this::step);
    }

    private Report step(ClaimsRequest request, Deadline deadline) {
        Partition partition = request.getPartition();
        Object result = partitions.claims(
                ref(partition), partition.getIncarnation(), request.getGroupId(), ClaimCodec.call(request), deadline);
        Report reply = ClaimCodec.reply(result);
        Grant grant = Grant.in(result);
        return grant == null ? reply : withMessages(reply, partition, grant.offsets());
    }

    /** Saves the caller a read. This neither waits nor fails, because only the caller can take the grant back. */
    private Report withMessages(Report reply, Partition partition, long[] offsets) {
        long first = Longs.min(offsets);
        int count = Math.clamp(Longs.max(offsets) - first + 1, 1, Integer.MAX_VALUE);
        try (var slice = partitions.readFromMemory(
                PeerCodec.ref(partition), partition.getIncarnation(), first, count, GRANT_MESSAGES_MAX_BYTES)) {
            return slice == null || slice.count() < count || slice.heapBytes() > GRANT_MESSAGES_MAX_BYTES
                    ? reply
                    : reply.toBuilder()
                            .setMessages(PeerCodec.slice(slice).toByteString())
                            .build();
        } catch (KeptlogException e) {
            LOG.debug("a grant is sent without its messages: {}", e.reason());
            return reply;
        }
    }

    // --- for operators ---

    @Override
    public void ledgers(Partition request, StreamObserver<Report> reply) {
        answer(
                reply,
                () -> PeerCodec.report(partitions.current(partitions.ledgers(ref(request), request.getIncarnation()))));
    }

    @Override
    public void auditedCopies(Partition request, StreamObserver<Report> reply) {
        answer(
                reply,
                () -> PeerCodec.report(
                        partitions.current(auditedCopies.apply(readable(request).spec()))));
    }
}
