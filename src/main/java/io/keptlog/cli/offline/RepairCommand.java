// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.offline;

import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.DataDirectorySnapshot;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.FileCatalog.CatalogReplay;
import io.keptlog.storage.journal.FileRecoveryReports;
import io.keptlog.storage.journal.Journal.JournalEnvironment;
import io.keptlog.storage.journal.JournalRecovery;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.tools.RepairPlan;
import io.keptlog.storage.tools.RepairPlan.Mode;
import io.keptlog.storage.tools.RepairPlanner;
import io.keptlog.storage.tools.Repairer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Repairs one damaged partition of a stopped server. Always keeps the old files and reports what was lost. */
@Command(
        name = "repair",
        description = "Repairs a damaged partition and keeps a copy of its old files. Stop the server first."
                + " It needs as much free space as it keeps, and moves the old files to quarantine/. If it is interrupted, run it"
                + " again.",
        footer = "Exit code: 0 repaired or not damaged, 1 refused or failed; nothing was changed then.")
public final class RepairCommand implements Callable<Integer> {
    static final int DONE = 0;
    public static final int REFUSED = 1;

    private static final String NOT_REPAIRED = "The partition was not repaired";
    private static final Pattern PARTITION = Pattern.compile("([^/]+)/([^/]+)/([0-9]{1,9})");
    /** Extra space for indexes, the checkpoint and directories. */
    private static final long SPARE_BYTES = 16L << 20;

    @Mixin
    private DataDirOption data = new DataDirOption();

    @Option(
            names = "--partition",
            required = true,
            paramLabel = "STREAM/TOPIC/PARTITION",
            description = "Names, or IDs as shown by verify: shop/orders/2 or 0/1/2.")
    private String partition = "";

    @ArgGroup(multiplicity = "1")
    private How how = new How();

    /** What to do with the messages after the damage. */
    static final class How {
        @Option(
                names = "--cut",
                required = true,
                description = "Remove everything from the damage on. New messages get these offsets again.")
        private boolean cut;

        @Option(
                names = "--keep-beyond",
                required = true,
                description =
                        "Keep every intact message after the damage with its offset. Polls report the lost messages as"
                                + " a gap.")
        private boolean keepBeyond;

        Mode mode() {
            return keepBeyond && !cut ? Mode.KEEP_BEYOND : Mode.CUT;
        }
    }

    @Option(names = "--dry-run", description = "Print what would be done, but change nothing.")
    private boolean dryRun;

    @Mixin
    private final OutputOption output = new OutputOption();

    private final FileLayer files = FileLayer.system();
    private final InstantSource clock = InstantSource.system();

    @Override
    public Integer call() {
        Matcher parts = PARTITION.matcher(partition);
        if (!parts.matches()) {
            return Output.refuse(NOT_REPAIRED, "--partition must look like shop/orders/2 or 0/1/2", REFUSED);
        }
        try {
            DataDirectorySnapshot look = DataDirectorySnapshot.at(files, data.directory());
            if (look.inUse()) {
                return Output.refuse(NOT_REPAIRED, look.root() + " is in use. Stop the server first.", REFUSED);
            }
            PartitionSpec spec = spec(look.root(), parts);
            if (spec == null) {
                return Output.refuse(
                        NOT_REPAIRED,
                        "there is no partition " + partition + ". 'keptlog verify' shows the IDs of damaged ones.",
                        REFUSED);
            }
            return dryRun ? plan(look.root(), spec) : repair(look.root(), spec);
        } catch (DataDirectoryException | KeptlogException | IOException e) {
            return Output.refuse(NOT_REPAIRED, String.valueOf(e.getMessage()), REFUSED);
        }
    }

    private @Nullable PartitionSpec spec(Path root, Matcher parts) throws IOException {
        CatalogReplay replay;
        try (var recovery = new JournalRecovery(files, FileCatalog.directories(root))) {
            LoadedJournal loaded = recovery.load();
            replay = new CatalogReplay(loaded, Instant.now().getEpochSecond());
            if (loaded.condition() == LoadedJournal.Condition.DAMAGED || replay.problem() != null) {
                throw new DataDirectoryException(
                        "the catalog is damaged. Restore the directory catalog/ from a backup first.");
            }
        }
        StreamEntry stream = replay.state().findStream(Identifier.parse(parts.group(1), "stream"));
        TopicEntry topic = stream == null ? null : stream.findTopic(Identifier.parse(parts.group(2), "topic"));
        return topic == null
                ? null
                : topic.storedSpecs().stream()
                        .filter(spec -> spec.ref().partitionId() == Integer.parseInt(parts.group(3)))
                        .findFirst()
                        .orElse(null);
    }

    private RepairPlan planned(Path root, PartitionSpec spec, Mode mode) throws IOException {
        var cleanEnd = CleanShutdownFile.read(files, root).end(spec.ref(), spec.incarnation());
        return RepairPlanner.plan(files, root, spec, cleanEnd, mode);
    }

