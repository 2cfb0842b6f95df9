// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import io.keptlog.cli.admin.AccessKeyCommand;
import io.keptlog.cli.admin.ApplyCommand;
import io.keptlog.cli.admin.ClusterCommand;
import io.keptlog.cli.admin.ExplainCommand;
import io.keptlog.cli.admin.ExportCommand;
import io.keptlog.cli.admin.FindJobCommand;
import io.keptlog.cli.admin.GroupCommand;
import io.keptlog.cli.admin.HealthCommand;
import io.keptlog.cli.admin.InboxCommand;
import io.keptlog.cli.admin.ProfileCommand;
import io.keptlog.cli.admin.QueueCommand;
import io.keptlog.cli.admin.RecoveryCommand;
import io.keptlog.cli.admin.ScheduleCommand;
import io.keptlog.cli.admin.SigningKeyCommand;
import io.keptlog.cli.admin.SnsCommand;
import io.keptlog.cli.admin.StatusCommand;
import io.keptlog.cli.admin.StreamCommand;
import io.keptlog.cli.admin.TokenCommand;
import io.keptlog.cli.admin.TopicCommand;
import io.keptlog.cli.admin.UserCommand;
import io.keptlog.cli.archive.ArchiveCommand;
import io.keptlog.cli.archive.BackupCommand;
import io.keptlog.cli.archive.RestoreCommand;
import io.keptlog.cli.bench.BenchCommand;
import io.keptlog.cli.client.LoginCommand;
import io.keptlog.cli.client.LogoutCommand;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.consume.ConsumeCommand;
import io.keptlog.cli.consume.OffsetCommand;
import io.keptlog.cli.consume.TailCommand;
import io.keptlog.cli.launch.DevClusterCommand;
import io.keptlog.cli.launch.DevCommand;
import io.keptlog.cli.launch.DrillCommand;
import io.keptlog.cli.offline.DumpCommand;
import io.keptlog.cli.offline.RepairCommand;
import io.keptlog.cli.offline.ResetPasswordCommand;
import io.keptlog.cli.offline.VerifyCommand;
import io.keptlog.cli.produce.ProduceCommand;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.PasswordPrompt;
import io.keptlog.cli.terminal.StandardOutput;
import io.keptlog.cli.terminal.StopSignal;
import io.keptlog.cli.terminal.Terminal;
import io.keptlog.cli.work.WorkCommand;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.FileNames;
import io.keptlog.domain.Proxies;
import io.keptlog.domain.Shutdown;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalInt;
import java.util.SequencedMap;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.UnmatchedArgumentException;
import tools.jackson.databind.node.ObjectNode;

/** The commands of the jar. Without a command the jar starts the server and passes all arguments to Spring. */
@Command(
        name = "keptlog",
        description =
                "A job queue and event log over HTTP, which also serves clients of Amazon SQS and SNS. Every receipt says"
                        + " what the write has survived. Starts the server when no command is given.",
        mixinStandardHelpOptions = true,
        scope = ScopeType.INHERIT)
public final class Commands {
    /** In the order of the help. */
    private static final SequencedMap<String, Class<?>> COMMANDS = new LinkedHashMap<>();

    /** First arguments that need only the small jar of {@link ClientJarCommand}. The launchers start all others from the whole jar. */
    static final List<String> CLIENT_WORDS;

    static {
        COMMANDS.put("produce", ProduceCommand.class);
        COMMANDS.put("tail", TailCommand.class);
        COMMANDS.put("consume", ConsumeCommand.class);
        COMMANDS.put("work", WorkCommand.class);
        COMMANDS.put("job", FindJobCommand.class);
        COMMANDS.put("group", GroupCommand.class);
        COMMANDS.put("queue", QueueCommand.class);
        COMMANDS.put("sns", SnsCommand.class);
        COMMANDS.put("offset", OffsetCommand.class);
        COMMANDS.put("stream", StreamCommand.class);
        COMMANDS.put("topic", TopicCommand.class);
        COMMANDS.put("inbox", InboxCommand.class);
        COMMANDS.put("schedule", ScheduleCommand.class);
        COMMANDS.put("status", StatusCommand.class);
        COMMANDS.put("cluster", ClusterCommand.class);
        COMMANDS.put("explain", ExplainCommand.class);
        COMMANDS.put("user", UserCommand.class);
        COMMANDS.put("token", TokenCommand.class);
        COMMANDS.put("access-key", AccessKeyCommand.class);
        COMMANDS.put("signing-key", SigningKeyCommand.class);
        COMMANDS.put("recovery", RecoveryCommand.class);
        COMMANDS.put("login", LoginCommand.class);
        COMMANDS.put("logout", LogoutCommand.class);
        COMMANDS.put("profile", ProfileCommand.class);
        COMMANDS.put("completion", CompletionCommand.class);
        COMMANDS.put("complete", CompleteCommand.class);
        COMMANDS.put("health", HealthCommand.class);
        // The commands above only send requests.
        CLIENT_WORDS = Stream.concat(
                        Stream.of("--help", "-h", "help", "--version", "-V", "version"), COMMANDS.keySet().stream())
                .toList();
        COMMANDS.put("apply", ApplyCommand.class);
        COMMANDS.put("export", ExportCommand.class);
        COMMANDS.put("verify", VerifyCommand.class);
        COMMANDS.put("dump", DumpCommand.class);
        COMMANDS.put("repair", RepairCommand.class);
        COMMANDS.put("archive", ArchiveCommand.class);
        COMMANDS.put("backup", BackupCommand.class);
        COMMANDS.put("restore", RestoreCommand.class);
        COMMANDS.put("drill", DrillCommand.class);
        COMMANDS.put("bench", BenchCommand.class);
        COMMANDS.put("reset-password", ResetPasswordCommand.class);
        COMMANDS.put("dev", DevCommand.class);
        COMMANDS.put("dev-cluster", DevClusterCommand.class);
        COMMANDS.put("client-jar", ClientJarCommand.class);
        COMMANDS.put("dev-zookeeper", DevClusterCommand.ZooKeeper.class);
        COMMANDS.put("dev-bookie", DevClusterCommand.Bookie.class);
        COMMANDS.put("dev-autorecovery", DevClusterCommand.AutoRecovery.class);
    }

