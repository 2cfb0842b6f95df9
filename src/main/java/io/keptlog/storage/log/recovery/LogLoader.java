// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.storage.PartitionLog.LogStatus.State;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.PartitionDirectories;
import io.keptlog.storage.log.format.PartitionPaths;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds and recovers all partitions at startup. New partitions are prepared in {@code fresh/}, and this class moves
 * those into place that a crash has left there. It quarantines directories that the catalog does not know, and deletes
 * those of deleted partitions. Several partitions are recovered at a time; a damaged one does not stop the others.
 *
 * <p>Used once, by one thread. If it is killed, the next start does the same again.
 */
public final class LogLoader {
    private static final Logger LOG = LoggerFactory.getLogger(LogLoader.class);

    private final RecoveryContext environment;
    private final FileLayer files;
    private final PartitionDirectories directories;
    private final LogRecovery recovery;
    private final LogRepair repair;
    private final int threads;

    public LogLoader(
            RecoveryContext environment,
            PartitionDirectories directories,
            LogRecovery recovery,
            LogRepair repair,
            int threads) {
        this.environment = environment;
        this.files = environment.files();
        this.directories = directories;
        this.recovery = recovery;
        this.repair = repair;
        this.threads = threads;
    }

    public List<RecoveredLog> load(CatalogView catalog) throws IOException {
        CleanShutdownFile marker = CleanShutdownFile.take(files, environment.dataDir());
        directories.createDirectories(environment.dataDir().resolve("fresh"));
        directories.emptyTrash();
        Set<Tombstone> deleted = new HashSet<>(catalog.removals());
        List<RecoveredLog> logs;
        try (ExecutorService pool = Executors.newFixedThreadPool(threads, environment.threads())) {
            List<CompletableFuture<RecoveredLog>> running = catalog.specs().stream()
                    .map(spec -> CompletableFuture.supplyAsync(
                            () -> recover(spec, catalog.complete(), deleted, marker), pool))
                    .toList();
            logs = running.stream().map(CompletableFuture::join).toList();
        } catch (CompletionException e) {
            if (e.getCause() instanceof UncheckedIOException failed && failed.getCause() != null) {
                throw failed.getCause();
            }
            throw e;
        }
        if (catalog.complete()) {
            clearUnknown(catalog.specs(), deleted);
        } else {
            LOG.error("The catalog is damaged, so partition directories that it does not name stay in place");
        }
        return logs;
    }

    private RecoveredLog recover(
            PartitionSpec spec, boolean catalogComplete, Set<Tombstone> deleted, CleanShutdownFile marker) {
        try {
            repair.finish(spec);
            PartitionPaths paths = directories.inPlace(spec.ref());
            boolean taken = files.exists(paths.directory());
            if (taken && catalogComplete) {
                Set<Long> found = directories.incarnationsIn(paths);
                if (found.isEmpty() ? directories.isFresh(spec) : !found.contains(spec.incarnation())) {
                    clear(
                            paths.directory(),
                            spec.ref(),
                            found,
                            deleted,
                            "Another incarnation of the partition was in its place.");
                    taken = false;
                }
            }
            if (!taken && directories.isFresh(spec)) {
                directories.putInPlace(spec);
            }
            // If there are no files now, recovery reports a missing partition. It never creates an empty one.
            RecoveredLog found = recovery.recover(spec, marker);
            return found.state() == State.DAMAGED && repair.repair(spec) ? recovery.retry(spec) : found;
        } catch (NoDescriptorException e) {
            // Running out of file descriptors says nothing about the partition. So fail the whole start, instead of
            // marking the partition as damaged.
            throw new UncheckedIOException(e);
        } catch (IOException | RuntimeException | Error e) {
            return recovery.refuse(spec, e);
        }
    }

    /**
     * Moves a directory to the trash if the catalog lists every incarnation in it as deleted, otherwise to the
     * quarantine.
     */
    private void clear(
            Path directory, @Nullable PartitionRef ref, Set<Long> incarnations, Set<Tombstone> deleted, String reason)
            throws IOException {
        if (ref != null
                && !incarnations.isEmpty()
                && incarnations.stream().allMatch(one -> deleted.contains(new Tombstone(ref, one)))) {
            directories.moveToTrash(directory);
        } else {
            quarantine(directory, ref, reason);
        }
    }

