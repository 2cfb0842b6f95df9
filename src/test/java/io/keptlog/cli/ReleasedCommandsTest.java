// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Every command, option and argument of the latest release still exists. A run writes the list of this build to
 * target/commands.txt, from where a release copies it.
 */
class ReleasedCommandsTest {
    private static final String REQUIRES = " requires ";

    @Test
    void whatTheLatestReleaseAcceptedIsAccepted() throws IOException {
        Set<String> present = new TreeSet<>();
        list("keptlog", Commands.commands(), present);
        Files.write(Path.of("target/commands.txt"), present);
        List<String> released = Files.readAllLines(Path.of("src/test/resources/releases/commands.txt"));

        assertThat(released).contains("keptlog produce");
        assertThat(released.stream().filter(line -> !line.contains(REQUIRES) && !present.contains(line)))
                .as("removed")
                .isEmpty();
        assertThat(present.stream()
                        .filter(line -> line.contains(REQUIRES) && !released.contains(line))
                        .filter(line -> released.contains(line.substring(0, line.indexOf(REQUIRES)))))
                .as("required, although the release did not require it")
                .isEmpty();
    }

    private static void list(String path, CommandLine command, Set<String> lines) {
        CommandSpec spec = command.getCommandSpec();
        lines.add(path);
        Stream.of(spec.optionsMap(), spec.negatedOptionsMap())
                .forEach(options -> options.forEach((name, option) -> {
                    add(path, name + (option.arity().min() > 0 ? " VALUE" : ""), option, lines);
                    if (option.required() && option.group() == null) {
                        lines.add(path + REQUIRES + option.longestName());
                    }
                }));
        for (int i = 0; i < spec.positionalParameters().size(); i++) {
            ArgSpec parameter = spec.positionalParameters().get(i);
            add(path, "ARGUMENT" + (i + 1), parameter, lines);
            if (parameter.arity().min() > 0) {
                lines.add(path + REQUIRES + "ARGUMENT" + (i + 1));
            }
        }
        command.getSubcommands().forEach((name, subcommand) -> list(path + " " + name, subcommand, lines));
    }

    private static void add(String path, String text, ArgSpec argument, Set<String> lines) {
        lines.add(path + " " + text);
        if (argument.completionCandidates() != null) {
            argument.completionCandidates().forEach(value -> lines.add(path + " " + text + "=" + value));
        }
    }
}
