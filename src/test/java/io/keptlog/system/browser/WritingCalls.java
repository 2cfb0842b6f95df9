// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static java.util.Comparator.comparingInt;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Finds the calls in the console's source that write, and asks Chromium's code coverage which of them have run. */
final class WritingCalls {
    private static final Path ASSETS = Path.of("src/main/resources/console/assets");
    private static final Pattern WRITE = Pattern.compile(
            "(?:(?<![.\\w]|function )|(?<=\\bapi\\.))(?:(?:post|postOnce|put|remove)\\(|call\\((?!'GET'|method))");
    /** These lines use POST, but only read. */
    private static final Pattern ONLY_READS = Pattern.compile("/lookup|dry_run: true");

    private final Browser browser;

    /** Loads the console again, because the coverage has only the scripts that are compiled after its start. */
    WritingCalls(Browser browser) {
        this.browser = browser;
        browser.devTools("Profiler.enable", Map.of());
        browser.devTools("Profiler.startPreciseCoverage", Map.of("callCount", true, "detailed", true));
        browser.reload();
    }

    /** Ends the coverage, and returns the file and the line of each call that has not run. */
    List<String> notReached() throws IOException {
        JsonNode scripts = JsonMapper.shared()
                .valueToTree(browser.devTools("Profiler.takePreciseCoverage", Map.of()))
                .required("result");
        browser.devTools("Profiler.stopPreciseCoverage", Map.of());
        browser.devTools("Profiler.disable", Map.of());
        var missed = new ArrayList<String>();
        try (Stream<Path> files = Files.walk(ASSETS)) {
            for (Path file : files.filter(one -> one.toString().endsWith(".js")).toList()) {
                String name = ASSETS.relativize(file).toString();
                String source = Files.readString(file);
                Matcher write = WRITE.matcher(source);
                while (write.find()) {
                    String line = lineAt(source, write.start());
                    if (!ONLY_READS.matcher(line).find() && !hasRun(scripts, name, write.start())) {
                        missed.add(name + ": " + line.strip());
                    }
                }
            }
        }
        return missed;
    }

    private static String lineAt(String source, int offset) {
        return source.substring(source.lastIndexOf('\n', offset) + 1, source.indexOf('\n', offset));
    }

    /** The ranges of a script are nested, and the innermost one has the count of a position. */
    private static boolean hasRun(JsonNode scripts, String name, int offset) {
        return scripts.valueStream()
                .filter(script -> script.path("url").asString().endsWith("/assets/" + name))
                .flatMap(script -> script
                        .path("functions")
                        .valueStream()
                        .flatMap(function -> function.path("ranges").valueStream())
                        .filter(range -> start(range) <= offset && offset < end(range))
                        .min(comparingInt(range -> end(range) - start(range)))
                        .stream())
                .anyMatch(range -> range.path("count").asInt() > 0);
    }

    private static int start(JsonNode range) {
        return range.required("startOffset").asInt();
    }

    private static int end(JsonNode range) {
        return range.required("endOffset").asInt();
    }
}
