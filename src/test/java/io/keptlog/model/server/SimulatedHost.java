// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.access.SigningKey;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cli.offline.DataDirOption;
import io.keptlog.service.status.StatsService.HostProbe;
import io.keptlog.storage.file.BootId;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.history.ProcessFiles;
import io.keptlog.storage.history.Replaces;
import io.keptlog.storage.history.Scheduler;
import java.io.File;
import java.io.PrintStream;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.random.RandomGenerator;
import javax.crypto.spec.SecretKeySpec;

/** Answers what the server asks of its machine from the {@link Machine} that runs now. */
public final class SimulatedHost {
    private static Machine machine;

    private SimulatedHost() {}

    static void use(Machine next) {
        machine = next;
    }

    @Replaces(FileLayer.class)
    public static FileLayer system() {
        return new ProcessFiles(machine.files, Scheduler.current());
    }

    @Replaces(File.class)
    public static long getUsableSpace(File file) {
        return machine.files.usableBytes(Machine.DATA);
    }

    @Replaces(File.class)
    public static long getTotalSpace(File file) {
        return machine.totalBytes;
    }

    @Replaces(HostProbe.class)
    public static HostProbe.Host snapshot(HostProbe probe) {
        return new HostProbe.Host(
                1,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                "simulated",
                "",
                "",
                "",
                0,
                machine.files.usableBytes(Machine.DATA),
                machine.totalBytes);
    }

    @Replaces(BootId.class)
    public static BootId read() {
        return new BootId("boot-" + machine.boots);
    }

    @Replaces(SigningKey.class)
    public static SigningKey load(Path directory) {
        return new SigningKey(new SecretKeySpec("k".repeat(32).getBytes(UTF_8), "HmacSHA256"));
    }

    /** Simulated files have no owner. */
    @Replaces(DataDirOption.class)
    public static void requireOwner(DataDirOption option) {}

    @Replaces(PrintStream.class)
    public static void println(PrintStream stream, String line) {
        machine.printed.add(line);
    }

    @Replaces(ArchiveUrl.class)
    public static ObjectStore open(ArchiveUrl url) {
        return machine.archive;
    }

    /** A fixed heap, so that a seed does the same in every JVM. */
    @Replaces(Runtime.class)
    public static long maxMemory(Runtime runtime) {
        return 256 << 20;
    }

    @Replaces(Runtime.class)
    public static int availableProcessors(Runtime runtime) {
        return 2;
    }

    @Replaces(Arena.class)
    @SuppressWarnings("MustBeClosed")
    public static Arena ofShared() {
        Arena arena = Arena.ofShared();
        machine.arenas.add(arena);
        return arena;
    }

    @Replaces(UUID.class)
    public static UUID randomUUID() {
        return new UUID(machine.dice.nextLong(), machine.dice.nextLong());
    }

    /** Replaces only the method reference, because a call needs the exact type. */
    @Replaces(ThreadLocalRandom.class)
    public static RandomGenerator current() {
        return machine.dice;
    }

    /** A class is initialized only in the first history, which must not get other dice for that. */
    @Replaces(SecureRandom.class)
    public static long nextLong(SecureRandom random) {
        boolean once = StackWalker.getInstance()
                .walk(frames ->
                        frames.limit(4).anyMatch(frame -> frame.getMethodName().equals("<clinit>")));
        return once ? 0x9E37_79B9_7F4A_7C15L : machine.dice.nextLong();
    }

    @Replaces(SecureRandom.class)
    public static void nextBytes(SecureRandom random, byte[] bytes) {
        machine.dice.nextBytes(bytes);
    }

    /** The date and the time of day. */
    public static final class WallClock {
        private WallClock() {}

        @Replaces(InstantSource.class)
        public static InstantSource system() {
            return WallClock::now;
        }

        @Replaces(Instant.class)
        public static Instant now() {
            return machine.now();
        }

        @Replaces(System.class)
        public static long currentTimeMillis() {
            return now().toEpochMilli();
        }
    }
}
