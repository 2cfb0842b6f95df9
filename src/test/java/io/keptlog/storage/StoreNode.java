// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions.Compression;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileOffsetStore;
import io.keptlog.storage.journal.FileRecoveryReports;
import io.keptlog.storage.journal.SmallJournals;
import io.keptlog.storage.log.LogManager;
import io.keptlog.storage.log.LogSettings;
import io.keptlog.storage.log.StoreEnvironment;
import io.keptlog.storage.log.recovery.CatalogView;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadFactory;

/**
 * Everything that a server keeps on disk, opened and stopped in its order, without the server. Its journals are rewritten after a few records.
 * One stream, a topic for each partition that is made.
 */
public final class StoreNode implements AutoCloseable {
    /** So that nothing is synced by age. */
    private static final int FLUSH_AGE_MILLIS = 3_600_000;

    private static final int SEGMENT_BYTES = 4096;

    public final DataDirectory data;
    public final FileRecoveryReports reports;
    public final FileCatalog catalog;
    public final FileOffsetStore offsets;
    public final LogManager store;
    /** Logs that took no more writes because a sync or write had failed. */
    public final List<String> fences = new CopyOnWriteArrayList<>();

    public StoreNode(FileLayer files, Path root) {
        this(
                files,
                root,
                Thread.ofPlatform().daemon().factory(),
                InstantSource.system(),
                LogSettings.defaults().withFlushAgeMillis(FLUSH_AGE_MILLIS));
    }

    public StoreNode(FileLayer files, Path root, ThreadFactory threads, InstantSource clock, LogSettings settings) {
        var journals = new SmallJournals(threads, clock);
        data = DataDirectory.open(files, root, clock);
        reports = journals.reports(data);
        catalog = journals.catalog(data, reports);
        offsets = journals.offsets(data, reports, settings.flushAgeMillis());
        var environment = new StoreEnvironment(
                data.root(),
                files,
                clock,
                threads,
                data::raiseEpochAbove,
                reports,
                (partition, first, end) -> offsets.clamp(partition, first, end),
                new StoreObserver() {
                    @Override
                    public void fenced(String component) {
                        fences.add(component);
                    }
                });
        try {
            store = LogManager.open(
                    environment,
                    settings,
                    new CatalogView(
                            specs(),
                            List.copyOf(catalog.state().removals()),
                            catalog.faults().isEmpty()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** An empty store on a simulated disk of its own. */
    public static StoreNode simulated() {
        return simulated(new SimulatedFiles(1), InstantSource.system());
    }

    /** Opens the store that this simulated disk has, or an empty one. */
    public static StoreNode simulated(FileLayer disk, InstantSource clock) {
        return new StoreNode(
                disk,
                SimulatedFiles.ROOT.resolve("data"),
                Thread.ofPlatform().daemon().factory(),
                clock,
                LogSettings.defaults().withFlushAgeMillis(FLUSH_AGE_MILLIS));
    }

    public List<PartitionSpec> specs() {
        return specs(catalog.state());
    }

    public static List<PartitionSpec> specs(CatalogState state) {
        return state.streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .flatMap(topic -> topic.storedSpecs().stream())
                .toList();
    }

    /** Segments of 4 KiB, so that a few batches fill one. */
    public PartitionLog create(Durability durability, Random random) {
        return create(durability, random, SEGMENT_BYTES);
    }

    public PartitionLog create(Durability durability, Random random, long segmentBytes) {
        if (catalog.state().streams().isEmpty()) {
            catalog.change(s -> new CatalogChange.StreamCreated(0, 1, "s", Map.of()));
        }
        var options = new TopicOptions(
                Compression.NONE,
                TopicOptions.NEVER,
                TopicOptions.UNLIMITED,
                segmentBytes,
                durability,
                Durability.REPLICATED,
                1024,
                1 << 20,
                false,
                Set.of());
        int id = catalog.state().streams().get(0).topics().size();
        var made = new CatalogChange.TopicCreated(
                0, id, 1, "t" + id, options, List.of(new PartitionEntry(0, 1, random.nextLong())));
        PartitionSpec spec = new PartitionSpec(
                new io.keptlog.domain.PartitionRef(0, id, 0),
                made.partitions().getFirst().incarnation(),
                options.logOptions());
        store.prepare(List.of(spec));
        catalog.change(s -> made);
        store.open(List.of(spec));
        return store.find(spec.ref());
    }

    /** Appends batches of random messages and says what was appended. */
    public static List<Read> append(PartitionLog log, int batches, Random random) {
        List<Read> appended = new ArrayList<>();
        for (int i = 0; i < batches; i++) {
            List<byte[]> records = TestBatches.randomRecords(random, 4, 500);
            long offset = log.append(TestBatches.batch(records), Deadline.inMillis(10_000))
                    .baseOffset();
            for (byte[] record : records) {
                appended.add(new Read(offset++, TestBatches.text(record)));
            }
        }
        return appended;
    }

    public static void persist(PartitionLog log) {
        log.syncTarget().awaitPersisted(log.status().endOffset(), Deadline.inMillis(10_000));
    }

    /** Everything that can be read, and the gaps that the reads met. */
    public static List<Read> readAll(PartitionLog log, List<io.keptlog.domain.message.Slice.Gap> gaps) {
        List<Read> all = new ArrayList<>();
        long from = 0;
        while (true) {
            try (Slice slice = log.read(from, 7, 1 << 20, Visibility.TOPIC)) {
                if (slice.gap() != null) {
                    gaps.add(slice.gap());
                }
                if (slice.count() == 0) {
                    return all;
                }
                all.addAll(TestBatches.messages(slice));
                from = slice.nextOffset();
            }
        }
    }

    /** A graceful stop, which leaves the clean mark. */
    public void stop() {
        if (!tryStop(Deadline.inMillis(30_000))) {
            throw new AssertionError("the stop was not clean");
        }
    }

    /**
     * The steps of a graceful stop.
     *
     * @return whether it was clean
     */
    public boolean tryStop() {
        return tryStop(Deadline.inMillis(3_000));
    }

    private boolean tryStop(Deadline deadline) {
        boolean clean = store.drain(deadline).isEmpty();
        clean &= closed(offsets);
        clean &= closed(catalog);
        clean &= offsets.faults().isEmpty() && catalog.faults().isEmpty();
        if (!clean) {
            store.withholdCleanMark();
        }
        store.close();
        closed(reports);
        data.close();
        return clean;
    }

    /** Closes everything although syncs may be wanted, queued or running; nothing is said about them, so there is no clean mark. */
    @Override
    public void close() {
        store.withholdCleanMark();
        store.close();
        closed(offsets);
        closed(catalog);
        closed(reports);
        data.close();
    }

    private static boolean closed(AutoCloseable part) {
        try {
            part.close();
            return true;
        } catch (KeptlogException e) {
            return false;
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }
}
