// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.LoadingCache;
import com.github.benmanes.caffeine.cache.RemovalCause;
import com.google.protobuf.Parser;
import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.keptlog.cluster.peer.proto.AppendReply;
import io.keptlog.cluster.peer.proto.AppendRequest;
import io.keptlog.cluster.peer.proto.ClaimsRequest;
import io.keptlog.cluster.peer.proto.ConsumerOffset;
import io.keptlog.cluster.peer.proto.ConsumerOffsetRequest;
import io.keptlog.cluster.peer.proto.ConsumerRequest;
import io.keptlog.cluster.peer.proto.DeleteSegmentsRequest;
import io.keptlog.cluster.peer.proto.ManyReply;
import io.keptlog.cluster.peer.proto.ManyRequest;
import io.keptlog.cluster.peer.proto.OffsetAtRequest;
import io.keptlog.cluster.peer.proto.OffsetRequest;
import io.keptlog.cluster.peer.proto.Partition;
import io.keptlog.cluster.peer.proto.PeerGrpc;
import io.keptlog.cluster.peer.proto.ReadRequest;
import io.keptlog.cluster.peer.proto.Report;
import io.keptlog.cluster.peer.proto.Versions;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.HostPort;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.netty.channel.ChannelOption;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.type.TypeReference;

/**
 * Sends requests to other brokers, by their address. All methods throw what the owner throws, or NOT_PRIMARY when it cannot be reached: then nothing was done. When the
 * connection breaks during a write, or the deadline passes, they throw PRODUCE_TIMEOUT, because the write may be stored.
 */
public final class PeerClient implements AutoCloseable {
    private static final int CONNECT_MILLIS = 2_000;
    private static final Logger LOG = LoggerFactory.getLogger(PeerClient.class);
    private static final int KEEP_ALIVE_SECONDS = 5;
    private static final Duration UNUSED_MAX = Duration.ofMinutes(5);

    private final ClusterSecret secret;
    private final ChannelCredentials credentials;
    private final LongSupplier catalogRevision;
    private final LoadingCache<String, ManagedChannel> channels = Caffeine.newBuilder()
            .expireAfterAccess(UNUSED_MAX)
            .executor(Runnable::run)
            .removalListener((@Nullable String address, @Nullable ManagedChannel channel, RemovalCause cause) ->
                    Objects.requireNonNull(channel).shutdown())
            .build(this::open);
    private final LoadingCache<String, Batchers> batchers = Caffeine.newBuilder()
            .expireAfterAccess(UNUSED_MAX)
            .executor(Runnable::run)
            .build(this::newBatchers);

    /**
     * @param credentials TLS, or {@link io.grpc.InsecureChannelCredentials}
     */
    public PeerClient(ClusterSecret secret, ChannelCredentials credentials, LongSupplier catalogRevision) {
        this.catalogRevision = catalogRevision;
        this.secret = secret;
        this.credentials = credentials;
    }

    private ManagedChannel open(String address) {
        // The address is the path of a URI, where the brackets of an IPv6 address must be escaped.
        String path = HostPort.parse(address)
                .toString()
                .replace("%", "%25")
                .replace("[", "%5B")
                .replace("]", "%5D");
        return NettyChannelBuilder.forTarget("dns:///" + path, credentials)
                .directExecutor()
                // The caller retries, with the owner that the partition has by then.
                .disableRetry()
                // Brokers reach each other directly, whatever the environment says about proxies.
                .proxyDetector(target -> null)
                .withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
                .keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                .keepAliveTimeout(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                .maxInboundMessageSize(PeerCodec.PEER_MESSAGE_MAX_BYTES)
                .intercept(secret.asClient())
                .build();
    }

    /** @param queues receives and deletes, which may be repeated after a broken connection */
    private record Batchers(CallBatcher<AppendReply> appends, CallBatcher<Report> claims, CallBatcher<Report> queues) {}

    private Batchers newBatchers(String address) {
        return new Batchers(
                newBatcher(address, PeerGrpc.getAppendManyMethod(), AppendReply.parser(), true),
                newBatcher(address, PeerGrpc.getClaimsManyMethod(), Report.parser(), true),
                newBatcher(address, PeerGrpc.getClaimsManyMethod(), Report.parser(), false));
    }

    private <A> CallBatcher<A> newBatcher(
            String address, MethodDescriptor<ManyRequest, ManyReply> method, Parser<A> parser, boolean write) {
        return new CallBatcher<>(
                (request, call, replies) -> ClientCalls.asyncServerStreamingCall(
                        channel(address).newCall(method, call.options()), request, replies),
                parser,
                write,
                CallBatcher.LINGER);
    }

    private <Q, A> A write(String address, MethodDescriptor<Q, A> method, Q request, Deadline deadline) {
        return call(address, method, request, deadline, true);
    }

    <Q, A> A ask(String address, MethodDescriptor<Q, A> method, Q request, Deadline deadline) {
        return call(address, method, request, deadline, false);
    }

    private <Q, A> A call(String address, MethodDescriptor<Q, A> method, Q request, Deadline deadline, boolean write) {
        var call = new PeerCall(deadline, write);
        try {
            return ClientCalls.blockingUnaryCall(channel(address), method, call.options(), request);
        } catch (StatusRuntimeException e) {
            LOG.debug("A call to the broker at {} failed", address, e);
            throw call.explain(e);
        }
    }

    /** After a failure, gRPC waits before it connects again. A new channel tries at once. */
    private ManagedChannel channel(String address) {
        ManagedChannel channel = channels.get(address);
        if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
            channels.asMap().remove(address, channel);
            return channels.get(address);
        }
        return channel;
    }

