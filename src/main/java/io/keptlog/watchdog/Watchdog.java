// SPDX-License-Identifier: Apache-2.0
package io.keptlog.watchdog;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Finding;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.Stall;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks for stalled threads once a second, and ends the process when {@link ExitRule} says so; see
 * docs/reference/server.md. The watchdog's own thread neither logs nor takes any lock of the server, so it cannot get
 * stuck with the others. Thread-safe.
 */
public final class Watchdog implements Stall.Source {
    private static final Logger LOG = LoggerFactory.getLogger(Watchdog.class);
    private static final int EXIT_CODE = 70;
    private static final Duration ROUND = Duration.ofSeconds(1);
    private static final Duration LATE = Duration.ofMillis(500);
    private static final Duration LAST_WORDS = Duration.ofSeconds(3);

    private final StallFinder finder = new StallFinder();
    private final ExitRule rule = new ExitRule();
    private final PeriodicTask reporter = new PeriodicTask("watchdog-log", Duration.ofMinutes(1), this::logChanges);
    private final Runnable beforeExit;
    private final Duration pause;

    private volatile List<Stall> stalls = List.of();
    private volatile int exitPosition;
    private Deadline late = Deadline.inMillis(0);
    private Set<String> logged = Set.of();

    /**
     * @param beforeExit runs just before the watchdog halts the process. It gets a few seconds, and the process halts
     *     even if it has not returned
     */
    public Watchdog(Runnable beforeExit) {
        this(beforeExit, ROUND);
    }

    Watchdog(Runnable beforeExit, Duration pause) {
        this.beforeExit = beforeExit;
        this.pause = pause;
    }

    /** Starts the watchdog, which then runs until the process ends. */
    public void start() {
        reporter.start(Duration.ZERO);
        new PeriodicTask("watchdog", pause, this::round).start(pause);
    }

    /**
     * Sets this server's position, from 0, in the order of exits. If several servers get stuck together, one with a
     * higher position waits longer before it exits.
     */
    public void setExitPosition(int exitPosition) {
        this.exitPosition = exitPosition;
    }

    @Override
    public List<Stall> stalls() {
        return stalls;
    }

    private void round() {
        boolean onTime = !late.passed();
        StallFinder.Found found = finder.round(onTime);
        if (!found.stalls().equals(stalls)) {
            stalls = found.stalls();
            reporter.wake();
        }
        rule.round(found, onTime, exitPosition).ifPresent(this::exit);
        late = Deadline.in(pause.plus(LATE));
    }

    private void logChanges() {
        var now = new HashMap<String, Finding>();
        stalls.stream()
                .filter(stall -> stall.cause() != Stall.Cause.LOG)
                .forEach(stall -> now.putIfAbsent(
                        stall.cause() == Stall.Cause.DISK ? "The disk" : stall.thread(), stall.finding()));
        now.forEach((subject, finding) -> {
            if (!logged.contains(subject)) {
                LOG.warn("{}", finding.text());
            }
        });
        logged.stream()
                .filter(subject -> !now.containsKey(subject))
                .forEach(subject -> LOG.info("{} works again.", subject));
        logged = now.keySet();
    }

    private void exit(Stall stall) {
        try {
            var error = new PrintStream(new FileOutputStream(FileDescriptor.err), true, StandardCharsets.UTF_8);
            Runnable lastWords = () -> error.println("Keptlog exits because a thread is stuck. "
                    + stall.finding().text());
            Thread.Builder threads = Thread.ofPlatform().daemon().name("watchdog-exit");
            Deadline deadline = Deadline.in(LAST_WORDS);
            List.of(threads.start(lastWords), threads.start(beforeExit)).forEach(deadline::join);
        } finally {
            Runtime.getRuntime().halt(EXIT_CODE);
        }
    }
}
