// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.producer.ProducerStates;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HexFormat;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The exact bytes of the small checksummed files: a change here makes existing data directories unreadable. */
class SmallFileBytesTest {
    private static final long INCARNATION = 0x0102030405060708L;
    private static final FrameChain END = new FrameChain(16, 0x0A0B0C0D, 5, 1_002);
    private static final Checkpoint CHECKPOINT = new Checkpoint(2, INCARNATION, 3, 9, 7, 9000, END, true);

    private final SimulatedFiles files = new SimulatedFiles(1);
    private final Path file = SimulatedFiles.ROOT.resolve("file");

    private String bytes(Path path, long from, int length) throws IOException {
        try (var in = files.open(path, FileLayer.Mode.READ)) {
            MemorySegment bytes = MemorySegment.ofArray(new byte[length]);
            return HexFormat.of()
                    .formatHex(bytes.asSlice(0, in.read(bytes, from)).toArray(ValueLayout.JAVA_BYTE));
        }
    }

    @Test
    void checkpoint() throws IOException {
        CheckpointFile.create(files, file, CHECKPOINT);
        assertThat(bytes(file, 0, Checkpoint.BYTES))
                .isEqualTo("4b4c4350e4fb38fb020000000000000008070605040302010300000000000000"
                        + "0900000000000000070000000000000028230000000000001000000000000000"
                        + "0d0c0b0a000000000500000000000000ea030000000000000100000000000000"
                        + "0000000000000000");
    }

    @Test
    void cleanShutdown() throws IOException {
        new CleanShutdownFile(Map.of(new PartitionRef(1, 2, 3), CHECKPOINT)).write(files, SimulatedFiles.ROOT);
        assertThat(bytes(SimulatedFiles.ROOT.resolve("clean"), 0, 9000))
                .isEqualTo("4b4c434c37700a8d010000000100000001000000020000000300000000000000"
                        + "4b4c4350e4fb38fb020000000000000008070605040302010300000000000000"
                        + "0900000000000000070000000000000028230000000000001000000000000000"
                        + "0d0c0b0a000000000500000000000000ea030000000000000100000000000000"
                        + "0000000000000000");
    }

    @Test
    void epochHistory() throws IOException {
        EpochFile.write(files, file, INCARNATION, EpochHistory.EMPTY.with(3, 0).with(5, 100));
        assertThat(bytes(file, 0, 9000))
                .isEqualTo("4b4c455052d4ee60080706050403020103000000000000000000000000000000"
                        + "05000000000000006400000000000000");
    }

    @Test
    void producers() throws IOException {
        var states = new ProducerStates();
        states.applied(new ProducerStamp(-7, -1, -90), 3, 10, 4, 1_000);
        ProducerSnapshotFile.write(
                files, file, INCARNATION, new ProducerSnapshotFile.Point(5, 4096, END), states.snapshot());
        assertThat(bytes(file, 0, 9000))
                .isEqualTo("4b4c505290aa9a89080706050403020105000000000000000010000000000000"
                        + "10000000000000000d0c0b0a000000000500000000000000ea03000000000000"
                        + "f9ffffffffffffffffffffff01000000e803000000000000a6ffffffffffffff"
                        + "a9ffffffffffffff0a000000000000000d000000000000000400000000000000");
    }

    @Test
    void offsetIndex() throws IOException {
        var index = new OffsetIndex(7);
        index.note(7, 4096, 1_000);
        index.note(12, 20_000, 1_001);
        IndexFile.write(files, file, INCARNATION, new SegmentSummary(7, 30_000, 1_000, END), index);
        assertThat(bytes(file, 0, 9000))
                .isEqualTo("4b4c49587e309ef8010000000200000008070605040302010700000000000000"
                        + "100000000000000030750000000000000d0c0b0ac88a26b10500000000000000"
                        + "e803000000000000ea0300000000000000000000000000000000000000000000"
                        + "0000000000000000000000000000000000000000000000000000000000000000"
                        + "0000000000100000e80300000000000005000000204e0000e903000000000000");
    }

    @Test
    void removal() throws IOException {
        RemovalFile.write(files, file, INCARNATION, Gap.Reason.DELETION);
        assertThat(bytes(file, 0, 9000)).isEqualTo("4b4c524d1ebd14150100000000000000");
    }

    @Test
    void epochOfTheDataDirectory() throws IOException {
        DataDirectory.open(files, SimulatedFiles.ROOT, InstantSource.fixed(Instant.EPOCH))
                .close();
        assertThat(bytes(SimulatedFiles.ROOT.resolve("epoch"), 0, 16)).isEqualTo("4b4c5045adcf14c50100000000000000");
    }
}
