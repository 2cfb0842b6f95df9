// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.CatalogJson;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

/** Reads the catalog and the consumer offsets of a data directory as records, and writes them into a new one. */
public final class JournalImages {
    private static final String OFFSETS = "offsets";

    private JournalImages() {}

    /** Changes nothing; a server may be running. */
    public static JournalChanges readCatalog(FileLayer files, Path dataDir) throws IOException {
        var snapshot = new ArrayList<byte[]>();
        var records = new ArrayList<byte[]>();
        read(files, FileCatalog.directories(dataDir), "catalog", frame -> {
            if (frame.kind() != Frame.Kind.SNAPSHOT_END) {
                (frame.kind() == Frame.Kind.SNAPSHOT ? snapshot : records).add(frame.payload());
            }
        });
        return new JournalChanges(snapshot, records);
    }

    /** Returns a snapshot, because the journal can be far larger than the heap. Changes nothing; a server may be running. */
    public static JournalChanges readOffsets(FileLayer files, Path dataDir) throws IOException {
        var table = new OffsetTable(Long.MAX_VALUE, ConsumerLimit.DEFAULT);
        try {
            read(
                    files,
                    List.of(dataDir.resolve(OFFSETS)),
                    "journal of consumer offsets",
                    frame -> OffsetRecord.decode(frame.payload()).forEach(table::apply));
        } catch (IllegalArgumentException e) {
            throw new IOException("A record of consumer offsets cannot be read. Run 'keptlog verify'.", e);
        }
        return new JournalChanges(table.snapshot().toList(), List.of());
    }

    private static void read(FileLayer files, List<Path> directories, String name, Consumer<Frame> reader)
            throws IOException {
        try (var recovery = new JournalRecovery(files, directories)) {
            LoadedJournal loaded = recovery.load();
            if (loaded.condition() == LoadedJournal.Condition.DAMAGED
                    || loaded.condition() == LoadedJournal.Condition.EMPTY) {
                throw new IOException("The " + name + " is damaged: " + loaded.detail() + ". Run 'keptlog verify'.");
            }
            loaded.frames().read(reader);
        }
    }

    /** @throws IllegalArgumentException or IllegalStateException: the records are not a catalog's */
    public static CatalogState catalog(JournalChanges journal) {
        var json = new ByteArrayOutputStream();
        Objects.requireNonNullElse(journal.snapshot(), List.<byte[]>of()).forEach(json::writeBytes);
        CatalogState state = CatalogJson.decodeState(json.toByteArray());
        for (byte[] record : journal.records()) {
            state = state.apply(CatalogJson.decode(record));
        }
        return state;
    }

    /** Writes the first generation of both journals, durably. */
    public static void write(DataDirectory data, CatalogState catalog, JournalChanges offsets) throws IOException {
        write(
                data.files(),
                FileCatalog.directories(data.root()),
                new JournalChanges(List.of(CatalogJson.encode(catalog)), List.of()));
        write(data.files(), List.of(data.resolve(OFFSETS)), offsets);
    }

    private static void write(FileLayer files, List<Path> directories, JournalChanges journal) throws IOException {
        for (Path directory : directories) {
            DurableFiles.createDirectories(files, directory);
        }
        try (JournalFile generation =
                JournalFile.create(files, directories, 0, Objects.requireNonNullElse(journal.snapshot(), List.of()))) {
            generation.append(Frame.Kind.RECORD, journal.records());
            generation.sync();
            generation.publish();
            generation.syncNames();
        }
    }
}
