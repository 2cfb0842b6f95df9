// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Terminal;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.definitions.DefinitionsFile;
import io.keptlog.service.definitions.Outcome;
import io.keptlog.settings.ProcessVariables;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "apply",
        description =
                "Creates and updates what a definitions file declares, and prints each change. What the file has dropped is reset or switched off. Only tokens and keys are deleted.",
        footer = ServerCommand.EXIT_CODES)
public final class ApplyCommand extends ServerCommand {
    private static final Path HOST_NAME = Path.of("/proc/sys/kernel/hostname");

    @Parameters(paramLabel = "FILE", description = "The definitions in YAML or JSON, or - for standard input.")
    private Path file = Path.of("");

    @Option(names = "--dry-run", description = "Only prints the changes.")
    private boolean dryRun;

    @Mixin
    private final OutputOption output = new OutputOption();

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        DefinitionsFile definitions = read();
        JsonNode outcome = client.json(
                "POST",
                "/definitions",
                Map.of(
                        "text", definitions.text(),
                        "variables", definitions.variables(),
                        "location", location(),
                        "dry_run", dryRun));
        outcome.path("warnings").forEach(warning -> Output.warn(warning.asString()));
        output.print(outcome, text(outcome));
    }

    /** Includes the machine's name, because the containers of different projects often have their files at one path. */
    private String location() throws IOException {
        if (file.toString().equals("-") || !Files.isRegularFile(file)) {
            return "";
        }
        String machine =
                Files.isReadable(HOST_NAME) ? Files.readString(HOST_NAME).strip() : "";
        return machine + ":" + file.toRealPath();
    }

    private DefinitionsFile read() throws IOException {
        if (Files.isDirectory(file)) {
            throw new Misuse(file + " is a directory. Name the definitions file in it.");
        }
        try (InputStream in = file.toString().equals("-") ? System.in : Files.newInputStream(file)) {
            return DefinitionsFile.read(
                    in, ProcessVariables.all()::get, secret -> Files.newInputStream(file.resolveSibling(secret)));
        } catch (KeptlogException e) {
            throw new Impossible(e.reason());
        }
    }

    private String text(JsonNode outcome) {
        var lines = new ArrayList<String>();
        for (JsonNode change : outcome.path("changes")) {
            List<String> details =
                    change.path("details").valueStream().map(JsonNode::asString).toList();
            lines.add(new Outcome.Change(change.path("action").asString(), resource(change), details).toString());
        }
        int changes = lines.size();
        outcome.path("undeclared").forEach(one -> lines.add("not declared: " + resource(one)));
        lines.add(
                changes == 0
                        ? "Nothing to change."
                        : (dryRun ? "Would make " : "Made ") + Output.count(changes, "change") + ".");
        return lines.stream().map(Terminal::oneLine).collect(Collectors.joining("\n"));
    }

    private static Outcome.Resource resource(JsonNode one) {
        return new Outcome.Resource(
                one.path("kind").asString(), one.path("name").asString());
    }
}
