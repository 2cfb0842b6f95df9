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
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Restored;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadFactory;
import org.jspecify.annotations.Nullable;

/**
 * One restore: chooses a commit, fetches its frames, and makes a data directory of them. After a failure or a kill, the same request goes on. A
 * take-over also goes on from what a {@link Standby} has left.
 */
public final class Restore {
    private final ObjectStore store;
    private final Commits commits;
    private final FileLayer files;
    private final InstantSource clock;
    private final ThreadFactory threads;
    private final RestoreRequest request;
    private final Listener listener;

    /** Is told how the restore gets on. */
    public interface Listener extends ProgressListener {
        Listener NONE = new Listener() {};

        /** Before anything is fetched. */
        default void chose(long commit, Instant moment) {}

        @Override
        default void begins(long totalBytes) {}

        @Override
        default void advanced(long bytes) {}
    }

    /** The archive lacks something that the moment needs, and the loss was not accepted. */
    public static final class LossException extends IOException {
        LossException(String reason) {
            super(reason);
        }
    }

    private record Chosen(RestoreDirectory.Plan plan, Commits.State state) {}

    public Restore(ObjectStore store, FileLayer files, InstantSource clock, RestoreRequest request, Listener listener) {
        this(
                store,
                files,
                clock,
                Thread.ofPlatform().daemon().name("restore-", 0).factory(),
                request,
                listener);
    }

    /** @param threads for the store, when it is opened at the end */
    public Restore(
            ObjectStore store,
            FileLayer files,
            InstantSource clock,
            ThreadFactory threads,
            RestoreRequest request,
            Listener listener) {
        this.threads = threads;
        this.store = store;
        this.commits = new Commits(store);
        this.files = files;
        this.clock = clock;
        this.request = request;
        this.listener = listener;
    }

    public RestoreReport run() throws IOException {
        ArchiveMarker marker = ArchiveMarker.read(store);
        try (RestoreDirectory directory = RestoreDirectory.open(files, request.dataDir())) {
            RestoreReport report = directory.finish();
            if (report != null) {
                return report;
            }
            Chosen resumed = resume(directory, marker);
            if (resumed == null || !restore(directory, resumed, true, true)) {
                if (!restore(directory, choose(directory, marker), false, true)) {
                    boolean unused = restore(directory, choose(directory, marker), false, false);
                }
            }
            return Objects.requireNonNull(directory.finish());
        }
    }

    /** @return null when there is nothing to continue */
    private @Nullable Chosen resume(RestoreDirectory directory, ArchiveMarker marker) throws IOException {
        RestoreDirectory.Plan plan = directory.plan();
        if (plan == null) {
            return null;
        }
        if (plan.ofStandby() && plan.archive().equals(marker.id())) {
            if (!request.takeOver()) {
                throw new IOException(directory.root() + " is a standby. Add --take-over to make it the server's data"
                        + " directory, or --follow to keep it current. For a drill, use another directory.");
            }
            return null;
        }
        if (!plan.archive().equals(marker.id()) || !plan.choice().equals(request.choice())) {
            throw new IOException(directory.root()
                    + " has an unfinished restore from another archive, or with another --until, --commit, --topic or --take-over."
                    + " Repeat that command, or empty the directory.");
        }
        Commits.Stored stored = commits.readIfIntact(plan.commit());
        boolean lostOwnership = request.takeOver() && !ownsArchive(directory, marker, plan);
        if (stored == null || !stored.hash().equals(plan.hash()) || lostOwnership) {
            return null;
        }
        directory.discardData();
        return new Chosen(plan, commits.state(plan.commit()));
    }

    /** Whether the archive still ends with the take-over that was made for this plan. No two take-overs have the same epoch. */
    private boolean ownsArchive(RestoreDirectory directory, ArchiveMarker marker, RestoreDirectory.Plan plan)
            throws IOException {
        LineageFile.Content own = new LineageFile(files, directory.work(), marker).read();
        if (own == null) {
            return false;
        }
        Commits.Stored begun = commits.readIfIntact(own.sent());
        return begun != null
                && own.isOwn(begun.hash())
                && begun.commit().change().summary().epoch() == plan.jump().epoch()
                && commits.spanFrom(own.sent()).newest() == own.sent();
    }

    private Chosen choose(RestoreDirectory directory, ArchiveMarker marker) throws IOException {
        var follower = new Follower(store, marker, directory.followed());
        Commits.Span span = request.wantsNewest() ? follower.span() : commits.span();
        String lostCommits = follower.lostCommits(span);
        if (lostCommits != null && !request.acceptLoss()) {
            throw new LossException(lostCommits + " With --accept-loss, the restore goes back to the archive's end.");
        }
        List<String> missing = new ArrayList<>();
        Commits.State state = choose(follower, span, missing);
        // A request that cannot work must fail before anybody is fenced.
        var unused = RestoredCatalog.of(state.manifest().catalogState(), request.only(), 0);
        requireSpace(directory, state.manifest());
        directory.clear();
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
        Jump jump = Jump.from(state, commits, span, clock.instant());
        if (takeOver != null) {
            new LineageFile(files, directory.work(), marker).write(takeOver.begin(jump.recordedIn(state.manifest())));
        }
        boolean safeFence = takeOver == null || takeOver.isSafe();
        var plan = new RestoreDirectory.Plan(
                marker.id(), request.choice(), state.header().number(), state.hash(), safeFence, jump, missing);
        directory.begin(plan);
        return new Chosen(plan, state);
    }