    private void clearUnknown(List<PartitionSpec> specs, Set<Tombstone> deleted) throws IOException {
        Set<Path> known = new HashSet<>();
        for (PartitionSpec spec : specs) {
            known.add(directories.inPlace(spec.ref()).directory());
            known.add(directories.fresh(spec).directory());
        }
        for (Path stream : subdirectories(environment.dataDir().resolve("streams"))) {
            for (Path topic : subdirectories(stream.resolve("topics"))) {
                for (Path partition : subdirectories(topic.resolve("partitions"))) {
                    if (!known.contains(partition)) {
                        Set<Long> incarnations = directories.incarnationsIn(new PartitionPaths(partition));
                        clear(
                                partition,
                                ref(stream, topic, partition),
                                incarnations,
                                deleted,
                                "No catalog record names this partition directory.");
                    }
                }
                directories.removeEmpty(topic.resolve("partitions"));
            }
            if (files.exists(stream)) {
                directories.removeEmpty(stream.resolve("topics"));
            }
        }
        Set<String> deletedNames = deleted.stream()
                .map(one -> PartitionPaths.incarnationName(one.ref(), one.incarnation()))
                .collect(Collectors.toSet());
        for (Path prepared : subdirectories(environment.dataDir().resolve("fresh"))) {
            if (known.contains(prepared)) {
                continue;
            }
            if (deletedNames.contains(String.valueOf(prepared.getFileName()))
                    || !directories.holdsFrames(new PartitionPaths(prepared))) {
                directories.moveToTrash(prepared);
            } else {
                quarantine(prepared, null, "A prepared partition without a catalog record contains messages.");
            }
        }
    }

    private List<Path> subdirectories(Path parent) throws IOException {
        return files.isDirectory(parent)
                ? files.list(parent).stream().filter(files::isDirectory).toList()
                : List.of();
    }

    /** Returns the partition of a directory, or null when the names are not numbers as the server writes them. */
    private static @Nullable PartitionRef ref(Path stream, Path topic, Path partition) {
        int[] ids = Stream.of(stream, topic, partition)
                .map(directory -> String.valueOf(directory.getFileName()))
                .filter(name -> name.matches("0|[1-9][0-9]{0,8}"))
                .mapToInt(Integer::parseInt)
                .toArray();
        return ids.length == 3 ? new PartitionRef(ids[0], ids[1], ids[2]) : null;
    }

    private void quarantine(Path directory, @Nullable PartitionRef ref, String reason) throws IOException {
        String name = environment.dataDir().relativize(directory).toString().replaceAll("[/\\\\]", "-");
        String target = "quarantine/" + name;
        try {
            // Write the report before the move. If the server is killed in between, the directory is then reported
            // twice instead of never.
            if (!isReported(target)) {
                environment
                        .reports()
                        .add(new RecoveryReport(
                                environment.clock().instant(),
                                ref,
                                0,
                                Found.UNKNOWN_DIRECTORY,
                                Action.QUARANTINED,
                                -1,
                                -1,
                                -1,
                                -1,
                                true,
                                target,
                                reason));
            }
            directories.moveToQuarantine(directory, name);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.NO_SPACE) {
                throw e;
            }
            LOG.warn("{} stays in place until there is disk space for the report. {}", directory, reason);
        } catch (NoSpaceException e) {
            LOG.warn("{} stays in place until there is disk space to move it. {}", directory, reason);
        }
    }

    /** Whether an earlier start reported the directory, but could not move it because the disk was full. */
    private boolean isReported(String target) {
        return !files.exists(environment.dataDir().resolve(target))
                && environment.reports().kept().stream()
                        .filter(old -> old.resolved() == null)
                        .map(KeptReport::report)
                        .anyMatch(old -> old.found() == Found.UNKNOWN_DIRECTORY && target.equals(old.quarantineFile()));
    }
}
