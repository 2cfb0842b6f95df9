// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.archive.MemoryStore;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer.Mode;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.history.Scheduler;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;

/** The parts that outlive the server's processes: the disk, the clock and the archive. It runs one process at a time. */
public final class Machine {
    public static final Path DATA = SimulatedFiles.ROOT.resolve("data");
    private static final long PLENTY_BYTES = 1L << 40;

    final Random dice;
    final MemoryStore archive;
    final List<Arena> arenas = new ArrayList<>();
    final List<String> printed = new ArrayList<>();

    private Instant begin;
    SimulatedFiles files;
    Scheduler process;
    long totalBytes = PLENTY_BYTES;
    int boots;

    public Machine(long seed, Instant begin) {
        this.dice = new Random(seed);
        this.begin = begin;

        this.process = new Scheduler(new Random(dice.nextLong()), 1);
        replaceDisk();
        SimulatedHost.use(this);
        this.archive = MemoryStore.initialised();
    }

    Instant now() {
        return begin.plusNanos(process.nanos());
    }

    /** The monotonic clock stays as it is. */
    public void setClockBy(Duration time) {
        begin = begin.plus(time);
    }

    public void failNth(SimulatedFiles.Call call, int n) {
        files.failNth(call, n);
    }

    void endProcess(boolean powerCut) {
        arenas.stream().filter(arena -> arena.scope().isAlive()).forEach(Arena::close);
        arenas.clear();
        files = powerCut ? files.powerCut(dice) : files.goOnAfterKill();
        boots += powerCut ? 1 : 0;
        process = new Scheduler(new Random(dice.nextLong()), process.nanos() + 1_000_000);
    }

    public void replaceDisk() {
        files = new SimulatedFiles(dice.nextLong());
        totalBytes = PLENTY_BYTES;
        boots++;
    }

    /** Other programs fill the disk until so much is left, which is less than a twentieth of it. */
    public void leaveFree(long bytes) {
        totalBytes = files.usedBytes() + 20 * bytes;
        files.setSpace(files.usedBytes() + bytes);
    }

    /** Other programs fill a disk of 1,000 MiB until it lacks so many bytes of a free tenth. */
    public void leaveShortBy(long bytes) {
        totalBytes = 1_000L << 20;
        files.setSpace(files.usedBytes() + totalBytes / 10 - bytes);
    }

    /** The count begins again when the server is killed or loses power. */
    public long writtenBytes() {
        return files.writtenBytes();
    }

    public void makeRoom() {
        totalBytes = PLENTY_BYTES;
        files.setSpace(PLENTY_BYTES);
    }

    public boolean isShortOfSpace() {
        return totalBytes < PLENTY_BYTES;
    }

    /** The content of each segment below a directory, one character for a byte. */
    public SortedMap<Path, String> segments(Path directory) {
        var found = new TreeMap<Path, String>();
        unchecked(() -> {
            for (Path path : files.exists(directory) ? files.list(directory) : List.<Path>of()) {
                if (files.isDirectory(path)) {
                    found.putAll(segments(path));
                } else if (path.toString().endsWith(".log")) {
                    try (StoreFile file = files.open(path, Mode.READ)) {
                        byte[] bytes = new byte[(int) file.size()];
                        file.read(MemorySegment.ofArray(bytes), 0);
                        found.put(path, new String(bytes, ISO_8859_1));
                    }
                }
            }
        });
        return found;
    }

    public void createDirectory(Path directory) {
        unchecked(() -> DurableFiles.createDirectories(files, directory));
    }

    public void write(Path path, long position, byte[] bytes) {
        unchecked(() -> {
            try (StoreFile file = files.open(path, files.exists(path) ? Mode.READ_WRITE : Mode.CREATE_NEW)) {
                file.write(MemorySegment.ofArray(bytes), position);
                file.syncData();
            }
            files.syncDirectory(path.getParent());
        });
    }

    public void delete(Path directory) {
        unchecked(() -> {
            DurableFiles.deleteTree(files, directory);
            files.syncDirectory(directory.getParent());
        });
    }

    private interface FileWork {
        void run() throws IOException;
    }

    private static void unchecked(FileWork work) {
        try {
            work.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
