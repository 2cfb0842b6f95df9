// SPDX-License-Identifier: Apache-2.0
package io.keptlog;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/**
 * Whatever the documents tell people to type is typed by a test, except where docker, compose or Kubernetes is needed. The same test compares
 * what they show as output (json and text blocks). A new block has to be taken up here, by a test that runs it or with the reason why none does.
 */
class DocumentedBlocksTest {
    private static final Pattern FENCE = Pattern.compile("^```(\\S*)\n(.*?)^```", Pattern.DOTALL | Pattern.MULTILINE);
    private static final Pattern INDENTED = Pattern.compile(
            "^ {4}(curl|java|mvn|keptlog|bin/|bench/|export|openssl|docker|kubectl|\\$ ).*", Pattern.MULTILINE);
    private static final Pattern CONTAINERS = Pattern.compile("(docker|kubectl) .*|-e KEPTLOG_.* keptlog");

    /** The bash blocks of a document, top to bottom, and a test that names the document and runs them all. */
    private static final Map<String, String> RUN_WHOLE = Map.ofEntries(
            Map.entry("README.md", "system/ReadmeTourIT"),
            Map.entry("docs/start.md", "system/ReadmeTourIT"),
            Map.entry("docs/reference/api.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/backup.md", "archive/LostDiskIT"),
            Map.entry("docs/batches.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/unique-jobs.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/celery.md", "system/SqsGuideIT"),
            Map.entry("docs/cluster.md", "cluster/ClusterGuideIT"),
            Map.entry("docs/claims.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/reference/command-line.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/definitions.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/events.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/failed-jobs.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/job-status.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/webhooks.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/work.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/later.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/tracing.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/live.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/migration.md", "system/DocumentedCommandsIT"),
            Map.entry("docs/moving.md", "archive/MoveIT"),
            Map.entry("docs/recurring.md", "http/RecurringJobsTest"),
            Map.entry("docs/reference/senders.md", "http/SendersTest"),
            Map.entry("docs/sns.md", "system/SqsGuideIT"),
            Map.entry("docs/sqs.md", "system/SqsGuideIT"),
            Map.entry("examples/README.md", "system/ExamplesIT"));

    /** Bash blocks that are run one by one: the document, the heading above, the test. */
    private static final Map<String, String> RUN_BY_HEADING = Map.of(
            "docs/reference/server.md, Commands", "system/CommandsIT",
            "docs/reference/server.md, Measuring", "system/DocumentedCommandsIT");

    /** Lines of sh blocks: the document, how the line begins, and the file that runs it, or why nothing does. */
    private static final List<Line> LINES = List.of(
            new Line(
                    "docs/start.md",
                    "tail -f access.log | bin/keptlog produce",
                    "src/test/java/io/keptlog/system/DocumentedCommandsIT.java",
                    ""),
            new Line(
                    "docs/start.md",
                    "bin/keptlog tail",
                    "src/test/java/io/keptlog/system/DocumentedCommandsIT.java",
                    ""),
            new Line(
                    "docs/start.md",
                    "bin/keptlog explain",
                    "src/test/java/io/keptlog/system/DocumentedCommandsIT.java",
                    ""),
            new Line(
                    "examples/README.md",
                    "mvn -q -f examples/spring",
                    "checks/starter.py",
                    "packages a copy, and runs its jar"),
            new Line("docs/python.md", "python3 -m venv", "checks/python.sh", ""),
            new Line("docs/python.md", "pip install ", "checks/python.sh", ""),
            new Line("docs/python.md", "keptlog dev", "clients/python/tests/test_guide.py", "on a free port"),
            new Line("docs/python.md", "python ", "clients/python/tests/test_guide.py", ""),
            new Line("docs/python.md", "uvicorn ", "examples/python/test_app.py", "through FastAPI's test client"),
            new Line("docs/spring.md", "bin/keptlog dev", "checks/starter.py", "on a free port"),
            new Line(
                    "docs/spring.md",
                    "mvn -Pclients -DskipTests install",
                    "checks/starter.py",
                    "installs the jar that is already built, and the libraries with their tests"),
            new Line(
                    "docs/reference/api.md",
                    "target/contract/venv/bin/openapi-generator-cli generate -g java",
                    "checks/contract.sh",
                    ""),
            new Line(
                    "docs/operating.md",
                    "java -jar target/keptlog.jar --server.address=0.0.0.0",
                    "src/test/java/io/keptlog/system/TlsIT.java",
                    ""),
            new Line("docs/typescript.md", "npm ci && npm pack", "clients/typescript/test/package.test.ts", ""),
            new Line("docs/typescript.md", "npm install ./keptlog-", "clients/typescript/test/package.test.ts", ""),
            new Line("docs/typescript.md", "keptlog dev", "clients/typescript/test/run.js", "on a free port"),
            new Line("docs/operating.md", "--spring.ssl.bundle", "src/test/java/io/keptlog/system/TlsIT.java", ""),
            new Line("docs/operating.md", "--server.ssl.bundle", "src/test/java/io/keptlog/system/TlsIT.java", ""),
            new Line("docs/operating.md", "openssl req ", "src/test/java/io/keptlog/system/TlsIT.java", ""),
            new Line(
                    "docs/troubleshooting.md",
                    "curl ",
                    "src/test/java/io/keptlog/system/DocumentedCommandsIT.java",
                    "/snapshot"),
            new Line("docs/reference/security.md", "mvn -Psbom -DskipTests package", ".ci/run", ""),
            new Line(
                    "docs/reference/security.md",
                    "unzip -p target/keptlog.jar",
                    "src/test/java/io/keptlog/system/PartsListIT.java",
                    "reads the same entry of the jar"),
            new Line(
                    "docs/reference/security.md",
                    "osv-scanner ",
                    "",
                    "the scanner needs its own database of vulnerabilities"),
            new Line("docs/reference/separate.md", "export KEPTLOG_", "checks/runbooks.py", ""),
            new Line("docs/reference/separate.md", "java -Xmx1g ", "checks/runbooks.py", ""),
            new Line(
                    "docs/reference/separate.md",
                    "java -jar target/keptlog.jar dev-cluster",
                    "src/test/java/io/keptlog/cluster/ClusterProcesses.java",
                    "with other sizes, so that a small machine bears it"),
            new Line(
                    "docs/reference/runbooks.md",
                    "cp -r /var/lib/zookeeper/version-2",
                    "checks/runbooks.py",
                    "with the directories of its own machines"),
            new Line(
                    "docs/reference/cluster.md",
                    "pulsar-admin ",
                    "",
                    "needs Pulsar; ClusterHttpTest makes the request that it sends"),
            new Line(
                    "docs/reference/cluster.md",
                    "curl ",
                    "",
                    "needs a bookie at that address; ClusterHttpTest makes the request for its own"));

