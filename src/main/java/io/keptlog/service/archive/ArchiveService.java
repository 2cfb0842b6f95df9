// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.archive;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.service.send.AppendGate;
import io.keptlog.service.send.ProduceService;
import io.keptlog.storage.Archive;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.frame.FrameHeader;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What requests and retention ask of the archive, on a server that may have none. Thread-safe. */
public final class ArchiveService implements AppendGate {
    public static final ArchiveService NONE = new ArchiveService(null, Duration.ZERO);

    private static final String HEADER = "Keptlog-Durability";

    private final @Nullable Archive maybe;
    private final Duration timeout;

    /** @param timeout how long a write waits for the archive */
    public ArchiveService(@Nullable Archive archive, Duration timeout) {
        this.maybe = archive;
        this.timeout = timeout;
    }

    private @Nullable Archive archive() {
        return maybe != null && maybe.exists() ? maybe : null;
    }

    /** Call before anything is stored. */
    public void require() {
        Archive archive = archive();
        if (archive == null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The durability 'archived' needs an archive, and this server has none (keptlog.archive.url). Nothing was stored.",
                    HEADER);
        }
    }

    /** Leaves half of the time for the append. A batch that finds no room by then goes in anyway, because its sender may never retry. */
    @Override
    public Archive.Admission admit(PartitionRef ref, int bodyBytes, Deadline write) {
        Archive archive = archive();
        Archive.Admission admission = archive == null
                ? Archive.Admission.FREE
                : archive.admit(
                        ref, (long) FrameHeader.HEADER_BYTES + bodyBytes, Deadline.inNanos(write.remainingNanos() / 2));
        return admission == null ? Archive.Admission.FREE : admission;
    }

    /** Null without an archive. */
    public @Nullable Long archivedEnd(PartitionRef ref, long incarnation) {
        Archive archive = archive();
        return archive == null ? null : archive.archivedEnd(ref, incarnation);
    }

    /** Waits until persisted messages are in the archive as well; returns whether all are. */
    public boolean await(List<ProduceService.Receipt> receipts) {
        Archive archive = archive();
        var deadline = Deadline.in(timeout);
        return archive != null
                && receipts.stream()
                        .allMatch(one -> archive.await(
                                one.partition(),
                                one.incarnation(),
                                one.epoch(),
                                one.baseOffset(),
                                one.endOffset(),
                                deadline));
    }

    /** The same for everything before a flush. */
    public boolean await(ProduceService.Flushed flushed) {
        Archive archive = archive();
        PartitionSpec partition = flushed.partition();
        return archive != null
                && archive.await(
                        partition.ref(),
                        partition.incarnation(),
                        flushed.endOffset(),
                        flushed.endOffset(),
                        Deadline.in(timeout));
    }

    /** The error for messages that are not. The caller adds its receipt. */
    public static KeptlogException timedOut() {
        return new KeptlogException(
                ErrorCode.ARCHIVE_TIMEOUT,
                "The messages are stored and persisted on the server, but the archive has not confirmed them. Do not send them again;"
                        + " to wait once more, flush the partition with the durability 'archived'.");
    }

    /** Null without an archive. */
    public @Nullable ArchiveStatus status() {
        Archive archive = archive();
        return archive == null ? null : archive.status();
    }

    public AtRisk behind(PartitionLog log) {
        Archive archive = archive();
        return archive == null ? AtRisk.NOTHING : archive.behind(log);
    }

    /** False without an archive. */
    public boolean isDiskNearlyFull() {
        Archive archive = archive();
        return archive != null && archive.isDiskNearlyFull();
    }

    /** Retention may delete the messages before this offset. */
    public long deletableEnd(PartitionSpec partition) {
        Archive archive = archive();
        return archive == null ? Long.MAX_VALUE : archive.deletableEnd(partition);
    }
}
