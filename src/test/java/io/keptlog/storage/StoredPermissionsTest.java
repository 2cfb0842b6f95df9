// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.Permissions.GlobalPermissions;
import io.keptlog.domain.catalog.Permissions.StreamPermissions;
import io.keptlog.domain.catalog.Permissions.TopicPermissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.users.UserService;
import java.time.InstantSource;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Readers of earlier formats keep what they could do. */
class StoredPermissionsTest {
    private static final String OF_080 = """
            {"global":{"manageServers":false,"readServers":false,"manageUsers":false,"readUsers":false,\
            "manageStreams":false,"readStreams":%s,"manageTopics":false,"readTopics":false,"pollMessages":false,\
            "sendMessages":false},"streams":{"1":{"manageStream":false,"readStream":true,"manageTopics":false,\
            "readTopics":false,"pollMessages":false,"sendMessages":false,"topics":null},"2":{"manageStream":false,\
            "readStream":false,"manageTopics":false,"readTopics":false,"pollMessages":false,"sendMessages":false,\
            "topics":{"3":{"manageTopic":false,"readTopic":true,"pollMessages":false,"sendMessages":false},\
            "4":{"manageTopic":false,"readTopic":false,"pollMessages":false,"sendMessages":true}}}}}""";

    private static final CatalogState WITH_ANN = CatalogState.EMPTY.apply(
            new CatalogChange.UserCreated(new UserEntry(1, 0, "ann", "hash", true, 0, null, null, new TreeMap<>())));

    private static CatalogChange changeOf080(boolean readsStreams) {
        return CatalogJson.decode(("{\"change\":\"permissions_changed\",\"userId\":1,\"permissions\":"
                        + OF_080.formatted(readsStreams) + "}")
                .getBytes(UTF_8));
    }

    private static Permissions onATopic(TopicPermissions topic) {
        return new Permissions(
                GlobalPermissions.NONE,
                Map.of(2, new StreamPermissions(false, false, false, false, false, false, Map.of(3, topic))));
    }

    private static Permissions ofAnn(CatalogState state) {
        return state.users().get(1).effectivePermissions();
    }

    @Test
    void aReaderOfAnEarlierFormatMayPollWhereItMayReadAndNowhereElse() {
        Permissions held = ofAnn(WITH_ANN.apply(changeOf080(false)));
        assertThat(held.on(1, 9).pollMessages()).isTrue();
        assertThat(held.on(2, 3).pollMessages()).isTrue();
        assertThat(held.on(2, 4).pollMessages()).isFalse();
        assertThat(held.on(5, 0).pollMessages()).isFalse();
        assertThat(ofAnn(WITH_ANN.apply(changeOf080(true))).on(5, 0).pollMessages())
                .isTrue();
    }

    @Test
    void upgradedPermissionsAreStoredAsTheyWere() {
        CatalogState upgraded =
                WITH_ANN.apply(changeOf080(false)).apply(new CatalogChange.UserUpdated(1, "anna", true));
        byte[] snapshot = CatalogJson.encode(upgraded);
        assertThat(new String(snapshot, UTF_8)).contains(OF_080.formatted(false));
        assertThat(CatalogJson.decodeState(snapshot).users()).isEqualTo(upgraded.users());
    }

    @Test
    void aNewReaderNeverGetsPollMessages() {
        Permissions reader = onATopic(new TopicPermissions(false, true, false, false));
        var change = new CatalogChange.PermissionsChanged(1, reader);
        assertThat(CatalogJson.decode(CatalogJson.encode(change))).isEqualTo(change);
        assertThat(ofAnn(CatalogJson.decodeState(CatalogJson.encode(WITH_ANN.apply(change)))))
                .isEqualTo(reader);
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void upgradedReadersAreListedUntilTheirPermissionsAreSet(CapturedOutput log) {
        try (var node = StoreNode.simulated()) {
            var users = new UserService(node.catalog, ServiceFixture.NO_HASHING, InstantSource.system());
            users.createRoot("root", "word");
            UserEntry ann = WITH_ANN.apply(changeOf080(true)).users().get(1);
            node.catalog.change(state -> new CatalogChange.UserCreated(ann));
            users.logUpgradedReaders();
            assertThat(users.changePermissions(1, ann.permissions())).isEmpty();
            users.logUpgradedReaders();
            assertThat(log.getAll()).containsOnlyOnce("users=[ann]");
        }
    }
}
