// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** A group that release 0.4.0 has created without options. */
class InheritedGroupHistoriesTest extends WrittenHistory {
    @Override
    EarlierRelease release() {
        return EarlierRelease.of("4ff4f29", "first-letters");
    }

    @Test
    void aGroupWithoutOptionsStoresOffsetsUntilItClaims() {
        Topic topic = model.topics.get("late");
        Group bare = topic.groups.stream()
                .filter(group -> group.name.equals("bare"))
                .findAny()
                .orElseThrow();
        Message first = send(topic);
        Message second = send(topic);
        Set<Message> _ = topic.read();

        assertThat(Resets.storeOffset(bare, first)).isTrue();
        Definitions.declare(bare, Map.of());
        assertThat(Resets.storeOffset(bare, first)).isTrue();
        assertThat(work(bare)).contains(second);
        assertThat(Resets.storeOffset(bare, first)).isFalse();
    }
}
