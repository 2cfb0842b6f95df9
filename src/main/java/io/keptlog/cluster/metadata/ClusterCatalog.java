// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The catalog of a cluster, stored in the metadata store. Thread-safe; reading it is one volatile read.
 *
 * <p>Each stream has an immutable value of its own. One further value, the head, holds the users and names the current
 * value of each stream. A change first writes new values for the streams that it touches, and then commits by replacing
 * the head with a compare-and-set. So a crash leaves either all of the change or none. Revoked sessions have a third
 * kind of value. The changes of other brokers arrive with {@link #refresh}.
 *
 * <p>It is safe to delete a stream's value once a head of its revision or a later one does not name it. A value's name
 * contains the only revision of the head that can commit it, and each later head names only new values and those of its
 * predecessor. A reader that finds such a value missing reads the head again.
 */
public final class ClusterCatalog implements Catalog, LocalCopy {
    static final String STREAMS = ClusterMetadata.ROOT + "/streams";
    static final String HEAD = ClusterMetadata.ROOT + "/catalog";
    static final String SESSIONS = ClusterMetadata.ROOT + "/revoked-sessions";

    private static final Logger LOG = LoggerFactory.getLogger(ClusterCatalog.class);
    private static final int ATTEMPTS_MAX = 100;
    private static final int LOCK_WAIT_MAX_MILLIS = 10_000;
    // These option names must match those in service.StreamOptions.
    private static final String ENSEMBLE_SIZE = "ensemble_size";
    private static final String WRITE_QUORUM = "write_quorum";
    private static final String ACK_QUORUM = "ack_quorum";
    private static final String GUARANTEE_WRITE_QUORUM = "guarantee_write_quorum";

    private final ClusterMetadata metadata;
    private final ChangeWatch watch;
    private final InstantSource clock;
    private final QuorumPolicy defaultPolicy;
    private volatile Consumer<Set<Tombstone>> afterDeletion = deleted -> {};
    private volatile CatalogLease lease = CatalogLease.OF_ONE_NODE;
    private volatile @Nullable String whyUnreadable;
    private final int newestFormat;
    private final LongSupplier partitionsMax;
    /** Makes this broker's changes run one at a time, so that a compare-and-set can lose only to another broker. */
    private final ReentrantLock changes = new ReentrantLock();

    private volatile Snapshot current = Snapshot.of(SharedValue.MISSING, new TreeMap<>(), SharedValue.MISSING);

    /** The values that were read from the metadata store, and the state that they describe. */
    private record Snapshot(
            SharedValue head, SortedMap<Integer, StreamValue> streams, SharedValue sessions, CatalogState state) {
        static Snapshot of(SharedValue head, SortedMap<Integer, StreamValue> streams, SharedValue sessions) {
            return new Snapshot(head, streams, sessions, CatalogValues.state(head, streams, sessions));
        }
    }

    /** Creates a catalog that accepts any number of partitions. */
    public ClusterCatalog(ClusterMetadata metadata, InstantSource clock, QuorumPolicy defaultPolicy, int newestFormat) {
        this(metadata, clock, defaultPolicy, newestFormat, () -> Long.MAX_VALUE);
    }

    /**
     * @param defaultPolicy the quorums of streams that set none
     * @param newestFormat the newest format of the catalog that this broker knows
     * @param partitionsMax how many partitions the live brokers can own together
     * @throws KeptlogException INVALID_CONFIGURATION: the cluster uses a newer format
     */
    public ClusterCatalog(
            ClusterMetadata metadata,
            InstantSource clock,
            QuorumPolicy defaultPolicy,
            int newestFormat,
            LongSupplier partitionsMax) {
        this.partitionsMax = partitionsMax;
        this.metadata = metadata;
        this.watch = metadata.watch(HEAD, SESSIONS);
        this.clock = clock;
        this.defaultPolicy = defaultPolicy;
        this.newestFormat = newestFormat;
        metadata.create(HEAD, SharedValue.empty(newestFormat).encode());
        refresh();
    }

    public static boolean exists(ClusterMetadata metadata) {
        return metadata.get(HEAD) != null;
    }

    /** Returns whether a change at this path of the metadata store means that the catalog has changed. */
    public static boolean concerns(String path) {
        return path.equals(HEAD) || path.equals(SESSIONS);
    }

    static String path(int streamId, String version) {
        return STREAMS + "/" + streamId + "-" + version;
    }

    @Override
    public CatalogState state() {
        return current.state();
    }

    @Override
    public CatalogState current() {
        long _ = lease.require();
        return state();
    }

    @Override
    public CatalogState latest() {
        // A refresh alone is not enough. After a pause, it could be answered by a ZooKeeper server that is no longer
        // the leader, and so miss changes. A valid lease rules that out.
        long _ = lease.require();
        return refresh();
    }

    /** @param started the lease that keeps this copy current from now on */
    public void keptCurrentBy(CatalogLease started) {
        lease = started;
    }

    /** Reads what other brokers have changed. Streams that have not changed stay the same objects. */
    public CatalogState refresh() {
        metadata.sync();
        adopt(load());
        return current.state();
    }

    @Override
    public void refreshIfChanged() {
        watch.readIfChanged(() -> adopt(load()));
    }

    @Override
    public List<Long> versions() {
        Snapshot now = current;
        return List.of(now.head().version(), now.sessions().version());
    }

    /**
     * Returns a number that grows with each change, except the revocation of a session. All brokers have the same
     * number for the same state.
     */
    public long revision() {
        return current.head().revision();
    }

    private Snapshot load() {
        Snapshot known = current;
        // Read the revoked sessions before the head. A change of the head can end all sessions of a user, and their
        // revocations are dropped afterwards. In the other order, we could combine the old head with the shortened
        // list, and accept a revoked session.
        SharedValue sessions = read(SESSIONS, known.sessions());
        var streams = new HashMap<>(known.streams());
        for (int i = 0; i < ATTEMPTS_MAX; i++) {
            SharedValue head = readHead(known.head());
            if (head.version() == SharedValue.MISSING.version()) {
                break;
            }
            if (head.version() == known.head().version()
                    && sessions.version() == known.sessions().version()) {
                return known;
            }
            var unknown = new HashMap<Integer, String>(head.streams());
            unknown.entrySet().removeIf(e -> {
                StreamValue value = streams.get(e.getKey());
                return value != null && value.version().equals(e.getValue());
            });
            Map<String, byte[]> found = metadata.getAll(unknown.entrySet().stream()
                    .map(e -> path(e.getKey(), e.getValue()))
                    .toList());
            unknown.forEach((id, version) -> {
                byte[] bytes = found.get(path(id, version));
                if (bytes != null) {
                    streams.put(id, StreamValue.decode(version, bytes));
                }
            });
            if (found.size() == unknown.size()) {
                streams.keySet().retainAll(head.streams().keySet());
                return Snapshot.of(head, new TreeMap<>(streams), sessions);
            }
        }
        throw new KeptlogException(
                ErrorCode.CATALOG_FENCED, "The catalog, or a part of it, is missing from the metadata store.");
    }

    private SharedValue readHead(SharedValue known) {
        try {
            SharedValue head = read(HEAD, known);
            whyUnreadable = null;
            return head;
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.INVALID_CONFIGURATION) {
                whyUnreadable = e.reason();
            }
            throw e;
        }
    }

    /** Returns why this release cannot use the stored catalog, such as a newer format, or null if it can. Makes no calls. */
    public @Nullable String whyUnreadable() {
        return whyUnreadable;
    }

    /** Reads the value at the path, but returns {@code known} without decoding anything if the version is the same. */
    private SharedValue read(String path, SharedValue known) {
        ClusterMetadata.Value value = metadata.get(path);
        if (value == null) {
            return SharedValue.MISSING;
        }
        return value.version() == known.version() ? known : SharedValue.decode(value, newestFormat);
    }

    private synchronized void adopt(Snapshot next) {
        Snapshot last = current;
        boolean newSessions = next.sessions().version() > last.sessions().version();
        if (next.head().version() > last.head().version()) {
            current = newSessions ? next : Snapshot.of(next.head(), next.streams(), last.sessions());
        } else if (newSessions) {
            current = Snapshot.of(last.head(), last.streams(), next.sessions());
        }
    }

    @Override
    public <C extends CatalogChange> C change(Function<CatalogState, C> decide, Runnable late) {
        CallerCheck.current().beforeCatalogChange();
        var deleted = new HashSet<Tombstone>();
        C change = underLock(() -> decideAndCommit(decide, deleted));
        if (!deleted.isEmpty()) {
            afterDeletion.accept(deleted);
        }
        return change;
    }

    /**
     * Registers a step that gets the partitions which a change has deleted or purged. It runs before {@link #change}
     * returns.
     */
    public void afterDeletion(Consumer<Set<Tombstone>> step) {
        afterDeletion = step;
    }

    private <T> T underLock(Supplier<T> work) {
        if (!Deadline.inMillis(LOCK_WAIT_MAX_MILLIS).tryLock(changes)) {
            throw busy("the metadata store is slow");
        }
        try {
            return work.get();
        } finally {
            changes.unlock();
        }
    }

    private static KeptlogException busy(String why) {
        return KeptlogException.retryable(ErrorCode.SERVER_BUSY, "Nothing was changed, because " + why + ".", 1);
    }

    /** @param deleted gets the tombstones that the change adds */
    private <C extends CatalogChange> C decideAndCommit(Function<CatalogState, C> decide, Set<Tombstone> deleted) {
        for (int i = 0; i < ATTEMPTS_MAX; i++) {
            Snapshot base = current;
            CatalogState state =
                    base.state().withoutExpiredRevocations(clock.instant().getEpochSecond());
            C change;
            try {
                change = decide.apply(state);
                requireOwners(state, change);
            } catch (KeptlogException e) {
                // The refusal may rest on a stale copy. Pass it on only if the copy was current, and otherwise decide
                // again.
                if (refresh() == base.state()) {
                    throw e;
                }
                continue;
            }
            CatalogState next = state.apply(change);
            if (change instanceof CatalogChange.SessionRevoked) {
                if (replaceSessions(base, next.revokedSessions())) {
                    return change;
                }
            } else if (replaceHead(base, next, base.head().format())) {
                deleted.addAll(Sets.difference(next.removals(), state.removals()));
                forgetEndedSessions(
                        state.revokedSessions().keySet(), next.revokedSessions().keySet());
                return change;
            }
        }
        throw busy("other brokers kept changing the catalog at the same time");
    }

    /** Refuses a change that would give the cluster more partitions than its live brokers can own. */
    private void requireOwners(CatalogState state, CatalogChange change) {
        int added = switch (change) {
            case CatalogChange.TopicCreated topic -> topic.partitions().size();
            case CatalogChange.PartitionsAdded more -> more.partitions().size();
            case CatalogChange.CarryLogAdded one -> 1;
            case CatalogChange.ResultLogAdded one -> 1;
            case CatalogChange.DefinitionsApplied all ->
                all.newPartitions(state).size();
            default -> 0;
        };
        if (added == 0) {
            return;
        }
        long all = added
                + state.streams().values().stream()
                        .flatMap(stream -> stream.topics().values().stream())
                        .mapToLong(topic -> topic.storedSpecs().size())
                        .sum();
        long max = partitionsMax.getAsLong();
        if (all > max) {
            throw new KeptlogException(
                    ErrorCode.NO_SPACE,
                    "The cluster would have " + all + " partitions, but its live brokers can own at most " + max
                            + ". Start another broker. Nothing was changed.");
        }
    }

    /** Returns false if another change came first. */
    private boolean replaceHead(Snapshot base, CatalogState next, int format) {
        if (format == CatalogValues.FORMAT_OF_ONE_VALUE) {
            throw new KeptlogException(
                    ErrorCode.CATALOG_FENCED,
                    "An earlier version of Keptlog has stored the catalog. Start a broker of this version first, after all others have stopped.");
        }
        String change = base.head().newChange();
        SortedMap<Integer, StreamValue> streams = streams(base, next, change);
        var written = new HashMap<String, byte[]>();
        var replaced = new ArrayList<String>();
        streams.forEach((id, value) -> {
            if (value.version().equals(change)) {
                written.put(path(id, change), value.encodeLimited(id));
            }
        });
        base.streams().forEach((id, value) -> {
            StreamValue now = streams.get(id);
            if (now == null || !now.version().equals(value.version())) {
                replaced.add(path(id, value.version()));
            }
        });
        var versions = new TreeMap<>(Maps.transformValues(streams, StreamValue::version));
        var rest = new CatalogState(
                next.nextStreamId(),
                new TreeMap<>(),
                next.nextUserId(),
                next.users(),
                Set.of(),
                Map.of(),
                next.definitions(),
                next.issuerKeys());
        SharedValue head = base.head().next(format, change, versions, rest);
        byte[] bytes = CatalogValues.limited(head.encode(), "The catalog's list of streams and users");
        metadata.createAll(written);
        if (replace(HEAD, base.head(), bytes, version -> Snapshot.of(head.storedAs(version), streams, base.sessions()))
                || current.head().follows(head)) {
            metadata.deleteLater(replaced);
            return true;
        }
        metadata.deleteLater(written.keySet());
        return false;
    }

    /**
     * Returns a value for each stream of {@code next}. A stream that differs from {@code base} gets a new value with
     * the given version, and the others keep theirs.
     */
    private static SortedMap<Integer, StreamValue> streams(Snapshot base, CatalogState next, String version) {
        Map<Integer, Set<Tombstone>> removals = next.removals().stream()
                .collect(Collectors.groupingBy(t -> t.ref().streamId(), Collectors.toCollection(LinkedHashSet::new)));
        var streams = new TreeMap<Integer, StreamValue>();
        for (Integer id : Sets.union(next.streams().keySet(), removals.keySet())) {
            StreamEntry stream = next.streams().get(id);
            Set<Tombstone> gone = removals.getOrDefault(id, Set.of());
            StreamValue former = base.streams().get(id);
            boolean same = former != null
                    && former.stream() == stream
                    && former.removals().equals(gone);
            streams.put(id, same ? former : new StreamValue(version, stream, gone));
        }
        return streams;
    }

    /** Returns false if another change came first. */
    private boolean replaceSessions(Snapshot base, Map<String, Long> revoked) {
        SharedValue former = base.sessions();
        var rest = new CatalogState(0, new TreeMap<>(), 0, new TreeMap<>(), Set.of(), revoked);
        SharedValue sessions = former.next(former.format(), former.newChange(), Collections.emptySortedMap(), rest);
        byte[] bytes = CatalogValues.limited(sessions.encode(), "The list of ended sessions");
        return replace(
                        SESSIONS,
                        former,
                        bytes,
                        version -> Snapshot.of(base.head(), base.streams(), sessions.storedAs(version)))
                || current.sessions().follows(sessions);
    }

    /**
     * Replaces {@code base} by compare-and-set, and updates this broker's copy. Returns false if the stored value was
     * no longer {@code base}; the copy is then refreshed from the store.
     */
    private boolean replace(String path, SharedValue base, byte[] bytes, LongFunction<Snapshot> next) {
        OptionalLong version = metadata.replace(path, bytes, base.version());
        if (version.isEmpty()) {
            try {
                refresh();
            } catch (KeptlogException e) {
                // The conflict may come from our own write, if the store has repeated the request. Only the refresh
                // could have told, so the outcome is unknown.
                throw KeptlogException.causedBy(
                        e,
                        ErrorCode.SYNC_FAILED,
                        "The change of the catalog may have been made, but the server cannot tell: " + e.reason());
            }
            return false;
        }
        adopt(next.apply(version.getAsLong()));
        return true;
    }

    /**
     * Drops the revocations that are in {@code before} but not in {@code after}. They belong to a user whose sessions
     * have all been ended by a change, so they only take space. If this fails, they stay until they expire.
     */
    private void forgetEndedSessions(Set<String> before, Set<String> after) {
        Set<String> ended = Set.copyOf(Sets.difference(before, after));
        try {
            for (int i = 0; i < ATTEMPTS_MAX && !ended.isEmpty(); i++) {
                Snapshot base = current;
                var left = new HashMap<>(base.sessions().rest().revokedSessions());
                if (!left.keySet().removeAll(ended) || replaceSessions(base, left)) {
                    return;
                }
            }
        } catch (KeptlogException e) {
            LOG.debug("{} ended sessions stay in their list: {}", ended.size(), e.reason());
        }
    }

    /** Deletes the streams' values that crashed brokers wrote but never committed, or replaced but never deleted. */
    public void deleteUnusedValues() {
        SharedValue head = current.head();
        var unused = new ArrayList<String>();
        for (String name : metadata.manyChildren(STREAMS)) {
            int dash = name.indexOf('-');
            String version = name.substring(dash + 1);
            if (SharedValue.revision(version) <= head.revision()
                    && !version.equals(head.streams().get(Integer.valueOf(name.substring(0, dash))))) {
                unused.add(STREAMS + "/" + name);
            }
        }
        metadata.deleteLater(unused);
    }

    @Override
    public boolean uses(Format format) {
        return format() >= format.catalogVersion();
    }

    /** Returns the format that the cluster uses. A broker must store nothing that only a newer format has. */
    public int format() {
        return current.head().format();
    }

    /**
     * Raises the cluster's format to the newest one that all brokers know. It never lowers the format.
     *
     * @param knownByAll the newest format that every live broker knows
     */
    public void raiseFormat(int knownByAll) {
        int format = Math.min(newestFormat, knownByAll);
        underLock(() -> {
            while (format > current.head().format()) {
                Snapshot base = current;
                // The first format has the revoked sessions in its head. Copy them out before replacing it, so that a
                // crash in between loses none.
                boolean sessionsAreSafe = base.head().format() != CatalogValues.FORMAT_OF_ONE_VALUE
                        || replaceSessions(base, base.state().revokedSessions());
                if (sessionsAreSafe && replaceHead(base, base.state(), format)) {
                    LOG.info("All brokers know format {} of the catalog, so it is used from now on.", format);
                }
            }
            return current;
        });
    }

    /** Returns the quorums with which the partition's next ledger is created. */
    public QuorumPolicy policy(PartitionRef ref) {
        StreamEntry stream = state().streams().get(ref.streamId());
        return stream == null ? defaultPolicy : policy(stream.options());
    }

    /**
     * Returns the quorums of a stream with these options. An option that is not set takes the server's default. If that
     * combination breaks E ≥ Qw ≥ Qa, all three take their defaults.
     */
    public QuorumPolicy policy(Map<String, String> options) {
        return policy(options, defaultPolicy);
    }

    public static QuorumPolicy policy(Map<String, String> options, QuorumPolicy defaultPolicy) {
        int ensemble = number(
                options,
                ENSEMBLE_SIZE,
                defaultPolicy.ensembleSizeFor(number(options, WRITE_QUORUM, defaultPolicy.writeQuorum())));
        int write = number(options, WRITE_QUORUM, defaultPolicy.writeQuorumFor(ensemble));
        int ack = number(options, ACK_QUORUM, defaultPolicy.ackQuorum());
        return QuorumPolicy.holds(ensemble, write, ack) ? new QuorumPolicy(ensemble, write, ack) : defaultPolicy;
    }

    private static int number(Map<String, String> options, String name, int byDefault) {
        String value = options.get(name);
        return value == null ? byDefault : Integer.parseInt(value);
    }

    /** Whether missing copies of a partition are restored in the background. */
    public boolean guaranteesWriteQuorum(PartitionRef ref) {
        StreamEntry stream = state().streams().get(ref.streamId());
        return stream != null && Boolean.parseBoolean(stream.options().get(GUARANTEE_WRITE_QUORUM));
    }

    @Override
    public List<Fault> faults() {
        return List.of();
    }

    @Override
    public void close() {}
}
