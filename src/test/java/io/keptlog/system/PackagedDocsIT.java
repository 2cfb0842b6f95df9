// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Tarball;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class PackagedDocsIT {
    /** The file that a relative link names, without its anchor. {@code LinksTest} checks the anchors. */
    private static final Pattern LINKED_FILE = Pattern.compile("]\\((?![a-z]+:)([^)#\\s]+)");

    private static final Pattern CODE = Pattern.compile("(?s)```.*?```|`[^`\\n]*`");

    @Test
    void theTarballHasEveryPageThatAMessageOrASettingsFilePointsTo() {
        Path home = Tarball.home();
        String pages = Shell.run("grep", "-rhoE", "docs/[a-z/-]+\\.md", "src/main", "src/packaging");
        assertThat(pages.lines().distinct())
                .isNotEmpty()
                .allSatisfy(page -> assertThat(home.resolve(page)).isNotEmptyFile());
        assertThat(home.resolve("README.md")).isNotEmptyFile();
        assertThat(home.resolve("NOTICE")).isNotEmptyFile();
        assertThat(home.resolve("examples/orders.sh")).isExecutable();
    }

    @Test
    void everyLinkInTheTarballLeadsToAFileInTheTarball() throws IOException {
        Path home = Tarball.home();
        List<Path> pages;
        try (Stream<Path> files = Files.walk(home)) {
            pages = files.filter(file -> file.toString().endsWith(".md") && !file.startsWith(home.resolve("runtime")))
                    .toList();
        }
        assertThat(pages).hasSizeGreaterThan(20).allSatisfy(page -> {
            String prose = CODE.matcher(Files.readString(page)).replaceAll("");
            assertThat(LINKED_FILE.matcher(prose).results().map(link -> link.group(1)))
                    .as("the links of %s", page)
                    .allSatisfy(link ->
                            assertThat(page.resolveSibling(link)).exists().startsWith(home));
        });
    }
}
