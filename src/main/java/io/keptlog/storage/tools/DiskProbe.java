// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.DiskProbeResult.DiskWarning;
import io.keptlog.domain.DiskProbeResult.DiskWarning.Code;
import io.keptlog.domain.DiskProbeResult.SyncLatency;
import io.keptlog.domain.Limits;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Looks for signs that the disk of a data directory does not honour fsync. Reports what it finds and throws nothing. Not thread-safe. */
public final class DiskProbe {
    /** Less free space than this is reported: a busy topic writes a gigabyte in minutes. */
    private static final long LITTLE_SPACE_BYTES = 1L << 30;
    /** How long the disk probe writes and syncs. */
    private static final int DISK_PROBE_MILLIS = 60;
    /** No device that keeps its data without power completes a write and fsync in less time than this. */
    private static final int SYNC_TOO_FAST_MICROS = 15;

    private static final Path MOUNTINFO = Path.of("/proc/self/mountinfo");
    private static final Path BLOCK_DEVICES = Path.of("/sys/dev/block");
    private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs");
    private static final Set<String> CONTAINER_LAYERS = Set.of("overlay", "aufs");
    private static final Set<String> REMOTE =
            Set.of("nfs", "nfs4", "cifs", "smb3", "9p", "virtiofs", "ceph", "glusterfs", "afs", "lustre");
    private static final Set<String> BARRIERS_OFF = Set.of("nobarrier", "barrier=0");
    private static final long NANOS_PER_MICRO = 1_000;
    private static final int PAGE_BYTES = 4096;
    private static final int FILE_BYTES = 16 * PAGE_BYTES;
    private static final int SAMPLES_MAX = 256;
    private static final int SAMPLES_MIN = 3;
    private static final int SAMPLES_TO_WARM_UP = 16;

    private final FileLayer files;
    private final Path directory;
    private final InstantSource clock;

    public DiskProbe(FileLayer files, Path directory, InstantSource clock) {
        this.files = files;
        this.directory = directory;
        this.clock = clock;
    }

    public DiskProbeResult run() {
        long started = System.nanoTime();
        List<DiskWarning> warnings = new ArrayList<>();
        Mount mount = mount();
        String fileSystem = mount != null ? mount.fileSystem() : fileStoreType();
        aboutFileSystem(fileSystem, mount, warnings);
        SyncLatency sync = probe(warnings);
        boolean directorySync = directorySync(warnings);
        long free = free(warnings);
        warnings.sort(Comparator.comparing(DiskWarning::code));
        return new DiskProbeResult(
                clock.instant(),
                (System.nanoTime() - started) / NANOS_PER_MICRO,
                fileSystem,
                mount == null ? null : writeCache(mount.device()),
                sync,
                directorySync,
                free,
                warnings);
    }

    private @Nullable Mount mount() {
        if (!Files.isReadable(MOUNTINFO)) {
            return null;
        }
        try {
            return Mount.of(directory.toRealPath().toString(), Files.readAllLines(MOUNTINFO));
        } catch (IOException e) {
            return null; // fileStoreType() answers instead.
        }
    }

    private String fileStoreType() {
        try {
            return Files.getFileStore(directory).type();
        } catch (IOException e) {
            return "unknown";
        }
    }

    static void aboutFileSystem(String type, @Nullable Mount mount, List<DiskWarning> warnings) {
        if (IN_MEMORY.contains(type)) {
            warnings.add(new DiskWarning(
                    Code.VOLATILE_FILE_SYSTEM,
                    "The data directory is on " + type
                            + ", which is in memory: all data is lost when the machine stops."));
        } else if (CONTAINER_LAYERS.contains(type)) {
            warnings.add(new DiskWarning(
                    Code.CONTAINER_LAYER,
                    "The data directory is on " + type
                            + ", the writable layer of a container: all data is lost with the container."
                            + " Put the data directory on a volume."));
        } else if (REMOTE.contains(type) || type.startsWith("fuse")) {
            warnings.add(new DiskWarning(
                    Code.REMOTE_FILE_SYSTEM,
                    "The data directory is on " + type
                            + ", a remote file system: Keptlog cannot check whether it honours fsync."));
        }
        if (mount != null && mount.options().stream().anyMatch(BARRIERS_OFF::contains)) {
            warnings.add(new DiskWarning(
                    Code.BARRIERS_OFF,
                    "The file system is mounted without barriers, so an fsync does not flush the device's"
                            + " write cache."));
        }
    }

