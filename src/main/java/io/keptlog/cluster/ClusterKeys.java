// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.LocalCopy;
import io.keptlog.cluster.metadata.SharedSecrets;
import io.keptlog.cluster.peer.ClusterSecret;
import java.time.InstantSource;
import java.util.List;
import java.util.function.Consumer;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * This broker's copy of the two keys that all brokers share: one signs sessions and read links, and the other proves
 * calls between brokers. It is refreshed together with the catalog. Thread-safe.
 */
public final class ClusterKeys implements LocalCopy {
    private static final String SIGNING = "jwt";
    private static final String PEER = "peer";

    private final ClusterMetadata metadata;
    private final SharedSecrets secrets;
    private final ClusterSecret peer;
    private final Followed followedSigning;
    private final Followed followedPeer;
    private final ChangeWatch changes;
    private volatile SecretKey signing;

    /** Creates the keys of a new cluster. */
    ClusterKeys(ClusterMetadata metadata, InstantSource clock) {
        this.metadata = metadata;
        this.changes = metadata.watch(SharedSecrets.path(SIGNING), SharedSecrets.path(PEER));
        this.secrets = metadata.secrets();
        this.peer = new ClusterSecret(secrets.get(PEER), clock);
        this.signing = hmac(secrets.get(SIGNING));
        this.followedPeer = new Followed(peer::replace);
        this.followedSigning = new Followed(bytes -> signing = hmac(bytes));
    }

    private static SecretKey hmac(byte[] bytes) {
        return new SecretKeySpec(bytes, "HmacSHA256");
    }

    public SecretKey signing() {
        return signing;
    }

    ClusterSecret peer() {
        return peer;
    }

    /** Replaces both keys, and keeps who may read them. If this throws, one or both may have been replaced. */
    public void rotate() {
        metadata.update(SharedSecrets.path(SIGNING), old -> SharedSecrets.random());
        metadata.update(SharedSecrets.path(PEER), old -> SharedSecrets.random());
        refresh();
    }

    private void refresh() {
        followedSigning.offer(metadata.get(SharedSecrets.path(SIGNING)));
        followedPeer.offer(metadata.get(SharedSecrets.path(PEER)));
    }

    @Override
    public void refreshIfChanged() {
        changes.readIfChanged(this::refresh);
    }

    @Override
    public List<Long> versions() {
        return List.of(followedSigning.version, followedPeer.version);
    }

    /** Passes on only newer values, because threads that have read a key can overtake each other. */
    private static final class Followed {
        private final Consumer<byte[]> user;
        private volatile long version = -1;

        Followed(Consumer<byte[]> user) {
            this.user = user;
        }

        synchronized void offer(ClusterMetadata.@Nullable Value stored) {
            if (stored != null && stored.version() > version) {
                version = stored.version();
                user.accept(stored.bytes());
            }
        }
    }
}