    private Commits.State choose(Follower follower, Commits.Span span, List<String> missing) throws IOException {
        if (span.newest() == 0) {
            throw new IOException("The archive has no commit yet: no first upload has been completed.");
        }
        long number = requested(span);
        try {
            return follower.state(number);
        } catch (DamagedArchiveException e) {
            Commits.State known = follower.known();
            if (known != null && known.header().number() == number && commits.readIfIntact(number) == null) {
                // A standby has read the commit while it was intact.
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

    private void requireSpace(RestoreDirectory directory, Manifest manifest) throws IOException {
        long needed = wanted(manifest, RestoredCatalog.of(manifest.catalogState(), request.only(), 0)).stream()
                .mapToLong(ArchivedLog::sizeBytes)
                .sum();
        long free = files.usableBytes(directory.root());
        if (needed > free && directory.plan() == null) {
            throw new IOException(
                    "The messages take " + needed + " bytes, but " + directory.root() + " has only " + free + " free.");
        }
    }

    /** @return false when clean-up has overtaken the restore, and it should begin again with a newer commit */
    private boolean restore(RestoreDirectory directory, Chosen chosen, boolean resumed, boolean mayBeginAgain)
            throws IOException {
        Manifest manifest = chosen.state.manifest();
        listener.chose(chosen.plan.commit(), moment(chosen.state));
        CatalogState catalog = RestoredCatalog.of(
                manifest.catalogState(), request.only(), chosen.plan.jump().ids());
        List<ArchivedLog> logs = wanted(manifest, catalog);
        List<PartitionRef> broken;
        try (var download = new Download(store, files, directory.work(), listener)) {
            download.aimAt(logs, chosen.state.header());
            boolean outdated = fetch(download, chosen.state);
            if (outdated && mayBeginAgain && request.wantsNewest() && !request.takeOver()) {
                return false;
            }
            broken = download.broken().stream().map(log -> log.log().ref()).toList();
            if (!broken.isEmpty() && !request.acceptLoss()) {
                throw new LossException(download.loss()
                        + " Add --accept-loss to restore all the rest; what was fetched is kept for that."
                        + (request.takeOver() ? " The old server is already fenced, and archives nothing more." : ""));
            }
            download.finish(ChronoUnit.MICROS.between(Instant.EPOCH, clock.instant()));
        }
        List<String> missing =
                new ArrayList<>(List.of("Everything that was written after " + moment(chosen.state) + "."));
        missing.addAll(chosen.plan.missing());
        missing.addAll(manifest.summary().incomplete());
        manifest.summary().holes().forEach(hole -> missing.add(hole.text()));
        FirstStart.Result started = new FirstStart(files, clock, threads)
                .run(
                        directory,
                        manifest,
                        catalog,
                        chosen.plan.jump().epoch(),
                        broken,
                        forServer(chosen, logs, missing));
        missing.addAll(started.missing());
        directory.complete(new RestoreReport(
                directory.root().toString(),
                chosen.plan.commit(),
                moment(chosen.state),
                logs.size(),
                logs.stream()
                                .mapToLong(log -> log.endOffset() - log.firstOffset())
                                .sum()
                        - started.lostMessages(),
                logs.stream().mapToLong(ArchivedLog::sizeBytes).sum(),
                started.epoch(),
                request.takeOver(),
                resumed,
                started.lostMessages(),
                missing,
                RestoreReport.warnings(request.takeOver(), chosen.plan.safeFence())));
        return true;
    }

    /** @return whether messages are missing only because a later commit no longer needs their objects */
    private boolean fetch(Download download, Commits.State state) throws IOException {
        download.fetch(state.manifest());
        if (request.acceptLoss()) {
            download.dropUnproven(state.manifest());
        }
        if (download.broken().isEmpty()) {
            return false;
        }
        Commits.Span span = commits.span();
        Commits.State newest = commits.intactUpTo(span, span.newest());
        if (newest == null || newest.header().number() <= state.header().number()) {
            return false;
        }
        // An heir of an earlier moment has written other frames in the same places.
        if (Download.history(newest.header()).equals(Download.history(state.header()))) {
            download.fetch(newest.manifest());
        }
        return !download.broken().isEmpty()
                && newest.manifest().objects().noneMatch(object -> download.hasFailed(object.key()));
    }

    private RecoveryReport forServer(Chosen chosen, List<ArchivedLog> logs, List<String> missing) {
        List<Restored.End> ends = logs.stream()
                .map(log -> new Restored.End(log.ref(), log.incarnation(), log.endOffset()))
                .toList();
        return RecoveryReport.of(
                clock.instant(),
                new Restored(moment(chosen.state), chosen.plan.commit(), request.takeOver(), ends),
                "Restored from commit " + chosen.plan.commit() + " of an archive. Missing: " + String.join(" ", missing)
                        + " Retention keeps the restored messages until this report is resolved"
                        + (request.takeOver() ? ", or less than 10 % of the disk is free." : "."));
    }
}
