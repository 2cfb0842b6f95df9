// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.history;

import io.keptlog.archive.MemoryStore;
import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.commit.RefusedException;
import io.keptlog.archive.commit.ServerSource;
import io.keptlog.archive.commit.Source;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreReport;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.log.LogSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** An archive that outlives the machine's processes, behind a store that is slow and fails. What it has confirmed, a restore must bring back. */
final class ArchiveModel {
    private static final int FAILS_ONE_IN = 32;
    private static final int OBJECT_BYTES = 8 << 10;

    private final MemoryStore store = MemoryStore.initialised();
    private final Random random;
    private Committer.@Nullable Confirmed promised;

    /** Added to the clock, so that objects are repacked and cleaned up. */
    private Duration skipped = Duration.ZERO;

    ArchiveModel(long seed) {
        this.random = new Random(seed);
    }

    private Committer committer(StoreNode node, InstantSource serverClock) {
        InstantSource clock = () -> serverClock.instant().plus(skipped);
        var source = new ServerSource(node.data, node.catalog, node.offsets, node.store, node.reports, clock);
        return new Committer(
                store, source, new Committer.Settings(Duration.ZERO, false, OBJECT_BYTES), Throttle.NONE, clock);
    }

    /** Archives beside the clients until the process ends. */
    void start(Scheduler process, StoreNode node, InstantSource clock, Faults faults) {
        store.trouble = (request, done) -> {
            SimulatedTime.sleepMillis(random.nextInt(3));
            if (random.nextInt(FAILS_ONE_IN) == 0) {
                throw new StoreAway();
            }
        };
        Committer committer = committer(node, clock);
        process.thread(() -> {
                    for (int round = 0; round < 30 && !faults.stopping; round++) {
                        round(committer, faults);
                        SimulatedTime.sleepMillis(random.nextInt(random.nextBoolean() ? 10 : 400));
                    }
                })
                .start();
    }

    private static final class StoreAway extends IOException {}

    private void round(Committer committer, Faults faults) {
        try {
            skipped = skipped.plusHours(random.nextInt(4) == 0 ? 21 : 0);
            committer.repackAll();
            committer.commit();
            promised = committer.confirmed();
            committer.clean(Throttle.NONE);
        } catch (IOException | KeptlogException e) {
            boolean explained = e instanceof StoreAway
                    || e instanceof Source.SourceChangedException
                    || faults.io()
                    || faults.full
                    || faults.stopping;
            if (!explained || e instanceof RefusedException) {
                throw new AssertionError("archiving failed in " + faults.kind, e);
            }
        }
    }

    /** Call with a healthy node that nobody writes to. */
    void check(Scheduler process, StoreNode node, InstantSource clock) {
        store.heal();
        try (Committer committer = committer(node, clock)) {
            if (promised != null) {
                restore(process, clock, restored -> requirePromised(restored, node));
            }
            committer.commit();
            restore(process, clock, restored -> {
                PartitionModel.require(restored.specs().equals(node.specs()), "the archive has other partitions");
                for (PartitionSpec spec : node.specs()) {
                    PartitionModel.require(
                            messages(restored, spec).equals(messages(node, spec)),
                            "the archive has other messages of " + spec);
                    PartitionModel.require(
                            restored.offsets.list(spec).equals(node.offsets.list(spec)),
                            "the archive has other offsets of " + spec);
                }
            });
        } catch (IOException e) {
            throw new AssertionError("the archive cannot be used", e);
        }
    }

    private void requirePromised(StoreNode restored, StoreNode node) {
        for (PartitionSpec spec : restored.specs()) {
            ArchivedLog log = promised.logs().get(spec.ref());
            long end = restored.store.find(spec.ref()).status().endOffset();
            PartitionModel.require(
                    log == null || log.incarnation() != spec.incarnation() || end >= log.endOffset(),
                    spec + " ends before its archived end");
            if (node.specs().contains(spec)) {
                long first = Math.max(
                        node.store.find(spec.ref()).status().firstOffset(),
                        restored.store.find(spec.ref()).status().firstOffset());
                Predicate<Read> shared = read -> read.offset() >= first && read.offset() < end;
                PartitionModel.require(
                        messages(restored, spec).stream()
                                .filter(shared)
                                .toList()
                                .equals(messages(node, spec).stream()
                                        .filter(shared)
                                        .toList()),
                        "the archive has messages of " + spec + " that the server does not");
            }
        }
    }

    private static List<Read> messages(StoreNode node, PartitionSpec spec) {
        return StoreNode.readAll(node.store.find(spec.ref()), new ArrayList<>());
    }

    private void restore(Scheduler process, InstantSource clock, Consumer<StoreNode> check) throws IOException {
        var files = new SimulatedFiles(random.nextLong());
        Path data = SimulatedFiles.ROOT.resolve("restored");
        RestoreReport report = new Restore(
                        store, files, clock, process::thread, RestoreRequest.everything(data), Restore.Listener.NONE)
                .run();
        try (var restored = new StoreNode(files, data, process::thread, clock, LogSettings.defaults())) {
            // An offset beyond the end of its log is reported. The clients store offsets up to the end itself.
            boolean consistent = restored.reports.list().stream()
                    .filter(one -> one.restore() == null)
                    .allMatch(one -> one.found() == RecoveryReport.Found.OFFSET_BEYOND_END
                            && one.toOffset() == one.fromOffset() + 1);
            PartitionModel.require(
                    consistent || report.missing().size() > 1,
                    "the restored moment is not consistent: " + restored.reports.list());
            check.accept(restored);
        }
    }
}
