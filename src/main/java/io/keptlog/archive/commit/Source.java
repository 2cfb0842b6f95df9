// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.JournalCopy;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.log.LogFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A data directory that is being archived. For one thread. */
public interface Source {
    FileLayer files();

    Path dataDir();

    /**
     * Takes the consumer offsets and claims, and then the end of every log, under one version of the catalog. So whatever was written before a
     * job was acknowledged is in every moment that has the acknowledgement.
     *
     * @throws MomentPassedException try again
     */
    Moment capture() throws IOException;

    /** Whether this segment should still be there, so that a failure to read it means damage. */
    boolean stillHas(PartitionRef ref, long incarnation, long segment) throws IOException;

    /** Whether something explains that the partition no longer has the frames that were archived, such as a repair. */
    boolean wasRewritten(PartitionSpec partition);

    /**
     * @param millis Unix time
     * @param logs of all partitions of the catalog
     * @param incomplete a sentence for each log that had messages beyond the end that is given here
     */
    record Moment(
            long millis,
            long epoch,
            JournalCopy catalog,
            JournalCopy offsets,
            List<LogFiles> logs,
            List<String> incomplete) {}

    /** Files were deleted or replaced under the reader. A new moment does not have them. */
    final class MomentPassedException extends IOException {
        public MomentPassedException(String what) {
            super(what);
        }
    }

    static List<PartitionSpec> partitions(CatalogState catalog) {
        return catalog.streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .flatMap(topic -> topic.specs().stream())
                .toList();
    }
}
