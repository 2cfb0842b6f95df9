// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import com.google.common.base.Throwables;
import com.google.common.collect.Iterables;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Shutdown;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.apache.pulsar.metadata.api.GetResult;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.Stat;
import org.apache.pulsar.metadata.api.extended.CreateOption;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;
import org.apache.zookeeper.KeeperException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metadata store (ZooKeeper), with a deadline for every wait. Thread-safe. If it does not answer in time, a read throws QUORUM_UNAVAILABLE and a write throws
 * SYNC_FAILED, because the write may have been made.
 */
public final class ClusterMetadata implements AutoCloseable {
    /**
     * The size of the largest value in the metadata store. It is ZooKeeper's {@code jute.maxbuffer}, less some room for
     * the rest of the request.
     */
    public static final int METADATA_VALUE_MAX_BYTES = 1_000_000;

    private static final Logger LOG = LoggerFactory.getLogger(ClusterMetadata.class);
    public static final String ROOT = "/keptlog";
    private static final String CLOCK = ROOT + "/clock";
    private static final int WAIT_MILLIS = 8_000;
    private static final int LISTING_MILLIS = 30_000;
    private static final long ASK_AGAIN_NANOS = 100_000_000;

    private static final int AT_ONCE_MAX = 50;
    private static final int AT_ONCE_MAX_BYTES = 500_000;

    private final MetadataStoreExtended store;

    /** @param mine whether the value is ephemeral and was created by this connection's session */
    public record Value(byte[] bytes, long version, boolean mine) {
        public String text() {
            return new String(bytes, StandardCharsets.UTF_8);
        }
    }

    /**
     * @param uri for example {@code zk:127.0.0.1:2181}
     */
    public ClusterMetadata(String uri, int sessionTimeoutMillis) {
        this(connect(uri, sessionTimeoutMillis));
    }

    /**
     * Connects, and tries again while the store is unreachable, until the deadline passes or the JVM begins to stop.
     * One attempt can take as long as the session timeout.
     */
    public static ClusterMetadata await(String uri, int sessionTimeoutMillis, Deadline deadline) {
        while (true) {
            try {
                return new ClusterMetadata(uri, sessionTimeoutMillis);
            } catch (KeptlogException e) {
                if (!isUnreachable(e) || deadline.passed() || Shutdown.hasBegun()) {
                    throw e;
                }
                LOG.warn("The metadata store {} does not answer yet. Trying again.", uri);
            }
        }
    }

    private static boolean isUnreachable(Exception failure) {
        return Throwables.getRootCause(failure) instanceof KeeperException.ConnectionLossException;
    }

    public ClusterMetadata(MetadataStoreExtended store) {
        this.store = store;
    }

    private static MetadataStoreExtended connect(String uri, int sessionTimeoutMillis) {
        try {
            return ZooKeeperStore.open(
                    uri,
                    MetadataStoreConfig.builder()
                            .sessionTimeoutMillis(sessionTimeoutMillis)
                            .metadataStoreName("keptlog")
                            // Batches would delay every read and write by up to 5 ms, and a partition needs many in a
                            // row before it is open.
                            .batchingEnabled(false)
                            .build());
        } catch (MetadataStoreException e) {
            Throwable why = isUnreachable(e)
                    ? new IOException(
                            "no answer. Check that ZooKeeper runs at this address, and that TLS is set up on both sides or on neither",
                            e)
                    : e;
            throw ClusterErrors.cannotConnect("Cannot connect to the metadata store " + uri, why);
        }
    }

    /** Returns the underlying store, in which Pulsar's managed ledgers keep each partition's list of ledgers. */
    public MetadataStoreExtended store() {
        return store;
    }

    private ZooKeeperStore zooKeeper() {
        return (ZooKeeperStore) store;
    }

    public ZooKeeperLimits limits() {
        return store instanceof ZooKeeperStore zooKeeper ? zooKeeper.limits() : ZooKeeperLimits.DEFAULT;
    }

    /**
     * Returns the session timeout that is in effect, which is less than the requested one if ZooKeeper has granted
     * less. Returns 0 if the session has ended.
     */
    public int sessionTimeoutMillis(int requestedMillis) {
        return store instanceof ZooKeeperStore zooKeeper
                ? Math.min(requestedMillis, zooKeeper.connection().getSessionTimeout())
                : requestedMillis;
    }

    private static <T> T read(CompletableFuture<T> answer) {
        return ClusterErrors.await(answer, Deadline.inMillis(WAIT_MILLIS), "The metadata store cannot be read");
    }

    /** Whether the store's leader answers before the deadline. */
    public boolean answers(Deadline deadline) {
        while (!deadline.passed()) {
            try {
                deadline.get(store.sync(ROOT));
                return true;
            } catch (ExecutionException | TimeoutException e) {
                LockSupport.parkNanos(this, Math.min(ASK_AGAIN_NANOS, deadline.remainingNanos()));
            }
        }
        return false;
    }