    private static final Set<String> HELP_OPTIONS = Set.of("--help", "-h");
    private static final Set<String> VERSION_OPTIONS = Set.of("--version", "-V");
    private static final Pattern JSON_OPTION = Pattern.compile("(?m)^(-o|--output|--format)[=\n]?json$");

    private Commands() {}

    /** Runs a command and ends the process. Returns when there are only settings, or nothing, which means the server. */
    public static void main(String... arguments) {
        // Libraries put numbers into names too: BookKeeper into the paths of its ledgers.
        Locale.setDefault(Locale.US);
        Proxies.allowPasswords();
        if (!isServer(arguments)) {
            StandardOutput.install();
            // A prompt would garble the line that the shell is completing.
            if (!arguments[0].equals("complete")) {
                PasswordPrompt.enable();
            }
            // Most commands log nothing, so they do not load the library.
            System.setProperty("logback.configurationFile", "logback-commands.xml");
            // No option needs these types or Groovy, and picocli would look for all of them.
            System.setProperty("picocli.converters.excludes", "java.sql.*,java.time.*");
            System.setProperty("picocli.disable.closures", "true");
            System.exit(run(arguments).orElseThrow());
        }
    }

    private static boolean isServer(String... arguments) {
        return Stream.of(arguments).allMatch(Commands::isSetting);
    }

    /** Returns the exit code of the command; empty for the server. */
    public static OptionalInt run(String... arguments) {
        if (isServer(arguments)) {
            return OptionalInt.empty();
        }
        Output.setJsonErrors(asksForJson(arguments));
        if (arguments[0].equals("help") || arguments[0].equals("version")) {
            return run(Stream.concat(Stream.of(arguments).skip(1), Stream.of("--" + arguments[0]))
                    .toArray(String[]::new));
        }
        if (arguments[0].startsWith("-")
                && !HELP_OPTIONS.contains(arguments[0])
                && !VERSION_OPTIONS.contains(arguments[0])) {
            String unknown = Stream.of(arguments)
                    .filter(argument -> !isSetting(argument))
                    .findFirst()
                    .orElseThrow();
            Output.error(
                    Output.MISUSED,
                    "Unknown argument '" + unknown.replaceFirst("(?s)=.*", "")
                            + "'. Options come after the command, as in 'keptlog stream list -o json'."
                            + " Settings of the server look like --server.port=3000. 'keptlog --help' lists the commands.");
            return OptionalInt.of(CommandLine.ExitCode.USAGE);
        }
        if (Set.of("server", "serve", "start", "run").contains(arguments[0])) {
            Output.error(
                    Output.MISUSED,
                    "Unknown command '" + arguments[0] + "'. To start the server, run keptlog without a command.");
            return OptionalInt.of(CommandLine.ExitCode.USAGE);
        }
        // For an unknown command picocli suggests similar ones.
        return OptionalInt.of(commands(arguments).setExpandAtFiles(false).execute(arguments));
    }

    /** Does not use the parser, because its errors must be JSON too. */
    private static boolean asksForJson(String... arguments) {
        List<String> own =
                Stream.of(arguments).takeWhile(one -> !one.equals("--")).toList();
        return JSON_OPTION.matcher(String.join("\n", own)).find();
    }

    /** All commands. */
    static CommandLine commands() {
        return commands(COMMANDS);
    }

    /** Only what these arguments need, because reading the annotations of all commands takes longer than most commands do. */
    private static CommandLine commands(String... arguments) {
        String first = arguments[0];
        if (VERSION_OPTIONS.contains(first)) {
            return commands(Map.of());
        }
        Class<?> named = COMMANDS.get(first);
        return commands(named == null ? COMMANDS : Map.of(first, named));
    }

