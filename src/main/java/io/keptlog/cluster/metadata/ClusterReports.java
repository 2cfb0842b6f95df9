// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.google.common.base.Suppliers;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.storage.RecoveryReports;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.json.JsonMapper;

/** The recovery reports of all brokers, in one value in the metadata store, which is changed by compare-and-set. Only the newest are kept. */
public final class ClusterReports implements RecoveryReports {
    static final String PATH = ClusterMetadata.ROOT + "/reports";
    /** This many reports of a few hundred bytes fit into one value, which can have a million bytes. */
    private static final int REPORTS_MAX = 1_000;

    private static final long VERSION_READ_EVERY_MILLIS = 1_000;

    private static final JsonMapper JSON = JsonMapper.builder()
            .changeDefaultVisibility(v -> v.withIsGetterVisibility(Visibility.NONE))
            .build();

    private final ClusterMetadata metadata;
    private final Supplier<RestoredEnds> restoredEnds;

    private final AtomicLong announcedChanges = new AtomicLong();
    private volatile long version = -1;
    private CompletableFuture<Void> versionRead = CompletableFuture.completedFuture(null);
    private Deadline nextVersionRead = Deadline.inMillis(0);

    public ClusterReports(ClusterMetadata metadata) {
        this.metadata = metadata;
        this.restoredEnds = Suppliers.memoize(() -> RestoredEnds.read(metadata));
        metadata.onChange(path -> {
            if (path.equals(PATH)) {
                announcedChanges.incrementAndGet();
            }
        });
    }

    /**
     * Returns where the partitions ended at the cluster's restore. The ends are read only once, because they do not
     * change while brokers run.
     */
    public RestoredEnds restoredEnds() {
        return restoredEnds.get();
    }

    /**
     * Adds the partitions' ends to the report of a restore. They are stored apart from it, because they may be too many
     * for one value.
     */
    private KeptReport completed(KeptReport kept) {
        RecoveryReport report = kept.report();
        return report.restore() == null
                ? kept
                : new KeptReport(kept.id(), report.withEnds(restoredEnds().list()), kept.resolved());
    }

    /**
     * Adds the report, unless an unresolved one already describes the same loss. When there are too many reports, the
     * oldest resolved one is dropped, or else the oldest of all.
     */
    @Override
    public void add(RecoveryReport report) {
        change(reports -> {
            if (reports.stream().anyMatch(old -> old.isOpen() && saysTheSame(old.report(), report))) {
                return;
            }
            long id = reports.isEmpty() ? 0 : reports.getLast().id() + 1;
            reports.add(new KeptReport(id, report, null));
            while (reports.size() > REPORTS_MAX) {
                reports.remove(reports.stream()
                        .filter(old -> !old.isOpen())
                        .findFirst()
                        .orElse(reports.getFirst()));
            }
        });
    }

    private static boolean saysTheSame(RecoveryReport a, RecoveryReport b) {
        return a.incarnation() == b.incarnation()
                && a.fromOffset() == b.fromOffset()
                && a.toOffset() == b.toOffset()
                && a.detail().equals(b.detail());
    }

    private List<KeptReport> change(Consumer<List<KeptReport>> change) {
        metadata.create(PATH, JSON.writeValueAsBytes(List.of()));
        return parse(metadata.update(PATH, stored -> {
            List<KeptReport> reports = parse(stored);
            change.accept(reports);
            return JSON.writeValueAsBytes(reports);
        }));
    }

    @Override
    public List<RecoveryReport> list() {
        return kept().stream().map(KeptReport::report).toList();
    }

    /**
     * Returns a number that grows when any broker changes the reports. It never waits. The store announces changes, but
     * not while its connection is lost, so this also reads the value's version in the background, at most once a
     * second.
     */
    @Override
    public synchronized long version() {
        if (versionRead.isDone() && nextVersionRead.passed()) {
            nextVersionRead = Deadline.inMillis(VERSION_READ_EVERY_MILLIS);
            versionRead = metadata.store()
                    .get(PATH)
                    .thenAccept(found ->
                            found.ifPresent(value -> version = value.getStat().getVersion()));
        }
        return version + announcedChanges.get();
    }

    @Override
    public List<KeptReport> kept() {
        ClusterMetadata.Value value = metadata.getLatest(PATH);
        return value == null
                ? List.of()
                : parse(value.bytes()).stream().map(this::completed).toList();
    }

    @Override
    public @Nullable KeptReport resolve(long id, Instant time) {
        List<KeptReport> reports = change(all -> all.replaceAll(
                kept -> kept.id() == id && kept.isOpen() ? new KeptReport(id, kept.report(), time) : kept));
        return reports.stream()
                .filter(kept -> kept.id() == id)
                .findFirst()
                .map(this::completed)
                .orElse(null);
    }

    private static List<KeptReport> parse(byte[] stored) {
        return JSON.readValue(stored, new TypeReference<ArrayList<KeptReport>>() {});
    }
}
