// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.groups.GroupOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** The generated pages of docs/reference say what the code says now. */
class ReferenceTest {
    static final String COMMAND = "mvn test -Dtest=ReferenceTest -Dreference.write";

    private static final Map<String, Callable<Page>> PAGES = new TreeMap<>(Map.of(
            "settings.md", SettingsPage::write,
            "options.md", OptionsPage::write,
            "commands.md", CommandsPage::write,
            "metrics.md", MetricsPage::write,
            "errors.md", ApiPages::errors,
            "warnings.md", ApiPages::warnings,
            "headers.md", ApiPages::headers));

    /** Annotations take only constants, so this list cannot be derived. */
    @Test
    void theHelpAndTheApiNameEveryOptionOfAGroup() {
        assertThat(GroupOptions.SUMMARY.split("\\W+")).containsAll(GroupOption.KEYS);
    }

    @TestFactory
    Stream<DynamicTest> everyPageIsCurrent() {
        return PAGES.entrySet().stream()
                .map(page -> DynamicTest.dynamicTest(page.getKey(), () -> {
                    Path file = Path.of("docs/reference", page.getKey());
                    String generated = page.getValue().call().toString();
                    if (System.getProperty("reference.write") != null) {
                        Files.createDirectories(file.getParent());
                        Files.writeString(file, generated);
                    }
                    assertThat(file)
                            .as("%s is out of date: run %s", file, COMMAND)
                            .usingCharset(UTF_8)
                            .hasContent(generated);
                }));
    }
}
