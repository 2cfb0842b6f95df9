// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.Job;
import io.keptlog.client.JobEnding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Holds everything that cannot be derived from {@link JobState} to that list. After adding a state, the failures here name what is left to do. */
class JobStatesTest {
    private static final Path CONSOLE = Path.of("src/main/resources/console/assets");

    /** Its replies are generated from the records that the server writes. */
    private static JsonNode schemas() throws IOException {
        Object document = new Yaml().load(Files.readString(Path.of("openapi.yaml")));
        return JsonMapper.shared().valueToTree(document).at("/components/schemas");
    }

    @Test
    void theApiNamesAndCountsEveryState() throws IOException {
        JsonNode schemas = schemas();
        assertThat(schemas.at("/JobState/enum").valueStream().map(JsonNode::asString))
                .containsExactlyElementsOf(JobState.WIRE_NAMES);
        assertThat(schemas.at("/JobEnd/enum").valueStream().map(JsonNode::asString))
                .containsExactlyElementsOf(JobEnd.WIRE_NAMES);
        for (String reply : List.of("GroupReply", "GroupDetailsReply", "GroupPartition")) {
            assertThat(schemas.path(reply).path("properties").propertyNames())
                    .as("the members of %s; see GroupReplies.ClaimCounts", reply)
                    .containsAll(Stream.of(JobState.values())
                            .map(JobState::countMember)
                            .toList());
        }
    }

    @Test
    void theJavaClientHasTheSameStates() {
        assertThat(Stream.of(JobEnding.values()).map(Enum::name))
                .containsExactlyElementsOf(
                        Stream.of(JobEnd.values()).map(Enum::name).toList());
        assertThat(Stream.of(Job.State.values()).map(Enum::name))
                .containsExactlyElementsOf(
                        Stream.of(JobState.values()).map(Enum::name).toList());
    }

    @ParameterizedTest
    @EnumSource
    void theConsoleHasATabColumnsAndActionsForEveryState(JobState state) throws IOException {
        String name = state.wireName();
        assertThat(Files.readString(CONSOLE.resolve("job-states.js")))
                .containsPattern(name + ": \\{\\s*title: [^}]* count: '" + state.countMember() + "'");
        assertThat(Files.readString(CONSOLE.resolve("job-filter.js")))
                .containsPattern("MOST_URGENT_FIRST = .*'" + name + "'");
        assertThat(Files.readString(CONSOLE.resolve("job-rows.js"))).contains(name + ": [");
        assertThat(Files.readString(CONSOLE.resolve("job-decisions.js"))).contains(name + ": [");
    }

    @ParameterizedTest
    @MethodSource("allStates")
    void aTableOfTheManualExplainsEveryState(String state) throws IOException {
        var manual = new StringBuilder();
        try (Stream<Path> files = Files.walk(Path.of("docs"))) {
            for (Path page :
                    files.filter(file -> file.toString().endsWith(".md")).toList()) {
                manual.append(Files.readString(page));
            }
        }
        assertThat(manual.indexOf("\n| `" + state + "` |"))
                .as("a row for %s", state)
                .isNotNegative();
    }

    static Stream<String> allStates() {
        return Stream.concat(JobState.WIRE_NAMES.stream(), JobEnd.WIRE_NAMES.stream());
    }
}
