// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.UnsafeByteOperations;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ServerCalls;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.ArchivedCluster.Frame;
import io.keptlog.storage.ArchivedCluster.OffsetChanges;
import io.keptlog.storage.ArchivedCluster.OffsetsKnown;
import io.keptlog.storage.ArchivedCluster.Tail;
import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.json.JsonMapper;

/**
 * The requests between brokers that a cluster's archive needs: the gRPC service {@code Archive}. Requests and replies are a {@code BytesValue} with the JSON
 * of the Java types. Frames travel as they are stored, each behind one byte that is 1 if it begins a ledger. Tails and marks travel as the changes of a
 * {@link IncrementalList}.
 */
public final class ArchiveCalls {
    private static final String SERVICE = "Archive";
    private static final MethodDescriptor<BytesValue, BytesValue> TAILS = method("Tails");
    private static final MethodDescriptor<BytesValue, BytesValue> MARKS = method("Marks");
    private static final MethodDescriptor<BytesValue, BytesValue> OFFSETS = method("Offsets");
    private static final MethodDescriptor<BytesValue, BytesValue> FRAMES = method("Frames");
    private static final MethodDescriptor<BytesValue, BytesValue> ARCHIVER = method("Archiver");
    private static final JsonMapper JSON = JsonMapper.shared();

    private ArchiveCalls() {}

    /** One broker. It answers only for the partitions that it owns; see {@link io.keptlog.storage.ArchivedCluster}. */
    public interface Answers {
        List<Tail> tails(Deadline deadline);

        /** For each partition, the mark of a caller that has all changes of its offsets; 0 if every caller has to ask for them. */
        List<OffsetsKnown> marks(Deadline deadline);

        List<OffsetChanges> offsets(List<OffsetsKnown> partitions, Deadline deadline);

        List<Frame> frames(Range range, Deadline deadline);

        byte[] archiver(byte[] request, Deadline deadline);
    }

    /** @param endOffset exclusive */
    public record Range(PartitionRef ref, long incarnation, long fromOffset, long endOffset) {}

    private static MethodDescriptor<BytesValue, BytesValue> method(String name) {
        MethodDescriptor.Marshaller<BytesValue> bytes = ProtoUtils.marshaller(BytesValue.getDefaultInstance());
        return MethodDescriptor.newBuilder(bytes, bytes)
                .setType(MethodDescriptor.MethodType.UNARY)
                .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE, name))
                .build();
    }

    public static ServerServiceDefinition service(Answers here) {
        var tails = new IncrementalList<Tail>();
        var marks = new IncrementalList<OffsetsKnown>();
        return ServerServiceDefinition.builder(SERVICE)
                .addMethod(
                        TAILS,
                        handler((request, deadline) ->
                                json(tails.changesSince(version(request), here.tails(deadline)))))
                .addMethod(
                        MARKS,
                        handler((request, deadline) ->
                                json(marks.changesSince(version(request), here.marks(deadline)))))
                .addMethod(
                        OFFSETS,
                        handler((request, deadline) ->
                                json(here.offsets(read(request, new TypeReference<>() {}), deadline))))
                .addMethod(
                        FRAMES,
                        handler((request, deadline) ->
                                encode(here.frames(read(request, new TypeReference<>() {}), deadline))))
                .addMethod(
                        ARCHIVER,
                        handler((request, deadline) ->
                                UnsafeByteOperations.unsafeWrap(here.archiver(request.toByteArray(), deadline))))
                .build();
    }

    private static ServerCallHandler<BytesValue, BytesValue> handler(
            BiFunction<ByteString, Deadline, ByteString> work) {
        return ServerCalls.asyncUnaryCall((request, reply) -> PeerService.answer(
                reply,
                () -> BytesValue.of(work.apply(request.getValue(), PeerService.deadline())),
                refusal -> refusal));
    }

    /** The broker at this address. Keep the result, because it remembers the lists that the broker has sent. */
    public static Answers at(PeerClient peers, String address) {
        return new Answers() {
            private final IncrementalList<Tail> tails = new IncrementalList<>();
            private final IncrementalList<OffsetsKnown> marks = new IncrementalList<>();

            private ByteString ask(
                    MethodDescriptor<BytesValue, BytesValue> method, ByteString request, Deadline deadline) {
                return peers.ask(address, method, BytesValue.of(request), deadline)
                        .getValue();
            }

            @Override
            public List<Tail> tails(Deadline deadline) {
                return tails.fetch(version -> read(
                        ask(TAILS, json(version), deadline), new TypeReference<IncrementalList.Changes<Tail>>() {}));
            }

            @Override
            public List<OffsetsKnown> marks(Deadline deadline) {
                return marks.fetch(version -> read(
                        ask(MARKS, json(version), deadline),
                        new TypeReference<IncrementalList.Changes<OffsetsKnown>>() {}));
            }

            @Override
            public List<OffsetChanges> offsets(List<OffsetsKnown> partitions, Deadline deadline) {
                return read(ask(OFFSETS, json(partitions), deadline), new TypeReference<>() {});
            }

            @Override
            public List<Frame> frames(Range range, Deadline deadline) {
                return decode(ask(FRAMES, json(range), deadline), range.incarnation());
            }

            @Override
            public byte[] archiver(byte[] request, Deadline deadline) {
                return ask(ARCHIVER, UnsafeByteOperations.unsafeWrap(request), deadline)
                        .toByteArray();
            }
        };
    }

    private static long version(ByteString request) {
        return JSON.readValue(request.newInput(), Long.class);
    }

    private static ByteString json(Object value) {
        return UnsafeByteOperations.unsafeWrap(JSON.writeValueAsBytes(value));
    }

    private static <T> T read(ByteString json, TypeReference<T> type) {
        return JSON.readValue(json.newInput(), type);
    }

    private static ByteString encode(List<Frame> frames) {
        var bytes = ByteBuffer.allocate(frames.stream()
                .mapToInt(frame -> 1 + frame.header().frameLength())
                .sum());
        frames.forEach(frame -> bytes.put((byte) (frame.beginsLedger() ? 1 : 0))
                .put(frame.bytes().asByteBuffer()));
        return UnsafeByteOperations.unsafeWrap(bytes.array());
    }

    private static List<Frame> decode(ByteString encoded, long incarnation) {
        MemorySegment bytes = MemorySegment.ofBuffer(encoded.asReadOnlyByteBuffer());
        List<Frame> frames = new ArrayList<>();
        for (long at = 1;
                at < bytes.byteSize();
                at += 1 + frames.getLast().header().frameLength()) {
            FrameHeader header =
                    FrameHeader.read(bytes, at, bytes.get(FrameHeader.U64, at + FrameHeader.BASE_OFFSET), incarnation);
            if (header == null) {
                throw ClusterErrors.unavailable("A frame was damaged on its way from the partition's owner.");
            }
            frames.add(new Frame(
                    header, bytes.asSlice(at, header.frameLength()), bytes.get(ValueLayout.JAVA_BYTE, at - 1) == 1));
        }
        return frames;
    }
}
