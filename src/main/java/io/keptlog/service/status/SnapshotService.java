// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.zip.CRC32;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects diagnostic data in one zip: settings without secrets, log, threads, recovery reports, disk layout. If a part fails, its file says
 * why and the others are still written. Only one part at a time is in memory. The parts must not contain messages or secrets.
 */
public final class SnapshotService {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotService.class);

    private final List<Part> parts;

    /** The parts that a client can ask for, named like Iggy's snapshot types. */
    public enum Content {
        FILESYSTEM_OVERVIEW,
        PROCESS_LIST,
        RESOURCE_USAGE,
        TEST,
        SERVER_LOGS,
        SERVER_CONFIG
    }

    @FunctionalInterface
    public interface Text {
        void write(Writer out) throws IOException;
    }

    public record Part(Content content, String fileName, Text text) {}

    public SnapshotService(List<Part> parts) {
        this.parts = List.copyOf(parts);
    }

    /**
     * @param deflated false stores the files uncompressed
     * @throws IOException if the output cannot be written
     */
    public void write(Set<Content> wanted, boolean deflated, OutputStream out) throws IOException {
        var zip = new ZipOutputStream(out, StandardCharsets.UTF_8);
        for (Part part : parts) {
            if (wanted.contains(part.content())) {
                byte[] bytes = bytes(part);
                zip.putNextEntry(entry(part.fileName(), bytes, deflated));
                zip.write(bytes);
                zip.closeEntry();
            }
        }
        zip.finish();
    }

    private static byte[] bytes(Part part) {
        var bytes = new ByteArrayOutputStream();
        try (Writer text = new OutputStreamWriter(bytes, StandardCharsets.UTF_8)) {
            part.text().write(text);
        } catch (IOException | RuntimeException e) {
            LOG.warn("{} of the snapshot could not be made", part.fileName(), e);
            return ("could not be made: " + e + "\n").getBytes(StandardCharsets.UTF_8);
        }
        return bytes.toByteArray();
    }

    private static ZipEntry entry(String name, byte[] bytes, boolean deflated) {
        var entry = new ZipEntry(name);
        if (!deflated) {
            var crc = new CRC32();
            crc.update(bytes);
            entry.setMethod(ZipEntry.STORED);
            entry.setSize(bytes.length);
            entry.setCrc(crc.getValue());
        }
        return entry;
    }
}