    /** Ends all calls to a broker that has lost its session. If it is frozen or has no power, nothing else would end them before their deadline. */
    public void abandon(String address) {
        ManagedChannel channel = channels.asMap().remove(address);
        if (channel != null) {
            channel.shutdownNow();
        }
    }

    private Partition partition(PartitionSpec spec) {
        return PeerCodec.partition(spec).toBuilder()
                .setCatalogRevision(catalogRevision.getAsLong())
                .build();
    }

    private OffsetRequest offset(PartitionSpec spec, long offset) {
        return OffsetRequest.newBuilder()
                .setPartition(partition(spec))
                .setOffset(offset)
                .build();
    }

    private ConsumerRequest consumer(PartitionSpec spec, ConsumerKey consumer) {
        return ConsumerRequest.newBuilder()
                .setPartition(partition(spec))
                .setConsumer(PeerCodec.consumer(consumer))
                .build();
    }

    /**
     * Tells a broker that the catalog has changed, and waits until it has read it.
     *
     * @throws KeptlogException if the broker has not confirmed it
     */
    public void catalogChanged(String address, Deadline deadline) {
        catalogChanged(address, List.of(), deadline);
    }

    /** Makes the broker refresh its catalog and keys, and throws unless it then has at least these versions. */
    public void catalogChanged(String address, List<Long> versions, Deadline deadline) {
        ask(
                address,
                PeerGrpc.getCatalogChangedMethod(),
                Versions.newBuilder().addAllVersions(versions).build(),
                deadline);
    }

    /** The owner's answer to an append, after the ack quorum has confirmed it. */
    public record Stored(
            long baseOffset,
            long endOffset,
            long epoch,
            boolean duplicate,
            Evidence evidence,
            long persistedEnd,
            long timeMicros) {}

    /** @param lookupRevision an owner with a newer catalog refuses; see {@link PeerService#isNewerCatalog} */
    public Stored append(
            String address, PartitionSpec spec, MessageBatch batch, long lookupRevision, Deadline deadline) {
        AppendRequest request = PeerCodec.append(partition(spec), batch, lookupRevision);
        AppendReply reply = batchers.get(address)
                .appends()
                .call(request, deadline, () -> write(address, PeerGrpc.getAppendMethod(), request, deadline));
        return new Stored(
                reply.getBaseOffset(),
                reply.getEndOffset(),
                reply.getEpoch(),
                reply.getDuplicate(),
                PeerCodec.evidence(reply.getEvidence()),
                reply.getPersistedEnd(),
                reply.getTimeMicros());
    }

    /** Waits until everything before the offset is confirmed by the ack quorum. */
    public Evidence awaitReplicated(String address, PartitionSpec spec, long end, Deadline deadline) {
        return PeerCodec.evidence(ask(address, PeerGrpc.getAwaitReplicatedMethod(), offset(spec, end), deadline));
    }

    public Slice read(
            String address, PartitionSpec spec, long from, int maxMessages, long maxBytes, Deadline deadline) {
        var request = ReadRequest.newBuilder()
                .setPartition(partition(spec))
                .setFromOffset(from)
                .setMaxMessages(maxMessages)
                .setMaxBytes(maxBytes)
                .build();
        return PeerCodec.slice(ask(address, PeerGrpc.getReadMethod(), request, deadline));
    }

    public long offsetAt(String address, PartitionSpec spec, long micros, Deadline deadline) {
        var request = OffsetAtRequest.newBuilder()
                .setPartition(partition(spec))
                .setTimestampMicros(micros)
                .build();
        return ask(address, PeerGrpc.getOffsetAtMethod(), request, deadline).getOffset();
    }

