// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.keptlog.cluster.peer.proto.AppendRequest;
import io.keptlog.cluster.peer.proto.Consumer;
import io.keptlog.cluster.peer.proto.Once;
import io.keptlog.cluster.peer.proto.Partition;
import io.keptlog.cluster.peer.proto.Producer;
import io.keptlog.cluster.peer.proto.Refusal;
import io.keptlog.cluster.peer.proto.Report;
import io.keptlog.cluster.peer.proto.Segments;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.ActiveSegment;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLog.SealedSegment;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.json.JsonMapper;

/** Converts between the messages of peer.proto and the types of the product. */
final class PeerCodec {
    /** One message between brokers: a batch, or the reply to a poll including its last frame. */
    static final int PEER_MESSAGE_MAX_BYTES = 32 << 20;

    private static final Metadata.Key<byte[]> REFUSAL =
            Metadata.Key.of("keptlog-refusal-bin", Metadata.BINARY_BYTE_MARSHALLER);
    /** Numbers may be unsigned and then do not fit into a long. */
    private static final JsonMapper JSON = JsonMapper.builder()
            .enable(DeserializationFeature.USE_BIG_INTEGER_FOR_INTS)
            .build();

    private PeerCodec() {}

    static Partition partition(PartitionSpec spec) {
        return Partition.newBuilder()
                .setStreamId(spec.ref().streamId())
                .setTopicId(spec.ref().topicId())
                .setPartitionId(spec.ref().partitionId())
                .setIncarnation(spec.incarnation())
                .build();
    }

    static PartitionRef ref(Partition partition) {
        return new PartitionRef(partition.getStreamId(), partition.getTopicId(), partition.getPartitionId());
    }

    // --- batches and slices: the records are not copied when they are sent ---

    static AppendRequest append(Partition partition, MessageBatch batch, long lookupRevision) {
        AppendRequest.Builder request = AppendRequest.newBuilder()
                .setPartition(partition)
                .setLookupRevision(lookupRevision)
                .setCount(batch.count())
                .setRecordsCrc(batch.bodyCrc())
                .setRecords(UnsafeByteOperations.unsafeWrap(batch.bytes(), batch.bodyOffset(), batch.bodyLength()));
        if (batch.producer() != null) {
            request.setProducer(producer(batch.producer()));
        }
        if (batch.fence() != null) {
            request.setFence(producer(batch.fence()));
        }
        IdempotencyKey key = batch.idempotencyKey();
        if (key != null) {
            request.getOnceBuilder()
                    .setHigh(key.high())
                    .setLow(key.low())
                    .setBodyHash(key.bodyHash())
                    .setWindowSeconds(key.windowSeconds());
        }
        if (batch.compression() != StoredCompression.NONE) {
            request.setCompression(batch.compression().name());
        }
        if (batch.expectedOffset() != MessageBatch.ANY_OFFSET) {
            request.setExpectedOffset(batch.expectedOffset());
        }
        return request.build();
    }

    private static Producer.Builder producer(ProducerStamp stamp) {
        return Producer.newBuilder()
                .setId(stamp.producerId())
                .setEpoch(stamp.epoch())
                .setSequence(stamp.sequence());
    }

    private static ProducerStamp stamp(Producer producer) {
        return new ProducerStamp(producer.getId(), producer.getEpoch(), producer.getSequence());
    }

