// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ListingTest {
    private final Listing<String> owner = new Listing<>();
    private final Listing<String> caller = new Listing<>();

    private static void assertArrives(Listing<String> from, Listing<String> to, String... entries) {
        assertThat(to.fetch(version -> from.changesSince(version, List.of(entries))))
                .containsExactlyInAnyOrder(entries);
    }

    @Test
    void theCallerGetsThePresentListAlsoAfterAnotherCallerAndARestart() {
        assertArrives(owner, caller, "a", "b");
        assertArrives(owner, caller, "b", "c");
        assertArrives(owner, new Listing<>(), "c", "d");
        assertArrives(owner, caller, "c", "d");
        assertArrives(new Listing<>(), caller, "e");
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
