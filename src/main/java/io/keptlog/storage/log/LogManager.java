// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.PartitionDirectories;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.recovery.CatalogView;
import io.keptlog.storage.log.recovery.LogLoader;
import io.keptlog.storage.log.recovery.LogRecovery;
import io.keptlog.storage.log.recovery.LogRepair;
import io.keptlog.storage.log.recovery.RecoveredLog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All partition logs of one node: opens them at startup, creates and removes partitions, and stops in order.
 * <p>Thread-safe. Opening and removing run one at a time; everything else does not wait for them.
 * <p>A crash leaves partitions in {@code fresh/}, in place or in the trash, whole or with a torn tail; the next start sorts them out. A
 * graceful stop ({@link #drain}, then {@link #close}) leaves the {@link CleanShutdownFile}.
 */
public final class LogManager implements PartitionLogs {

    private static final Logger LOG = LoggerFactory.getLogger(LogManager.class);
    private static final long RETRY_READ_ONLY_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long TICK_MIN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    private static final long TICK_MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final StoreEnvironment environment;
    private final LogContext context;
    private final PartitionDirectories directories;
    private final LogRecovery recovery;
    private final ConcurrentHashMap<PartitionRef, SegmentedLog> logs = new ConcurrentHashMap<>();
    /** Partitions whose files are in {@code fresh/}. */
    private final Set<PartitionRef> prepared = ConcurrentHashMap.newKeySet();
    /** Partitions of the catalog that found no descriptor when they were to be opened. */
    private final ConcurrentHashMap<PartitionRef, Unopened> unopened = new ConcurrentHashMap<>();

    private record Unopened(PartitionSpec spec, NoDescriptorException cause) {}

    private final int partitionsMax;
    private final ReentrantLock changes = new ReentrantLock();
    /** Guarded by {@link #changes}. */
    private boolean draining;

    private final long flushAgeNanos;
    private final Thread ticker;
    /** Only the ticker uses it. */
    private long retriedNanos = System.nanoTime();

    private volatile long epoch;
    private volatile boolean closed;
    private volatile @Nullable Map<PartitionRef, Checkpoint> cleanEnds;

    private LogManager(StoreEnvironment environment, LogSettings settings) {
        this.environment = environment;
        this.context = LogContext.of(environment, settings);
        this.directories = new PartitionDirectories(environment.dataDir(), environment.files());
        this.recovery = new LogRecovery(environment.forRecovery());
        this.flushAgeNanos = TimeUnit.MILLISECONDS.toNanos(settings.flushAgeMillis());
        this.partitionsMax = settings.partitionsMax();
        this.ticker = environment.threads().newThread(this::runTicker);
    }

    /** Opens the logs as the next method does, but repairs none. */
    public static LogManager open(StoreEnvironment environment, LogSettings settings, CatalogView catalog)
            throws IOException {
        return open(environment, settings, catalog, LogRepair.NONE);
    }

    /**
     * Recovers and opens every partition of the catalog. A damaged partition is reported and opened for reading as far as possible; it does
     * not stop the others.
     *
     * @throws IOException the data directory itself cannot be used
     */
    public static LogManager open(
            StoreEnvironment environment, LogSettings settings, CatalogView catalog, LogRepair repair)
            throws IOException {
        LogManager manager = new LogManager(environment, settings);
        try {
            var loader = new LogLoader(
                    environment.forRecovery(),
                    manager.directories,
                    manager.recovery,
                    repair,
                    settings.recoveryThreads());
            List<RecoveredLog> found = loader.load(catalog);
            manager.epoch = environment
                    .epochs()
                    .above(found.stream()
                            .mapToLong(log -> log.end().epoch())
                            .max()
                            .orElse(0));
            for (RecoveredLog recovered : found) {
                manager.openLog(recovered);
            }
            manager.ticker.start();
            return manager;
        } catch (Throwable e) {
            manager.close();
            throw e;
        }
    }

    private void openLog(RecoveredLog recovered) throws IOException {
        PartitionRef ref = recovered.spec().ref();
        SegmentedLog log = new SegmentedLog(context, recovered, directories.inPlace(ref), epoch);
        if (draining) {
            log.state().drain();
        }
        logs.put(ref, log);
    }

    @Override
    public void prepare(List<PartitionSpec> specs) {
        if (specs.isEmpty()) {
            return;
        }
        requireRoomFor(specs);
        try {
            for (PartitionSpec spec : specs) {
                prepared.add(spec.ref());
                directories.createFresh(spec, context.nowMicros());
            }
            environment.files().syncDirectory(environment.dataDir().resolve("fresh"));
        } catch (IOException e) {
            discard(specs);
            throw cannotCreate(specs, e);
        }
    }

    /** A purge replaces partitions, so it is possible beyond the limit too. */
    private void requireRoomFor(List<PartitionSpec> specs) {
        long added = specs.stream()
                .filter(spec -> !logs.containsKey(spec.ref()) && !prepared.contains(spec.ref()))
                .count();
        if (added > 0 && added + logs.size() + unopened.size() + prepared.size() > partitionsMax) {
            throw new KeptlogException(
                    ErrorCode.TOO_MANY_PARTITIONS,
                    "This server has " + logs.size() + " partitions, and its limit of open files allows "
                            + partitionsMax
                            + ". Raise that limit (ulimit -n) and restart the server, or use fewer partitions.",
                    "partitions_count");
        }
    }

    @Override
    public void open(List<PartitionSpec> specs) {
        changes.lock();
        try {
            for (PartitionSpec spec : specs) {
                // Otherwise it is open already, or was removed before this call together with its files.
                if (directories.isFresh(spec)) {
                    openNew(spec);
                }
            }
        } catch (IOException e) {
            throw cannotCreate(specs, e);
        } finally {
            specs.forEach(spec -> prepared.remove(spec.ref()));
            changes.unlock();
        }
    }

    /** Without a descriptor, it leaves the partition to the ticker, which calls it again. Call with {@link #changes} held. */
    private void openNew(PartitionSpec spec) throws IOException {
        PartitionPaths paths = directories.inPlace(spec.ref());
        try {
            if (directories.isFresh(spec)) {
                SegmentedLog earlier = logs.remove(spec.ref());
                if (earlier != null) {
                    earlier.close(true);
                }
                if (environment.files().exists(paths.directory())) {
                    directories.moveToTrash(paths.directory());
                }
                directories.putInPlace(spec);
            } else {
                directories.syncPlace(spec);
            }
            openLog(RecoveredLog.empty(spec, paths));
            unopened.remove(spec.ref());
        } catch (NoDescriptorException e) {
            unopened.put(spec.ref(), new Unopened(spec, e));
        }
    }

    private void retryOpening() {
        changes.lock();
        try {
            for (Unopened waiting : unopened.values()) {
                try {
                    if (!closed) {
                        openNew(waiting.spec());
                    }
                } catch (IOException e) {
                    // A sync may have failed, and must not be repeated.
                    unopened.remove(waiting.spec().ref());
                    LOG.error(
                            "Partition {} cannot be used until the server is restarted",
                            waiting.spec().ref(),
                            e);
                }
            }
        } finally {
            changes.unlock();
        }
    }

    private RuntimeException cannotCreate(List<PartitionSpec> specs, IOException e) {
        PartitionRef first = specs.getFirst().ref();
        return e instanceof NoSpaceException noSpace
                ? context.shortage(first, noSpace)
                : new UncheckedIOException("Cannot create partition " + first, e);
    }

    @Override
    public void discard(List<PartitionSpec> specs) {
        specs.forEach(spec -> prepared.remove(spec.ref()));
        try {
            for (PartitionSpec spec : specs) {
                directories.deleteFresh(spec.ref(), spec.incarnation());
            }
        } catch (IOException e) {
            LOG.warn("Cannot delete the prepared files of a partition; the next start deletes them", e);
        }
    }

    @Override
    public @Nullable PartitionLog find(PartitionRef ref) {
        SegmentedLog log = logs.get(ref);
        if (log != null) {
            return log;
        }
        Unopened waiting = unopened.get(ref);
        if (waiting != null) {
            throw waiting.cause().refusal("partition " + ref + " exists, but is not open yet");
        }
        // It may have been opened between the two look-ups.
        return logs.get(ref);
    }

    @Override
    public Collection<PartitionLog> all() {
        return List.copyOf(logs.values());
    }

    /** The frames that were appended so far. A partition that is not open has none. */
    public LogFiles appendedFiles(PartitionSpec spec) {
        return files(spec, LogState::end);
    }

    /** Those of them that are on stable storage. */
    public LogFiles syncedFiles(PartitionSpec spec) {
        return files(spec, LogState::synced);
    }

    private LogFiles files(PartitionSpec spec, Function<LogState, Tail> upTo) {
        SegmentedLog log = logs.get(spec.ref());
        return log == null || log.spec().incarnation() != spec.incarnation()
                ? new LogFiles(
                        spec,
                        directories.inPlace(spec.ref()),
                        List.of(),
                        FrameChain.beginning(spec.incarnation()),
                        false)
                : LogFiles.of(log.state(), environment.dataDir(), upTo.apply(log.state()));
    }

    /** The bytes that the open logs have taken since the start. */
    public long appendedBytes() {
        long bytes = 0;
        for (SegmentedLog log : logs.values()) {
            bytes += log.state().end().bytes();
        }
        return bytes;
    }

    @Override
    public List<Tombstone> remove(Collection<Tombstone> removals) {
        List<Tombstone> gone = new ArrayList<>();
        changes.lock();
        try {
            for (Tombstone removal : removals) {
                try {
                    remove(removal);
                    gone.add(removal);
                } catch (IOException e) {
                    LOG.warn("Cannot remove partition {}; the next start removes it", removal.ref(), e);
                }
            }
        } finally {
            changes.unlock();
        }
        return gone;
    }

    private void remove(Tombstone removal) throws IOException {
        unopened.computeIfPresent(
                removal.ref(),
                (ref, waiting) -> waiting.spec().incarnation() == removal.incarnation() ? null : waiting);
        SegmentedLog log = logs.get(removal.ref());
        if (log != null && log.spec().incarnation() == removal.incarnation()) {
            logs.remove(removal.ref());
            log.close(true);
        }
        PartitionPaths paths = directories.inPlace(removal.ref());
        boolean createdAgain = logs.containsKey(removal.ref());
        if (!createdAgain && directories.incarnationsIn(paths).contains(removal.incarnation())) {
            directories.moveToTrash(paths.directory());
        }
        directories.removeEmpty(paths.directory());
        directories.deleteFresh(removal.ref(), removal.incarnation());
    }

    @Override
    public List<Fault> faults() {
        return logs.values().stream().flatMap(log -> log.fault().stream()).toList();
    }

    @Override
    public AtRisk atRisk() {
        return logs.values().stream().map(SegmentedLog::atRisk).reduce(AtRisk.NOTHING, AtRisk::plus);
    }

    @Override
    public List<PartitionRef> drain(Deadline deadline) {
        changes.lock();
        try {
            draining = true;
        } finally {
            changes.unlock();
        }
        List<SegmentedLog> open = new ArrayList<>();
        List<PartitionRef> failed = new ArrayList<>();
        for (SegmentedLog log : logs.values()) {
            log.state().drain();
            if (log.appender() != null && log.state().open()) {
                open.add(log);
                log.appender().requestFinalSync();
            } else if (log.state().condition().state() == LogStatus.State.FENCED) {
                failed.add(log.spec().ref());
            }
        }
        boolean allSynced = true;
        Map<PartitionRef, Checkpoint> ends = new HashMap<>();
        for (SegmentedLog log : open) {
            Checkpoint end = Objects.requireNonNull(log.appender()).awaitFinalSync(deadline);
            if (end != null) {
                ends.put(log.spec().ref(), end);
            } else if (!log.state().condition().deleted()) {
                failed.add(log.spec().ref());
                allSynced = false;
            }
        }
        // Logs that were fenced before are left out of the clean marker; a log that fails now prevents it.
        cleanEnds = allSynced ? ends : null;
        return List.copyOf(failed);
    }

    @Override
    public void withholdCleanMark() {
        cleanEnds = null;
    }

    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        LockSupport.unpark(ticker);
        logs.values().forEach(log -> log.close(false));
        context.close();
        Map<PartitionRef, Checkpoint> ends = cleanEnds;
        if (ends != null) {
            try {
                new CleanShutdownFile(ends).write(environment.files(), environment.dataDir());
            } catch (IOException e) {
                LOG.error("Cannot record that the server stopped cleanly; the next start takes longer", e);
            }
        }
    }

    /** Looks at all logs ten times within the flush age. It only requests work, so a slow disk does not delay it. */
    private void runTicker() {
        long tickNanos = Math.clamp(flushAgeNanos / 10, TICK_MIN_NANOS, TICK_MAX_NANOS);
        while (!closed) {
            try {
                tick(tickNanos);
            } catch (RuntimeException e) {
                LOG.error("Cannot schedule background fsyncs; trying again", e);
            }
            LockSupport.parkNanos(this, tickNanos);
        }
    }

    private void tick(long tickNanos) {
        for (SegmentedLog log : logs.values()) {
            if (log.appender() != null) {
                log.appender().tick(flushAgeNanos, tickNanos);
            }
        }
        if (System.nanoTime() - retriedNanos >= RETRY_READ_ONLY_NANOS) {
            retriedNanos = System.nanoTime();
            if (!unopened.isEmpty()) {
                context.background().execute(this::retryOpening);
            }
            for (SegmentedLog log : logs.values()) {
                if (log.state().condition().state() == LogStatus.State.READ_ONLY) {
                    context.background().execute(() -> retryRecovery(log));
                }
            }
        }
    }

    /** Recovers a log again whose torn tail could not be cut because the disk was full. */
    private void retryRecovery(SegmentedLog log) {
        changes.lock();
        try {
            PartitionSpec spec = log.spec();
            if (closed || logs.get(spec.ref()) != log) {
                return;
            }
            RecoveredLog recovered = recovery.retry(spec);
            if (recovered.state() != LogStatus.State.READ_ONLY) {
                openLog(recovered);
                // Readers that wait for this log must look at the new one.
                for (Visibility visibility : Visibility.values()) {
                    log.watch(visibility).tell();
                }
            }
        } catch (IOException e) {
            LOG.warn("Partition {} stays read-only for now", log.spec().ref(), e);
        } finally {
            changes.unlock();
        }
    }

    /** For tests. */
    MappingBudget mappings() {
        return context.mappings();
    }

    /** For tests: whether all fsyncs and background tasks that were requested so far have ended. */
    boolean isIdle() {
        // An fsync may request a task just before it ends, so the tasks are looked at again.
        return context.background().isIdle()
                && context.syncs().isIdle()
                && context.background().isIdle();
    }
}
