// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.ledgers.ScrubRecords.Pass;
import io.keptlog.cluster.ledgers.ScrubRecords.Progress;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.Limits;
import java.time.Duration;
import java.time.InstantSource;
import java.util.NavigableSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads every copy of one partition again and again, to find damage while another copy is still good. A pass begins when the
 * last one is old, and after a bookie has started. A new owner cannot know whether one has, so it finishes the stored pass and
 * then makes its own. One thread changes it.
 */
final class Scrub {
    /** A restart or a hand-over repeats at most the reads of this time. */
    private static final Duration SAVE_EVERY = Duration.ofSeconds(10);

    private final Duration every;
    private final InstantSource clock;
    private final Consumer<Progress> save;
    private volatile Progress progress;
    private boolean wanted = true;
    /** When this owner last began a pass. If that has missed copies, repeating it at once would not help. */
    private long begunMillis;

    private Deadline nextSave = Deadline.inMillis(0);
    private Deadline pause = Deadline.inMillis(0);

    Scrub(Progress stored, Duration every, InstantSource clock, Consumer<Progress> save) {
        this.progress = stored;
        this.every = every;
        this.clock = clock;
        this.save = save;
    }

    /** Every copy was read at this time or later, or is younger; 0 before the first complete pass. */
    long checkedMillis() {
        return progress.checkedMillis();
    }

    void bookieStarted() {
        wanted = true;
    }

    boolean isDue() {
        return pause.passed() && (progress.pass() != null || wanted || isOld());
    }

    /** Whether the next time slice begins a pass only because of the time. */
    boolean beginsRegularPass() {
        return progress.pass() == null && !wanted;
    }

    /** A time in the future comes from a clock that was wrong. */
    private boolean isOld() {
        long ageMillis = clock.millis() - begunMillis;
        return ageMillis >= every.toMillis() || -ageMillis > TimeUnit.SECONDS.toMillis(Limits.CLOCKS_APART_MAX_SECONDS);
    }

    /**
     * Begins or continues a pass.
     *
     * @param ledgers those that have entries
     * @param read reads some entries of one ledger, and returns null if they must be read again later
     */
    void run(NavigableSet<Long> ledgers, Function<EntryPlace, @Nullable DepthReport> read, Deadline slice) {
        Pass pass = progress.pass();
        if (pass == null) {
            wanted = false;
            begunMillis = clock.millis();
            pass = new Pass(begunMillis, 0, 0, ledgers.isEmpty() ? -1 : ledgers.last());
            progress = new Progress(progress.checkedMillis(), pass);
        }
        // A partition that fails must not keep the others from their time slice.
        pause = Deadline.inMillis(LedgerAudit.DEPTH_AGAIN_MIN_MILLIS);
        do {
            Long ledgerId = ledgers.ceiling(pass.ledgerId());
            if (ledgerId == null || ledgerId > pass.lastLedger()) {
                progress = new Progress(pass.beganMillis(), null);
                break;
            }
            DepthReport report = read.apply(new EntryPlace(ledgerId, ledgerId == pass.ledgerId() ? pass.entryId() : 0));
            if (report == null) {
                return;
            }
            boolean missed = report.ranges().stream().anyMatch(range -> range.unreachable() > 0);
            long beganMillis = missed ? progress.checkedMillis() : pass.beganMillis();
            EntryPlace next = report.next() == null ? new EntryPlace(ledgerId + 1, 0) : report.next();
            pass = new Pass(beganMillis, next.ledgerId(), next.entryId(), pass.lastLedger());
            progress = new Progress(progress.checkedMillis(), pass);
        } while (!slice.passed());
        if (!ledgers.isEmpty() && (progress.pass() == null || nextSave.passed())) {
            save.accept(progress);
            nextSave = Deadline.in(SAVE_EVERY);
        }
        pause = Deadline.inMillis(0);
    }
}
