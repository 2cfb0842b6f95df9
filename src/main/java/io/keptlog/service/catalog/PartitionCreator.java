// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.ResultLogEntry;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLogs;
import java.io.UncheckedIOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates partitions: first their files, then the durable record in the catalog, then the open logs. A crash between two steps leaves either
 * nothing or a partition that the next start opens.
 *
 * <p>Creating files can take long, and the catalog must accept other changes meanwhile. So the change is decided twice: the first decision
 * says which files are needed, and the second one, after they were created, is recorded only if it needs the same files. Thread-safe;
 * requests that create partitions run one after the other, so that a later incarnation never meets the opening of an earlier one.
 */
public final class PartitionCreator {
    /** How long a request that creates partitions waits for its turn, and how long the creation of its files may take. */
    private static final int PARTITIONS_PREPARE_MAX_MILLIS = 30_000;

    /** A definitions file gets that time for so many partitions, because a starting server cannot create fewer at a time. */
    private static final int DECLARED_PER_TIMEOUT = 500;

    private static final Logger LOG = LoggerFactory.getLogger(PartitionCreator.class);

    private final Catalog catalog;
    private final PartitionLogs logs;
    private final OpenLogs openLogs;
    private final SecureRandom random = new SecureRandom();
    private final Duration timeout;
    private final ReentrantLock creating = new ReentrantLock();

    public PartitionCreator(Catalog catalog, PartitionLogs logs, OpenLogs openLogs) {
        this(catalog, logs, openLogs, Duration.ofMillis(PARTITIONS_PREPARE_MAX_MILLIS));
    }

    /** @param timeout how long a request waits for its turn, and how long the creation of its files may take */
    PartitionCreator(Catalog catalog, PartitionLogs logs, OpenLogs openLogs, Duration timeout) {
        this.catalog = catalog;
        this.logs = logs;
        this.openLogs = openLogs;
        this.timeout = timeout;
    }

    record Creation<C extends CatalogChange>(C change, List<PartitionSpec> specs) {}

    /** The decided change needs other files than those that were created. */
    private static final class OtherFilesNeeded extends RuntimeException {
        private final transient List<PartitionSpec> specs;

        OtherFilesNeeded(List<PartitionSpec> specs) {
            super(null, null, false, false);
            this.specs = specs;
        }
    }

    /**
     * @param decide has no side effects, because it runs several times; throws KeptlogException to refuse
     * @return the recorded change; its logs are open
     * @throws KeptlogException what {@code decide} throws, SERVER_BUSY (the disk is too slow), NO_SPACE, CATALOG_FENCED: nothing changed;
     *     SYNC_FAILED: the change may have been recorded
     */
    <C extends CatalogChange> C create(BiFunction<CatalogState, Incarnations, Creation<C>> decide) {
        return create(decide, () -> {});
    }

    /** @param beforeRecording runs when the files have been created, and may refuse the change too */
    <C extends CatalogChange> C create(
            BiFunction<CatalogState, Incarnations, Creation<C>> decide, Runnable beforeRecording) {
        return create(decide, beforeRecording, timeout);
    }

