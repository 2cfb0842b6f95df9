// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Every link in the documents, and every page and section that a message, a comment or an alert names, leads somewhere. */
class LinksTest {
    private static final Pattern FENCE = Pattern.compile("(?ms)^[ \\t]*```.*?^[ \\t]*```");
    private static final Pattern COMMENT = Pattern.compile("(?s)<!--.*?-->");
    private static final Pattern CODE = Pattern.compile("`[^`\\n]*`");
    private static final Pattern LINK =
            Pattern.compile("(?m)(?:]\\(|^\\[[^]^]+]: +|\\b(?:href|src)=\")(?![a-z]+:)([^)\\s\"]+)");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");
    private static final Pattern HTML_ANCHOR = Pattern.compile("<a (?:id|name)=\"([^\"]+)\"");
    /** {@code docs/a.md}, {@code docs/a.md#part}, {@code (docs/a.md, Part)} or {@code docs/a.md (Part)}. */
    private static final Pattern MENTION = Pattern.compile(
            "\\b(docs/[\\w/.-]+\\.(?:md|yaml|json|svg))(?:#([\\w-]+)|(?:, | \\()([A-Z][^()\\n\"]*)\\))?");

    private static final Pattern DECISION = Pattern.compile("\\bdocs/adr/(\\d{4})\\b");
    /** The place where a Java string goes on in the next line. */
    private static final Pattern CONCATENATION = Pattern.compile("\"\\s*\\+\\s*\"");

    private static final Pattern NOT_WRITTEN_HERE =
            Pattern.compile("\\.git|target|node_modules|venv|\\.venv|__pycache__|data|.*\\.(png|jar|gz|zip|ico)");

    private final Map<Path, Set<String>> anchors = new HashMap<>();

    @Test
    void linksInDocumentsLeadToFilesAndHeadings() {
        List<Path> documents = files(".", "docs", "examples", "checks", "bench", "clients")
                .filter(file -> file.toString().endsWith(".md"))
                .toList();
        assertThat(documents).hasSizeGreaterThan(20);
        assertThat(documents.stream().flatMap(this::brokenLinks)).isEmpty();
    }

    @Test
    void pagesThatTheProductNamesExist() {
        assertThat(files(
                                ".",
                                "src/main",
                                "src/packaging",
                                "bin",
                                "docs",
                                "examples",
                                "clients",
                                "checks",
                                "bench",
                                ".github")
                        .filter(file -> !file.toString().endsWith(".md"))
                        .flatMap(this::brokenMentions))
                .isEmpty();
    }

    @Test
    void whatIsBrokenIsFound(@TempDir Path directory) throws IOException {
        Path page = Files.writeString(directory.resolve("a.md"), """
                # E, Qw and `Qa`
                ## Again
                ## Again
                [a](#e-qw-and-qa) [b](a.md#again-1) [c](https://example.org/x.md) `[d](code.md)`
                [e](#again-2) [`f`](b.md) ![g](c.svg)
                """);
        assertThat(brokenLinks(page))
                .map(line -> line.replaceFirst(".*: ", ""))
                .containsExactly("#again-2", "b.md", "c.svg");
        Path source = Files.writeString(directory.resolve("A.java"), """
                "(docs/reference/options.md, Units) docs/reference/options.md#units docs/none.md (docs/reference/options.md,"
                    + " Nothing) docs/reference/options.md (Other) docs/adr/9999"
                """);
        assertThat(brokenMentions(source)).hasSize(4);
    }

    /** Of the repository's root only its own files, and of other directories everything below. */
    private static Stream<Path> files(String... roots) {
        return Stream.of(roots).flatMap(root -> children(Path.of(root), !root.equals(".")));
    }

    private static Stream<Path> children(Path directory, boolean deep) {
        try (Stream<Path> listed = Files.list(directory)) {
            return listed
                    .filter(path -> !NOT_WRITTEN_HERE
                            .matcher(path.getFileName().toString())
                            .matches())
                    .sorted()
                    .toList()
                    .stream()
                    .filter(path -> deep || !Files.isDirectory(path))
                    .flatMap(path -> Files.isDirectory(path) ? children(path, true) : Stream.of(path.normalize()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Stream<String> brokenLinks(Path document) {
        return LINK.matcher(CODE.matcher(prose(document)).replaceAll(""))
                .results()
                .map(link -> link.group(1))
                .filter(link -> {
                    String[] parts =
                            URLDecoder.decode(link.replace("+", "%2B"), UTF_8).split("#", 2);
                    Path target = parts[0].isEmpty() ? document : document.resolveSibling(parts[0]);
                    return !exists(target.normalize(), parts.length > 1 ? parts[1] : null);
                })
                .map(link -> document + ": " + link);
    }

    private Stream<String> brokenMentions(Path file) {
        String text = CONCATENATION.matcher(read(file)).replaceAll("");
        List<String> broken = new ArrayList<>();
        MENTION.matcher(text)
                .results()
                .filter(one ->
                        !exists(Path.of(one.group(1)), one.group(3) == null ? one.group(2) : anchor(one.group(3))))
                .forEach(one -> broken.add(one.group()));
        DECISION.matcher(text)
                .results()
                .filter(one -> files("docs/adr")
                        .noneMatch(adr -> adr.getFileName().toString().startsWith(one.group(1))))
                .forEach(one -> broken.add(one.group()));
        return broken.stream().map(mention -> file + ": " + mention);
    }

    private boolean exists(Path target, String anchor) {
        return Files.exists(target)
                && (anchor == null
                        || !target.toString().endsWith(".md")
                        || anchors.computeIfAbsent(target, LinksTest::anchorsOf).contains(anchor));
    }

    /** As GitHub makes them: a repeated heading gets a number. */
    private static Set<String> anchorsOf(Path document) {
        String text = prose(document);
        Set<String> found = new HashSet<>();
        HEADING.matcher(text).results().map(heading -> anchor(heading.group(1))).forEach(anchor -> {
            int repeats = 0;
            while (!found.add(repeats == 0 ? anchor : anchor + "-" + repeats)) {
                repeats++;
            }
        });
        HTML_ANCHOR.matcher(text).results().forEach(anchor -> found.add(anchor.group(1)));
        return found;
    }

    private static String anchor(String heading) {
        return heading.strip()
                .replaceAll("]\\([^)]*\\)", "")
                .toLowerCase(Locale.ROOT)
                .replaceAll("[^\\p{L}\\p{N}_ -]", "")
                .replace(' ', '-');
    }

    private static String prose(Path document) {
        return COMMENT.matcher(FENCE.matcher(read(document)).replaceAll("")).replaceAll("");
    }

    private static String read(Path file) {
        try {
            return new String(Files.readAllBytes(file), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
