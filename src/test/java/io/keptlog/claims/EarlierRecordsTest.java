// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import static io.keptlog.claims.ClaimsNode.all;
import static io.keptlog.domain.claims.JobEnd.DONE;
import static io.keptlog.domain.claims.JobEnd.FINISHED;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.io.Resources;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/**
 * Records of claims as brokers have written them under earlier formats of the catalog. Each line of a file is one record:
 * its number, the first number to keep, its offset, its end and its body. No build can write them again, so never
 * change the files.
 */
class EarlierRecordsTest {
    @AutoClose
    private final ClaimsNode node = new ClaimsNode(1, Durability.PERSISTED, GroupOptions.DEFAULT);

    private static Deadline soon() {
        return Deadline.inMillis(60_000);
    }

    private void restore(String file) throws IOException {
        List<ClaimRecord> records = Resources.readLines(getClass().getResource(file), US_ASCII).stream()
                .map(line -> line.split(" ", 5))
                .map(words -> new ClaimRecord(
                        Long.parseLong(words[0]),
                        Long.parseLong(words[1]),
                        Long.parseLong(words[2]),
                        Long.parseLong(words[3]),
                        HexFormat.of().parseHex(words[4])))
                .toList();
        ClaimLog log = node.offsets.claims(node.spec, 0);
        assertThat(log.append(log.position(), records, soon())).isPresent();
        node.restart(false);
    }

    private void acknowledge(long token) {
        assertThat(node.call(new ClaimCall.Acknowledge(ClaimsNode.USER, token, null))
                        .messages())
                .isOne();
    }

    private int drain() {
        int jobs = 0;
        for (Grant claim = node.claim(500); !claim.isEmpty(); claim = node.claim(500)) {
            jobs += node.ack(claim).messages();
        }
        return jobs;
    }

    /** The first three jobs are rejected, failed and claimed, and 261 of those without a key are done. */
    @Test
    void aSnapshotWithoutPagesKeepsAllState() throws IOException {
        node.produce("dead", "retry", "run", "dead", "retry");
        node.produce(new String[1_000]);
        restore("catalog-3-snapshot.txt");

        assertThat(node.list(all(null)))
                .extracting(job -> job.state())
                .containsExactly(JobState.DEAD, JobState.RETRYING, JobState.RUNNING, JobState.HELD, JobState.HELD);
        acknowledge(-594_798_593_157_429_144L);
        assertThat(drain()).isEqualTo(1_000 - 261);
        assertThat(node.progress().lag()).isEqualTo(4);
    }

    @Test
    void aDeadLetterThatIsMovedAndDeletedUnreadStopsNothing() throws IOException {
        node.produce("a");
        restore("catalog-3-dead-letter.txt");

        node.set(TestOptions.group("deadLetterTopic", TestOptions.DEAD_LETTERS));
        node.call(new ClaimCall.OldestNeededCopy(ClaimsNode.COPIES));
        node.tick();
        node.log.sealActive(soon());
        node.log.deleteSegments(1, Gap.Reason.RETENTION);
        node.produce(new String[1_000]);
        node.produce(new String[1_000]);

        assertThat(drain()).isEqualTo(2_000);
        assertThat(node.decide(Action.RETRY, all(JobState.DEAD))).isOne();
        assertThat(node.claim(1).pastOrNone().copies()).containsKey(0L);
    }

    /** The first job is claimed, the second is done, and the third is skipped. */
    @Test
    void jobsThatEndedWithoutAHistoryAreFinishedAndThoseThatWereOpenAreExact() throws IOException {
        node.produce("a", "b", "c", "d");
        restore("catalog-8-without-history.txt");

        acknowledge(-4_964_420_948_893_066_024L);
        node.ack(node.claim(1));
        node.kill();

        var message = new ClaimCall.FindJob.Message(null, 10, 0, 0);
        assertThat(LongStream.range(0, 4)
                        .mapToObj(offset -> node.call(new ClaimCall.FindJob(offset, message, false))
                                .end()))
                .containsExactly(DONE, FINISHED, FINISHED, DONE);
    }
}
