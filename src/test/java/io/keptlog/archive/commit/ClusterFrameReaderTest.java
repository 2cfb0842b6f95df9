// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.reflect.Reflection;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.ArchivedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ClusterFrameReaderTest {
    private final List<PartitionSpec> all = IntStream.range(0, 300)
            .mapToObj(i -> new PartitionSpec(new PartitionRef(0, 0, i), 1, LogOptions.defaults(Durability.PERSISTED)))
            .toList();
    private final Set<PartitionSpec> hanging = new HashSet<>(all);
    private long nanos;

    private final ClusterFrameReader frames = new ClusterFrameReader(
            Reflection.newProxy(ArchivedCluster.class, (cluster, method, arguments) -> {
                if (hanging.contains((PartitionSpec) arguments[0])) {
                    nanos += ((Deadline) arguments[3]).remainingNanos();
                    throw KeptlogException.retryable(ErrorCode.SERVER_BUSY, "The bookies do not answer.", 1);
                }
                return List.of(new ArchivedCluster.Frame(null, null, false));
            }),
            () -> nanos);

    /** Returns the partitions that could not be read. */
    private List<PartitionSpec> moment() throws IOException {
        nanos += Duration.ofSeconds(5).toNanos();
        frames.beginMoment(all.stream().map(PartitionSpec::ref).collect(Collectors.toSet()));
        var unreadable = new ArrayList<PartitionSpec>();
        for (PartitionSpec spec : all) {
            try {
                assertThat(frames.read(spec, 0, 1)).hasSize(1);
            } catch (Source.UnreadableException e) {
                unreadable.add(spec);
            }
        }
        return unreadable;
    }

    @Test
    void aReadAheadAnswersOnlyItsOwnReadAndFailsLikeAnyOther() throws IOException {
        hanging.remove(all.get(1));
        frames.readAhead(all.get(0), 0, 1);
        assertThat(frames.read(all.get(1), 0, 1)).hasSize(1);

        frames.readAhead(all.get(0), 0, 1);
        assertThatThrownBy(() -> frames.read(all.get(0), 0, 1))
                .isInstanceOf(Source.UnreadableException.class)
                .hasMessageContaining("The bookies do not answer");
    }

    @Test
    void partitionsThatAreKnownToHangCostAMomentLittleHoweverManyTheyAre() throws IOException {
        assertThat(moment()).isEqualTo(all);
        for (int i = 0; i < 10; i++) {
            long before = nanos;
            assertThat(moment()).isEqualTo(all);
            assertThat(Duration.ofNanos(nanos - before)).isLessThan(Duration.ofSeconds(30));
        }
    }

    @Test
    void thoseThatStillHangDoNotKeepTheOthersFromComingBack() throws IOException {
        assertThat(moment()).isEqualTo(all);
        hanging.retainAll(all.subList(0, 20));

        List<PartitionSpec> unreadable = all;
        for (int i = 0; i <= hanging.size() && unreadable.size() > hanging.size(); i++) {
            unreadable = moment();
        }
        assertThat(unreadable).containsExactlyInAnyOrderElementsOf(hanging);
    }
}
