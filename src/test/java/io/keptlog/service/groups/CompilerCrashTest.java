// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.Slice;
import io.keptlog.http.codec.EventWriter;
import io.keptlog.storage.PartitionLog;
import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Writes claims of one message and then of a hundred, in a JVM whose optimising compiler works in random order. With nested loops over the offsets in
 * {@link ChosenMessages#forEach}, Java 25.0.3 crashes in some of these runs, in {@code TemplateAssertionExpression::clone}.
 */
@Tag("release")
class CompilerCrashTest {
    private static final int PAYLOAD_BYTES = 10;
    private static final long RECORD_BYTES = RecordLayout.HEADER_BYTES + PAYLOAD_BYTES;
    private static final int READ_MAX = 200;

    static IntStream seeds() {
        return IntStream.range(11, 11 + Integer.getInteger("compiler.runs", 30));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void theCompilerSurvivesTheReplyToAClaim(int seed, @TempDir Path directory) {
        List<String> command = List.of(
                ServerProcess.java(),
                "-Xmx200m",
                "-XX:+UseG1GC",
                "-XX:-CreateCoredumpOnCrash",
                "-XX:ErrorFile=" + directory.resolve("hs_err.log"),
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:-DumpReplayDataOnError",
                "-XX:+StressIGVN",
                "-XX:+StressCCP",
                "-XX:+StressUnstableIfTraps",
                "-XX:CompileCommand=RepeatCompilation,*ChosenMessages::forEach,6",
                "-XX:CompileCommand=BackgroundCompilation,*ChosenMessages::*,false",
                // A server does not inline these two either.
                "-XX:CompileCommand=dontinline,*EventJson::open",
                "-XX:CompileCommand=dontinline,jdk.proxy*::read",
                "-cp",
                System.getProperty("java.class.path"),
                CompilerCrashTest.class.getName(),
                Integer.toString(seed));
        try (var jvm = ServerProcess.spawn(command, Map.of(), directory.resolve("output"))) {
            assertThat(jvm.awaitExit(Duration.ofMinutes(5))).as(jvm::tail).isZero();
        }
    }

    public static void main(String[] arguments) throws IOException {
        var random = new Random(Long.parseLong(arguments[0]));
        PartitionLog log = logWithBatchesOf(1 + random.nextInt(100));
        int singles = new int[] {3_000, 9_000, 30_000}[random.nextInt(3)];
        int stepMax = 1 + random.nextInt(3);
        var writer = new EventWriter(new BufferPool());
        long offset = 0;
        for (int claim = 0; claim < singles + 9_000; claim++) {
            long[] offsets = new long[claim < singles ? 1 : random.nextInt(3) == 0 ? 1 + random.nextInt(100) : 100];
            for (int i = 0; i < offsets.length; i++) {
                offset += 1 + random.nextInt(stepMax);
                offsets[i] = offset;
            }
            int[] deliveries = new int[offsets.length];
            Arrays.fill(deliveries, 1);
            var grant = new Grant(1, 1, offsets, deliveries, List.of(), null);
            writer.writeClaim(
                    new ClaimService.Claimed(
                            "c",
                            0,
                            Order.KEY,
                            grant,
                            false,
                            new JobMessages(null, null, log, offsets, Map.of()),
                            () -> {}),
                    false,
                    OutputStream.nullOutputStream());
        }
    }

    private static PartitionLog logWithBatchesOf(int batch) {
        MemorySegment records = Arena.global().allocate(READ_MAX * RECORD_BYTES);
        for (long at = 0; at < records.byteSize(); at += RECORD_BYTES) {
            records.set(RecordLayout.U32, at + RecordLayout.LENGTH, (int) RECORD_BYTES);
            records.set(RecordLayout.U32, at + RecordLayout.PAYLOAD_LENGTH, PAYLOAD_BYTES);
            records.asSlice(at + RecordLayout.HEADER_BYTES, PAYLOAD_BYTES).fill((byte) 'a');
        }
        return (PartitionLog) Proxy.newProxyInstance(
                PartitionLog.class.getClassLoader(), new Class<?>[] {PartitionLog.class}, (proxy, read, values) -> {
                    long from = (Long) values[0];
                    int count = Math.min(READ_MAX, (Integer) values[1]);
                    var runs = new ArrayList<Slice.RecordRun>();
                    for (int done = 0; done < count; ) {
                        int some = Math.min(count - done, batch - (int) ((from + done) % batch));
                        runs.add(new Slice.RecordRun(
                                records.asSlice(0, some * RECORD_BYTES), from + done, some, 1_700_000_000_000_000L, 1));
                        done += some;
                    }
                    return new Slice(runs, from, count, from + count, 1, null, () -> {});
                });
    }
}
