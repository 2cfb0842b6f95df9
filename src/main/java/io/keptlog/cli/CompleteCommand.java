// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import io.keptlog.cli.client.Profiles;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** Prints what the last of these words can be, one a line. Prints nothing when the server gives no names. Where a file is expected, the exit code tells the shell to complete it. */
@Command(name = "complete", hidden = true, description = "Called by the scripts of 'keptlog completion'.")
final class CompleteCommand implements Callable<Integer> {
    static final int FILE_EXPECTED = 3;

    /** Reads the connection from the words, which may have other options and may be incomplete. */
    @Command
    private static final class Connection {
        @Mixin
        private final ServerOptions server = new ServerOptions();
    }

    @Parameters(arity = "0..*")
    private List<String> words = List.of();

    private boolean fileExpected;

    @Override
    public Integer call() {
        String begun = words.isEmpty() ? "" : words.getLast();
        candidates(words.subList(0, Math.max(0, words.size() - 1)), begun)
                .filter(candidate -> candidate.startsWith(begun))
                .forEach(System.out::println);
        return fileExpected ? FILE_EXPECTED : 0;
    }

    private Stream<String> candidates(List<String> before, String begun) {
        CommandSpec command = Commands.commands().getCommandSpec();
        List<String> parameters = new ArrayList<>();
        OptionSpec waiting = null;
        for (String word : before) {
            if (waiting != null) {
                waiting = null;
            } else if (word.startsWith("-")) {
                OptionSpec option = command.findOption(word);
                waiting = option != null && option.arity().max() > 0 ? option : null;
            } else if (parameters.isEmpty() && command.subcommands().containsKey(word)) {
                command = command.subcommands().get(word).getCommandSpec();
            } else {
                parameters.add(word);
            }
        }
        if (waiting != null) {
            return values(waiting, parameters);
        }
        if (begun.startsWith("-") && begun.contains("=")) {
            String name = begun.substring(0, begun.indexOf('='));
            OptionSpec option = command.findOption(name);
            return option == null ? Stream.empty() : values(option, parameters).map(value -> name + "=" + value);
        }
        if (begun.startsWith("-")) {
            return command.options().stream()
                    .filter(option -> !option.hidden())
                    .flatMap(option -> option.negatable()
                            ? Stream.of(
                                    option.longestName(), option.longestName().replace("--", "--no-"))
                            : Stream.of(option.longestName()));
        }
        if (!command.subcommands().isEmpty()) {
            return command.subcommands().entrySet().stream()
                    .filter(one ->
                            !one.getValue().getCommandSpec().usageMessage().hidden())
                    .map(one -> one.getValue().getCommandName())
                    .distinct();
        }
        return command.positionalParameters().stream()
                .filter(parameter -> parameter.index().contains(parameters.size()))
                .findFirst()
                .map(parameter -> values(parameter, parameters))
                .orElseGet(Stream::empty);
    }

    private static Stream<String> listed(@Nullable Iterable<String> candidates) {
        List<String> all = new ArrayList<>();
        if (candidates != null) {
            candidates.forEach(all::add);
        }
        return all.stream();
    }

    private Stream<String> values(ArgSpec parameter, List<String> parameters) {
        fileExpected = List.of(parameter.auxiliaryTypes()).contains(Path.class)
                || parameter.paramLabel().equals("COMMAND");
        try {
            return switch (parameter.paramLabel()) {
                case "STREAM" -> names("/streams", "name");
                case "QUEUE" ->
                    get(ServerClient.path("streams", parameters.getFirst(), "queues"))
                            .path("queues")
                            .valueStream()
                            .map(queue -> queue.path("name").asString());
                case "TOPIC" ->
                    parameters.isEmpty()
                            ? Stream.empty()
                            : names(ServerClient.path("streams", parameters.getFirst(), "topics"), "name");
                case "GROUP" -> namesInTopic(parameters, "consumer-groups");
                case "SCHEDULE" -> namesInTopic(parameters, "schedules");
                case "INBOX" -> namesInTopic(parameters, "inboxes");
                case "USER" -> names("/users", "username");
                case "TOKEN" -> names(ownerPath() + "/personal-access-tokens", "name");
                case "ACCESS_KEY" -> names(ownerPath() + "/access-keys", "name");
                case "PROFILE" -> Profiles.load(System.getenv()).all().keySet().stream();
                default -> listed(parameter.completionCandidates());
            };
        } catch (IOException e) {
            // A message would garble the line that is being typed.
            return Stream.empty();
        }
    }

    private Stream<String> namesInTopic(List<String> parameters, String list) throws IOException {
        return parameters.size() < 2
                ? Stream.empty()
                : names(ServerClient.path("streams", parameters.get(0), "topics", parameters.get(1), list), "name");
    }

    private Stream<String> names(String path, String member) throws IOException {
        return get(path).valueStream().map(one -> one.path(member).asString());
    }

    private String ownerPath() {
        int option = words.indexOf("--user");
        return option < 0 ? "" : ServerClient.path("users", words.get(option + 1));
    }

    private JsonNode get(String path) throws IOException {
        var connection = new Connection();
        new CommandLine(connection)
                .setUnmatchedArgumentsAllowed(true)
                .setUnmatchedOptionsArePositionalParams(true)
                .parseArgs(words.toArray(String[]::new));
        try (ServerClient client = connection.server.connect()) {
            return client.get(path);
        }
    }
}
