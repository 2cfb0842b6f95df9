// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import io.keptlog.domain.Deadline;
import io.keptlog.storage.ScratchFiles;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The newest records of each group, in a fixed amount of space. When that is full, the group with the most loses its oldest file. A record
 * takes no heap here, so a search must read the group's files. Each record has its length and a checksum, and a reader stops
 * at the first one in a file that is torn or damaged. Thread-safe.
 */
public final class DetailFiles {
    /** Bounds the work of a search. */
    private static final long GROUP_MAX_BYTES = 16 << 20;

    /** The length and the checksum before each record. */
    private static final int FRAME_BYTES = 2 * Integer.BYTES;

    private static final int FILE_MAX_BYTES = 64 << 10;
    /** A write goes into one file, so larger ones would leave the files half empty. */
    private static final int WRITE_MAX_BYTES = FILE_MAX_BYTES / 4;
    /** A file takes at least a block, so this also limits their number. */
    private static final int FILE_MIN_BYTES = 4 << 10;

    private static final int NEIGHBOURS_MAX = 4;

    private static final Duration AGE_MAX = Duration.ofDays(30);
    private static final Duration LOCK_WAIT = Duration.ofSeconds(2);
    /** The group, and the Unix time in milliseconds of the file's first record. */
    private static final Pattern NAME = Pattern.compile("(.+)\\.(\\d{1,18})");

    private final ScratchFiles files;
    private final long maxBytes;
    private final ReentrantLock lock = new ReentrantLock();
    private final Map<String, Group> groups = new HashMap<>();
    private long totalBytes;
    private boolean isLoaded;

    private static final class Group {
        final String name;
        /** By the number in the file's name. */
        final TreeMap<Long, Long> sizes = new TreeMap<>();

        long bytes;
        /** False if the newest file may end in a torn record, behind which no reader would look. */
        boolean mayAppend;

        Group(String name) {
            this.name = name;
        }

        String file(long number) {
            return name + "." + number;
        }
    }

    public DetailFiles(ScratchFiles files, long maxBytes) {
        this.files = files;
        this.maxBytes = maxBytes;
    }

    /** @param groupName a part of a file's name */
    void add(String groupName, long timeMillis, byte[] body) throws IOException {
        addAll(groupName, timeMillis, List.of(body));
    }

    /** Adds records with few writes, because opening a file costs more than writing a record. */
    void addAll(String groupName, long timeMillis, List<byte[]> bodies) throws IOException {
        var records = new ByteArrayOutputStream();
        for (byte[] body : bodies) {
            if (records.size() > 0 && records.size() + FRAME_BYTES + body.length > WRITE_MAX_BYTES) {
                append(groupName, timeMillis, records.toByteArray());
                records.reset();
            }
            records.writeBytes(ByteBuffer.allocate(FRAME_BYTES)
                    .putInt(body.length)
                    .putInt(checksum(ByteBuffer.wrap(body)))
                    .array());
            records.writeBytes(body);
        }
        if (records.size() > 0) {
            append(groupName, timeMillis, records.toByteArray());
        }
    }

    private void append(String groupName, long timeMillis, byte[] records) throws IOException {
        lockAndLoad();
        try {
            Group group = groups.computeIfAbsent(groupName, Group::new);
            Map.Entry<Long, Long> last = group.sizes.lastEntry();
            long number = last == null ? timeMillis : Math.max(timeMillis, last.getKey() + 1);
            boolean continues = last != null
                    && group.mayAppend
                    && last.getValue() + records.length <= FILE_MAX_BYTES
                    && number - last.getKey() < Duration.ofDays(1).toMillis();
            if (last != null && continues) {
                number = last.getKey();
            }
            group.mayAppend = false;
            try {
                files.append(group.file(number), records);
            } catch (IOException e) {
                // Otherwise each attempt on a full disk would count as a file, and push out what is kept.
                if (!continues) {
                    groups.values().removeIf(empty -> empty.sizes.isEmpty());
                    files.delete(group.file(number));
                }
                throw e;
            }
            group.mayAppend = true;
            resize(group, number, group.sizes.getOrDefault(number, 0L) + records.length);
            makeRoom(group);
        } finally {
            lock.unlock();
        }
    }

