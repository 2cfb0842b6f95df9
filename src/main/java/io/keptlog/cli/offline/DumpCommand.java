// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.offline;

import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Size;
import io.keptlog.cli.terminal.Terminal;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.tools.Dumper;
import io.keptlog.storage.tools.Dumper.Range;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "dump",
        description =
                "Prints the entries of segments, indexes, checkpoints and journals, one per line, without the hashes"
                        + " of passwords and tokens. Read-only; the server may be running.",
        footer = "Exit code: 0 printed, 2 a file can't be read or isn't a Keptlog data file.")
public final class DumpCommand implements Callable<Integer> {
    static final int SHOWN = 0;
    public static final int UNREADABLE = 2;

    @Parameters(
            paramLabel = "FILE",
            arity = "1..*",
            description = "Files of a data directory: *.log, *.index, *.journal, *.previous, checkpoint, epochs,"
                    + " producers, clean.")
    private List<Path> paths = List.of();

    @Option(
            names = "--from",
            paramLabel = "N",
            defaultValue = "0",
            description =
                    "Where to begin: the message offset in a segment, the entry in an index, the frame in a journal.")
    private long from;

    @Option(
            names = "--count",
            paramLabel = "N",
            defaultValue = "100",
            description = "Maximum number of frames or entries. Default: ${DEFAULT-VALUE}.")
    private long count;

    @Option(names = "--messages", description = "Also print a line for each message in a frame.")
    private boolean messages;

    @Option(
            names = "--payload-bytes",
            paramLabel = "BYTES",
            converter = Size.class,
            defaultValue = "64",
            description = "How many bytes of each payload to print, in base64. Default: ${DEFAULT-VALUE}.")
    private int payloadBytes;

    @Mixin
    private final OutputOption output = new OutputOption();

    @Override
    public Integer call() {
        if (from < 0 || count < 0 || payloadBytes < 0) {
            return Output.refuse(
                    "Nothing was printed", "--from, --count and --payload-bytes must not be negative", UNREADABLE);
        }
        var range = new Range(from, count, messages, payloadBytes);
        for (Path path : paths) {
            if (!Files.isRegularFile(path)) {
                return Output.refuse("Can't print the file", path + " is no file", UNREADABLE);
            }
            try {
                Dumper.dump(FileLayer.system(), path, range, values -> System.out.println(line(values)));
            } catch (IOException | DataDirectoryException | IllegalArgumentException e) {
                return Output.refuse("Can't print the file", String.valueOf(e.getMessage()), UNREADABLE);
            }
        }
        return SHOWN;
    }

    private String line(Map<String, Object> values) {
        if (output.isJson()) {
            return Output.json(values);
        }
        return Terminal.oneLine(values.entrySet().stream()
                .map(one -> one.getKey().equals("what")
                        ? String.valueOf(one.getValue())
                        : one.getKey() + "=" + one.getValue())
                .collect(Collectors.joining("  ")));
    }
}
