// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.access.Pbkdf2Passwords;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.AppliedDefinitions;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Files as people type and save them. */
class DefinitionsFileTest {
    private static final String PLAIN =
            "streams:\n  no:\n    account_id: 012345670123\n    topics:\n      0123:\n      null:\n      größe: {partitions: 2}\n";

    private static DefinitionsFile read(byte[] bytes) throws IOException {
        return DefinitionsFile.read(
                new ByteArrayInputStream(bytes), Map.of("EMPTY", "", "SET", "a: ${b}", "OTHER", "x")::get, path -> {
                    if (!path.equals("web")) {
                        throw new NoSuchFileException(path);
                    }
                    return new ByteArrayInputStream("\uFEFFmounted\r\n".getBytes(UTF_8));
                });
    }

    private static Entry parse(String text) throws IOException {
        return read(text.getBytes(UTF_8)).parse();
    }

    private static String meaning(byte[] file) throws IOException {
        return new Fingerprint(read(file).parse()).in(AppliedDefinitions.NONE, new Passwords(new Pbkdf2Passwords()));
    }

    @Test
    void namesAndValuesStayAsTheyWereTyped() throws IOException {
        Entry stream = parse(PLAIN).get("streams").get("no");
        assertThat(stream.text("account_id")).isEqualTo("012345670123");
        assertThat(stream.each("topics")).extracting(Entry::name).containsExactly("0123", "null", "größe");
    }

    @Test
    void theWayInWhichAFileIsSavedDoesNotMatter() throws IOException {
        String json =
                "{\n\t\"$schema\":\"a\\/b\",\n\t\"streams\":\t{\"no\":{\"topics\":{\"gr\\u00f6ße\":{\"partitions\":2},\"null\":null,\"0123\":{}},\"account_id\":\"012345670123\"}}}";
        String expected = meaning(PLAIN.getBytes(UTF_8));
        for (String text : List.of(
                "\uFEFF" + PLAIN,
                PLAIN.replace("\n", " \r\n"),
                "---\n" + PLAIN + "---\n",
                json,
                "# ours\n" + json,
                PLAIN.replace(": ", ":\t").replace("\n    topics:", "\n\t\n \t# ours\n    topics:\t"),
                PLAIN.replace(
                        "      null:", "---\nstreams:\n  no:\n    account_id: 012345670123\n    topics:\n      null:"),
                PLAIN.replace("2}", "'${UNSET:-2}'}").replace("012345670123", "${EMPTY:-012345670123}"),
                "x-two: &two {partitions: 2}\n" + PLAIN.replace("partitions: 2", "<<: *two"))) {
            assertThat(meaning(text.getBytes(UTF_8))).as(text).isEqualTo(expected);
            assertThat(meaning(text.getBytes(StandardCharsets.UTF_16))).as(text).isEqualTo(expected);
        }
        assertThat(meaning(PLAIN.replace("2}", "3}").getBytes(UTF_8))).isNotEqualTo(expected);
    }

    @Test
    void onlyTheVariablesInUseAreReadAndTheirValuesStayText() throws IOException {
        DefinitionsFile file =
                read("users: {web: {password: '${SET}-${file:web}-$${OTHER}'}} # ${OTHER}".getBytes(UTF_8));
        assertThat(file.variables()).containsOnlyKeys("SET", "file:web");
        assertThat(file.parse().get("users").get("web").text("password")).isEqualTo("a: ${b}-mounted-${OTHER}");
    }

    @Test
    void aVariableBeatsItsDefaultAndAValueKeepsItsTabs() throws IOException {
        String text =
                "streams:\t# 😀\n  a:\n    queues:\n      q:\n        tags:\n          b:\t${OTHER:-y}${OTHER:?set it}${UNSET:-}\n          c:\t'd:\te'\t\n";
        assertThat(parse(text)
                        .get("streams")
                        .get("a")
                        .get("queues")
                        .get("q")
                        .get("tags")
                        .texts())
                .isEqualTo(Map.of("b", "xx", "c", "d:\te"));
        assertThat(parse("users: {web: {permissions: {global: {read_users: Yes, read_topics: off}}}}")
                        .get("users")
                        .get("web")
                        .get("permissions")
                        .get("global")
                        .texts())
                .isEqualTo(Map.of("read_users", "true", "read_topics", "false"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            streams:~  a:~  a:                             | Line 3 (a): This key appears twice; it is also on line 2
            streams:~\ta:                                  | Line 2: YAML does not allow a tab
            streams:~\u00A0\u00A0a:                        | no-break space
            streams:~  - a                                 | not a list
            streams:\u00A0{}~users:                        | Line 1: This line has a no-break space
            {~  // ours~  "streams": {}}                   | Line 2: A comment must begin with #
            // ours~{~  "streams": {}}                     | Line 1: A comment must begin with #
            // ours~{}                                     | Line 1: A comment must begin with #
            ~// owner: we~streams:                         | Line 2: A comment must begin with #
            /*~ * ours~ */~{~  "streams": {}}              | Line 1: A comment must begin with #
            {~  // ours~~~  "streams": {}}                 | Line 2: A comment must begin with #
            stream:                                        | Line 1 (stream): This key is unknown here. Allowed: name, streams, users.
            streams: {a: {account_id: 1}}~---~streams: {a: {account_id: 2}} | Line 3 (account_id): An earlier document gives this key another value, on line 1
            streams: {a: {account_id: '${A:-${B}}'}}       | must have the form
            streams: {a: {account_id: '${A:1}'}}           | ${VARIABLE:-default}
            users:~  web: {password: '${UNSET:-}'}         | is not set
            ~                                              | The file is empty
            streams: &a {<<: *a}                           | cycle
            users:~  web: {password: hunter2}              | Line 2 (password): A secret must not be in the file
            users:~  web: {password:hunter2}               | Line 2
            users:~  web: {password: *hunter2}             | Line 2
            users:~  web: {password: "hunter2}             | Line 2
            users:~  web: {password: '${UNSET:-hunter2}'}  | without a default
            users:~  web: {password: ${SET}}               | in quotes
            users:~  web: {password: !env SET}             | Tags such as !env
            users:~  web: {password: '${UNSET}'}           | ${UNSET} is not set
            users:~  web: {password: '${EMPTY}'}           | is empty
            users:~  web: {password: '${file:gone}'}       | Line 2 (password): The file gone cannot be read
            users:~  web: {password: }                     | has no value
            users: {web: {permissions: {global: {read_users: 1}}}} | true or false
            """)
    void aMistakeIsNamedWithoutItsSecret(String text, String reason) {
        assertThatThrownBy(() -> parse(text.replace('~', '\n')))
                .isInstanceOf(KeptlogException.class)
                .hasMessageContaining(reason)
                .hasMessageNotContaining("hunter2");
    }

    @Test
    void aFileThatIsTooLargeOrStandsForOneIsRefused() {
        assertThatThrownBy(() -> read(new byte[DefinitionsFile.MAX_BYTES + 1])).hasMessageContaining("1 MiB");
        var text = new StringBuilder("x-0: &a0 {}\n");
        for (int i = 1; i < 15; i++) {
            text.append("x-%d: &a%d {<<: [%s]}\n".formatted(i, i, ("*a" + (i - 1) + " ,").repeat(9)));
        }
        assertThatThrownBy(() -> parse(text + "streams: *a14")).hasMessageContaining("With its aliases");
        assertThatThrownBy(() -> parse("[".repeat(10_000))).isInstanceOf(KeptlogException.class);
    }
}