    /** Waits until the visible end is beyond the offset, or the owner's part of the deadline is over, and returns the visible end. */
    public long awaitBeyond(String address, PartitionSpec spec, long known, Deadline deadline) {
        return ask(address, PeerGrpc.getAwaitBeyondMethod(), offset(spec, known), deadline)
                .getOffset();
    }

    public LogStatus status(String address, PartitionSpec spec, Deadline deadline) {
        return PeerCodec.status(ask(address, PeerGrpc.getStatusMethod(), partition(spec), deadline));
    }

    public PartitionLog.Segments segments(String address, PartitionSpec spec, Deadline deadline) {
        return PeerCodec.segments(ask(address, PeerGrpc.getSealedSegmentsMethod(), partition(spec), deadline));
    }

    public List<SealedSegment> deleteSegments(
            String address, PartitionSpec spec, long end, Gap.Reason reason, Deadline deadline) {
        var request = DeleteSegmentsRequest.newBuilder()
                .setPartition(partition(spec))
                .setEndOffset(end)
                .setReason(reason.name())
                .build();
        return PeerCodec.segments(write(address, PeerGrpc.getDeleteSegmentsMethod(), request, deadline))
                .sealed();
    }

    public OptionalLong offset(String address, PartitionSpec spec, ConsumerKey consumer, Deadline deadline) {
        ConsumerOffset reply = ask(address, PeerGrpc.getGetConsumerOffsetMethod(), consumer(spec, consumer), deadline);
        return reply.hasOffset() ? OptionalLong.of(reply.getOffset()) : OptionalLong.empty();
    }

    public Evidence storeOffset(
            String address, PartitionSpec spec, ConsumerKey consumer, long offset, Deadline deadline) {
        var request = ConsumerOffsetRequest.newBuilder()
                .setPartition(partition(spec))
                .setConsumer(PeerCodec.consumer(consumer))
                .setOffset(offset)
                .build();
        return PeerCodec.evidence(write(address, PeerGrpc.getStoreConsumerOffsetMethod(), request, deadline));
    }

    public Evidence deleteOffset(String address, PartitionSpec spec, ConsumerKey consumer, Deadline deadline) {
        return PeerCodec.evidence(
                write(address, PeerGrpc.getDeleteConsumerOffsetMethod(), consumer(spec, consumer), deadline));
    }

    public List<OffsetStore.ConsumerOffset> offsets(String address, PartitionSpec spec, Deadline deadline) {
        return ask(address, PeerGrpc.getListConsumerOffsetsMethod(), partition(spec), deadline)
                .getOffsetsList()
                .stream()
                .map(o -> new OffsetStore.ConsumerOffset(PeerCodec.consumer(o.getConsumer()), o.getOffset()))
                .toList();
    }

    public <R> R claims(String address, PartitionSpec spec, int groupId, ClaimCall<R> call, Deadline deadline) {
        boolean write = call instanceof ClaimCall.Claim
                || call instanceof ClaimCall.Fill
                || call instanceof ClaimCall.Reclaim
                || call instanceof ClaimCall.Report
                || call instanceof ClaimCall.Settling;
        ClaimsRequest request = ClaimCodec.request(partition(spec), groupId, call);
        Supplier<Report> alone = () -> call(address, PeerGrpc.getClaimsMethod(), request, deadline, write);
        if (write || call instanceof ClaimCall.Receive || call instanceof ClaimCall.Delete) {
            Batchers shared = batchers.get(address);
            return ClaimCodec.reply((write ? shared.claims() : shared.queues()).call(request, deadline, alone), call);
        }
        // A long poll would make its broker look busy all the time, and the other calls are rare.
        return ClaimCodec.reply(alone.get(), call);
    }

    public List<LedgerReplication> ledgers(String address, PartitionSpec spec, Deadline deadline) {
        return PeerCodec.report(
                ask(address, PeerGrpc.getLedgersMethod(), partition(spec), deadline), new TypeReference<>() {});
    }

    /** The result of the owner's last audit of the copies. */
    public KeptDepth auditedCopies(String address, PartitionSpec spec, Deadline deadline) {
        return PeerCodec.report(
                ask(address, PeerGrpc.getAuditedCopiesMethod(), partition(spec), deadline), new TypeReference<>() {});
    }

    @Override
    public void close() {
        channels.asMap().values().forEach(ManagedChannel::shutdownNow);
        channels.invalidateAll();
    }
}
