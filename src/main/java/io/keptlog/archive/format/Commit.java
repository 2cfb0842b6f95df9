// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import com.github.luben.zstd.ZstdOutputStreamNoFinalizer;
import com.google.common.base.Throwables;
import com.google.common.hash.Hashing;
import io.keptlog.storage.file.ChecksummedFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

/**
 * One restore point of the archive: who wrote it and when, and how the {@link Manifest} has changed since the previous one. It is stored as the object
 * {@code commits/{number}}, a {@link ChecksummedFile} block with the magic "KLAC" whose checksum is seeded with that number. The content is this record as
 * JSON in one zstd frame.
 */
public record Commit(Header header, ManifestChange change) {
    public static final String PREFIX = "commits/";

    private static final Pattern KEY = Pattern.compile("commits/0[0-8][0-9]{18}");
    private static final int MAGIC = 0x43_41_4C_4B;
    private static final int JSON_MAX_BYTES = 1 << 30;

    private static final JsonMapper JSON = JsonMapper.builder(JsonFactory.builder()
                    .streamReadConstraints(StreamReadConstraints.builder()
                            .maxDocumentLength(JSON_MAX_BYTES)
                            .maxStringLength(JSON_MAX_BYTES)
                            .build())
                    .build())
            .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
            .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
            .build();

    /**
     * The position of a commit in the archive's history.
     *
     * @param number counts from 1, without gaps
     * @param previous SHA-256 of the commit before it, in hex; empty when there is none
     * @param timeMillis the Unix time from which this commit's state was the server's state
     * @param base the number of the newest commit with a full manifest, which may be this one
     * @param lineage the id of the data directory or cluster that wrote this commit
     * @param lineageStart the first commit with that id
     */
    public record Header(
            long number,
            String previous,
            long timeMillis,
            long base,
            long baseTimeMillis,
            String lineage,
            long lineageStart) {
        public Header {
            Objects.requireNonNull(previous);
            Objects.requireNonNull(lineage);
            if (base < 1 || base > number || lineageStart < 1 || lineageStart > number) {
                throw new IllegalArgumentException("its numbers are impossible");
            }
        }

        public Instant time() {
            return Instant.ofEpochMilli(timeMillis);
        }

        public boolean hasFullManifest() {
            return base == number;
        }
    }

    public Commit {
        Objects.requireNonNull(header);
        Objects.requireNonNull(change);
    }

    public static String key(long number) {
        return String.format(Locale.ROOT, "%s%020d", PREFIX, number);
    }

    /** Returns the number of the commit with this key, or 0 if the key is not that of a commit. */
    static long number(String key) {
        return KEY.matcher(key).matches() ? Long.parseLong(key.substring(PREFIX.length())) : 0;
    }

    public static String hash(byte[] encoded) {
        return Hashing.sha256().hashBytes(encoded).toString();
    }

    public byte[] encode() throws IOException {
        var out = new ByteArrayOutputStream();
        out.write(new byte[ChecksummedFile.CONTENT_AT]);
        try (var compressed = new ZstdOutputStreamNoFinalizer(out, 1)) {
            JSON.writeValue(compressed, this);
        }
        byte[] bytes = out.toByteArray();
        ChecksummedFile.seal(MemorySegment.ofArray(bytes), MAGIC, header.number);
        return bytes;
    }

    public static Commit decode(long number, byte[] bytes) throws DamagedArchiveException {
        int at = ChecksummedFile.CONTENT_AT;
        if (bytes.length < at || !ChecksummedFile.isValid(MemorySegment.ofArray(bytes), MAGIC, number)) {
            throw new DamagedArchiveException("Commit " + number + " is damaged: its checksum is wrong.");
        }
        try (var json = new ZstdInputStreamNoFinalizer(new ByteArrayInputStream(bytes, at, bytes.length - at))) {
            Commit commit = JSON.readValue(json, Commit.class);
            if (commit == null || commit.header.number != number) {
                throw new IOException("it has another number");
            }
            return commit;
        } catch (IOException | JacksonException e) {
            throw new DamagedArchiveException(
                    "Commit " + number + " is damaged: "
                            + Throwables.getRootCause(e).getMessage(),
                    e);
        }
    }
}
