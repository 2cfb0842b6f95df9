// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.archive;

import io.keptlog.archive.NewArchive;
import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.commit.DirectorySource;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cli.offline.DataDirOption;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Progress;
import io.keptlog.cli.terminal.Time;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.DataDirectorySnapshot;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.JournalImages;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "backup",
        description =
                "Copies one moment of a local data directory to an archive; its server may be running. Later runs add only what is new.",
        footer = "Exit code: 0 copied, 1 copied, but a partition is damaged, 2 not copied.")
public final class BackupCommand implements Callable<Integer> {
    @Option(
            names = "--to",
            required = true,
            paramLabel = "URL",
            converter = UrlConverter.class,
            description = "Made with 'keptlog archive init'. " + UrlConverter.HELP)
    private @Nullable ArchiveUrl to;

    @Mixin
    private final DataDirOption data = new DataDirOption();

    @Option(
            names = "--keep",
            paramLabel = "TIME",
            converter = Time.WithUnit.class,
            description = "Also deletes what no backup of this last time needs, such as 30d. Default: deletes nothing.")
    private @Nullable Duration keep;

    @Option(names = "--single-writer", description = "Accepts a store without conditional writes.")
    private boolean singleWriter;

    @Mixin
    private final OutputOption output = new OutputOption();

    record Result(long commit, Instant moment, long messages, long uploadedBytes, List<String> problems) {}

    @Override
    public Integer call() throws IOException {
        FileLayer files = FileLayer.system();
        InstantSource clock = InstantSource.system();
        DirectorySource source;
        try {
            source = new DirectorySource(files, DataDirectorySnapshot.at(files, data.directory()), clock);
        } catch (DataDirectoryException e) {
            throw new IOException(e.getMessage(), e);
        }
        data.requireOwner();
        requireProtectedKeys(files);
        var uploaded = new AtomicLong();
        Result result;
        try (ObjectStore store = Objects.requireNonNull(to).open();
                var progress = new Progress("backup");
                var committer = new Committer(
                        store,
                        source,
                        new Committer.Settings(
                                Objects.requireNonNullElse(keep, Duration.ZERO), singleWriter, Committer.OBJECT_BYTES),
                        bytes -> {
                            uploaded.addAndGet(bytes);
                            progress.advanced(bytes);
                        },
                        clock)) {
            progress.begins(-1);
            committer.commit();
            if (committer.repackAll()) {
                committer.commit();
            }
            if (keep != null) {
                long _ = committer.clean(Throttle.NONE);
            }
            if (store.sharesDeviceWith(source.dataDir())) {
                Output.warn("the archive is on the same device as the data directory, and would be lost with it.");
            }
            Committer.Confirmed done = Objects.requireNonNull(committer.confirmed());
            result = new Result(
                    done.number(),
                    Instant.ofEpochMilli(done.summary().momentMillis()),
                    done.logs().values().stream()
                            .mapToLong(log -> log.endOffset() - log.firstOffset())
                            .sum(),
                    uploaded.get(),
                    committer.problems());
        }
        result.problems.forEach(Output::warn);
        output.print(
                result,
                "Commit " + result.commit + " has the moment " + result.moment + ": "
                        + Output.count(result.messages, "message") + ". Uploaded " + Output.size(result.uploadedBytes)
                        + ".");
        return result.problems.isEmpty() ? 0 : 1;
    }

    /** The command does not read the server's settings, so only the variable tells it about the master secret. */
    private void requireProtectedKeys(FileLayer files) throws IOException {
        if (System.getenv().getOrDefault("KEPTLOG_SQS_MASTER_SECRET", "").isBlank()) {
            CatalogState catalog = JournalImages.catalog(JournalImages.readCatalog(files, data.directory()));
            try {
                // If the store does not answer, the backup fails next, and says why.
                NewArchive.requireProtectedKeys(catalog, Objects.requireNonNull(to), true);
            } catch (KeptlogException e) {
                throw new IOException(e.reason() + " This command reads only the variable.", e);
            }
        }
    }
}
