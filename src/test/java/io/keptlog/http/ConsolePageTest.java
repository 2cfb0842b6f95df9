// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The console's files: who gets them, under which policy, and that none is missing. The tests in {@code system.browser} use the console. */
@ServerTest
class ConsolePageTest {
    private static final Path SOURCES = Path.of("src/main/resources/console");
    private static final String BROWSER = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";
    private static final Pattern REFERENCE = Pattern.compile("(?:href|src)=\"(assets/[^\"]+)\"");
    private static final Pattern IMPORT = Pattern.compile("from '([^']+)';");

    /** Ways by which text becomes markup or code. */
    private static final Pattern MARKUP =
            Pattern.compile("innerHTML|outerHTML|insertAdjacentHTML|document\\.write|eval\\(|new Function|srcdoc");

    @LocalServerPort
    int port;

    private Reply page() {
        return RawSocket.send(port, "GET", "/", "", BROWSER).expect(200);
    }

    @Test
    void aBrowserGetsThePageAndEverybodyElseALineOfText() {
        assertThat(page().header("Content-Type")).isEqualToIgnoringCase("text/html;charset=UTF-8");
        assertThat(page().headers().allValues("Vary")).contains("Accept");
        assertThat(page().text()).startsWith("<!doctype html>");
        for (String accept : List.of("*/*", "application/json", "")) {
            Reply text = RawSocket.get(port, "/", "Accept: " + accept).expect(200);
            assertThat(text.header("Content-Type")).startsWith("text/plain");
            assertThat(text.text()).startsWith("Keptlog, a message log over HTTP.");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"/", "/assets/main.js", "/streams", "/no/such/path"})
    void everythingButTheApiPagesHasAPolicyThatAllowsNothingInlineAndNoOtherHost(String path) {
        assertThat(RawSocket.get(port, path, BROWSER).header("Content-Security-Policy"))
                .contains("default-src 'none'", "script-src 'self'", "style-src 'self'", "frame-ancestors 'none'")
                .contains("require-trusted-types-for 'script'")
                .doesNotContain("unsafe", "http", "*");
    }

    @Test
    void onlyTheApiPagesCanSetStyles() {
        assertThat(RawSocket.get(port, "/swagger-ui/index.html").header("Content-Security-Policy"))
                .contains("default-src 'self'", "style-src 'self' 'unsafe-inline'")
                .doesNotContain("script-src");
    }

    @Test
    void everythingThePageNamesIsServedAndCheckedForChanges() {
        List<String> names = REFERENCE
                .matcher(page().text())
                .results()
                .map(reference -> reference.group(1))
                .toList();
        assertThat(names).hasSizeGreaterThanOrEqualTo(6).allSatisfy(name -> {
            Reply asset = RawSocket.send(port, "GET", "/" + name, "").expect(200);
            assertThat(asset.header("Cache-Control")).isEqualTo("no-cache");
            // All builds give their files the same time, so only the content can tell a browser of a change.
            assertThat(asset.header("ETag")).isNotEmpty();
            assertThat(asset.header("Last-Modified")).isNullOrEmpty();
            assertThat(asset.header("X-Content-Type-Options")).isEqualTo("nosniff");
        });
    }

    @Test
    void everyImportedModuleExistsAndNoneTurnsTextIntoMarkup() throws IOException {
        try (Stream<Path> files = Files.walk(SOURCES)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                String text = Files.readString(file);
                assertThat(text.lines().limit(2).toList().toString())
                        .as(file.toString())
                        .contains("SPDX-License-Identifier: Apache-2.0");
                assertThat(MARKUP.matcher(text).results().map(MatchResult::group))
                        .as(file.toString())
                        .isEmpty();
                if (file.toString().endsWith(".js")) {
                    assertThat(IMPORT.matcher(text).results())
                            .allSatisfy(module -> assertThat(file.resolveSibling(module.group(1)))
                                    .exists());
                }
            }
        }
    }
}
