// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.keptlog.domain.Limits;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.InstantSource;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * Proves with each request between brokers that its sender knows the cluster's secret, without sending it: the time, and its HMAC-SHA256. Without TLS, somebody
 * who can listen on the brokers' network can use a proof again until it expires.
 */
public final class ClusterSecret {
    static final Metadata.Key<byte[]> PROOF = Metadata.Key.of("keptlog-proof-bin", Metadata.BINARY_BYTE_MARSHALLER);
    private static final int TIME_BYTES = Long.BYTES;

    private final SecretKeySpec key;
    private final InstantSource clock;
    private volatile @Nullable ByteBuffer latest;

    public ClusterSecret(byte[] secret, InstantSource clock) {
        this.key = new SecretKeySpec(secret, "HmacSHA256");
        this.clock = clock;
    }

    /** All requests of one second have the same proof. Callers must not change it. */
    private byte[] proof(long second) {
        ByteBuffer proof = latest;
        if (proof == null || proof.getLong(0) != second) {
            proof = ByteBuffer.wrap(compute(second));
            latest = proof;
        }
        return proof.array();
    }

    private byte[] compute(long second) {
        byte[] time = ByteBuffer.allocate(TIME_BYTES).putLong(second).array();
        try {
            Mac mac = Mac.getInstance(key.getAlgorithm());
            mac.init(key);
            byte[] hash = mac.doFinal(time);
            return ByteBuffer.allocate(TIME_BYTES + hash.length)
                    .put(time)
                    .put(hash)
                    .array();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("Every JDK has " + key.getAlgorithm() + ".", e);
        }
    }

    boolean isProvenBy(Metadata headers) {
        byte[] given = headers.get(PROOF);
        if (given == null || given.length < TIME_BYTES) {
            return false;
        }
        long second = ByteBuffer.wrap(given).getLong();
        return Math.abs(clock.instant().getEpochSecond() - second) <= Limits.CLOCKS_APART_MAX_SECONDS
                && MessageDigest.isEqual(given, proof(second));
    }

    /** Adds the proof to each request. */
    ClientInterceptor asClient() {
        return new ClientInterceptor() {
            @Override
            public <Q, A> ClientCall<Q, A> interceptCall(
                    MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
                return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                    @Override
                    public void start(Listener<A> listener, Metadata headers) {
                        headers.put(PROOF, proof(clock.instant().getEpochSecond()));
                        super.start(listener, headers);
                    }
                };
            }
        };
    }
}