    private void resize(Group group, long number, long size) {
        Long before = size < 0 ? group.sizes.remove(number) : group.sizes.put(number, size);
        long growth = (size < 0 ? 0 : Math.max(FILE_MIN_BYTES, size))
                - (before == null ? 0 : Math.max(FILE_MIN_BYTES, before));
        group.bytes += growth;
        totalBytes += growth;
    }

    private void makeRoom(Group written) throws IOException {
        while (written.bytes > GROUP_MAX_BYTES) {
            deleteOldest(written);
        }
        while (totalBytes > maxBytes) {
            deleteOldest(Collections.max(groups.values(), Comparator.comparingLong(group -> group.bytes)));
        }
    }

    private void deleteOldest(Group group) throws IOException {
        long number = group.sizes.firstKey();
        files.delete(group.file(number));
        resize(group, number, -1);
        if (group.sizes.isEmpty()) {
            groups.remove(group.name);
        }
    }

    /** Files only grow, so a reader can keep what it has read for as long as the size stays the same. */
    record Version(String name, long size) {}

    /**
     * Returns the group's files, beginning with the newest.
     *
     * @param nearMillis if it is not null, only the few files that were written around this Unix time are returned
     */
    List<Version> versions(String groupName, @Nullable Long nearMillis) throws IOException {
        lockAndLoad();
        try {
            Group group = groups.get(groupName);
            return group == null
                    ? List.of()
                    : numbers(group.sizes.navigableKeySet(), nearMillis)
                            .map(number -> new Version(group.file(number), group.sizes.getOrDefault(number, 0L)))
                            .toList();
        } finally {
            lock.unlock();
        }
    }

    /** Returns the file's records, beginning with the newest. */
    List<ByteBuffer> read(Version file) throws IOException {
        return records(files.read(file.name)).reversed();
    }

    /** The records of several partitions are not written in the order of their times, so a record can be in a neighbour of the file for its time. */
    private static Stream<Long> numbers(NavigableSet<Long> all, @Nullable Long nearMillis) {
        if (nearMillis == null) {
            return all.descendingSet().stream();
        }
        return Stream.concat(
                all.headSet(nearMillis, true).descendingSet().stream().limit(NEIGHBOURS_MAX),
                all.tailSet(nearMillis, false).stream().limit(NEIGHBOURS_MAX));
    }

    private static List<ByteBuffer> records(byte[] file) {
        var records = new ArrayList<ByteBuffer>();
        ByteBuffer rest = ByteBuffer.wrap(file);
        while (rest.remaining() >= FRAME_BYTES) {
            int length = rest.getInt();
            int checksum = rest.getInt();
            if (length <= 0 || length > rest.remaining() || checksum(rest.slice(rest.position(), length)) != checksum) {
                break;
            }
            records.add(rest.slice(rest.position(), length));
            rest.position(rest.position() + length);
        }
        return records;
    }

    private static int checksum(ByteBuffer bytes) {
        var crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }

    /** Deletes old files, and those of groups that are gone. A detail can contain parts of a message. */
    void cleanUp(Predicate<String> isGone, long nowMillis) throws IOException {
        lockAndLoad();
        try {
            for (Group group : List.copyOf(groups.values())) {
                long keepFrom = isGone.test(group.name) ? Long.MAX_VALUE : nowMillis - AGE_MAX.toMillis();
                while (!group.sizes.isEmpty() && group.sizes.firstKey() < keepFrom) {
                    deleteOldest(group);
                }
            }
        } finally {
            lock.unlock();
        }
    }

    /** Holds the lock unless it throws. */
    private void lockAndLoad() throws IOException {
        if (!Deadline.in(LOCK_WAIT).tryLock(lock)) {
            throw new IOException("the disk is slow");
        }
        try {
            if (!isLoaded) {
                files.sizes().forEach((name, size) -> {
                    Matcher parts = NAME.matcher(name);
                    if (parts.matches()) {
                        resize(
                                groups.computeIfAbsent(parts.group(1), Group::new),
                                Long.parseLong(parts.group(2)),
                                size);
                    }
                });
                isLoaded = true;
            }
        } finally {
            if (!isLoaded) {
                lock.unlock();
            }
        }
    }
}
