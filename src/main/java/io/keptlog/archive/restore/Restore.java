// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.commit.Source;
import io.keptlog.archive.commit.TakeOver;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.Timeline;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Restored;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadFactory;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One restore: chooses a commit, fetches its frames, and makes a data directory or a cluster of them. After a failure
 * or a kill, running the same request again resumes it. A take-over also reuses what a {@link Standby} has fetched.
 */
public final class Restore {
    /** The report of a restore into a cluster lists at most this many losses, because it must fit into ZooKeeper. */
    private static final int MISSING_IN_CLUSTER_MAX = 200;

    private final ObjectStore store;
    private final Commits commits;
    private final Opener opener;
    private final InstantSource clock;
    private final RestoreRequest request;
    private final Listener listener;

    /** Receives the progress of a restore. */
    public interface Listener extends ProgressListener {
        Listener NONE = new Listener() {};

        /** Called when the restore has chosen its commit, before it copies that commit's messages. */
        default void chose(long commit, Instant moment) {}

        /**
         * Called before a restore into a cluster reads this many bytes of messages, to check that they fit. Nothing has
         * been changed yet.
         */
        default void checks(long bytes) {}

        @Override
        default void begins(long totalBytes) {}

        @Override
        default void advanced(long bytes) {}
    }

    /** The archive lacks something that the chosen commit needs, and the loss was not accepted. */
    public static final class LossException extends IOException {
        LossException(String reason) {
            super(reason);
        }
    }

    /** A cluster cannot take something that the archive has. The message lists it. */
    public static final class IncompatibleArchiveException extends IOException {
        IncompatibleArchiveException(String reason) {
            super(reason);
        }
    }

    /** Another restore or a standby is filling the cluster. */
    public static final class BusyException extends IOException {
        BusyException(String reason) {
            super(reason);
        }
    }

    private interface Opener {
        Target open() throws IOException;
    }

    private record Chosen(RestorePlan plan, Commits.State state) {}

    /** Prepares a restore into the request's data directory. */
    public Restore(ObjectStore store, FileLayer files, InstantSource clock, RestoreRequest request, Listener listener) {
        this(store, files, clock, DirectoryTarget.defaultThreads(), request, listener);
    }

    /** @param threads creates the threads of the restored directory's store, which is opened once at the end */
    public Restore(
            ObjectStore store,
            FileLayer files,
            InstantSource clock,
            ThreadFactory threads,
            RestoreRequest request,
            Listener listener) {
        this(
                store,
                clock,
                request,
                listener,
                () -> new DirectoryTarget(
                        store, files, Objects.requireNonNull(request.dataDir()), clock, threads, listener));
    }

    /** Prepares a restore into a cluster. The caller closes the writer. */
    public Restore(
            ObjectStore store, ClusterWriter cluster, InstantSource clock, RestoreRequest request, Listener listener) {
        this(store, clock, request, listener, () -> new ClusterTarget(store, cluster, listener));
    }

    private Restore(ObjectStore store, InstantSource clock, RestoreRequest request, Listener listener, Opener opener) {
        this.store = store;
        this.commits = new Commits(store);
        this.opener = opener;
        this.clock = clock;
        this.request = request;
        this.listener = listener;
    }

    /** Deletes a standby or an unfinished restore from a cluster, which is then empty again. */
    public static void abandon(ClusterWriter cluster) throws IOException {
        try {
            ClusterTarget.abandon(cluster);
        } catch (KeptlogException e) {
            throw new IOException(e.reason(), e);
        }
    }

    public RestoreReport run() throws IOException {
        ArchiveMarker marker = ArchiveMarker.read(store);
        try (Target target = opener.open()) {
            RestoreReport report = target.finish(isOwn(marker));
            if (report != null) {
                return report;
            }
            Chosen resumed = resume(target, marker);
            if (resumed == null || !restore(target, resumed, true, true)) {
                if (!restore(target, choose(target, marker), false, true)) {
                    boolean _ = restore(target, choose(target, marker), false, false);
                }
            }
            return Objects.requireNonNull(target.finish(isOwn(marker)));
        } catch (KeptlogException e) {
            throw new IOException(e.reason(), e);
        }
    }

