// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static io.keptlog.reference.Page.code;
import static io.keptlog.reference.Page.plain;

import io.keptlog.cli.Commands;
import io.keptlog.cli.client.ServerCommand;
import java.lang.reflect.Field;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.test.util.ReflectionTestUtils;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** What {@code --help} says about every command that is not hidden. */
final class CommandsPage {
    private static final Pattern NAME_OR_ID = Pattern.compile("Name or ID of the (stream|topic|group|user)\\.");

    private CommandsPage() {}

    static Page write() {
        CommandLine all = ReflectionTestUtils.invokeMethod(Commands.class, "commands");
        Page page = new Page("Commands").paragraph("""
                Without a command, or with [settings](settings.md) alone, `keptlog` starts the server. `keptlog COMMAND --help` prints what this
                page says about a command. Times and sizes take the [units of options](options.md#units), as in `--retry-for 1.5m`. A plain
                number is seconds or bytes, except in `--from`, where it is an offset. `backup --keep` and the options of topics and groups need a unit.
                `STREAM`, `TOPIC`, `GROUP` and `USER` are names or IDs, unless a command says otherwise. With `-o json` or `--output json`, a command prints JSON instead of text.
                """).table("command", "does");
        for (CommandSpec command : below(all.getCommandSpec())) {
            String anchor = command.qualifiedName("-").toLowerCase(Locale.ROOT);
            String summary = text(command.usageMessage().description()).replaceFirst("(?s)(?<=\\.)\\s.*", "");
            page.row("[%s](#%s)".formatted(code(command.name()), anchor), summary);
        }
        page.heading(2, "Connection and credentials")
                .paragraph("All commands that talk to a server have these options.");
        arguments(
                page,
                all.getSubcommands().get("produce").getCommandSpec().options().stream()
                        .filter(CommandsPage::isOfConnection));
        page.paragraph(ServerCommand.EXIT_CODES);
        below(all.getCommandSpec()).forEach(command -> describe(page, command, 2));
        return page;
    }

    private static List<CommandSpec> below(CommandSpec parent) {
        return parent.subcommands().values().stream()
                .map(CommandLine::getCommandSpec)
                .distinct()
                .filter(command -> !command.usageMessage().hidden())
                .toList();
    }

    private static void describe(Page page, CommandSpec command, int level) {
        page.heading(level, command.qualifiedName());
        String synopsis = command.commandLine()
                .getHelp()
                .synopsis(0)
                .replaceAll("\u001b\\[[0-9;]*m", "")
                .strip()
                .replaceAll("\\s+", " ");
        if (command.options().stream().anyMatch(CommandsPage::choosesTextOrJson)) {
            synopsis = synopsis.replace("[OPTIONS]", "[OPTIONS] [-o json]");
        }
        String aliases = Stream.of(command.aliases()).map(Page::code).collect(Collectors.joining(", "));
        page.paragraph(code(synopsis) + (aliases.isEmpty() ? "" : " (also " + aliases + ")"))
                .paragraph(text(command.usageMessage().description()));
        arguments(
                page,
                Stream.concat(
                        command.positionalParameters().stream(),
                        command.options().stream()
                                .filter(option ->
                                        !option.usageHelp() && !option.versionHelp() && !isOfConnection(option))));
        String footer = text(command.usageMessage().footer()).replace(ServerCommand.EXIT_CODES, "");
        if (!footer.isBlank()) {
            page.paragraph(footer);
        }
        below(command).forEach(inner -> describe(page, inner, level + 1));
    }

    private static boolean isOfConnection(OptionSpec option) {
        return option.userObject() instanceof Field field
                && field.getDeclaringClass().getSimpleName().equals("ServerOptions");
    }

    private static void arguments(Page page, Stream<? extends ArgSpec> arguments) {
        List<? extends ArgSpec> shown = arguments
                .filter(one -> !one.hidden() && !choosesTextOrJson(one) && !isNameOrId(one))
                .toList();
        if (!shown.isEmpty()) {
            page.table("argument", "meaning");
            shown.forEach(one ->
                    page.row(code(name(one)), text(one.description()) + (isRequiredOption(one) ? " Required." : "")));
        }
    }

    private static boolean choosesTextOrJson(ArgSpec argument) {
        return text(argument.description()).equals("text (default) or json.");
    }

    /** The beginning of the page explains these once. */
    private static boolean isNameOrId(ArgSpec argument) {
        return argument.isPositional()
                && NAME_OR_ID.matcher(text(argument.description())).matches();
    }

    /** The synopsis shows which positional arguments are required, but not which options. */
    private static boolean isRequiredOption(ArgSpec argument) {
        return argument.isOption() && argument.required() && argument.group() == null;
    }

    private static String name(ArgSpec argument) {
        if (argument instanceof OptionSpec option) {
            return String.join(", ", option.names())
                    + (option.typeInfo().isBoolean()
                            ? ""
                            : " " + option.paramLabel().replaceFirst("^<.*>$", "VALUE"));
        }
        return argument.paramLabel();
    }

    /** The help's texts are format strings. */
    private static String text(String[] lines) {
        return plain(String.join("\n\n", lines).replace("%n", "\n").replace("%%", "%"));
    }
}