    private record Line(String document, String start, String runs, String remark) {}

    private record Block(String heading, String language, String text) {}

    @TestFactory
    Stream<DynamicTest> everyCommandOfADocumentIsRunByATest() throws IOException {
        List<Path> documents = new ArrayList<>(List.of(Path.of("README.md"), Path.of("examples/README.md")));
        try (Stream<Path> files = Files.walk(Path.of("docs"))) {
            files.filter(file -> file.toString().endsWith(".md") && !file.startsWith("docs/adr"))
                    .sorted()
                    .forEach(documents::add);
        }
        return documents.stream()
                .map(document -> DynamicTest.dynamicTest(document.toString(), () -> assertThat(untested(document))
                        .isEmpty()));
    }

    @Test
    void whatIsSaidToRunThemIsThereAndNamesThem() throws IOException {
        for (Map.Entry<String, String> whole : RUN_WHOLE.entrySet()) {
            assertThat(source(whole.getValue())).contains(whole.getKey());
        }
        for (Map.Entry<String, String> one : RUN_BY_HEADING.entrySet()) {
            String[] place = one.getKey().split(", ");
            assertThat(source(one.getValue())).contains(place[0]).contains("## " + place[1]);
        }
        for (Line line : LINES) {
            assertThat(Files.readString(Path.of(line.document()))).contains(line.start());
            assertThat(line.runs().isEmpty() && line.remark().isEmpty()).isFalse();
            if (!line.runs().isEmpty()) {
                assertThat(Path.of(line.runs())).isRegularFile();
            }
        }
    }

    @Test
    void theCeleryGuideQuotesItsExample() throws IOException {
        var example = new StringBuilder();
        for (String file : List.of("definitions.yaml", "app.py", "tasks.py")) {
            example.append(Files.readString(Path.of("examples/celery", file)));
        }
        assertThat(blocks(Files.readString(Path.of("docs/celery.md"))))
                .filteredOn(block -> List.of("python", "yaml").contains(block.language()))
                .hasSize(3)
                .allSatisfy(quote -> assertThat(example).contains(quote.text()));
    }

    private static String source(String test) throws IOException {
        return Files.readString(Path.of("src/test/java/io/keptlog/" + test + ".java"));
    }

    private static List<String> untested(Path document) throws IOException {
        String text = Files.readString(document);
        List<String> untested = new ArrayList<>();
        for (Block block : blocks(text)) {
            boolean isRun = RUN_WHOLE.containsKey(document.toString())
                    || RUN_BY_HEADING.containsKey(document + ", " + block.heading());
            switch (block.language()) {
                case "bash" -> {
                    if (!isRun) {
                        untested.add(block.text());
                    }
                }
                case "sh", "shell", "console", "zsh" ->
                    block.text()
                            .lines()
                            .map(String::strip)
                            .filter(line -> !isKnown(document, line))
                            .forEach(untested::add);
                case "json", "text" -> {
                    if (!isRun) {
                        untested.add("Output that nobody compares: " + block.text());
                    }
                }
                default -> {}
            }
        }
        INDENTED.matcher(FENCE.matcher(text).replaceAll(""))
                .results()
                .map(found -> found.group())
                .forEach(untested::add);
        return untested;
    }

    private static boolean isKnown(Path document, String line) {
        return line.isEmpty()
                || line.startsWith("#")
                || CONTAINERS.matcher(line).matches()
                || LINES.stream()
                        .anyMatch(known ->
                                known.document().equals(document.toString()) && line.startsWith(known.start()));
    }

    private static List<Block> blocks(String text) {
        List<Block> blocks = new ArrayList<>();
        Matcher fences = FENCE.matcher(text);
        while (fences.find()) {
            String before = text.substring(0, fences.start());
            Matcher headings = Pattern.compile("^#+ (.*)$", Pattern.MULTILINE)
                    .matcher(FENCE.matcher(before).replaceAll(""));
            String heading = "";
            while (headings.find()) {
                heading = headings.group(1);
            }
            blocks.add(new Block(heading, fences.group(1), fences.group(2)));
        }
        return blocks;
    }
}
