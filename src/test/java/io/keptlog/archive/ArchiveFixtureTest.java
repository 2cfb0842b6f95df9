// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.hash.Hashing;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches.Read;
import io.keptlog.storage.file.SimulatedFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * An archive of each format, which every later build must restore. Each has a full manifest and changes, packs and mixed objects, a deletion, offsets and
 * a record of claims. Never change them; for a new format, add another with {@code -Darchive.write=DIRECTORY}.
 */
class ArchiveFixtureTest {
    @BeforeAll
    static void writeOnRequest() throws IOException {
        if (System.getProperty("archive.write") != null) {
            write(Path.of(System.getProperty("archive.write")).toAbsolutePath());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8, 9})
    void theArchiveOfEachFormatIsRestoredWhole(int format) throws IOException {
        Path fixture = Path.of("src/test/resources/archives/format-" + format);
        try (ObjectStore store = new ArchiveUrl.Directory(fixture.resolve("archive")).open()) {
            assertThat(ArchiveCheck.run(store, Restore.Listener.NONE).findings())
                    .isEmpty();
            var files = new SimulatedFiles(1);
            Machine.restore(store, files, RestoreRequest.everything(Machine.DATA));
            try (var node = new StoreNode(files, Machine.DATA)) {
                assertThat(describe(node)).isEqualTo(Files.readString(fixture.resolve("expected.txt")));
            }
        }
    }

    /** An earlier build would restore records that it cannot read. */
    @Test
    void theFirstCommitRaisesTheFormatAndARestoreDoesNot() throws IOException {
        var store = new MemoryStore();
        String id = ArchiveMarker.randomId();
        store.objects.put(ArchiveMarker.KEY, ("1\n" + id + "\n").getBytes(UTF_8));
        try (var machine = new Machine(store)) {
            machine.create();
            machine.append(0, 2);
            store.trouble = (request, done) -> {
                if (request.equals("PUT " + ArchiveMarker.KEY)) {
                    throw new IOException("403 AccessDenied");
                }
            };
            assertThatThrownBy(machine::commit).hasMessageContainingAll("format 10", "AccessDenied");
            assertThat(store.objects).containsOnlyKeys(ArchiveMarker.KEY);

            store.heal();
            Machine.Contents committed = machine.commit();
            assertThat(store.objects.get(ArchiveMarker.KEY)).asString(UTF_8).isEqualTo("10\n" + id + "\n");

            store.objects.put(ArchiveMarker.KEY, ("1\n" + id + "\n").getBytes(UTF_8));
            assertThat(Machine.restored(store)).isEqualTo(committed);
            assertThat(store.objects.get(ArchiveMarker.KEY)).asString(UTF_8).startsWith("1\n");

            Machine.restored(store, new RestoreRequest(Machine.DATA, null, null, false, true));
            assertThat(store.objects.get(ArchiveMarker.KEY)).asString(UTF_8).startsWith("10\n");
        }
        store.objects.put(ArchiveMarker.KEY, ("11\n" + id + "\n").getBytes(UTF_8));
        assertThatThrownBy(() -> Machine.restored(store)).hasMessageContaining("format 11");
    }

    private static String describe(StoreNode node) {
        var text = new StringBuilder();
        for (PartitionSpec spec : node.specs()) {
            List<Gap> gaps = new ArrayList<>();
            List<Read> messages = StoreNode.readAll(node.store.find(spec.ref()), gaps);
            text.append(spec.ref() + " messages " + messages.size() + " "
                    + Hashing.sha256()
                            .hashString(
                                    messages.stream()
                                            .map(read -> read.offset() + read.record())
                                            .collect(Collectors.joining()),
                                    UTF_8)
                    + " gaps "
                    + gaps.stream()
                            .map(gap -> gap.toOffset() + " " + gap.reason())
                            .toList()
                    + " offsets "
                    + node.offsets.list(spec).stream()
                            .map(stored -> stored.consumer().id() + "=" + stored.offset())
                            .toList()
                    + " claims "
                    + node.offsets.claims(spec, 0).replay().records().stream()
                            .map(record -> HexFormat.of().formatHex(record.body()))
                            .toList()
                    + "\n");
        }
        return text.toString();
    }

    private static void write(Path directory) throws IOException {
        try (ObjectStore store = new ArchiveUrl.Directory(directory.resolve("archive")).open();
                var machine = new Machine(store)) {
            assertThat(ArchiveMarker.init(store)).isTrue();
            machine.create();
            machine.create();
            machine.append(0, 20);
            machine.append(1, 2);
            machine.commit();
            machine.create();
            machine.append(0, 2);
            machine.append(1, 2);
            machine.log(0).deleteSegments(20, Gap.Reason.DELETION);
            machine.node.offsets.store(machine.log(0).spec(), Machine.READER, 25);
            ClaimLog claims = machine.node.offsets.claims(machine.log(1).spec(), 0);
            assertThat(claims.append(
                            claims.position(),
                            List.of(new ClaimRecord(1, 1, 0, 2, new byte[] {1, 2, 3})),
                            Deadline.inMillis(10_000)))
                    .isPresent();
            machine.commit();
            Files.writeString(directory.resolve("expected.txt"), describe(machine.node));
        }
    }
}
