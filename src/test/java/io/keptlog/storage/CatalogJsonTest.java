// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.IssuerKeys;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.ResizeMark;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions.Compression;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.domain.claims.GroupOptions;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class CatalogJsonTest {
    private static final TopicOptions OPTIONS = new TopicOptions(
            Compression.GZIP,
            TopicOptions.NEVER,
            Long.MIN_VALUE,
            1L << 30,
            Durability.PERSISTED,
            Durability.REPLICATED,
            17,
            1L << 20,
            true,
            Set.of("durability", "segment_size"));
    private static final Permissions SOME = new Permissions(
            Permissions.GlobalPermissions.NONE,
            Map.of(
                    3,
                    new Permissions.StreamPermissions(
                            true,
                            false,
                            true,
                            false,
                            true,
                            false,
                            Map.of(4, new Permissions.TopicPermissions(true, false, true, false))),
                    5,
                    new Permissions.StreamPermissions(false, true, false, true, false, true, null)));
    private static final TokenEntry TOKEN = new TokenEntry("ci", "ab12", 5, -1);
    private static final UserEntry USER = new UserEntry(
            1, 2, "ann \"é\u0000\uD83D\uDE00", "{pbkdf2}x", true, 3, "kept", SOME, new TreeMap<>(Map.of("ci", TOKEN)));

    private static final SnsTopicEntry SNS = new SnsTopicEntry(
                    "news.fifo", 4, new TreeMap<>(Map.of("DisplayName", "News")), new TreeMap<>(), new TreeMap<>())
            .with(new SnsTopicEntry.Subscription("id", "jobs", true, "", false));

    static List<CatalogChange> changes() {
        var partitions = List.of(new PartitionEntry(0, 9, Long.MIN_VALUE), new PartitionEntry(1, 9, -1));
        return List.of(
                new CatalogChange.StreamCreated(0, 1L << 60, "s", Map.of("ensemble_size", "3")),
                new CatalogChange.StreamUpdated(0, "s2", Map.of()),
                new CatalogChange.TopicCreated(0, 0, 1, "t", OPTIONS, partitions),
                new CatalogChange.TopicUpdated(0, 0, "t2", OPTIONS),
                new CatalogChange.PartitionsAdded(0, 0, List.of(new PartitionEntry(2, 9, 5))),
                new CatalogChange.CarryLogAdded(0, 0, 0, 61),
                new CatalogChange.CarryLogAdded(0, 0, 2, -62),
                new CatalogChange.CopiesAdopted(0, 0, 0),
                new CatalogChange.ResizeMarked(List.of(new CatalogChange.ResizeMarked.Topic(0, 0)), null),
                new CatalogChange.ResizeMarked(
                        List.of(new CatalogChange.ResizeMarked.Topic(0, 0)), new ResizeMark(-7, 9, true)),
                new CatalogChange.ResultLogAdded(0, 0, 0, new TopicEntry.ResultLogEntry(0, 0, 63)),
                new CatalogChange.PartitionsRemoved(0, 0, 1),
                new CatalogChange.GroupCreated(0, 0, new GroupEntry(0, 7, "g")),
                new CatalogChange.GroupUpdated(
                        0, 0, new GroupEntry(0, 7, "g", GroupOptions.DEFAULT.pausedBecause("why"), true)),
                new CatalogChange.InboxCreated(
                        0,
                        0,
                        new InboxEntry(
                                "hook",
                                "ab12",
                                7,
                                1,
                                new InboxEntry.Settings(null, "/id", List.of("x-event"), "array"),
                                InboxEntry.Activity.NONE)),
                new CatalogChange.InboxesCalled(List.of(new CatalogChange.InboxesCalled.Called(
                        0, 0, "hook", new InboxEntry.Activity(9, new InboxEntry.Refusal(8, "bad_request", "Why."))))),
                new CatalogChange.TopicsPurged(0, Map.of(0, partitions)),
                new CatalogChange.UserCreated(new UserEntry(0, 2, "root", "h", true, 0, null, null, new TreeMap<>())),
                new CatalogChange.UserCreated(USER),
                new CatalogChange.UserUpdated(1, "bob", false),
                new CatalogChange.PasswordChanged(1, "{pbkdf2}y", null),
                new CatalogChange.PasswordChanged(1, "{pbkdf2}z", "jwt-2"),
                new CatalogChange.PermissionsChanged(1, null),
                new CatalogChange.PermissionsChanged(1, SOME),
                new CatalogChange.TokenCreated(1, new TokenEntry("t2", "cd", 1, 2)),
                new CatalogChange.TokenDeleted(1, "t2"),
                new CatalogChange.AccessKeyCreated(1, new AccessKeyEntry("web", "KPAK1", 0, "AB", null, 1, -1)),
                new CatalogChange.AccessKeyCreated(1, new AccessKeyEntry("job", "KPAK2", 0, "CD", "ef", 1, 2)),
                new CatalogChange.AccessKeyCreated(1, new AccessKeyEntry("own", "OWN", 0, "CD", "ef", 1, 2, "0A")),
                new CatalogChange.DefinitionsApplied(
                        List.of(new CatalogChange.StreamCreated(7, 1, "declared", Map.of())),
                        List.of(new TopicEntry(7, 0, 2, "t", OPTIONS, List.of(), 0, new TreeMap<>(), new TreeMap<>())),
                        List.of(),
                        AppliedDefinitions.NONE
                                .withSecrets(List.of("ab"))
                                .after(new AppliedDefinitions.NodeFile("one", "cd"))),
                new CatalogChange.DefinitionsApplied(
                        List.of(),
                        List.of(),
                        List.of(),
                        AppliedDefinitions.NONE,
                        List.of(new CatalogChange.SnsTopicSaved(7, SNS))),
                new CatalogChange.SnsTopicSaved(0, SNS),
                new CatalogChange.SnsTopicDeleted(0, SNS.name()),
                new CatalogChange.AccessKeyDeleted(1, "web"),
                new CatalogChange.SessionRevoked("jwt", 99),
                new CatalogChange.IdentitiesChanged(
                        0, List.of(new Identity("company", new TreeMap<>(Map.of("sub", "ann"))))),
                new CatalogChange.IssuerKeysFetched("company", new IssuerKeys("https://login.example.com", "{}")),
                new CatalogChange.RemovalsDone(List.of(new Tombstone(new PartitionRef(0, 0, 2), 5))),
                new CatalogChange.ScheduleSaved(
                        0,
                        0,
                        new ScheduleEntry(
                                "daily",
                                new ScheduleEntry.Settings(
                                        "@daily",
                                        0,
                                        "UTC",
                                        "report",
                                        "{}",
                                        null,
                                        new TreeMap<>(Map.of("a", "b")),
                                        null,
                                        false,
                                        600_000,
                                        true),
                                0,
                                new ScheduleEntry.TimeAndCount(5, 2),
                                null,
                                1_024,
                                List.of())),
                new CatalogChange.SchedulesSaved(0, 0, List.of()),
                new CatalogChange.PartitionsRemovedAt(0, 0, 1, 9_000),
                new CatalogChange.ScheduleDeleted(0, 0, "daily"),
                new CatalogChange.InboxDeleted(0, 0, "hook"),
                new CatalogChange.GroupDeleted(0, 0, 0),
                new CatalogChange.UserDeleted(1),
                new CatalogChange.TopicDeleted(0, 0),
                new CatalogChange.StreamDeleted(0));
    }

    static Stream<CatalogChange> eachChange() {
        return changes().stream();
    }

    @ParameterizedTest
    @MethodSource("eachChange")
    void aChangeComesBackAsItWas(CatalogChange change) {
        assertThat(CatalogJson.decode(CatalogJson.encode(change))).isEqualTo(change);
    }

    @Test
    void aGroupWithoutOptionsAndClaimsIsStoredAsEarlierBrokersReadIt() {
        assertThat(new String(CatalogJson.Mapper.write(new GroupEntry(3, 7, "g")), UTF_8))
                .isEqualTo("{\"id\":3,\"createdAtMicros\":7,\"name\":\"g\"}");
    }

    @Test
    void aTopicWithoutInboxesIsStoredAsEarlierBrokersReadIt() {
        var topic = new TopicEntry(0, 1, 2, "t", OPTIONS, List.of(), 0, new TreeMap<>(), new TreeMap<>());
        assertThat(new String(CatalogJson.Mapper.write(topic), UTF_8))
                .startsWith("{\"streamId\":0,\"id\":1,\"createdAtMicros\":2,\"name\":\"t\",\"options\":{")
                .endsWith("\"partitions\":[],\"nextGroupId\":0,\"groups\":{}}");
    }

    @Test
    void streamsAndDefinitionsWithoutSnsTopicsAreStoredAsEarlierBrokersReadThem() {
        assertThat(CatalogJson.Mapper.write(new StreamEntry(1, 2, "s", Map.of(), 3, new TreeMap<>())))
                .asString(UTF_8)
                .isEqualTo(
                        "{\"id\":1,\"createdAtMicros\":2,\"name\":\"s\",\"options\":{},\"nextTopicId\":3,\"topics\":{}}");
        assertThat(CatalogJson.encode(
                        new CatalogChange.DefinitionsApplied(List.of(), List.of(), List.of(), AppliedDefinitions.NONE)))
                .asString(UTF_8)
                .contains("\"streams\":[]")
                .doesNotContain("sns");
    }

    @Test
    void aScheduleWithoutATaskIsStoredAsEarlierBrokersReadIt() {
        String json =
                """
                {"cron":null,"everyMillis":1000,"zone":"UTC","payload":"x","key":null,"headers":{},"contentType":null,"paused":false}""";
        var settings = CatalogJson.Mapper.read(json.getBytes(UTF_8), ScheduleEntry.Settings.class);

        assertThat(CatalogJson.Mapper.write(settings)).asString(UTF_8).isEqualTo(json);
    }

    @Test
    void aPartitionWithoutACarryLogIsStoredAsEarlierBrokersReadIt() {
        assertThat(new String(CatalogJson.Mapper.write(new PartitionEntry(2, 9, 5)), UTF_8))
                .isEqualTo("{\"id\":2,\"createdAtMicros\":9,\"incarnation\":5}");
    }

    @Test
    void everyKindOfChangeIsTested() {
        Set<Class<?>> tested = changes().stream().map(Object::getClass).collect(Collectors.toSet());
        assertThat(tested).containsExactlyInAnyOrder(CatalogChange.class.getPermittedSubclasses());
    }

    @Test
    void aStateComesBackAsItWasAfterEachChange() {
        CatalogState state = CatalogState.EMPTY;
        for (CatalogChange change : changes()) {
            state = state.apply(change);
            CatalogState back = CatalogJson.decodeState(CatalogJson.encode(state));
            assertThat(back.nextStreamId()).isEqualTo(state.nextStreamId());
            assertThat(back.streams()).usingRecursiveComparison().isEqualTo(state.streams());
            assertThat(back.nextUserId()).isEqualTo(state.nextUserId());
            assertThat(back.users()).isEqualTo(state.users());
            assertThat(List.copyOf(back.removals())).isEqualTo(List.copyOf(state.removals()));
            assertThat(back.revokedSessions()).isEqualTo(state.revokedSessions());
        }
    }

    @Test
    void whatWasNotWrittenByThisProgramIsRefused() {
        for (String json : List.of(
                "",
                "null",
                "{}",
                "[]",
                "{\"change\":\"stream_deleted\"}",
                "{\"change\":\"stream_deleted\",\"streamId\":null}",
                "{\"change\":\"stream_deleted\",\"streamId\":1,\"more\":2}",
                "{\"change\":\"stream_deleted\",\"streamId\":1}{}",
                "{\"change\":\"unheard_of\",\"streamId\":1}",
                "{\"streamId\":1}")) {
            assertThatThrownBy(() -> CatalogJson.decode(json.getBytes(UTF_8)))
                    .as(json)
                    .isInstanceOf(IllegalArgumentException.class);
        }
        byte[] cut = CatalogJson.encode(CatalogState.EMPTY);
        assertThatThrownBy(() -> CatalogJson.decodeState(Arrays.copyOf(cut, cut.length - 1)))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
