// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.archive;

import io.keptlog.archive.ArchiveCheck;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.format.Timeline;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Progress;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "archive",
        description = "Creates, lists and checks an archive: the second place of a single node.",
        subcommands = {ArchiveCommand.Init.class, ArchiveCommand.ListMoments.class, ArchiveCommand.Verify.class})
public final class ArchiveCommand {
    private ArchiveCommand() {}

    /** What the three have in common. */
    abstract static class OnArchive implements Callable<Integer> {
        @Parameters(paramLabel = "URL", converter = UrlConverter.class, description = UrlConverter.HELP)
        private @Nullable ArchiveUrl url;

        @Mixin
        final OutputOption output = new OutputOption();

        @Override
        public Integer call() throws IOException {
            try (ObjectStore store = Objects.requireNonNull(url).open()) {
                return run(store);
            }
        }

        abstract int run(ObjectStore store) throws IOException;
    }

    @Command(
            name = "init",
            description =
                    "Marks an empty directory or prefix as an archive. Run it as the server's user. May be repeated.",
            footer = "Exit code: 0 it is an archive, 2 it is not empty or can't be written.")
    static final class Init extends OnArchive {
        @Override
        int run(ObjectStore store) throws IOException {
            boolean created = ArchiveMarker.init(store);
            output.print(
                    Map.of("created", created),
                    created
                            ? "Created the archive. Start the server with keptlog.archive.url set to its URL."
                            : "This is an archive already.");
            return 0;
        }
    }

    @Command(
            name = "list",
            description =
                    "Lists the moments that can be restored. Of many, it shows the oldest, the newest and some between.",
            footer = "Exit code: 0 listed, 2 the archive can't be read.")
    static final class ListMoments extends OnArchive {
        private static final int SHOWN = 20;
        private static final Table TABLE = new Table("COMMIT", "TIME", "NOTE");

        @Option(names = "--all", description = "Every commit. Reads each of them.")
        private boolean all;

        /** @param time what --until takes for it */
        record Moment(long commit, Instant time, String note) {}

        record Listing(long commits, List<Moment> moments) {}

        @Override
        int run(ObjectStore store) throws IOException {
            var _ = ArchiveMarker.read(store);
            var commits = new Commits(store);
            Commits.Span span = commits.span();
            long count = span.newest() == 0 ? 0 : span.newest() - span.oldest() + 1;
            long shown = all ? count : Math.min(count, SHOWN);
            List<Long> numbers = LongStream.range(0, shown)
                    .map(i -> span.oldest() + i * (count - 1) / Math.max(1, shown - 1))
                    .boxed()
                    .toList();
            List<Moment> moments = notingWrongClocks(
                    Parallel.map(numbers, store.parallelism(), number -> moment(commits, span, number)).stream()
                            .flatMap(Optional::stream)
                            .toList());
            String text = TABLE.text(
                    moments, moment -> List.of(Long.toString(moment.commit), moment.time.toString(), moment.note));
            output.print(
                    new Listing(count, moments),
                    count == 0
                            ? "The archive has no commit yet."
                            : text + "\n" + Output.count(count, "commit")
                                    + ". 'keptlog restore --until TIME' takes the newest at or before that time.");
            return 0;
        }

        private static List<Moment> notingWrongClocks(List<Moment> moments) {
            Instant now = Instant.now();
            Instant latest = Instant.MIN;
            List<Moment> noted = new ArrayList<>();
            for (Moment moment : moments) {
                boolean future = Timeline.isInFuture(moment.time, now);
                if (future || moment.time.isBefore(latest)) {
                    String doubt = future ? "dated in the future" : "dated before an earlier commit";
                    noted.add(new Moment(
                            moment.commit, moment.time, moment.note.isEmpty() ? doubt : moment.note + "; " + doubt));
                } else {
                    noted.add(moment);
                    latest = moment.time;
                }
            }
            if (!noted.equals(moments)) {
                Output.warn(
                        "a clock is or was wrong. The numbers give the true order, and 'keptlog restore --commit NUMBER' chooses by them.");
            }
            return noted;
        }

        private static Optional<Moment> moment(Commits commits, Commits.Span span, long number) throws IOException {
            Commits.Stored stored = commits.readIfIntact(number);
            if (stored == null) {
                Output.warn("commit " + number + " is missing or damaged; run 'keptlog archive verify'.");
            }
            if (stored == null || stored.header().base() < span.oldest()) {
                return Optional.empty();
            }
            String note = stored.header().lineageStart() == number && number > 1
                    ? "taken over or begun anew"
                    : stored.commit().change().summary().incomplete().isEmpty() ? "" : "a partition is incomplete";
            return Optional.of(new Moment(number, stored.header().time(), note));
        }
    }

    @Command(
            name = "verify",
            description = "Reads every commit and object, and checks each frame. Read-only; the server may be running.",
            footer = "Exit code: 0 no damage, 1 damage found or nothing to restore, 2 the archive can't be read.")
    static final class Verify extends OnArchive {
        @Override
        int run(ObjectStore store) throws IOException {
            ArchiveCheck.Report report;
            try (var progress = new Progress("verify")) {
                report = ArchiveCheck.run(store, progress);
            }
            List<String> lines = new ArrayList<>(report.findings());
            if (report.newestCommit() == 0) {
                lines.add("The archive has no commit yet, so nothing can be restored.");
            } else {
                lines.addFirst("Commits " + report.oldestCommit() + " to " + report.newestCommit() + ", "
                        + Output.count(report.objects(), "object") + ", " + Output.size(report.bytes()));
                lines.add(
                        report.findings().isEmpty()
                                ? "No damage found."
                                : report.newestRestorable()
                                        ? "Damage found. The newest moment can be restored."
                                        : "Damage found. A restore of the newest moment needs --accept-loss.");
            }
            output.print(report, String.join("\n", lines));
            return report.findings().isEmpty() && report.newestRestorable() ? 0 : 1;
        }
    }
}