    private Predicate<RestorePlan> isOwn(ArchiveMarker marker) {
        return plan -> plan.archive().equals(marker.id()) && plan.choice().equals(request.choice());
    }

    /** @return null when there is nothing to continue */
    private @Nullable Chosen resume(Target target, ArchiveMarker marker) throws IOException {
        RestorePlan plan = target.plan();
        if (plan == null) {
            return null;
        }
        if (plan.ofStandby() && plan.archive().equals(marker.id())) {
            if (!request.takeOver()) {
                throw new IOException(target.address() + " is a standby. Add --take-over to let it replace the server,"
                        + " or --follow to keep it current. For a drill, use another " + target.kind().noun + ".");
            }
            return null;
        }
        if (!isOwn(marker).test(plan)) {
            throw new IOException(target.address()
                    + " has an unfinished restore from another archive, or with another --until, --commit, --topic or --take-over."
                    + " Repeat that command, or " + target.kind().howToEmpty + ".");
        }
        Commits.Stored stored = commits.readIfIntact(plan.commit());
        boolean lostOwnership = request.takeOver() && !ownsArchive(target, marker, plan);
        if (stored == null || !stored.hash().equals(plan.hash()) || lostOwnership) {
            return null;
        }
        target.resume();
        return new Chosen(plan, commits.state(plan.commit()));
    }

    /**
     * Whether the archive still ends with the take-over that was made for this plan. The epoch identifies that
     * take-over, because no two have the same one.
     */
    private boolean ownsArchive(Target target, ArchiveMarker marker, RestorePlan plan) throws IOException {
        LineageFile.Content own = target.lineage(marker);
        if (own == null) {
            return false;
        }
        Commits.Stored begun = commits.readIfIntact(own.sent());
        return begun != null
                && own.isOwn(begun.hash())
                && begun.commit().change().summary().epoch() == plan.jump().epoch()
                && commits.spanFrom(own.sent()).newest() == own.sent();
    }

    private Chosen choose(Target target, ArchiveMarker marker) throws IOException {
        CommitFollower follower = target.follower(marker);
        Commits.Span span = request.wantsNewest() ? follower.span() : commits.span();
        String lostCommits = follower.lostCommits(span);
        if (lostCommits != null && !request.acceptLoss()) {
            throw new LossException(lostCommits + " With --accept-loss, the restore goes back to the archive's end.");
        }
        List<String> missing = new ArrayList<>();
        Commits.State state = choose(follower, span, missing);
        // Check the request first, so that an impossible one fails before the old server is fenced.
        CatalogState catalog = RestoredCatalog.of(state.manifest().catalogState(), request.only(), 0, moment(state));
        target.requireRoom(wanted(state.manifest(), catalog), state, catalog, request.acceptLoss());
        target.clear(marker);
        TakeOver takeOver = request.takeOver() ? new TakeOver(store, marker, clock) : null;
        if (takeOver != null) {
            long last = takeOver.fence(span.newest());
            if (last != span.newest()) {
                missing.clear();
                span = new Commits.Span(span.oldest(), last);
                state = choose(follower, span, missing);
            }
        }
        if (lostCommits != null) {
            missing.add(lostCommits);
        }
        EpochBump jump = EpochBump.from(state, commits, span, clock.instant());
        if (takeOver != null) {
            target.keepLineage(marker, takeOver.begin(jump.recordedIn(state.manifest())));
        }
        boolean safeFence = takeOver == null || takeOver.isSafe();
        var plan = new RestorePlan(
                marker.id(), request.choice(), state.header().number(), state.hash(), safeFence, jump, missing);
        target.begin(plan);
        return new Chosen(plan, state);
    }

