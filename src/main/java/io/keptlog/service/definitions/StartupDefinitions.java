// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.collect.Iterables;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the file of the setting {@code keptlog.definitions}. A file that cannot be applied stops only a server without data; any other starts, and reports
 * the problem. If the cause is not in the file, as during a rolling upgrade, it is tried again in the background. Thread-safe.
 */
public final class StartupDefinitions implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(StartupDefinitions.class);
    private static final Duration RETRY_EVERY = Duration.ofSeconds(5);
    private static final int FINDINGS_MAX = 10;
    private static final int LOGGED_SCHEDULES_MAX = 100;

    private final DefinitionsService definitions;
    private final Catalog catalog;
    private final CatalogLease lease;

    private volatile Status status = new Status(State.NONE, List.of());
    private volatile @Nullable PeriodicTask retries;

    /** Whether the file was applied during a rolling upgrade, when the catalog could not store what it declares. */
    private volatile boolean awaitsUpgrade;

    private volatile List<String> developmentStreams = List.of();

    public enum State {
        /** The server has no file. */
        NONE,
        APPLIED,
        RETRYING,
        FAILED
    }

    /** @param problems the reason why the file was not applied, or else its warnings */
    public record Status(State state, List<String> problems) {}

    public StartupDefinitions(DefinitionsService definitions, Catalog catalog, CatalogLease lease) {
        this.lease = lease;
        this.definitions = definitions;
        this.catalog = catalog;
    }

    /**
     * @param node this broker's name; empty for a single node
     * @throws KeptlogException INVALID_CONFIGURATION
     */
    public void apply(Supplier<DefinitionsFile> file, String node) {
        attempt(file, node);
        CatalogState state = catalog.state();
        boolean hasData = state.nextStreamId() > 0 || state.users().size() > 1 || catalog.damage() != null;
        // Tests against a server for development would fail without saying why, so that server never starts without its
        // file.
        if (status.state != State.APPLIED && (!hasData || definitions.isForDevelopment())) {
            throw new KeptlogException(ErrorCode.INVALID_CONFIGURATION, status.problems.getFirst());
        }
        log();
        if (status.state == State.RETRYING || awaitsUpgrade) {
            var task = new PeriodicTask("definitions", RETRY_EVERY, () -> retry(file, node));
            retries = task;
            task.start(RETRY_EVERY);
        }
    }

    void retry(Supplier<DefinitionsFile> file, String node) {
        Status before = status;
        if (before.state == State.RETRYING || (awaitsUpgrade && definitions.canRemember())) {
            attempt(file, node);
            if (!status.equals(before)) {
                log();
            }
        }
    }

    private void attempt(Supplier<DefinitionsFile> file, String node) {
        awaitsUpgrade = !definitions.canRemember();
        try {
            DefinitionsFile source = file.get();
            Outcome outcome = definitions.applyAtStart(source, node);
            if (definitions.isForDevelopment()) {
                developmentStreams = List.copyOf(source.parse(Leniency.of(true))
                        .get(Shape.STREAMS)
                        .members()
                        .keySet());
            }
            lease.awaitBrokers();
            outcome.changes()
                    .forEach(change ->
                            LOG.info("Definitions: {}", change.toString().replaceAll("\\p{Cc}", "?")));
            if (outcome.changes().isEmpty()) {
                LOG.info("The definitions file has nothing new.");
            }
            warnOfUndeclaredSchedules(outcome);
            status = new Status(State.APPLIED, outcome.warnings());
        } catch (KeptlogException e) {
            failed(e.code() == ErrorCode.BAD_REQUEST ? State.FAILED : State.RETRYING, e.reason());
        } catch (RuntimeException e) {
            LOG.error("Applying the definitions file has failed unexpectedly", e);
            failed(State.FAILED, "The server's log has the cause.");
        }
    }

    /**
     * A file pauses a schedule that it drops only where it still has a list of schedules. If it has dropped the whole list,
     * the schedule goes on making jobs. The warning is no finding, because another file may declare that schedule.
     */
    private void warnOfUndeclaredSchedules(Outcome outcome) {
        List<Outcome.Resource> schedules =
                Undeclared.activeSchedules(catalog.state(), Set.copyOf(outcome.undeclared()));
        for (Outcome.Resource schedule : Iterables.limit(schedules, LOGGED_SCHEDULES_MAX)) {
            LOG.warn(
                    "The definitions file does not declare the {}, which goes on making jobs. If you have renamed or"
                            + " removed it, delete it with 'keptlog schedule delete'.",
                    schedule.toString().replaceAll("\\p{Cc}", "?"));
        }
        if (schedules.size() > LOGGED_SCHEDULES_MAX) {
            LOG.warn("{} more schedules are not declared.", schedules.size() - LOGGED_SCHEDULES_MAX);
        }
    }

    private void failed(State state, String reason) {
        status = new Status(state, List.of("The definitions file (keptlog.definitions) was not applied. " + reason));
    }

    private void log() {
        Status now = status;
        now.problems.stream()
                .map(problem -> problem.replaceAll("\\p{Cc}", "?"))
                .forEach(now.state == State.FAILED ? LOG::error : LOG::warn);
    }

    /** The names of the streams in the file of {@code keptlog dev}, in the file's order. Empty on an ordinary server. */
    public List<String> developmentStreams() {
        return developmentStreams;
    }

    public Status status() {
        return status;
    }

    public List<Finding> findings() {
        Status now = status;
        Finding.Reason reason = now.state == State.APPLIED
                ? Finding.Reason.DEFINITIONS_WARNING
                : Finding.Reason.DEFINITIONS_NOT_APPLIED;
        var texts = new ArrayList<>(now.problems.stream().limit(FINDINGS_MAX).toList());
        if (now.problems.size() > FINDINGS_MAX) {
            texts.add("The server's log has " + (now.problems.size() - FINDINGS_MAX) + " more.");
        }
        return texts.stream().map(text -> Finding.warning(reason, text)).toList();
    }

    @Override
    public void close() {
        PeriodicTask task = retries;
        if (task != null) {
            task.close();
        }
    }
}
