// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.offline;

import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Progress;
import io.keptlog.cli.terminal.Terminal;
import io.keptlog.domain.Offsets;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.tools.Verifier;
import io.keptlog.storage.tools.Verifier.Finding;
import io.keptlog.storage.tools.Verifier.Report;
import java.io.IOException;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

@Command(
        name = "verify",
        description = "Checks every frame, index, checkpoint and journal of a data directory and lists the damage."
                + " Read-only; the server may be running."
                + " DAMAGE marks data that was once intact, CRASH what is normal after a crash and is cut at the next start, and NOTE"
                + " the rest.",
        footer = "Exit code: 0 no damage, 1 damage found, 2 the directory can't be read.")
public final class VerifyCommand implements Callable<Integer> {
    static final int CLEAN = 0;
    static final int DAMAGED = 1;
    public static final int UNREADABLE = 2;

    private static final double MILLIS_PER_SECOND = 1000;

    @Mixin
    private DataDirOption data = new DataDirOption();

    @Mixin
    private final OutputOption output = new OutputOption();

    @Override
    public Integer call() {
        Report report;
        try (var progress = new Progress("verify")) {
            report = Verifier.run(FileLayer.system(), data.directory(), progress);
        } catch (DataDirectoryException | IOException e) {
            return Output.refuse("Can't verify the data directory", String.valueOf(e.getMessage()), UNREADABLE);
        }
        if (output.isJson()) {
            System.out.println(Output.json(report));
        } else {
            print(report);
        }
        return report.damaged() ? DAMAGED : CLEAN;
    }

    private static void print(Report report) {
        System.out.println(
                report.dataDir() + ": epoch " + report.epoch() + ", " + (report.inUse() ? "in use now" : "not in use"));
        double seconds = Math.max(1, report.millis()) / MILLIS_PER_SECOND;
        System.out.printf(
                Locale.ROOT,
                "%,d partitions, %,d segments, %,d frames, %,d messages, %,d journal records; %s in %.1f s (%s/s)%n",
                report.partitions(),
                report.segments(),
                report.frames(),
                report.messages(),
                report.journalRecords(),
                Output.size(report.bytes()),
                seconds,
                Output.size((long) (report.bytes() / seconds)));
        report.findings().forEach(finding -> System.out.println(Terminal.escaped(line(finding))));
        long damages = report.findings().stream()
                .filter(f -> f.severity() == Finding.Severity.DAMAGE)
                .count();
        System.out.println(
                damages == 0
                        ? "No damage found."
                        : "Damage found: " + damages + (damages == 1 ? " place." : " places."));
    }

    private static String line(Finding finding) {
        var line = new StringBuilder(finding.severity().name())
                .append("  ")
                .append(finding.component())
                .append("  ")
                .append(finding.found().name().toLowerCase(Locale.ROOT));
        if (finding.fromOffset() >= 0) {
            line.append("  ").append(Offsets.text(finding.fromOffset(), finding.toOffset()));
        }
        return line.append("  ")
                .append(finding.file())
                .append("  ")
                .append(finding.detail())
                .toString();
    }
}
