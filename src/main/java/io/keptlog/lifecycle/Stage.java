// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

/** When a {@link BackgroundWork} runs. The stages start in the order of this list, and stop in the reverse order. */
public enum Stage {
    /** Tasks on which no other stage depends, such as gauges. They stop after the store has closed, so that a slow one cannot delay the final fsync. */
    PERIODIC,

    // The store closes here.

    /** Work that deletes, rewrites or checks stored data. If it fails to stop, the store is not marked as clean. */
    HOUSEKEEPING,
    /** The archive makes its last commit when it stops. That commit includes what the later stages stored when they stopped. */
    ARCHIVE,
    /** The definitions file is applied before the first claim and the first request. */
    DEFINITIONS,
    /** Schedules begin after the definitions file, which may change them. */
    SCHEDULES,
    CLAIMS,
    /** Move tasks claim the messages that they move. */
    MOVE_TASKS,

    // The web server starts and stops here.

    /** A broker owns partitions only while its web server answers. */
    PARTITIONS,
    /** Event streams and long polls end before the web server stops, because it would wait for them. */
    LIVE_READERS,
    /** The web server would also wait for the writers that wait for the archive. */
    ARCHIVE_WAITS
}
