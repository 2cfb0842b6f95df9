// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.StringWriter;
import java.util.concurrent.TimeUnit;
import org.apache.bookkeeper.bookie.stats.JournalStats;
import org.junit.jupiter.api.Test;

class BookieMetricsTest {
    @Test
    void aJournalKeepsOnlyWhatBrokersRead() throws IOException {
        var metrics = new BookieMetrics();
        var scope = metrics.getStatsLogger("").scope("bookie").scope("journal").scopeLabel("journalIndex", "0");
        var journal = new JournalStats(scope, 1, () -> 0L);
        journal.getJournalSyncStats().registerSuccessfulEvent(3, TimeUnit.MILLISECONDS);
        journal.getJournalAddEntryStats().registerSuccessfulEvent(4, TimeUnit.MILLISECONDS);

        var text = new StringWriter();
        metrics.writeAllMetrics(text);
        assertThat(text.toString().lines().filter(line -> line.startsWith("# TYPE bookie_")))
                .containsExactlyInAnyOrder(
                        "# TYPE bookie_journal_JOURNAL_SYNC summary",
                        "# TYPE bookie_journal_JOURNAL_FORCE_WRITE_QUEUE_SIZE counter");
    }
}
