// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.google.common.reflect.Reflection;
import io.keptlog.storage.ScratchFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.ScratchDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.zip.Deflater;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DetailFilesTest {
    private static final long MAX_BYTES = 512 << 10;
    private static final long NOW = 1_800_000_000_000L;

    @TempDir
    Path directory;

    private ScratchFiles onDisk() {
        return new ScratchDirectory(FileLayer.system(), directory.resolve("failures"));
    }

    private static void add(DetailFiles log, String group, long offset, long time, String detail) throws IOException {
        log.add(group, time, encode(offset, time, detail));
    }

    private static byte[] encode(long offset, long time, String detail) throws IOException {
        try (var deflater = new Deflater()) {
            return FailureCodec.encode(0, 1, new long[] {offset}, new Failure(time, "why", detail), deflater);
        }
    }

    @Test
    void manyRecordsThatAreAddedTogetherSpanSeveralFilesAndCanAllBeFound() throws IOException {
        ScratchFiles files = ScratchFiles.inMemory();
        var log = new DetailFiles(files, 1 << 20);
        var records = new ArrayList<byte[]>();
        for (int offset = 0; offset < 2_000; offset++) {
            records.add(encode(offset, 1, "line " + offset));
        }

        log.addAll("group", 1, records);

        assertThat(files.sizes().values()).hasSizeGreaterThan(1).allMatch(size -> size <= 64 << 10);
        for (int offset = 0; offset < 2_000; offset += 37) {
            assertThat(details(log, "group", offset)).containsExactly("line " + offset);
        }
    }

    private static List<String> details(DetailFiles log, String group, long offset) throws IOException {
        return details(new FailureIndex(log), group, offset);
    }

    private static List<String> details(FailureIndex index, String group, long offset) throws IOException {
        return FailureCodec.find(index, group, List.of(new FailureCodec.Job(0, 1, offset)), 10, 1).getFirst().stream()
                .map(Failure::detail)
                .toList();
    }

    @Test
    void aLookupReadsOnlyTheFilesThatNameItsJobOrHaveGrown() throws IOException {
        ScratchFiles files = ScratchFiles.inMemory();
        var reads = new AtomicInteger();
        ScratchFiles counted = Reflection.newProxy(ScratchFiles.class, (proxy, method, arguments) -> {
            reads.addAndGet(method.getName().equals("read") ? 1 : 0);
            return method.invoke(files, arguments);
        });
        var log = new DetailFiles(counted, MAX_BYTES);
        var index = new FailureIndex(log);
        long day = Duration.ofDays(1).toMillis();
        for (int offset = 0; offset < 5; offset++) {
            add(log, "g", offset, NOW + offset * day, "of " + offset);
        }
        assertThat(details(index, "g", 9)).isEmpty();
        assertThat(reads.getAndSet(0)).isEqualTo(5);

        assertThat(details(index, "g", 9)).isEmpty();
        assertThat(reads.getAndSet(0)).isZero();
        assertThat(details(index, "g", 2)).containsExactly("of 2");
        assertThat(reads.getAndSet(0)).isOne();

        add(log, "g", 9, NOW + 4 * day, "of 9");
        assertThat(files.sizes()).hasSize(5);
        assertThat(details(index, "g", 9)).containsExactly("of 9");
        assertThat(reads.get()).isOne();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aGroupThatFailsAllTheTimePushesOutOnlyItsOwnOldestDetails(boolean hasDisk) throws IOException {
        ScratchFiles files = hasDisk ? onDisk() : ScratchFiles.inMemory();
        var log = new DetailFiles(files, MAX_BYTES);
        add(log, "quiet", 0, NOW, "kept");
        var random = new Random(1);
        byte[] noise = new byte[3_000];
        for (int offset = 0; offset < 500; offset++) {
            random.nextBytes(noise);
            add(log, "loud", offset, NOW, Base64.getEncoder().encodeToString(noise));
        }

        assertThat(details(log, "quiet", 0)).containsExactly("kept");
        assertThat(details(log, "loud", 0)).isEmpty();
        assertThat(details(log, "loud", 499))
                .containsExactly(Base64.getEncoder().encodeToString(noise));
        assertThat(files.sizes().values().stream().mapToLong(size -> size).sum())
                .isBetween(MAX_BYTES / 2, MAX_BYTES);
    }

    @Test
    void aRestartKeepsWhatIsIntactWhereverTheFileWasTornOrDamaged() throws IOException {
        var before = new DetailFiles(onDisk(), MAX_BYTES);
        add(before, "g", 5, NOW, "first");
        Path file = directory.resolve("failures/g." + NOW);
        int firstEnd = (int) Files.size(file);
        add(before, "g", 5, NOW, "second");
        byte[] whole = Files.readAllBytes(file);
        Files.writeString(directory.resolve("failures/notes.txt"), "not ours");
        assertThat(details(new DetailFiles(onDisk(), MAX_BYTES), "g", 5)).containsExactly("second", "first");

        for (int at = firstEnd; at < whole.length; at++) {
            byte[] damaged = whole.clone();
            damaged[at] ^= (byte) 0x81;
            for (byte[] content : List.of(damaged, Arrays.copyOf(whole, at))) {
                Files.write(file, content);
                assertThat(details(new DetailFiles(onDisk(), MAX_BYTES), "g", 5))
                        .containsExactly("first");
            }
        }

        var after = new DetailFiles(onDisk(), MAX_BYTES);
        add(after, "g", 5, NOW - 1_000, "with a clock that was set back");
        assertThat(details(after, "g", 5)).containsExactly("with a clock that was set back", "first");
    }

    @Test
    void aWriteThatFailsLeavesTheLogUsable() throws IOException {
        var log = new DetailFiles(onDisk(), MAX_BYTES);
        Path inTheWay = Files.createFile(directory.resolve("failures"));
        assertThatIOException().isThrownBy(() -> add(log, "g", 0, NOW, "lost"));

        Files.delete(inTheWay);
        add(log, "g", 0, NOW, "kept");
        assertThat(details(log, "g", 0)).containsExactly("kept");
    }

    @Test
    void oldDetailsAndThoseOfGroupsThatAreGoneAreDeleted() throws IOException {
        ScratchFiles files = onDisk();
        var log = new DetailFiles(files, MAX_BYTES);
        add(log, "g", 0, NOW - Duration.ofDays(31).toMillis(), "old");
        add(log, "g", 0, NOW, "new");
        add(log, "deleted", 0, NOW, "gone");

        log.cleanUp("deleted"::equals, NOW);

        assertThat(details(log, "g", 0)).containsExactly("new");
        assertThat(files.sizes()).hasSize(1);
    }
}