    /** As {@link #time(Deadline)}, but waits as for any write, and then throws QUORUM_UNAVAILABLE. */
    public Instant time() {
        return time(Deadline.inMillis(WAIT_MILLIS))
                .orElseThrow(() -> ClusterErrors.unavailable("The metadata store does not tell its time."));
    }

    /**
     * Returns the time on ZooKeeper's leader, by writing a value and reading its modification time. Returns empty if
     * the store has not answered before the deadline.
     */
    public Optional<Instant> time(Deadline deadline) {
        try {
            Stat written = deadline.get(store.put(CLOCK, new byte[0], Optional.empty()));
            if (written.getModificationTimestamp() == 0) {
                // The first write created the value, and that answer has no modification time. So write again.
                written = deadline.get(store.put(CLOCK, new byte[0], Optional.empty()));
            }
            return Optional.of(Instant.ofEpochMilli(written.getModificationTimestamp()));
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("the metadata store has not told its time: {}", e.toString());
            return Optional.empty();
        }
    }

    /**
     * Returns the value, or null if it does not exist. This may miss the latest changes of other clients, because any
     * server of the store may answer.
     */
    public @Nullable Value get(String path) {
        Optional<GetResult> found = read(store.get(path));
        return found.map(r -> new Value(
                        r.getValue(), r.getStat().getVersion(), r.getStat().isCreatedBySelf()))
                .orElse(null);
    }

