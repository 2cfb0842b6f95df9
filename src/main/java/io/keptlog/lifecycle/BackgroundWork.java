// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.domain.PeriodicTask;
import java.time.Duration;

/**
 * Work that runs while the server does. A configuration declares it as a bean, and {@link ServerLifecycle} starts and stops it. The works of
 * one stage must not depend on each other's order.
 *
 * @param name names the work in the log
 * @param stop is called only if {@code start} has returned, and must limit its own waits
 */
public record BackgroundWork(String name, Stage stage, Runnable start, Runnable stop) {
    private static final Duration REFRESH_EVERY = Duration.ofSeconds(5);

    /** Runs rounds on a thread of this name. The first round begins after one pause. */
    public static BackgroundWork every(String name, Duration pause, Runnable round) {
        return every(name, Stage.PERIODIC, pause, round);
    }

    /** The same, for rounds that need the store, and so must stop before it closes. */
    public static BackgroundWork every(String name, Stage stage, Duration pause, Runnable round) {
        return periodic(name, stage, pause, pause, round);
    }

    /** Runs rounds on a thread of this name. The first round begins at once. */
    public static BackgroundWork nowAndEvery(String name, Duration pause, Runnable round) {
        return periodic(name, Stage.PERIODIC, Duration.ZERO, pause, round);
    }

    /** Refreshes gauges every few seconds, so that a scrape never waits for the store or for other machines. */
    public static BackgroundWork refreshing(String name, Runnable refresh) {
        return nowAndEvery(name, REFRESH_EVERY, refresh);
    }

    /** A step of the stop, for which nothing has to be started. */
    public static BackgroundWork atStop(String name, Stage stage, Runnable stop) {
        return new BackgroundWork(name, stage, () -> {}, stop);
    }

    private static BackgroundWork periodic(String name, Stage stage, Duration delay, Duration pause, Runnable round) {
        var task = new PeriodicTask(name, pause, round);
        return new BackgroundWork(name, stage, () -> task.start(delay), task::close);
    }
}
