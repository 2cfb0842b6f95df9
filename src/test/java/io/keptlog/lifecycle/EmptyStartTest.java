// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.cli.Commands;
import io.keptlog.domain.Durability;
import io.keptlog.settings.KeptlogProperties.Archiving.OnEmpty;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** What a new data directory does beside an archive. */
@Tag("long")
class EmptyStartTest {
    @TempDir
    Path directory;

    private Path data;
    private Path nas;
    private String url;

    @BeforeEach
    void makeAnArchive() throws IOException {
        data = directory.resolve("Anna's $data");
        nas = directory.resolve("the nas");
        url = "file://" + nas;
        ArchiveMarker.init(ArchiveUrl.parse(url).open());
    }

    private void backUp() {
        Path lost = directory.resolve("lost");
        try (var node = new StoreNode(FileLayer.system(), lost)) {
            StoreNode.append(node.create(Durability.REPLICATED, new Random(1)), 3, new Random(2));
        }
        assertThat(Commands.run("backup", "--to", url, "--data-dir", lost.toString()))
                .hasValue(0);
    }

    private void start(OnEmpty onEmpty) {
        new EmptyStart(FileLayer.system(), data, url, onEmpty, InstantSource.system()).run();
    }

    private List<Path> allFiles() throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            return files.sorted().toList();
        }
    }

    private void requireRestored() {
        try (var node = new StoreNode(FileLayer.system(), data)) {
            assertThat(node.store.all())
                    .singleElement()
                    .matches(log -> log.status().endOffset() > 0);
            assertThat(node.reports.list())
                    .singleElement()
                    .matches(report -> report.restore().tookOver());
        }
    }

    @Test
    void itRefusesWithoutAChangeAndItsCommandWorksAsPasted() throws IOException {
        backUp();
        List<Path> before = allFiles();

        assertThatThrownBy(() -> start(OnEmpty.REFUSE))
                .isInstanceOfSatisfying(DataDirectoryException.class, refusal -> {
                    assertThat(Shell.run("find", directory.toString()).lines()).hasSameSizeAs(before);
                    String command = refusal.getMessage().replaceFirst(".*: keptlog ", "");
                    assertThat(Commands.run(Shell.run("sh", "-c", "printf '%s\\n' " + command)
                                    .split("\n")))
                            .hasValue(0);
                });

        start(OnEmpty.REFUSE);
        requireRestored();
    }

    @Test
    void aFreshFileSystemAndAFirstStartThatWasKilledCountAsNew() throws IOException {
        backUp();
        Files.createDirectories(data.resolve("lost+found"));
        Files.createFile(data.resolve("lock"));
        Files.createFile(data.resolve("hs_err.log"));

        assertThatThrownBy(() -> start(OnEmpty.REFUSE)).hasMessageContaining("is new");
        start(OnEmpty.RESTORE);
        requireRestored();
    }

    @ParameterizedTest
    @ValueSource(strings = {"epoch", "format.new", "format.tmp", "reserve", "secret/jwt.key"})
    void whateverAKilledFirstStartHasLeftIsRestoredOver(String left) throws IOException {
        backUp();
        Files.createDirectories(data.resolve(left).getParent());
        Files.createFile(data.resolve("lock"));
        Files.write(data.resolve(left), new byte[7]);

        assertThatThrownBy(() -> start(OnEmpty.REFUSE)).hasMessageContaining("is new");
        start(OnEmpty.RESTORE);
        requireRestored();
    }

    @Test
    void theEpochOfKilledFirstStartsGivesWayToThatOfTheRestore() throws IOException {
        backUp();
        DataDirectory.open(FileLayer.system(), data, InstantSource.system()).close();
        Files.delete(data.resolve("format"));

        start(OnEmpty.RESTORE);
        try (var restored = DataDirectory.open(FileLayer.system(), data, InstantSource.system())) {
            assertThat(restored.epoch()).isGreaterThan(2);
            assertThat(restored.damage()).isEmpty();
        }
        requireRestored();
    }

    @Test
    void nothingHappensBesideAnArchiveWithoutCommitsOrWhenTheSettingSaysStart() throws IOException {
        start(OnEmpty.REFUSE);
        start(OnEmpty.RESTORE);
        backUp();
        List<Path> before = allFiles();
        start(OnEmpty.START);

        assertThat(allFiles()).isEqualTo(before).doesNotContain(data);
    }

    @Test
    void aDirectoryInUseNeitherWaitsNorIsRestored() throws IOException {
        backUp();
        new StoreNode(FileLayer.system(), data).close();
        List<Path> before = allFiles();
        start(OnEmpty.RESTORE);
        assertThat(allFiles()).isEqualTo(before);

        Files.move(nas, directory.resolve("away"));
        start(OnEmpty.REFUSE);
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void aNewDirectoryWaitsForAnArchiveThatIsNotMounted(CapturedOutput output) throws IOException {
        backUp();
        Files.move(nas, directory.resolve("away"));

        var started = CompletableFuture.runAsync(() -> start(OnEmpty.RESTORE), task -> new Thread(task).start());
        Await.until(
                "it says why it waits",
                Duration.ofMinutes(1),
                () -> output.getAll().contains("the server waits"));
        assertThat(started).isNotDone();
        assertThat(data).doesNotExist();
        Files.move(directory.resolve("away"), nas);

        assertThat(started).succeedsWithin(Duration.ofMinutes(2));
        requireRestored();
    }

    @Test
    void aLossIsNeverAcceptedWithoutAPerson() throws IOException {
        backUp();
        try (Stream<Path> objects = Files.list(nas.resolve("data"))) {
            Files.delete(objects.findFirst().orElseThrow());
        }
        for (int starts = 0; starts < 2; starts++) {
            assertThatThrownBy(() -> start(OnEmpty.RESTORE)).hasMessageEndingWith("--take-over --accept-loss");
        }
    }
}