    private Commits.State choose(CommitFollower follower, Commits.Span span, List<String> missing) throws IOException {
        if (span.newest() == 0) {
            throw new IOException("The archive has no commit yet: no first upload has been completed.");
        }
        long number = requested(span);
        try {
            return follower.state(number);
        } catch (DamagedArchiveException e) {
            Commits.State known = follower.known();
            if (known != null && known.header().number() == number && commits.readIfIntact(number) == null) {
                // The commit is damaged now, but the standby read it while it was intact, so use the standby's state.
                return known;
            }
            Commits.State earlier = commits.intactUpTo(commits.span(), number);
            if (earlier == null) {
                throw new DamagedArchiveException(e.getMessage() + " No earlier moment is intact.", e);
            }
            if (!request.acceptLoss()) {
                throw new LossException(e.getMessage() + " With --accept-loss, the restore goes back to commit "
                        + earlier.header().number() + " of " + moment(earlier) + ".");
            }
            missing.add(e.getMessage() + " The restore went back to the last intact commit before it.");
            return earlier;
        }
    }

    private long requested(Commits.Span span) throws IOException {
        Long commit = request.commit();
        if (commit == null) {
            return request.until() == null ? span.newest() : lastUpTo(span, request.until());
        }
        if (commit < span.oldest() || commit > span.newest()) {
            throw new IOException(
                    "The archive has no commit " + commit + ", only " + span.oldest() + " to " + span.newest() + ".");
        }
        return commit;
    }

    private long lastUpTo(Commits.Span span, Instant until) throws IOException {
        Timeline.Position then = Timeline.read(commits, span, clock.instant()).at(until);
        if (then.possible() == 0) {
            throw new IOException("The archive has no moment at or before " + until
                    + ". 'keptlog archive list' shows those that it has.");
        }
        if (then.certain() != then.possible()) {
            throw new IOException("A clock was wrong, so the archive cannot tell which commit was the newest at "
                    + until + ". It may be " + (then.certain() == 0 ? "none" : dated(then.certain())) + ", or "
                    + dated(then.possible()) + ", or one between them. Check this machine's clock. Then choose with"
                    + " --commit NUMBER from 'keptlog archive list --all', or leave out --until to get the newest.");
        }
        // A commit that cannot be read has no time, so it may be the one that was asked for.
        boolean nextIsDamaged = then.certain() < span.newest() && commits.readIfIntact(then.certain() + 1) == null;
        return then.certain() + (nextIsDamaged ? 1 : 0);
    }

    private String dated(long number) throws IOException {
        return "commit " + number + " (dated " + commits.read(number).header().time() + ")";
    }

    static Instant moment(Commits.State state) {
        return Instant.ofEpochMilli(state.manifest().summary().momentMillis());
    }

    private List<ArchivedLog> wanted(Manifest manifest, CatalogState catalog) throws IOException {
        List<ArchivedLog> logs = new ArrayList<>();
        for (PartitionSpec spec : Source.partitions(catalog)) {
            ArchivedLog log = manifest.log(spec);
            if (log == null) {
                throw new DamagedArchiveException("The manifest lacks partition " + spec.ref() + ".");
            }
            logs.add(log);
        }
        return logs;
    }

    /** Returns the first {@code max} sentences. If there are more, it adds one that says how many were left out. */
    static List<String> atMost(int max, List<String> sentences) {
        return sentences.size() <= max
                ? sentences
                : Stream.concat(sentences.stream().limit(max), Stream.of("And " + (sentences.size() - max) + " more."))
                        .toList();
    }

