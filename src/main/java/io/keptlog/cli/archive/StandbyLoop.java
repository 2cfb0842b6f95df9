// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.archive;

import io.keptlog.archive.restore.Standby;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Runs a standby until the process ends, and prints a line when it begins or ceases to keep up, and otherwise at most one a minute. */
final class StandbyLoop {
    private static final Duration LOOK_EVERY = Duration.ofSeconds(1);
    private static final Duration RETRY_AFTER = Duration.ofSeconds(5);
    private static final Duration PRINT_EVERY = Duration.ofMinutes(1);

    /** A line of JSON. */
    record Line(
            long commit,
            @Nullable Instant moment,
            long behindSeconds,
            long behindBytes,
            @Nullable String failure) {}

    private final Standby standby;
    private final OutputOption output;
    private Deadline quietUntil = Deadline.inNanos(0);
    private long printedCommit;
    private boolean printedFailure;

    StandbyLoop(Standby standby, OutputOption output) {
        this.standby = standby;
        this.output = output;
    }

    void run() throws InterruptedException {
        while (true) {
            boolean failed = false;
            try {
                standby.catchUp();
            } catch (IOException shownByTheStatus) {
                failed = true;
            }
            print(standby.status());
            Thread.sleep(failed ? RETRY_AFTER : LOOK_EVERY);
        }
    }

    private void print(Standby.Status status) {
        boolean failing = status.failure() != null;
        if (failing == printedFailure && !(quietUntil.passed() && (failing || status.commit() != printedCommit))) {
            return;
        }
        quietUntil = Deadline.in(PRINT_EVERY);
        printedCommit = status.commit();
        printedFailure = failing;
        output.print(
                new Line(
                        status.commit(),
                        status.moment(),
                        status.behind().toSeconds(),
                        status.behindBytes(),
                        status.failure()),
                failing
                        ? "The standby is " + status.behind().toSeconds() + " s behind, and keeps trying. "
                                + status.failure()
                        : "The standby has commit " + status.commit() + ", the moment " + status.moment() + ".");
    }
}