    private <C extends CatalogChange> C create(
            BiFunction<CatalogState, Incarnations, Creation<C>> decide, Runnable beforeRecording, Duration forFiles) {
        if (!Deadline.in(timeout).tryLock(creating)) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "The server is still creating other partitions; nothing was changed.", 1);
        }
        try {
            Supplier<Incarnations> incarnations =
                    Incarnations.forRequest(random.nextLong(), logs.placement(), catalog.state());
            Deadline deadline = Deadline.in(forFiles);
            List<PartitionSpec> prepared = List.of();
            while (true) {
                try {
                    return recordAndOpen(decide, incarnations, prepared);
                } catch (OtherFilesNeeded e) {
                    prepare(e.specs, deadline, forFiles);
                    prepared = e.specs;
                    runOrDiscard(beforeRecording, prepared);
                }
            }
        } finally {
            creating.unlock();
        }
    }

    private void runOrDiscard(Runnable step, List<PartitionSpec> prepared) {
        try {
            step.run();
        } catch (RuntimeException e) {
            discard(prepared);
            throw e;
        }
    }

    /** Records all that a definitions file changes, with the files of its new partitions. Works and fails like {@link #create}. */
    public void apply(
            int expectedPartitions,
            BiFunction<CatalogState, Incarnations, CatalogChange.DefinitionsApplied> decide,
            Runnable beforeRecording) {
        create(
                (state, incarnations) -> {
                    CatalogChange.DefinitionsApplied change = decide.apply(state, incarnations);
                    return new Creation<>(change, change.newPartitions(state));
                },
                beforeRecording,
                timeout.multipliedBy(1 + expectedPartitions / DECLARED_PER_TIMEOUT));
    }

    /** Gives the partition a carry log, unless it has one. Fails like {@link #create}, and with PARTITION_NOT_FOUND. */
    public void addCarryLog(PartitionSpec partition) {
        PartitionRef ref = partition.ref();
        addHiddenLog(
                partition,
                state -> state.findCarryLog(partition),
                (topic, incarnation) ->
                        new CatalogChange.CarryLogAdded(ref.streamId(), ref.topicId(), ref.partitionId(), incarnation));
    }

    /** Gives the group a result log in the partition, unless it has one. Fails like {@link #addCarryLog}. */
    public void addResultLog(PartitionSpec partition, int groupId) {
        PartitionRef ref = partition.ref();
        addHiddenLog(partition, state -> state.findResultLog(partition, groupId), (topic, incarnation) -> {
            if (!topic.groups().containsKey(groupId)) {
                throw new KeptlogException(ErrorCode.PARTITION_NOT_FOUND, "The group was deleted.");
            }
            int number = freeResultLogNumber(topic.partitions().get(ref.partitionId()));
            return new CatalogChange.ResultLogAdded(
                    ref.streamId(), ref.topicId(), ref.partitionId(), new ResultLogEntry(groupId, number, incarnation));
        });
    }

    private static int freeResultLogNumber(PartitionEntry partition) {
        Set<Integer> taken =
                partition.resultLogs().stream().map(ResultLogEntry::number).collect(Collectors.toSet());
        return IntStream.range(0, PartitionRef.RESULT_LOGS_MAX)
                .filter(number -> !taken.contains(number))
                .findFirst()
                .orElseThrow(() -> new KeptlogException(
                        ErrorCode.TOO_MANY_PARTITIONS,
                        "At most " + PartitionRef.RESULT_LOGS_MAX + " groups of a topic can keep results."));
    }

    /**
     * @param find looks the hidden log up in a state of the catalog
     * @param adding returns the change that adds the hidden log to the topic, with the given incarnation
     */
    private void addHiddenLog(
            PartitionSpec partition,
            Function<CatalogState, @Nullable PartitionSpec> find,
            BiFunction<TopicEntry, Long, CatalogChange> adding) {
        PartitionRef ref = partition.ref();
        try {
            create((state, incarnations) -> {
                TopicEntry topic = state.findTopic(ref.streamId(), ref.topicId());
                if (topic == null || !state.has(partition) || find.apply(state) != null) {
                    throw new KeptlogException(
                            ErrorCode.PARTITION_NOT_FOUND, "Partition " + ref + " was deleted or purged.");
                }
                CatalogChange change = adding.apply(topic, incarnations.next());
                return new Creation<>(change, List.of(Objects.requireNonNull(find.apply(state.apply(change)))));
            });
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_NOT_FOUND || find.apply(catalog.state()) == null) {
                throw e;
            }
        } catch (UncheckedIOException e) {
            LOG.warn("A hidden log of partition {} cannot be created", ref, e);
            throw KeptlogException.causedBy(
                    e, ErrorCode.TRANSIENT_NOT_ACCEPTED, "The disk has refused the files of a hidden log.");
        }
    }

    private void prepare(List<PartitionSpec> specs, Deadline deadline, Duration forFiles) {
        for (int i = 0; i < specs.size(); i++) {
            if (deadline.passed()) {
                discard(specs.subList(0, i));
                throw KeptlogException.retryable(
                        ErrorCode.SERVER_BUSY,
                        "The disk is too slow to create " + specs.size() + " partitions at once: it created " + i
                                + " in " + forFiles.toMillis() + " ms. Nothing was changed; create fewer at a time.",
                        1);
            }
            try {
                logs.prepare(specs.subList(i, i + 1));
            } catch (RuntimeException e) {
                discard(specs.subList(0, i));
                throw e;
            }
        }
    }

    private <C extends CatalogChange> C recordAndOpen(
            BiFunction<CatalogState, Incarnations, Creation<C>> decide,
            Supplier<Incarnations> incarnations,
            List<PartitionSpec> prepared) {
        openLogs.opening(prepared);
        try {
            C change = record(decide, incarnations, prepared);
            open(prepared);
            return change;
        } finally {
            openLogs.opened(prepared);
        }
    }

    private <C extends CatalogChange> C record(
            BiFunction<CatalogState, Incarnations, Creation<C>> decide,
            Supplier<Incarnations> incarnations,
            List<PartitionSpec> prepared) {
        boolean unused = true;
        try {
            C change = catalog.change(
                    state -> {
                        Creation<C> creation = decide.apply(state, incarnations.get());
                        if (!creation.specs().equals(prepared)) {
                            throw new OtherFilesNeeded(creation.specs());
                        }
                        return creation.change();
                    },
                    () -> openLate(prepared));
            unused = false;
            return change;
        } catch (KeptlogException e) {
            unused = e.code() != ErrorCode.SYNC_FAILED;
            throw e;
        } finally {
            if (unused) {
                discard(prepared);
            }
        }
    }

    private void discard(List<PartitionSpec> specs) {
        try {
            // A change that another server has already seen was recorded, whatever this server was told.
            logs.discard(specs.stream().filter(spec -> !isInCatalog(spec)).toList());
        } catch (KeptlogException e) {
            LOG.warn("Files for partitions that were not created could not be removed: {}", e.reason());
        }
    }

    private void open(List<PartitionSpec> specs) {
        try {
            logs.open(specs);
        } catch (RuntimeException e) {
            throw KeptlogException.causedBy(
                    e,
                    ErrorCode.SYNC_FAILED,
                    "The partitions were created, but cannot be used until the server is restarted.");
        }
    }

    /** Runs if the disk confirms the record after the request was told that the outcome is unknown. */
    private void openLate(List<PartitionSpec> specs) {
        creating.lock();
        try {
            open(specs.stream().filter(this::isInCatalog).toList());
        } catch (KeptlogException e) {
            LOG.error("New partitions cannot be used until the server is restarted", e);
        } finally {
            creating.unlock();
        }
    }

    private boolean isInCatalog(PartitionSpec spec) {
        return catalog.state().has(spec);
    }
}