    /**
     * @return false if the archive's clean-up has deleted objects of the chosen commit meanwhile, and the restore
     *     should begin again with a newer commit
     */
    private boolean restore(Target target, Chosen chosen, boolean resumed, boolean mayBeginAgain) throws IOException {
        Manifest manifest = chosen.state.manifest();
        listener.chose(chosen.plan.commit(), moment(chosen.state));
        CatalogState catalog = RestoredCatalog.of(
                manifest.catalogState(), request.only(), chosen.plan.jump().ids(), moment(chosen.state));
        List<ArchivedLog> logs = wanted(manifest, catalog);
        Transfer transfer = target.transfer();
        transfer.setTargetCommit(logs, chosen.state);
        boolean outdated = fetch(transfer, chosen.state);
        if (outdated && mayBeginAgain && request.wantsNewest() && !request.takeOver()) {
            transfer.close();
            return false;
        }
        if (transfer.isBroken() && !request.acceptLoss()) {
            throw new LossException(transfer.loss()
                    + " Add --accept-loss to restore all the rest; what was fetched is kept for that."
                    + (request.takeOver() ? " The old server is already fenced, and archives nothing more." : ""));
        }
        boolean toCluster = target.kind() == Target.Kind.CLUSTER;
        List<String> missing =
                new ArrayList<>(atMost(toCluster ? MISSING_IN_CLUSTER_MAX : Integer.MAX_VALUE, missing(chosen)));
        Target.Built built = target.build(
                manifest, catalog, chosen.plan.jump().epoch(), forServer(chosen, logs, missing, toCluster));
        missing.addAll(built.missing());
        List<String> warnings = RestoreReport.warnings(target.kind().noun, request.takeOver(), chosen.plan.safeFence());
        warnings.addAll(built.warnings());
        warnings.addAll(RestoreReport.aboutAccessKeys(catalog));
        List<ArchivedLog> partitions =
                logs.stream().filter(log -> !log.ref().isHidden()).toList();
        long messages = partitions.stream()
                .mapToLong(log -> log.endOffset() - log.firstOffset())
                .sum();
        target.complete(
                catalog,
                new RestoreReport(
                        toCluster ? null : target.address(),
                        toCluster ? target.address() : null,
                        chosen.plan.commit(),
                        moment(chosen.state),
                        partitions.size(),
                        Math.max(0, messages - built.lostMessages()),
                        logs.stream().mapToLong(ArchivedLog::sizeBytes).sum(),
                        built.epoch(),
                        request.takeOver(),
                        resumed,
                        built.lostMessages(),
                        missing,
                        warnings));
        return true;
    }

    private List<String> missing(Chosen chosen) {
        Manifest.Summary summary = chosen.state.manifest().summary();
        // The archive cannot know whether its server took writes after the newest commit.
        boolean isNewest = request.wantsNewest() && chosen.plan.missing().isEmpty();
        List<String> missing = new ArrayList<>(List.of("Everything that was written after " + moment(chosen.state)
                + (isNewest ? ", which is nothing if the server was stopped and then backed up." : ".")));
        missing.addAll(chosen.plan.missing());
        missing.addAll(summary.incomplete());
        summary.holes().forEach(hole -> missing.add(hole.text()));
        return missing;
    }

    /**
     * Fetches the commit's frames, and looks for missing ones in the objects of the newest commit.
     *
     * @return whether frames are still missing, and only because the archive has moved on and deleted their objects
     */
    private boolean fetch(Transfer transfer, Commits.State state) throws IOException {
        transfer.fetch(state.manifest());
        if (request.acceptLoss()) {
            transfer.dropUntrusted(state.manifest());
        }
        if (!transfer.isBroken()) {
            return false;
        }
        Commits.Span span = commits.span();
        Commits.State newest = commits.intactUpTo(span, span.newest());
        if (newest == null || newest.header().number() <= state.header().number()) {
            return false;
        }
        // Use the newest commit's objects only if it has the same history. A take-over from an earlier commit writes
        // different frames at the same positions.
        if (DirectoryTransfer.history(newest.header()).equals(DirectoryTransfer.history(state.header()))) {
            transfer.fetch(newest.manifest());
        }
        return transfer.isBroken() && newest.manifest().objects().noneMatch(object -> transfer.hasFailed(object.key()));
    }

    private RecoveryReport forServer(Chosen chosen, List<ArchivedLog> logs, List<String> missing, boolean toCluster) {
        List<Restored.End> ends = logs.stream()
                .map(log -> new Restored.End(log.ref(), log.incarnation(), log.endOffset()))
                .toList();
        return RecoveryReport.of(
                clock.instant(),
                new Restored(moment(chosen.state), chosen.plan.commit(), request.takeOver(), ends),
                "Restored from commit " + chosen.plan.commit() + " of an archive. Missing: " + String.join(" ", missing)
                        + " Retention keeps the restored messages until this report is resolved"
                        + (request.takeOver()
                                ? ", or less than 10 % of " + (toCluster ? "a bookie's" : "the") + " disk is free."
                                : "."));
    }
}
