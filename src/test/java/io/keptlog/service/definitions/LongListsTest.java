// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.declarations.Declaration;
import io.keptlog.service.declarations.DeclarationService;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.schedules.ScheduleRules.Written;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Ten times the entries may cost about ten times as much. The work is measured by the memory that it allocates. */
class LongListsTest extends DefinitionsFixture {
    /** Sorted maps add a little for their depth. */
    private static final int GROWTH_MAX = 13;

    @Autowired
    DefinitionsService definitions;

    @Autowired
    DeclarationService declarations;

    private static long allocatedBy(Runnable work) {
        var threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
        long before = threads.getCurrentThreadAllocatedBytes();
        work.run();
        return threads.getCurrentThreadAllocatedBytes() - before;
    }

    private static void assertLinear(int few, IntConsumer work) {
        // The first run also loads classes.
        work.accept(2);
        long ofFew = allocatedBy(() -> work.accept(few));

        assertThat(allocatedBy(() -> work.accept(10 * few))).isLessThan(GROWTH_MAX * ofFew);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{topics: {orders: {schedules: {%s}}}}|s#: {every: 1h, payload: p}",
                "{sns_topics: {%s}}|s#: {}",
                "{queues: {%s}}|s#: {}"
            })
    void aFile(String form) {
        String[] parts = form.split("\\|", -1);
        assertLinear(150, count -> {
            String entries = IntStream.range(0, count)
                    .mapToObj(i -> parts[1].replace("#", Integer.toString(i)))
                    .collect(Collectors.joining(", "));
            DefinitionsFile file = file("streams: {shop: " + parts[0].formatted(entries) + "}");
            assertThat(definitions.apply(file, Applicant.SERVER, true).changes())
                    .hasSizeGreaterThan(count);
        });
    }

    @Test
    void aDeclarationThatCreatesSchedulesAndOneThatRenamesThem() {
        assertLinear(100, count -> {
            String queue = "q" + count;
            apply("streams: {shop: {queues: {" + queue + ": {}}}}");
            var name = new Identifier.Name(queue);
            var group = new GroupName(new Identifier.Name(shop), name, name);
            for (String prefix : List.of("old", "new")) {
                Map<String, Written> schedules = IntStream.range(0, count)
                        .boxed()
                        .collect(Collectors.toMap(
                                i -> prefix + i,
                                i -> new Written(
                                        null, "3650d", null, "t", "" + i, null, Map.of(), null, null, null, false)));
                var start = new Declaration(Declaration.Mode.START, false, Map.of(), null, schedules);
                declarations.declare(group, start, new Worker(0, "", ""));
            }
            assertThat(catalog.state()
                            .findStream(group.stream())
                            .findTopic(name)
                            .schedules()
                            .values())
                    .hasSize(2 * count)
                    .allMatch(one -> one.dropped() == one.name().startsWith("old"))
                    .map(ScheduleEntry::slot)
                    .doesNotHaveDuplicates();
        });
    }
}
