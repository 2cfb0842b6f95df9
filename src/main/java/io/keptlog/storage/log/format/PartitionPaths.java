// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Locale;
import java.util.OptionalLong;

/**
 * The names of a partition's files. They consist of numbers, so that no client can influence a path. Accesses no disk.
 *
 * @param directory the partition's own directory
 */
public record PartitionPaths(Path directory) {
    private static final String LOG = ".log";
    private static final String INDEX = ".index";

    /** Where a partition lives: {@code streams/{s}/topics/{t}/partitions/{p}}. */
    public static PartitionPaths inPlace(Path dataDir, PartitionRef ref) {
        return new PartitionPaths(dataDir.resolve(
                "streams/" + ref.streamId() + "/topics/" + ref.topicId() + "/partitions/" + ref.partitionId()));
    }

    /** Where a new partition is prepared: {@code fresh/{s}-{t}-{p}-{incarnation}}. */
    public static PartitionPaths fresh(Path dataDir, PartitionSpec spec) {
        return new PartitionPaths(dataDir.resolve("fresh").resolve(incarnationName(spec.ref(), spec.incarnation())));
    }

    /** A file name for one incarnation of a partition: {@code {s}-{t}-{p}-{16 hex digits}}. */
    public static String incarnationName(PartitionRef ref, long incarnation) {
        return ref.streamId() + "-" + ref.topicId() + "-" + ref.partitionId() + "-"
                + HexFormat.of().toHexDigits(incarnation);
    }

    /** What recovery removed from logs, and directories that the catalog does not know. */
    public static Path quarantine(Path dataDir) {
        return dataDir.resolve("quarantine");
    }

    /** Partitions that are being deleted. */
    public static Path trash(Path dataDir) {
        return dataDir.resolve("trash");
    }

    public Path log(long baseOffset) {
        return segmentFile(baseOffset, LOG);
    }

    public Path index(long baseOffset) {
        return segmentFile(baseOffset, INDEX);
    }

    private Path segmentFile(long baseOffset, String extension) {
        return directory.resolve(String.format(Locale.ROOT, "%020d", baseOffset) + extension);
    }

    public Path checkpoint() {
        return directory.resolve("checkpoint");
    }

    public Path epochs() {
        return directory.resolve("epochs");
    }

    /** The state of idempotent producers. */
    public Path producers() {
        return directory.resolve("producers");
    }

    /** Why the messages before the first offset are gone. */
    public Path removal() {
        return directory.resolve("removal");
    }

    /** The prepared next segment, which has no header yet. */
    public Path next() {
        return directory.resolve("next.tmp");
    }

    /** The base offset in the name of a segment file, or empty when it is not one. */
    public static OptionalLong logBase(Path file) {
        return base(file, LOG);
    }

    /** The base offset in the name of an index file, or empty when it is not one. */
    public static OptionalLong indexBase(Path file) {
        return base(file, INDEX);
    }

    private static OptionalLong base(Path file, String extension) {
        String name = String.valueOf(file.getFileName());
        if (!name.endsWith(extension) || !name.matches("[0-9]{20}\\.[a-z]+")) {
            return OptionalLong.empty();
        }
        try {
            return OptionalLong.of(Long.parseLong(name, 0, name.length() - extension.length(), 10));
        } catch (NumberFormatException tooLarge) {
            return OptionalLong.empty();
        }
    }
}
