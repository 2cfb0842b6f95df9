// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Seeds;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.LoopDisk;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills one bookie and cuts its power at random moments, and checks its own entries and fences after each start. In a
 * cluster, the other copies would hide what it has lost. {@code -Dbookie.crashes=100} makes the run long.
 */
@Tag("root")
class BookieCrashIT {
    private static final int CRASHES = Integer.getInteger("bookie.crashes", 6);
    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final String CHECKED = "Checked the promises. Broken: ";
    private static final long FENCE = -1;

    @Test
    void aBookieKeepsEveryEntryAndEveryFenceThatItHasAcknowledged(@TempDir Path directory) throws IOException {
        Random random = Seeds.random(getClass());
        // This file is on another disk, so it survives the power cuts.
        Path promises = Files.createFile(directory.resolve("promises"));
        try (LoopDisk disk = LoopDisk.make(directory, 64 + 4 * CRASHES)) {
            for (int life = 0; life <= CRASHES; life++) {
                List<String> command = List.of(
                        ServerProcess.java(),
                        "-XX:TieredStopAtLevel=1",
                        "-XX:+UseSerialGC",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Life.class.getName(),
                        disk.mountPoint().toString(),
                        promises.toString(),
                        Integer.toString(life),
                        Long.toString(random.nextLong()));
                long enough = Files.size(promises) + 2_000 + random.nextInt(8_000);
                boolean cutsPower = life % 3 != 1;
                try (var bookie = ServerProcess.spawn(command, Map.of(), directory.resolve("life-" + life + ".log"))) {
                    Await.until(
                            "the bookie has worked",
                            PATIENCE,
                            () -> Files.size(promises) >= enough || !bookie.isAlive());
                    assertThat(bookie.log()).as("start " + life).contains(CHECKED + "0");
                    assertThat(bookie.isAlive()).as(bookie.log()).isTrue();
                    freeze(bookie);
                    if (cutsPower) {
                        disk.cutPower();
                    }
                    bookie.kill();
                }
                if (cutsPower) {
                    disk.restorePower();
                }
            }
        }
    }

    /** A sync that is under way while the file system shuts down can report a false success, so no thread may run then. */
    private static void freeze(ServerProcess bookie) {
        Shell.run("kill", "-STOP", Long.toString(bookie.pid()));
        Await.until("all threads have stopped", PATIENCE, () -> {
            try (Stream<Path> threads = Files.list(Path.of("/proc", Long.toString(bookie.pid()), "task"))) {
                for (Path thread : threads.toList()) {
                    if (!Files.readString(thread.resolve("status")).contains("State:\tT")) {
                        return false;
                    }
                }
                return true;
            }
        });
    }

    /** The bookie's process. It checks the promises of earlier lives, and then adds a line for each that it makes. */
    static final class Life {
        private static final int OPEN_LEDGERS = 4;
        private static final int STEPS_MAX = 2_000;

        private Life() {}

        public static void main(String[] arguments) throws Exception {
            var bookie = LoneBookie.withFrequentCheckpoints(Path.of(arguments[0]));
            List<String> broken = new ArrayList<>();
            for (String line : Files.readAllLines(Path.of(arguments[1]))) {
                long ledger = Long.parseLong(line.substring(0, line.indexOf(' ')));
                long entry = Long.parseLong(line.substring(line.indexOf(' ') + 1));
                if (entry == FENCE ? !bookie.isFenced(ledger) : bookie.copyOf(ledger, entry) != LoneBookie.Copy.GOOD) {
                    broken.add((entry == FENCE ? "the fence" : "entry " + entry) + " of ledger " + ledger);
                }
            }
            System.out.println(CHECKED + broken.size() + " " + broken.subList(0, Math.min(20, broken.size())));
            try (var promises =
                    new PrintStream(new FileOutputStream(arguments[1], true), true, StandardCharsets.UTF_8)) {
                work(
                        bookie,
                        promises,
                        Long.parseLong(arguments[2]) * STEPS_MAX,
                        new Random(Long.parseLong(arguments[3])));
            }
        }

        private static void work(LoneBookie bookie, PrintStream promises, long firstLedger, Random random)
                throws Exception {
            long[] ledgers = new long[OPEN_LEDGERS];
            long[] ends = new long[OPEN_LEDGERS];
            long next = firstLedger;
            for (int i = 0; i < OPEN_LEDGERS; i++) {
                ledgers[i] = next++;
            }
            for (int step = OPEN_LEDGERS; step < STEPS_MAX; step++) {
                int one = random.nextInt(OPEN_LEDGERS);
                long ledger = ledgers[one];
                if (random.nextInt(4) == 0) {
                    bookie.fence(ledger);
                    promises.print(ledger + " " + FENCE + "\n");
                    ledgers[one] = next++;
                    ends[one] = 0;
                    continue;
                }
                var adds = new ArrayList<CompletableFuture<Void>>();
                for (int left = 1 + random.nextInt(8); left > 0; left--) {
                    // A recovery or a repair stores an entry again.
                    long entry = ends[one] > 0 && random.nextInt(10) == 0 ? random.nextLong(ends[one]) : ends[one]++;
                    adds.add(bookie.add(ledger, entry).thenRun(() -> promises.print(ledger + " " + entry + "\n")));
                }
                adds.forEach(CompletableFuture::join);
            }
        }
    }
}
