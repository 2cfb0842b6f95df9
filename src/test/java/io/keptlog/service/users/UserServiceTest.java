// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.users;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.StoreNode;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class UserServiceTest {
    private static final Permissions.TopicPermissions NO_TOPIC =
            new Permissions.TopicPermissions(false, false, false, false);
    private static final Permissions.TopicPermissions POLL_TOPIC =
            new Permissions.TopicPermissions(false, false, true, false);

    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final Catalog catalog = node.catalog;
    private final UserService users =
            new UserService(catalog, ServiceFixture.NO_HASHING, () -> Instant.parse("2026-11-30T10:00:00Z"));

    @BeforeEach
    void aRoot() {
        users.createRoot("root", "word");
    }

    private static Permissions.StreamPermissions stream(
            boolean poll, Map<Integer, Permissions.TopicPermissions> topics) {
        return new Permissions.StreamPermissions(false, false, false, false, poll, false, topics);
    }

    private static Permissions on(Map<Integer, Permissions.StreamPermissions> streams) {
        return new Permissions(Permissions.GlobalPermissions.NONE, streams);
    }

    private static <T> Map<Integer, T> times(int count, T each) {
        var map = new TreeMap<Integer, T>();
        for (int id = 0; id < count; id++) {
            map.put(id, each);
        }
        return map;
    }

    @Test
    void ofTwoBrokersThatStartAtTheSameTimeOneCreatesTheFirstUser() {
        try (var empty = StoreNode.simulated()) {
            var shared = empty.catalog;
            var faster = new UserService(shared, ServiceFixture.NO_HASHING, InstantSource.system());
            var slower = new UserService(
                    shared,
                    new UserService.PasswordHashing() {
                        @Override
                        public String hash(String password) {
                            assertThat(faster.createRoot("root", password)).isTrue();
                            return password;
                        }

                        @Override
                        public boolean matches(String password, String hash) {
                            return password.equals(hash);
                        }
                    },
                    InstantSource.system());
            assertThat(slower.createRoot("admin", "word")).isFalse();
            assertThat(shared.state().users().values()).singleElement().matches(UserEntry::isRoot);
        }
    }

    @Test
    void permissionsNameAtMostAThousandStreamsAndAThousandTopicsInEach() {
        int most = UserService.PERMISSIONS_PER_LEVEL_DEFAULT;
        int id = users.create("reader", "word", true, on(times(most, stream(true, Map.of()))))
                .id();
        users.changePermissions(id, on(Map.of(7, stream(false, times(most, POLL_TOPIC)))));
        Permissions tooManyStreams = on(times(most + 1, stream(true, Map.of())));
        Permissions tooManyTopics = on(Map.of(7, stream(false, times(most + 1, POLL_TOPIC))));
        for (Permissions tooMany : new Permissions[] {tooManyStreams, tooManyTopics}) {
            Refusal.expect(ErrorCode.BAD_REQUEST, () -> users.create("another", "word", true, tooMany));
            Refusal.expect(ErrorCode.BAD_REQUEST, () -> users.changePermissions(id, tooMany));
        }
        assertThat(users.findByName("another")).isNull();
    }

    @Test
    void permissionsThatGrantNothingAreNotStored() {
        var streams = times(100_000, stream(false, Map.of(1, NO_TOPIC)));
        streams.put(5, stream(false, Map.of(1, NO_TOPIC, 2, POLL_TOPIC)));
        UserEntry user = users.create("reader", "word", true, on(streams));
        assertThat(user.permissions()).isEqualTo(on(Map.of(5, stream(false, Map.of(2, POLL_TOPIC)))));
    }

    @Test
    void aUserOfAnEarlierVersionKeepsMorePermissionsThanTheLimit() {
        Permissions many = on(times(UserService.PERMISSIONS_PER_LEVEL_DEFAULT + 1, stream(true, Map.of())));
        catalog.change(state -> new CatalogChange.UserCreated(
                new UserEntry(state.nextUserId(), 0, "reader", "word", true, 0, null, many, new TreeMap<>())));
        users.update(1, "renamed", null);
        assertThat(users.list().getLast().permissions()).isEqualTo(many);
    }
}
