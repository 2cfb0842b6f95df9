// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import java.util.Objects;

/** Says what to do about each finding. The console and the commands show these sentences, so they name no page or button. */
public final class Advice {
    private Advice() {}

    public static String of(Finding finding) {
        return Objects.requireNonNullElseGet(finding.ownAdvice(), () -> of(finding.reason()));
    }

    public static String of(Reason reason) {
        return switch (reason) {
            case FAULT ->
                "After a failed write or fsync, check the disk and restart the server. After damage, restore the"
                        + " archive or run keptlog repair. In a cluster, follow keptlog cluster status.";
            case REPORT_OPEN -> "Read what may have been lost, tell whoever needs to know, and resolve each report.";
            case ARCHIVE_FAILING ->
                "Check the connection to the store, the credentials and the free space. The server then catches up by"
                        + " itself.";
            case ARCHIVE_PROBLEM ->
                "If the archive shares a device with the data, move it to another machine or to a bucket. Otherwise"
                        + " remove the cause, and run keptlog archive verify.";
            case ARCHIVE_BEHIND ->
                "Check that the store answers, and that keptlog.archive.rate does not limit the uploads.";
            case DISK_DOUBTFUL ->
                "Move the data directory to a disk that honours fsync, or keep an archive on another machine.";
            case DISK_NEARLY_FULL ->
                "Enlarge the disk, shorten the retention of large topics, or let the consumers that hold back retention"
                        + " catch up.";
            case DISK_STALLED ->
                "Look for a frozen file system, a snapshot or a failing device. The server needs no restart.";
            case THREAD_STALLED ->
                "If the thread waits for a machine that is down, start that machine. Otherwise restart Keptlog, and"
                        + " report the stack trace.";
            case LOG_BLOCKED ->
                "Let the program that reads the log go on, or make room on the log's disk. The server needs no restart.";
            case DEFINITIONS_NOT_APPLIED ->
                "Remove the cause, and apply the definitions file with keptlog apply or by restarting the server.";
            case DEFINITIONS_WARNING ->
                "Correct the definitions file, and check it with keptlog apply --dry-run. The finding ends with the next"
                        + " start.";
            case SENDER_STOPPED ->
                "Give the user its permissions back, or let another user take over what has stopped.";
            case SCHEDULE_FAILING -> "Remove the cause. The schedule keeps trying.";
            case SCHEDULE_DROPPED -> "Delete the schedule, resume it, or declare it again.";
            case SUBSCRIPTION_BROKEN -> "Create the queue, or unsubscribe it.";
            case PUBLISH_FAILING -> "Remove the cause in that queue, or unsubscribe it. Then publish again.";
            case CREDENTIAL_EXPIRES -> "Create a new one for the programs that still need it, and delete the old one.";
            case ACCESS_KEYS_UNPROTECTED ->
                "To replace a key, create a new one for its user, give it to the programs, and delete the old one.";
            case CERTIFICATE_EXPIRES, CERTIFICATE_INVALID ->
                "Unless the clock is wrong, put a valid certificate, its key and its authority into the files that the"
                        + " setting names.";
            case ISSUER_UNREACHABLE ->
                "Check the issuer's URL, and that this server can reach it. The server keeps trying.";
            case NO_OWNER ->
                "Wait a few seconds for a broker to take over. If none does, start the brokers that are down, and follow"
                        + " keptlog cluster status.";
            case ZOOKEEPER_DOWN -> "Start that server, or repair its network. Stop no other one until it is back.";
            case NO_SPARE_BOOKIE -> "Start the bookies that are down, or add a bookie.";
            case NOT_REDUNDANT ->
                "Remove these causes. Stop no healthy node until keptlog cluster status exits with 0.";
            case METADATA_LARGE -> "Give the nodes more heap, or delete old messages or topics.";
            case BOOKIE_DOWN -> "Start the bookie. If its disk is lost, replace the bookie.";
            case BOOKIE_READ_ONLY -> "Read the bookie's log for the cause. Usually its disk needs more room.";
            case BOOKIE_SILENT -> "Check that the bookie runs, and that the brokers can reach its admin port.";
            case BOOKIE_WITHOUT_FSYNC -> "Set journalSyncData=true for the bookie, and restart it.";
            case BOOKIE_NEARLY_FULL -> "Enlarge its disk, add a bookie, or shorten the retention of large topics.";
            case COPIES_MISSING ->
                "Start the bookies that are down, and watch the repair with keptlog cluster status --wait 24h.";
            case PAUSED -> "Resume it when the cause of the pause is gone.";
            case BLOCKED, DEAD_LETTERS -> "Retry or skip each dead letter.";
            case LOST -> "Send the deleted or damaged messages again, and run keptlog group clear-lost.";
            case RESULTS_LOST -> "Free disk space, raise the limit of partitions, or check the disk.";
            case HINDERED -> "Remove the hindrance that the group shows for each of these partitions.";
            case NO_WORKER -> "Start its workers, and check that they use its name.";
            case BEHIND -> "Add workers, or find the workers that hang and the jobs that keep failing.";
            case HOLDS_BACK_RETENTION -> "Let it catch up, or delete it if nobody needs its messages.";
            case INCOMPLETE ->
                "Look again in a moment. If this stays, deal with the other findings, and in a cluster follow keptlog cluster status.";
        };
    }
}