    /** Reads several values at once, as {@link #get} does, and returns their texts in the order of the paths. */
    public List<Optional<String>> texts(List<String> paths) {
        var answers = paths.stream().map(store::get).toList();
        read(CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new)));
        return answers.stream()
                .map(a -> a.join().map(r -> new String(r.getValue(), StandardCharsets.UTF_8)))
                .toList();
    }

    /** After this call, reads include every write that was completed before it, by any client. */
    public void sync() {
        read(store.sync(ROOT));
    }

    /**
     * Returns the value, or null if it does not exist. Unlike {@link #get}, this sees every write that any client has
     * completed before the call.
     */
    public @Nullable Value getLatest(String path) {
        read(store.sync(path));
        return get(path);
    }

    /**
     * Reads many values, several at a time. May miss the latest changes of other clients.
     *
     * @return the bytes of those that exist
     */
    Map<String, byte[]> getAll(Collection<String> paths) {
        var found = new HashMap<String, byte[]>();
        for (List<String> some : Iterables.partition(paths, AT_ONCE_MAX)) {
            var answers = new LinkedHashMap<String, CompletableFuture<Optional<GetResult>>>();
            some.forEach(path -> answers.put(path, store.get(path)));
            answers.forEach((path, answer) -> read(answer).ifPresent(r -> found.put(path, r.getValue())));
        }
        return found;
    }

    /** The names below a path; empty if the path does not exist. */
    public List<String> children(String path) {
        return read(store.getChildrenFromStore(path));
    }

    /** Returns the names below a path, also if they are too many for an ordinary answer of ZooKeeper. */
    List<String> manyChildren(String path) {
        if (!(store instanceof ZooKeeperStore zooKeeper) || !read(zooKeeper.hasManyChildren(path))) {
            return children(path);
        }
        try {
            return zooKeeper.manyChildren(path, Deadline.inMillis(LISTING_MILLIS));
        } catch (ExecutionException | TimeoutException e) {
            throw ClusterErrors.unavailable("The metadata store cannot list " + path, e);
        }
    }

    /** Returns false if the path exists already. */
    public boolean create(String path, byte[] bytes) {
        return put(path, bytes, -1, EnumSet.noneOf(CreateOption.class)).isPresent();
    }

    /**
     * Creates many values, several at a time. The caller must choose paths that nobody else uses, because this method
     * takes an existing value for the result of its own repeated request.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE: some of the values may be missing
     */
    void createAll(Map<String, byte[]> values) {
        var answers = new ArrayList<CompletableFuture<Stat>>();
        int bytes = 0;
        for (var value : values.entrySet()) {
            if (answers.size() == AT_ONCE_MAX || bytes + value.getValue().length > AT_ONCE_MAX_BYTES) {
                answers.forEach(ClusterMetadata::awaitCreated);
                answers.clear();
                bytes = 0;
            }
            answers.add(store.put(value.getKey(), value.getValue(), Optional.of(-1L)));
            bytes += value.getValue().length;
        }
        answers.forEach(ClusterMetadata::awaitCreated);
    }

    private static void awaitCreated(CompletableFuture<Stat> answer) {
        try {
            Deadline.inMillis(WAIT_MILLIS).get(answer);
        } catch (ExecutionException | TimeoutException e) {
            if (!isConflict(e)) {
                throw ClusterErrors.unavailable("The metadata store did not accept a new value", e);
            }
        }
    }

    /** Creates a value that is deleted when this session ends. Returns false if the path exists already. */
    public boolean createEphemeral(String path, byte[] bytes) {
        return put(path, bytes, -1, EnumSet.of(CreateOption.Ephemeral)).isPresent();
    }

    /**
     * Replaces a value by compare-and-set. Returns the new version, or empty if the value no longer had the expected
     * version.
     *
     * <p>Empty does not prove that nothing was written. After a lost connection, the store repeats the request, which
     * then conflicts with its own successful first attempt.
     *
     * @param expectedVersion −1 to create the value
     */
    public OptionalLong replace(String path, byte[] bytes, long expectedVersion) {
        return put(path, bytes, expectedVersion, EnumSet.noneOf(CreateOption.class));
    }

    /**
     * Works as {@link #replace} does, but reports success if the conflict came from a repeat of this same request. Use
     * it if the caller reacts to a conflict by deleting what the new value refers to, such as a ledger.
     *
     * @param unique bytes that no other client ever writes, for example because they name a new ledger
     */
    public OptionalLong replaceByUnique(String path, byte[] unique, long expectedVersion) {
        OptionalLong stored = replace(path, unique, expectedVersion);
        if (stored.isPresent()) {
            return stored;
        }
        Value now = get(path);
        return now != null && Arrays.equals(now.bytes(), unique)
                ? OptionalLong.of(now.version())
                : OptionalLong.empty();
    }

    /**
     * Changes a value by compare-and-set.
     *
     * @param change runs again if another client has changed the value meanwhile
     * @return the new value
     */
    public byte[] update(String path, UnaryOperator<byte[]> change) {
        while (true) {
            Value value = get(path);
            if (value == null) {
                throw ClusterErrors.unavailable(path + " is missing from the metadata store.");
            }
            byte[] changed = change.apply(value.bytes());
            if (replace(path, changed, value.version()).isPresent()) {
                return changed;
            }
        }
    }

    private OptionalLong put(String path, byte[] bytes, long expectedVersion, EnumSet<CreateOption> options) {
        try {
            Stat stat =
                    Deadline.inMillis(WAIT_MILLIS).get(store.put(path, bytes, Optional.of(expectedVersion), options));
            return OptionalLong.of(stat.getVersion());
        } catch (ExecutionException | TimeoutException e) {
            if (isConflict(e)) {
                return OptionalLong.empty();
            }
            throw unconfirmed(path, e);
        }
    }

    private static boolean isConflict(Exception failure) {
        return failure.getCause() instanceof MetadataStoreException.BadVersionException
                || failure.getCause() instanceof MetadataStoreException.AlreadyExistsException;
    }

    /** Deletes values in the background. A deletion that fails is only logged, and its value stays. */
    void deleteLater(Collection<String> paths) {
        for (String path : paths) {
            var ignored = store.delete(path, Optional.empty()).exceptionally(e -> {
                LOG.debug("{} was not deleted: {}", path, e.toString());
                return null;
            });
        }
    }

    /**
     * Deletes a value if it exists. Use this only for a path that nobody else creates: after a lost connection, the
     * store repeats the request, and could delete another client's new value.
     */
    public void delete(String path) {
        try {
            Deadline.inMillis(WAIT_MILLIS).get(store.delete(path, Optional.empty()));
        } catch (ExecutionException | TimeoutException e) {
            if (!(e.getCause() instanceof MetadataStoreException.NotFoundException)) {
                throw unconfirmed(path, e);
            }
        }
    }

    /** Deletes the value if it exists and still has this version. */
    public void deleteUnlessChanged(String path, long version) {
        try {
            Deadline.inMillis(WAIT_MILLIS).get(store.delete(path, Optional.of(version)));
        } catch (ExecutionException | TimeoutException e) {
            if (!isConflict(e) && !(e.getCause() instanceof MetadataStoreException.NotFoundException)) {
                throw unconfirmed(path, e);
            }
        }
    }

    /** Deletes an ephemeral value of this session, and never one that another session has created at the same path since. */
    public void deleteOwn(String path) {
        // An earlier attempt may have succeeded without an answer. Sync, so that the server that we ask now knows of
        // it.
        read(store.sync(path));
        try {
            Deadline.inMillis(WAIT_MILLIS).get(zooKeeper().connection().deleteOwn(path));
        } catch (ExecutionException | TimeoutException e) {
            throw unconfirmed(path, e);
        }
    }

    private static KeptlogException unconfirmed(String path, Exception cause) {
        return KeptlogException.causedBy(
                cause,
                ErrorCode.SYNC_FAILED,
                "The metadata store has not confirmed the change of " + path + "; it may have been made.");
    }

    /** Passes on the path of every change, on the store's own thread. The listener must return at once. */
    public void onChange(Consumer<String> listener) {
        var _ = store.registerCancellableListener(notification -> listener.accept(notification.getPath()));
    }

    /** Returns a watch with which a periodic task can avoid reading these paths while they do not change. */
    public ChangeWatch watch(String... paths) {
        return new ChangeWatch(store instanceof ZooKeeperStore zooKeeper ? zooKeeper.connection() : null, paths);
    }

    /** Returns access to the cluster's secrets, which uses this connection's session. */
    public SharedSecrets secrets() {
        return new SharedSecrets(zooKeeper().connection());
    }

    @Override
    public void close() {
        try {
            store.close();
        } catch (Exception e) {
            LOG.info("The connection to the metadata store was not closed cleanly: {}", e.toString());
        }
    }
}