    private @Nullable SyncLatency probe(List<DiskWarning> warnings) {
        try {
            SyncLatency sync = measureSync();
            aboutSync(sync, warnings);
            return sync;
        } catch (NoSpaceException e) {
            warnings.add(new DiskWarning(Code.NOT_TRIED, "The disk is full, so fsync could not be tested."));
        } catch (IOException e) {
            warnings.add(new DiskWarning(Code.NOT_TRIED, "fsync could not be tested: " + e.getMessage()));
        }
        return null;
    }

    /**
     * Measures fsync as an acknowledgement uses it: writes a page into space that is allocated already, and syncs it. A crash leaves
     * {@code probe.tmp}, which the next probe replaces.
     */
    private SyncLatency measureSync() throws IOException {
        Path path = directory.resolve("probe.tmp");
        DurableFiles.deleteTree(files, path);
        long[] nanos = new long[SAMPLES_MAX];
        int samples = 0;
        try (StoreFile file = files.open(path, FileLayer.Mode.CREATE_NEW);
                Arena arena = Arena.ofConfined()) {
            MemorySegment page = arena.allocate(PAGE_BYTES);
            file.write(arena.allocate(FILE_BYTES), 0);
            file.syncData();
            long end = System.nanoTime() + DISK_PROBE_MILLIS * 1_000_000L;
            while (samples < SAMPLES_MAX && (samples < SAMPLES_MIN || System.nanoTime() < end)) {
                page.set(ValueLayout.JAVA_INT, 0, samples + 1);
                long begin = System.nanoTime();
                file.write(page, (long) samples % (FILE_BYTES / PAGE_BYTES) * PAGE_BYTES);
                file.syncData();
                nanos[samples] = System.nanoTime() - begin;
                samples++;
            }
        } finally {
            DurableFiles.deleteTree(files, path);
        }
        // The first samples are slow because the JVM has not compiled the code yet and the file is cold.
        int warm = samples >= SAMPLES_TO_WARM_UP ? samples / 4 : 0;
        return SyncLatency.of(Arrays.copyOfRange(nanos, warm, samples));
    }

    static void aboutSync(SyncLatency sync, List<DiskWarning> warnings) {
        if (sync.p50Nanos() < SYNC_TOO_FAST_MICROS * NANOS_PER_MICRO) {
            warnings.add(new DiskWarning(
                    Code.SYNC_TOO_FAST,
                    "A write with fsync takes " + sync.p50Nanos() / NANOS_PER_MICRO
                            + " µs, faster than any device can store data durably. Something confirms the fsync before"
                            + " the data is stored."));
        }
        long slowNanos = Limits.SLOW_SYNC_MILLIS * NANOS_PER_MICRO * NANOS_PER_MICRO;
        if (sync.p50Nanos() > slowNanos) {
            warnings.add(new DiskWarning(
                    Code.SYNC_SLOW,
                    "A write with fsync takes " + sync.p50Nanos() / NANOS_PER_MICRO / NANOS_PER_MICRO
                            + " ms, and so does each acknowledgement in a persisted topic."));
        }
    }

    /** Whether the names of new files can be made durable. */
    private boolean directorySync(List<DiskWarning> warnings) {
        if (!files.syncsDirectories()) {
            warnings.add(new DiskWarning(
                    Code.NO_DIRECTORY_SYNC,
                    "This system cannot sync directories: a power failure may remove a file that was just created."));
            return false;
        }
        try {
            files.syncDirectory(directory);
            return true;
        } catch (IOException e) {
            warnings.add(
                    new DiskWarning(Code.NO_DIRECTORY_SYNC, "The directory could not be synced: " + e.getMessage()));
            return false;
        }
    }

    private long free(List<DiskWarning> warnings) {
        try {
            long free = files.usableBytes(directory);
            if (free < LITTLE_SPACE_BYTES) {
                warnings.add(new DiskWarning(
                        Code.LITTLE_SPACE,
                        "Only " + (free >> 20)
                                + " MiB of disk space are left; writes are refused when the disk is full."));
            }
            return free;
        } catch (IOException e) {
            return -1;
        }
    }

    /** "write back" or "write through"; for a disk partition the kernel gives it at the disk. */
    private static @Nullable String writeCache(String device) {
        for (String queue : List.of("queue", "../queue")) {
            Path file = BLOCK_DEVICES.resolve(device).resolve(queue).resolve("write_cache");
            try {
                if (Files.isReadable(file)) {
                    return Files.readString(file).strip();
                }
            } catch (IOException e) {
                return null; // Only displayed.
            }
        }
        return null;
    }
}
