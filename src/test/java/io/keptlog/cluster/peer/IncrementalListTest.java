// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class IncrementalListTest {
    private final IncrementalList<String> owner = new IncrementalList<>();
    private final IncrementalList<String> caller = new IncrementalList<>();

    private static void assertArrives(IncrementalList<String> from, IncrementalList<String> to, String... entries) {
        assertThat(to.fetch(version -> from.changesSince(version, List.of(entries))))
                .containsExactlyInAnyOrder(entries);
    }

    @Test
    void theCallerGetsThePresentListAlsoAfterAnotherCallerAndARestart() {
        assertArrives(owner, caller, "a", "b");
        assertArrives(owner, caller, "b", "c");
        assertArrives(owner, new IncrementalList<>(), "c", "d");
        assertArrives(owner, caller, "c", "d");
        assertArrives(new IncrementalList<>(), caller, "e");
    }

    @Test
    void aReplyThatArrivesAfterALaterOneSpoilsNothing() {
        assertArrives(owner, caller, "a");
        assertThat(caller.fetch(version -> {
                    var late = owner.changesSince(version, List.of("a", "b"));
                    assertArrives(owner, caller, "c");
                    return late;
                }))
                .containsExactlyInAnyOrder("a", "b");
        assertArrives(owner, caller, "c");
    }
}
