// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import com.google.protobuf.Empty;
import com.google.protobuf.Int64Value;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ServerCalls;
import io.keptlog.cluster.support.ClockWitnesses;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the clocks of brokers with the gRPC service {@code Clocks}, whose replies are Unix times in milliseconds.
 * {@code Read} gives the machine's time; nodes have another way for that. {@code ReadWitnessed} gives the time on which
 * the broker has agreed with others, or 0. Only these calls are answered however wrong the caller's clock is.
 */
public final class BrokerClocks implements ClockWitnesses {
    private static final Logger LOG = LoggerFactory.getLogger(BrokerClocks.class);
    static final String SERVICE = "Clocks";

    private static final MethodDescriptor<Empty, Int64Value> READ = method("Read");
    private static final MethodDescriptor<Empty, Int64Value> READ_WITNESSED = method("ReadWitnessed");

    private final PeerClient peers;
    private final String self;
    private final InstantSource machine;
    private final Supplier<List<String>> addresses;

    /**
     * @param self this broker's address, which it may be unable to call
     * @param addresses of the brokers that know this call, also of this one
     */
    public BrokerClocks(PeerClient peers, String self, InstantSource machine, Supplier<List<String>> addresses) {
        this.peers = peers;
        this.self = self;
        this.machine = machine;
        this.addresses = addresses;
    }

    private static MethodDescriptor<Empty, Int64Value> method(String name) {
        return MethodDescriptor.newBuilder(
                        ProtoUtils.marshaller(Empty.getDefaultInstance()),
                        ProtoUtils.marshaller(Int64Value.getDefaultInstance()))
                .setType(MethodDescriptor.MethodType.UNARY)
                .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE, name))
                .build();
    }

    /** @param machine the clock as it is, right or wrong */
    public static ServerServiceDefinition service(InstantSource machine, Supplier<Optional<Instant>> witnessed) {
        return ServerServiceDefinition.builder(SERVICE)
                .addMethod(READ, telling(machine))
                .addMethod(READ_WITNESSED, telling(() -> witnessed.get().orElse(Instant.EPOCH)))
                .build();
    }

    private static ServerCallHandler<Empty, Int64Value> telling(InstantSource time) {
        return ServerCalls.asyncUnaryCall((request, reply) -> {
            reply.onNext(Int64Value.of(time.millis()));
            reply.onCompleted();
        });
    }

    @Override
    public Map<String, Optional<Reading>> ask() {
        return ClockWitnesses.askAll(
                addresses.get(),
                (address, deadline) ->
                        address.equals(self) ? Optional.of(machine.instant()) : call(address, READ, deadline));
    }

    /** The times on which the other brokers have agreed with somebody. */
    public List<Reading> askWitnessed() {
        List<String> others = addresses.get().stream()
                .filter(address -> !address.equals(self))
                .toList();
        return ClockWitnesses.askAll(
                        others,
                        (address, deadline) ->
                                call(address, READ_WITNESSED, deadline).filter(Instant.EPOCH::isBefore))
                .values()
                .stream()
                .flatMap(Optional::stream)
                .toList();
    }

    private Optional<Instant> call(String address, MethodDescriptor<Empty, Int64Value> method, Deadline deadline) {
        try {
            return Optional.of(Instant.ofEpochMilli(peers.ask(address, method, Empty.getDefaultInstance(), deadline)
                    .getValue()));
        } catch (KeptlogException e) {
            LOG.debug("the broker at {} has not told its time: {}", address, e.reason());
            return Optional.empty();
        }
    }
}
