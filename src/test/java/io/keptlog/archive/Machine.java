// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.commit.ServerSource;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreReport;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.FaultyFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.tools.Verifier;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;

/** A store on a simulated disk, with a committer and a clock that the test moves. */
final class Machine implements AutoCloseable {
    static final Path DATA = SimulatedFiles.ROOT.resolve("data");
    static final Duration KEEP = Duration.ofDays(2);
    static final ConsumerKey READER = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 7);

    /** So that a few batches fill an object. */
    private static final int OBJECT_BYTES = 32 << 10;

    final Random random = new Random(1);

    /** Begins years ago, because a restore distrusts commits that are dated in its future. */
    final AtomicReference<Instant> now = new AtomicReference<>(Instant.parse("2021-01-01T00:00:00Z"));

    final InstantSource clock = now::get;
    final ObjectStore store;
    SimulatedFiles files;
    FaultyFiles faults;
    StoreNode node;
    Committer committer;

    Machine(ObjectStore store) {
        this(store, new SimulatedFiles(1));
    }

    Machine(ObjectStore store, SimulatedFiles files) {
        this.store = store;
        this.files = files;
        start();
    }

    void start() {
        faults = new FaultyFiles(files);
        node = new StoreNode(faults, DATA);
        committer = committer(false);
    }

    Committer committer(boolean singleWriter) {
        return new Committer(
                store, source(), new Committer.Settings(KEEP, singleWriter, OBJECT_BYTES), Throttle.NONE, clock);
    }

    ServerSource source() {
        return new ServerSource(node.data, node.catalog, node.offsets, node.store, node.reports, clock);
    }

    void restart() throws IOException {
        close();
        start();
    }

    PartitionLog create() {
        return node.create(Durability.REPLICATED, random);
    }

    PartitionLog log(int topic) {
        return node.store.find(new PartitionRef(0, topic, 0));
    }

    void append(int topic, int batches) {
        StoreNode.append(log(topic), batches, random);
    }

    void pass(Duration time) {
        now.updateAndGet(before -> before.plus(time));
    }

    /** @return what the commit has */
    Contents commit() throws IOException {
        pass(Duration.ofSeconds(5));
        committer.commit();
        return Contents.of(node);
    }

    long archivedEnd(int topic) {
        ArchivedLog log = Backlog.archived(
                committer.confirmed(),
                log(topic).spec().ref(),
                log(topic).spec().incarnation());
        return log == null ? 0 : log.endOffset();
    }

    /** The messages and offsets of all partitions. */
    record Contents(
            Map<PartitionRef, List<Read>> messages, Map<PartitionRef, List<OffsetStore.ConsumerOffset>> offsets) {
        static Contents of(StoreNode node) {
            var contents = new Contents(new HashMap<>(), new HashMap<>());
            for (PartitionSpec spec : node.specs()) {
                contents.messages.put(spec.ref(), StoreNode.readAll(node.store.find(spec.ref()), new ArrayList<>()));
                contents.offsets.put(spec.ref(), node.offsets.list(spec));
            }
            return contents;
        }

        @Override
        public String toString() {
            return messages.entrySet().stream()
                            .map(log -> log.getKey() + ": " + log.getValue().size() + " messages")
                            .toList()
                    + " " + offsets;
        }
    }

    static RestoreReport restore(ObjectStore store, FileLayer files, RestoreRequest request) throws IOException {
        return new Restore(store, files, InstantSource.system(), request, Restore.Listener.NONE).run();
    }

    /** What a server finds after a restore on another machine, and a power cut right after it. */
    static Contents restored(ObjectStore store, RestoreRequest request) throws IOException {
        var files = new SimulatedFiles(2);
        restore(store, files, request);
        return opened(files.powerCut(new Random(3)), request.acceptLoss());
    }

    static Contents opened(SimulatedFiles files, boolean mayReport) throws IOException {
        assertThat(Verifier.run(files, DATA, Restore.Listener.NONE).findings())
                .noneMatch(finding -> finding.severity() == Verifier.Finding.Severity.DAMAGE);
        try (var node = new StoreNode(files, DATA)) {
            assertThat(node.store.faults()).isEmpty();
            assertThat(node.reports.list()).allMatch(report -> mayReport || report.restore() != null);
            return Contents.of(node);
        }
    }

    static Contents restored(ObjectStore store) throws IOException {
        return restored(store, RestoreRequest.everything(DATA));
    }

    static RestoreRequest until(Instant time) {
        return new RestoreRequest(DATA, time, null, false, false);
    }

    @Override
    public void close() throws IOException {
        committer.close();
        node.close();
    }
}