    /** @throws KeptlogException TRANSIENT_NOT_ACCEPTED: the records don't match their checksum */
    static MessageBatch batch(AppendRequest request) {
        byte[] records = request.getRecords().toByteArray();
        var crc = new CRC32C();
        crc.update(records);
        if ((int) crc.getValue() != request.getRecordsCrc()) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "The batch was damaged on its way between two brokers; nothing was stored.",
                    1);
        }
        Once once = request.getOnce();
        return new MessageBatch(
                records,
                0,
                records.length,
                request.getCount(),
                request.getRecordsCrc(),
                request.hasProducer() ? stamp(request.getProducer()) : null,
                request.hasExpectedOffset() ? request.getExpectedOffset() : MessageBatch.ANY_OFFSET,
                request.hasOnce()
                        ? new IdempotencyKey(once.getHigh(), once.getLow(), once.getBodyHash(), once.getWindowSeconds())
                        : null,
                request.getCompression().isEmpty()
                        ? StoredCompression.NONE
                        : StoredCompression.valueOf(request.getCompression()),
                request.hasFence() ? stamp(request.getFence()) : null,
                /* schedule= */ null);
    }

    /** The reply uses the slice's memory, so close the slice only after it has been sent. */
    static io.keptlog.cluster.peer.proto.Slice slice(Slice slice) {
        io.keptlog.cluster.peer.proto.Slice.Builder reply = io.keptlog.cluster.peer.proto.Slice.newBuilder()
                .setStartOffset(slice.startOffset())
                .setCount(slice.count())
                .setEndOffset(slice.endOffset())
                .setEpoch(slice.epoch());
        Gap gap = slice.gap();
        if (gap != null) {
            reply.getGapBuilder()
                    .setFromOffset(gap.fromOffset())
                    .setToOffset(gap.toOffset())
                    .setReason(gap.reason().name());
        }
        for (RecordRun run : slice.runs()) {
            reply.addRunsBuilder()
                    .setFirstOffset(run.firstOffset())
                    .setCount(run.count())
                    .setAppendTimeMicros(run.appendTimeMicros())
                    .setEpoch(run.epoch())
                    .setRecords(UnsafeByteOperations.unsafeWrap(run.records().asByteBuffer()));
        }
        return reply.build();
    }

    static Slice slice(io.keptlog.cluster.peer.proto.Slice reply) {
        List<RecordRun> runs = reply.getRunsList().stream()
                .map(run -> new RecordRun(
                        MemorySegment.ofArray(run.getRecords().toByteArray()),
                        run.getFirstOffset(),
                        run.getCount(),
                        run.getAppendTimeMicros(),
                        run.getEpoch()))
                .toList();
        var gap = reply.getGap();
        return new Slice(
                runs,
                reply.getStartOffset(),
                reply.getCount(),
                reply.getEndOffset(),
                reply.getEpoch(),
                reply.hasGap()
                        ? new Gap(gap.getFromOffset(), gap.getToOffset(), Gap.Reason.valueOf(gap.getReason()))
                        : null,
                () -> {});
    }

    /** For a message inside another one. */
    static <T> T parse(Parser<T> parser, ByteString bytes) {
        try {
            return parser.parseFrom(bytes);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("another broker has sent a message that cannot be read", e);
        }
    }

    // --- small values ---

    static io.keptlog.cluster.peer.proto.Evidence evidence(Evidence evidence) {
        var reply = io.keptlog.cluster.peer.proto.Evidence.newBuilder()
                .setDurability(evidence.durability().name())
                .setStoredIn(evidence.storedIn().name())
                .setCopies(evidence.copies());
        if (evidence.ledgerId() != null) {
            reply.setLedgerId(evidence.ledgerId());
        }
        if (evidence.entryId() != null) {
            reply.setEntryId(evidence.entryId());
        }
        return reply.build();
    }

    static Evidence evidence(io.keptlog.cluster.peer.proto.Evidence reply) {
        return new Evidence(
                Durability.valueOf(reply.getDurability()),
                Evidence.StoredIn.valueOf(reply.getStoredIn()),
                reply.getCopies(),
                reply.hasLedgerId() ? (Long) reply.getLedgerId() : null,
                reply.hasEntryId() ? (Long) reply.getEntryId() : null);
    }

    static io.keptlog.cluster.peer.proto.LogStatus status(LogStatus status) {
        return io.keptlog.cluster.peer.proto.LogStatus.newBuilder()
                .setFirstOffset(status.firstOffset())
                .setEndOffset(status.endOffset())
                .setVisibleEnd(status.visibleEnd())
                .setPersistedEnd(status.persistedEnd())
                .setEpoch(status.epoch())
                .setSegments(status.segments())
                .setSizeBytes(status.sizeBytes())
                .setSavedBytes(status.savedBytes())
                .setState(status.state().name())
                .setKeysDroppedMicros(status.keysDroppedMicros())
                .build();
    }

    static LogStatus status(io.keptlog.cluster.peer.proto.LogStatus reply) {
        return new LogStatus(
                reply.getFirstOffset(),
                reply.getEndOffset(),
                reply.getVisibleEnd(),
                reply.getPersistedEnd(),
                reply.getEpoch(),
                reply.getSegments(),
                reply.getSizeBytes(),
                AtRisk.NOTHING,
                LogStatus.State.valueOf(reply.getState()),
                reply.getKeysDroppedMicros(),
                reply.getSavedBytes());
    }

    static Segments segments(List<SealedSegment> segments) {
        var reply = Segments.newBuilder();
        for (SealedSegment segment : segments) {
            reply.addSegmentsBuilder()
                    .setBaseOffset(segment.baseOffset())
                    .setEndOffset(segment.endOffset())
                    .setSizeBytes(segment.sizeBytes())
                    .setNewestAppendMicros(segment.newestAppendMicros())
                    .setSealedMicros(segment.sealedMicros());
        }
        return reply.build();
    }

    static Segments segments(PartitionLog.Segments segments) {
        Segments.Builder reply = segments(segments.sealed()).toBuilder();
        ActiveSegment active = segments.active();
        if (active != null) {
            reply.getActiveBuilder()
                    .setEndOffset(active.endOffset())
                    .setSizeBytes(active.sizeBytes())
                    .setOldestAppendMicros(active.oldestAppendMicros())
                    .setNewestAppendMicros(active.newestAppendMicros());
        }
        return reply.build();
    }

    static PartitionLog.Segments segments(Segments reply) {
        Segments.Active active = reply.getActive();
        return new PartitionLog.Segments(
                reply.getSegmentsList().stream()
                        .map(s -> new SealedSegment(
                                s.getBaseOffset(),
                                s.getEndOffset(),
                                s.getSizeBytes(),
                                s.getNewestAppendMicros(),
                                s.getSealedMicros()))
                        .toList(),
                reply.hasActive()
                        ? new ActiveSegment(
                                active.getEndOffset(),
                                active.getSizeBytes(),
                                active.getOldestAppendMicros(),
                                active.getNewestAppendMicros())
                        : null);
    }

    static Consumer consumer(ConsumerKey consumer) {
        Consumer.Builder message =
                Consumer.newBuilder().setKind(consumer.kind().name()).setId(consumer.id());
        if (consumer.name() != null) {
            message.setName(consumer.name());
        }
        return message.build();
    }

    static ConsumerKey consumer(Consumer consumer) {
        return new ConsumerKey(
                ConsumerKey.Kind.valueOf(consumer.getKind()),
                consumer.getId(),
                consumer.hasName() ? consumer.getName() : null);
    }

    static Report report(Object value) {
        return Report.newBuilder().setJson(json(value)).build();
    }

    static <T> T report(Report report, TypeReference<T> type) {
        return JSON.readValue(report.getJson().newInput(), type);
    }

    private static ByteString json(Object value) {
        return UnsafeByteOperations.unsafeWrap(JSON.writeValueAsBytes(value));
    }

    // --- refusals ---

    static StatusRuntimeException refusal(KeptlogException e) {
        return status(reason(e));
    }

    static Refusal reason(KeptlogException e) {
        var refusal = Refusal.newBuilder()
                .setCode(e.code().name())
                .setReason(e.reason())
                .setRetryAfterSeconds(e.retryAfterSeconds())
                .setDetails(json(e.details()));
        if (e.field() != null) {
            refusal.setField(e.field());
        }
        return refusal.build();
    }

    static StatusRuntimeException status(Refusal refusal) {
        var trailers = new Metadata();
        trailers.put(REFUSAL, refusal.toByteArray());
        return Status.FAILED_PRECONDITION.withDescription(refusal.getCode()).asRuntimeException(trailers);
    }

    /** @return why the owner refused the request; null if the call failed for another reason */
    static @Nullable KeptlogException refusal(StatusRuntimeException e) {
        byte[] bytes = e.getTrailers() == null ? null : e.getTrailers().get(REFUSAL);
        if (bytes == null) {
            return null;
        }
        try {
            var refusal = Refusal.parseFrom(bytes);
            return new KeptlogException(
                    ErrorCode.valueOf(refusal.getCode()),
                    refusal.getReason(),
                    refusal.hasField() ? refusal.getField() : null,
                    refusal.getRetryAfterSeconds(),
                    JSON.readValue(refusal.getDetails().newInput(), new TypeReference<Map<String, Object>>() {}),
                    null);
        } catch (InvalidProtocolBufferException | IllegalArgumentException broken) {
            e.addSuppressed(broken);
            return null;
        }
    }
}