    private int plan(Path root, PartitionSpec spec) throws IOException {
        RepairPlan plan = planned(root, spec, how.mode());
        if (plan.damage() == null) {
            return notDamaged();
        }
        String refusal = refusal(plan, root);
        if (refusal != null) {
            return Output.refuse(NOT_REPAIRED, refusal, REFUSED);
        }
        long intact = plan.mode() == Mode.CUT
                ? planned(root, spec, Mode.KEEP_BEYOND).keptMessages() - plan.keptMessages()
                : 0;
        output.print(
                result("would_repair", plan),
                "Would repair " + describe(plan)
                        + (intact > 0
                                ? "\n--keep-beyond would keep " + Output.count(intact, "more message") + "."
                                : ""));
        return DONE;
    }

    private int repair(Path root, PartitionSpec spec) throws IOException {
        data.requireOwner();
        var environment = new JournalEnvironment(
                Thread.ofPlatform().daemon().name("journal-", 0).factory(), clock, StoreObserver.NONE);
        try (DataDirectory held = DataDirectory.open(files, root, clock);
                FileRecoveryReports reports = FileRecoveryReports.open(held, environment)) {
            var repair = new Repairer(files, held.root(), reports, clock);
            if (repair.finish(spec)) {
                output.print(
                        result("finished_earlier_repair"),
                        "Finished an earlier repair of partition " + spec.ref() + " that had been interrupted.");
                return DONE;
            }
            RepairPlan plan = planned(held.root(), spec, how.mode());
            if (plan.damage() == null) {
                return notDamaged();
            }
            String refusal = refusal(plan, held.root());
            if (refusal != null) {
                return Output.refuse(NOT_REPAIRED, refusal, REFUSED);
            }
            Path backup = held.root().resolve(repair.apply(plan));
            Map<String, Object> result = result("repaired", plan);
            result.put("old_files", backup.toString());
            output.print(
                    result,
                    "Repaired " + describe(plan) + "\nThe old files are in " + backup
                            + ". Delete them when you no longer need them."
                            + "\nA new recovery report records the repair. After the next start, see 'keptlog recovery list'.");
            return DONE;
        }
    }

    private int notDamaged() {
        output.print(
                result("not_damaged"),
                "The messages of partition " + partition
                        + " are not damaged; nothing was changed. If verify names an index or the checkpoint,"
                        + " start the server, which rebuilds them when it needs them.");
        return DONE;
    }

    private @Nullable String refusal(RepairPlan plan, Path root) throws IOException {
        if (!files.isDirectory(PartitionPaths.inPlace(root, plan.spec().ref()).directory())) {
            return "its files are missing. Restore them from a backup, or delete the topic.";
        }
        if (plan.mode() == Mode.KEEP_BEYOND && !plan.lost().isEmpty() && !plan.keepsBeyond()) {
            return "there are no intact messages after the damage. Use --cut to end the log at offset "
                    + plan.endOffset() + ".";
        }
        long free = files.usableBytes(root);
        long needed = plan.keptBytes() + SPARE_BYTES;
        return free >= needed
                ? null
                : "the repaired files need " + Output.size(needed) + " in addition to the old ones, but only "
                        + Output.size(free) + " are free";
    }

    private Map<String, Object> result(String outcome) {
        Map<String, Object> result = new LinkedHashMap<>();
        result.put("partition", partition);
        result.put("outcome", outcome);
        return result;
    }

    private Map<String, Object> result(String outcome, RepairPlan plan) {
        Map<String, Object> result = result(outcome);
        result.put("damage", String.valueOf(plan.damage()));
        result.put("kept_messages", plan.keptMessages());
        result.put("kept_bytes", plan.keptBytes());
        result.put(
                "lost",
                plan.lost().stream()
                        .map(lost -> Map.of("from_offset", lost.fromOffset(), "to_offset", lost.toOffset()))
                        .toList());
        result.put("end_offset", plan.endOffset());
        return result;
    }

    private static String describe(RepairPlan plan) {
        PartitionRef ref = plan.spec().ref();
        if (ref.isHidden()) {
            return "partition " + ref + ", which has " + ref.hiddenContent() + ": " + plan.damage() + "\nKept: "
                    + Output.size(plan.keptBytes())
                    + ".\nLost: " + plan.lostText()
                    + ".\nThese are not the offsets of jobs. "
                    + (ref.isResultLog()
                            ? "A job whose result is lost shows result_gone."
                            : "A group counts each missing job as lost when its turn comes.");
        }
        return "partition " + plan.spec().ref() + ": " + plan.damage()
                + "\nKept: " + Output.count(plan.keptMessages(), "message") + ", " + Output.size(plan.keptBytes())
                + ".\nLost: " + plan.lostText()
                + ".\nThe next message gets offset " + plan.endOffset() + "."
                + (plan.lost().stream().anyMatch(range -> range.toOffset() > plan.endOffset())
                        ? "\nWarning: lost offsets are given to new messages. Reset consumers that remember offsets"
                                + " themselves, or they will skip those messages."
                        : "");
    }
}