    private static CommandLine commands(Map<String, Class<?>> subcommands) {
        var commands = new CommandLine(new Commands());
        subcommands.forEach(commands::addSubcommand);
        String version = Commands.class.getPackage().getImplementationVersion();
        configure(commands, "keptlog " + (version == null ? "unpackaged" : version));
        commands.registerConverter(Path.class, Commands::path);
        commands.setParameterExceptionHandler((mistake, arguments) -> misused(mistake));
        commands.setExecutionStrategy(parsed -> {
            try {
                return new CommandLine.RunLast().execute(parsed);
            } catch (UncheckedIOException e) {
                // The help could not be printed. Exceptions of the commands themselves arrive below.
                return failed(e, "");
            }
        });
        return commands.setExecutionExceptionHandler((failure, command, parsed) -> {
            if (Shutdown.hasBegun()) {
                return StopSignal.STOPPED;
            }
            if (StandardOutput.isClosed()
                    || failure instanceof IOException
                    || failure instanceof UncheckedIOException) {
                boolean notFound = failure instanceof ServerRefused refused
                        && refused.status() == HttpURLConnection.HTTP_NOT_FOUND;
                return failed(failure, notFound ? slashAdvice(command.getCommandSpec()) : "");
            }
            if (failure instanceof InvalidPathException invalid) {
                return failed(new Misuse("The path " + whyInvalid(invalid)), "");
            }
            // A bug.
            throw failure;
        });
    }

    private static Path path(String text) {
        try {
            return Path.of(text);
        } catch (InvalidPathException e) {
            throw new CommandLine.TypeConversionException(whyInvalid(e));
        }
    }

    private static String whyInvalid(InvalidPathException e) {
        return "'" + e.getInput() + "' " + FileNames.whyInvalid(e.getInput(), e.getReason());
    }

    private static void configure(CommandLine command, String version) {
        command.getCommandSpec()
                .version(version)
                .usageMessage()
                .abbreviateSynopsis(true)
                .sortOptions(false);
        command.getSubcommands().values().forEach(subcommand -> configure(subcommand, version));
    }

    /** Prints the mistake without the whole help, which would push it off the screen. */
    private static int misused(ParameterException mistake) {
        CommandLine command = mistake.getCommandLine();
        CommandSpec spec = command.getCommandSpec();
        String reason =
                String.valueOf(mistake.getMessage()).replaceFirst("is not (a long|an int)$", "is not a whole number");
        if (mistake instanceof UnmatchedArgumentException unknown
                && !unknown.getUnmatched().isEmpty()) {
            String first = unknown.getUnmatched().getFirst();
            // Without the option's value, which may be a password.
            reason = unknown.isUnknownOption()
                    ? "Unknown option: '" + first.replaceFirst("(?s)=.*", "") + "'"
                    : (spec.subcommands().isEmpty() ? "Unexpected argument '" : "Unknown command '") + first + "'.";
        }
        String slash = mistake instanceof MissingParameterException ? slashAdvice(spec) : "";
        var suggestions = new StringWriter();
        UnmatchedArgumentException.printSuggestions(mistake, new PrintWriter(suggestions));
        Output.error(
                Output.MISUSED,
                slash.isEmpty() ? reason : reason + ". " + slash,
                suggestions + "Usage: " + command.getHelp().synopsis(0).strip(),
                "See '" + spec.qualifiedName() + " --help'.");
        return CommandLine.ExitCode.USAGE;
    }

    /** Output says shop/orders, but arguments cannot: a name may contain a slash, and more arguments may follow. Empty when it does not apply. */
    private static String slashAdvice(CommandSpec command) {
        List<PositionalParamSpec> parameters = command.positionalParameters();
        if (parameters.size() < 2 || !parameters.get(1).paramLabel().equals("TOPIC")) {
            return "";
        }
        String stream = String.join("", parameters.getFirst().stringValues());
        return stream.contains("/")
                ? "Give the stream and the topic as two arguments: " + stream.replaceFirst("/", " ")
                : "";
    }

    /** Prints why a command has failed, and returns its exit code. */
    private static int failed(Exception failure, String advice) {
        if (StandardOutput.isClosed()) {
            return StandardOutput.CLOSED;
        }
        String reason = Output.reason(failure);
        if (failure instanceof ServerRefused refused && !refused.error().isEmpty()) {
            // The reason may quote what another user has stored.
            Output.error(refused.error(), Terminal.oneLine(reason), advice);
        } else if (failure.getCause() instanceof ServerRefused refused
                && refused.error().deepCopy() instanceof ObjectNode error
                && !error.isEmpty()) {
            // The command knows more than the server, such as the number of a line in its file.
            Output.error(error.put("reason", reason), Terminal.oneLine(reason));
        } else {
            Output.error(failure instanceof Misuse ? Output.MISUSED : Output.FAILED, reason, advice);
        }
        return failure instanceof ServerRefused
                        || failure instanceof Impossible
                        || failure instanceof UncheckedIOException
                ? ServerCommand.REFUSED
                : ServerCommand.NO_ANSWER;
    }

    /** For example {@code --server.port=3001}. Two options of Spring have no dot. */
    private static boolean isSetting(String argument) {
        return argument.equals("--debug")
                || argument.equals("--trace")
                || (argument.startsWith("--") && argument.split("=", 2)[0].contains("."));
    }
}
