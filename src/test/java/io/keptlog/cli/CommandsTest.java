// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.cli.admin.HealthCommand;
import io.keptlog.cli.bench.Measurement;
import io.keptlog.cli.bench.Plan;
import io.keptlog.cli.bench.Tally;
import io.keptlog.cli.bench.Workload;
import io.keptlog.cli.launch.DrillCommand;
import io.keptlog.cli.offline.DumpCommand;
import io.keptlog.cli.offline.RepairCommand;
import io.keptlog.cli.offline.VerifyCommand;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.Time;
import io.keptlog.system.harness.CommandOutput;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

class CommandsTest {
    @Test
    void argumentsThatNameNoCommandAreForTheServer() {
        assertThat(Commands.run()).isEmpty();
        assertThat(Commands.run("--server.port=0")).isEmpty();
        assertThat(Commands.run("--server.port=0", "--debug")).isEmpty();
    }

    @Test
    void whatIsNeitherACommandNorASettingStartsNoServer() {
        assertThat(told("produse", "shop", "lines"))
                .contains("produse")
                .containsPattern("Did you mean: .*keptlog produce");
        assertThat(told("--port=99")).contains("Unknown argument '--port'").contains("--server.port=3000");
        assertThat(told("--server.port=0", "health")).contains("Unknown argument 'health'");
        assertThat(told("-p", "99")).contains("'-p'");
    }

    @Test
    void helpAndVersionAreAnsweredInsteadOfAServer() {
        for (String option : List.of("help", "version", "--help", "-h", "--version", "-V")) {
            assertThat(Commands.run(option)).as(option).hasValue(0);
        }
        PrintStream before = System.out;
        var caught = new ByteArrayOutputStream();
        System.setOut(new CommandOutput(caught));
        try {
            assertThat(Commands.run("--version")).hasValue(0);
            assertThat(Commands.run("topic", "list", "--version")).hasValue(0);
        } finally {
            System.setOut(before);
        }
        assertThat(caught.toString(StandardCharsets.UTF_8).lines())
                .hasSize(2)
                .allMatch(line -> line.matches("keptlog \\S+"));
    }

    @Test
    void theValueOfAnUnknownOptionIsNotRepeated() {
        assertThat(told("stream", "list", "--password", "hunter2") + told("stream", "list", "--token=hunter2"))
                .contains("'--password'", "'--token'")
                .doesNotContain("hunter2");
        assertThat(told("--password=hunter2", "stream", "list"))
                .contains("'--password'")
                .doesNotContain("hunter2");
    }

    @Test
    void whoCannotReachTheServerIsToldWhatToDo(@TempDir Path directory) throws IOException {
        String password =
                Files.writeString(directory.resolve("password"), "secret\n").toString();
        assertThat(told("stream", "list", "--url", "127.0.0.1:3000"))
                .contains(
                        "Invalid server URL '127.0.0.1:3000' (--url or KEPTLOG_CLIENT_URL). Use a URL such as http://");
        String there;
        try (ServerSocket closed = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            there = "127.0.0.1:" + closed.getLocalPort();
        }
        assertThat(told("stream", "list", "--password-file", password, "--url", "http://" + there))
                .contains("Can't connect to http://" + there + ": connection refused. Is the server running?");
    }

    @Test
    void whatTheServerWouldMisunderstandIsRefused(@TempDir Path directory) throws IOException {
        assertThat(told("topic", "update", "shop", "orders", "--name", "7")).contains("read as an ID");
        assertThat(told("topic", "update", "shop", "orders", "-c", "message_expiry=604800000"))
                .contains("needs a unit");
        assertThat(told("topic", "create", "shop", "orders", "-c", "message_expiry=604800"))
                .contains("needs a unit", "604800s");
        assertThat(told("topic", "create", "shop", "2026")).contains("read as an ID");
        assertThat(told("stream", "create", "2026")).contains("read as an ID");
        assertThat(told("backup", directory.toString(), "--keep", "30")).contains("--keep", "30d for days");
        assertThat(told("produce", "shop", "orders", "--deliver-after", "5M")).contains("5m for minutes");
        assertThat(told("produce", "shop", "orders", "--retry-for=-1")).contains("is not a time");
        String file = Files.writeString(directory.resolve("file"), "{\"global\": {\"read_topic\": true}}")
                .toString();
        assertThat(told("user", "create", "ada", "--new-password-file", file, "--permissions", file))
                .contains("'read_topic'", "read_topics");
    }

    @Test
    void pathsAreCheckedBeforeTheWorkBegins(@TempDir Path directory) {
        String absent = directory.resolve("absent").toString();
        assertThat(told("bench", "--duration", "5s", "--json", absent + "/x")).contains("can't write to " + absent);
        assertThat(told("drill", "--seconds", "5s", "--directory", absent)).contains(absent + " does not exist");
    }

    @Test
    void aTimeHasAUnitOrIsInSeconds() {
        assertThat(Stream.of("90", "90s", "1.5m", "90000ms", "PT1M30S", "1min 30s", "9e1")
                        .map(new Time()::convert))
                .containsOnly(Duration.ofSeconds(90));
        assertThat(told("produce", "s", "t", "--retry-for", "soon")).contains("'soon' is not a time such as");
    }

    @Test
    void noOptionBeforeASubcommandIsIgnored(@TempDir Path directory) throws IOException {
        var plan = new Plan(Workload.POLL, "persisted", "none", 1, 1, 1, 1, 0);
        String result = Output.json(Measurement.of(plan, new Tally(), 1));
        String file = Files.writeString(directory.resolve("result"), result).toString();
        PrintStream before = System.out;
        var caught = new ByteArrayOutputStream();
        System.setOut(new CommandOutput(caught));
        try {
            assertThat(Commands.run("bench", "-o", "json", "compare", file, file))
                    .hasValue(0);
        } finally {
            System.setOut(before);
        }
        assertThat(caught.toString(StandardCharsets.UTF_8)).startsWith("[{");
        assertThat(told("bench", "--keep", "compare", file, file)).contains("--keep is only for measuring");
        assertThat(withSubcommands(Commands.commands())
                        .map(CommandLine::getCommandSpec)
                        .filter(command -> !command.subcommands().isEmpty())
                        .filter(command ->
                                command.options().stream().anyMatch(one -> !one.usageHelp() && !one.versionHelp()))
                        .map(CommandSpec::name))
                .as("commands with both options and subcommands")
                .containsOnly("bench");
    }

    /** What a call that is wrong says on standard error. */
    private static String told(String... arguments) {
        PrintStream before = System.err;
        var caught = new ByteArrayOutputStream();
        System.setErr(new PrintStream(caught, true, StandardCharsets.UTF_8));
        try {
            assertThat(Commands.run(arguments)).hasValue(2);
        } finally {
            System.setErr(before);
        }
        return caught.toString(StandardCharsets.UTF_8);
    }

    @Test
    void healthIsZeroOnlyWhenTheServerAnswers200() throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/up/actuator/health/liveness", exchange -> {
            exchange.sendResponseHeaders(200, -1);
            exchange.close();
        });
        server.createContext("/down", exchange -> {
            exchange.sendResponseHeaders(503, -1);
            exchange.close();
        });
        server.start();
        String base = "http://127.0.0.1:" + server.getAddress().getPort();
        try {
            assertThat(Commands.run("health", "--timeout-millis", "60000", "--url", base + "/up"))
                    .hasValue(HealthCommand.ALIVE);
            assertThat(Commands.run("health", "--timeout-millis", "60000", "--url", base + "/down"))
                    .hasValue(HealthCommand.NOT_ALIVE);
        } finally {
            server.stop(0);
        }
        assertThat(Commands.run("health", "--timeout-millis", "60000", "--url", base + "/up"))
                .hasValue(HealthCommand.NOT_ALIVE);
    }

    @Test
    void whatCannotBeReadIsTwoAndWhatIsRefusedIsOne(@TempDir Path directory) {
        String here = directory.toString();
        assertThat(Commands.run("verify", "--data-dir", here)).hasValue(VerifyCommand.UNREADABLE);
        assertThat(Commands.run("dump", directory.resolve("absent.log").toString()))
                .hasValue(DumpCommand.UNREADABLE);
        assertThat(Commands.run("repair", "--data-dir", here, "--partition", "0/0/0", "--cut"))
                .hasValue(RepairCommand.REFUSED);
        assertThat(Commands.run("repair", "--data-dir", here, "--partition", "all", "--cut"))
                .hasValue(RepairCommand.REFUSED);
        int usage = 2;
        assertThat(Commands.run("repair", "--data-dir", here, "--partition", "0/0/0"))
                .as("there is no default of what becomes of what lies beyond")
                .hasValue(usage);
        assertThat(Commands.run("repair", "--partition", "0/0/0", "--cut", "--keep-beyond"))
                .hasValue(usage);
        assertThat(Commands.run("drill", "--directory", here, "--kills", "0")).hasValue(DrillCommand.NOT_RUN);
        assertThat(directory).isEmptyDirectory();
    }

    /** Everybody on a machine can read the arguments of its processes. */
    @Test
    void noOptionTakesASecretItself() {
        assertThat(withSubcommands(Commands.commands())
                        .flatMap(command -> command.getCommandSpec().options().stream())
                        .filter(option -> !option.hidden())
                        .map(option -> option.longestName()))
                .contains("--password-file", "--token-file")
                .doesNotContain("--password", "--token", "--secret");
    }

    @Test
    void everyCommandWithAResultPrintsJsonOnRequest(@TempDir Path directory) throws IOException {
        assertThat(withSubcommands(Commands.commands())
                        .map(CommandLine::getCommandSpec)
                        .filter(command -> !command.usageMessage().hidden() && command.findOption("-o") == null)
                        .map(CommandSpec::name))
                .containsOnly(
                        "keptlog",
                        "group",
                        "offset",
                        "stream",
                        "topic",
                        "user",
                        "token",
                        "access-key",
                        "signing-key",
                        "inbox",
                        "schedule",
                        "queue",
                        "sns",
                        "recovery",
                        "cluster",
                        "profile",
                        "completion",
                        "archive",
                        "dev",
                        "dev-cluster");
        assertThat(printed(directory, "", "topic delete shop orders --yes -o json"))
                .isEqualToIgnoringNewLines("{\"deleted\":\"shop/orders\"}");
        assertThat(printed(directory, "", "health --timeout-millis 60000 -o json"))
                .startsWith("{\"alive\":true,");
    }

    @Test
    void showPrintsTextWithTheUnitsOfTheConsole(@TempDir Path directory) throws IOException {
        String topic =
                """
                {"name": "orders", "size": "4.9 MB", "messages_count": 1, "options": {
                  "message_expiry": {"value": "129600000000", "explicit": true}, "max_topic_size": {"value": "18446744073709551615"}}}
                """;
        assertThat(printed(directory, topic, "topic show shop orders -o text"))
                .containsIgnoringWhitespaces(
                        "1 message, 4.7 MiB", "message_expiry 36 hours set", "max_topic_size unlimited default");
        assertThat(printed(
                        directory, topic.replace("129600000000", "15778800000000"), "topic show shop orders -o text"))
                .contains("6 months");
        assertThat(printed(
                        directory, topic.replace("129600000000", "31557600000000"), "topic show shop orders -o text"))
                .contains("1 year");
        assertThat(printed(directory, "[" + topic + "]", "stream ls")).contains("4.7 MiB");
        String user =
                """
                {"permissions": {"global": {"read_users": false}, "streams": {"4": {"topics": {"2": {"send_messages": true}}}}}}
                """;
        assertThat(printed(directory, user, "user show anna"))
                .contains("Global permissions: none", "Stream 4: none", "Topic 2: send_messages");
        String consumers =
                """
                {"consumers": [{"consumer_id": 17, "consumer_name": "billing", "lag": 5}]}
                """;
        assertThat(printed(directory, consumers, "topic consumers shop orders")).containsPattern("billing +5");
    }

    @Test
    void aMistakeIsExplainedInAFewLines(@TempDir Path directory) throws IOException {
        assertThat(told("tail", "shop"))
                .contains("'TOPIC'", "keptlog tail --help")
                .hasLineCount(3);
        assertThat(told("topics")).startsWith("Unknown command 'topics'.");
        assertThat(told("-o", "json", "stream", "list")).contains("Options come after the command");
        assertThat(told("stream", "list", "--token-file", "absent")).startsWith("File not found: absent");
        assertThat(told("user", "delete", "anna")).contains("Add --yes");
        String file = Files.writeString(directory.resolve("file"), "{\n").toString();
        assertThat(told("user", "permissions", "anna", file, "--token-file", file))
                .contains("is not valid JSON");
        assertThat(printed(directory, "<html>", "stream list"))
                .contains("a Keptlog server?")
                .hasLineCount(1);
    }

    /** Standard output and error of a command whose server always gives this reply. */
    private static String printed(Path directory, String reply, String command) throws IOException {
        Path token = Files.writeString(directory.resolve("token"), "secret\n");
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(reply.getBytes(StandardCharsets.UTF_8));
            exchange.close();
        });
        server.start();
        var arguments = new ArrayList<>(List.of(command.split(" ")));
        arguments.addAll(List.of(
                "--token-file=" + token,
                "--url=http://127.0.0.1:" + server.getAddress().getPort()));
        PrintStream out = System.out;
        PrintStream err = System.err;
        var printed = new ByteArrayOutputStream();
        System.setOut(new CommandOutput(printed));
        System.setErr(System.out);
        try {
            assertThat(Commands.run(arguments.toArray(String[]::new))).isPresent();
        } finally {
            System.setOut(out);
            System.setErr(err);
            server.stop(0);
        }
        return printed.toString(StandardCharsets.UTF_8);
    }

    private static Stream<CommandLine> withSubcommands(CommandLine command) {
        return Stream.concat(
                Stream.of(command), command.getSubcommands().values().stream().flatMap(CommandsTest::withSubcommands));
    }

    @Test
    void healthAsksThePortOfTheEnvironment() {
        assertThat(HealthCommand.defaultUrl(Map.of())).hasPort(3000);
        assertThat(HealthCommand.defaultUrl(Map.of("SERVER_PORT", "8080")))
                .hasScheme("http")
                .hasPort(8080);
        assertThat(HealthCommand.defaultUrl(Map.of("SERVER_SSL_BUNDLE", "https")))
                .hasScheme("https");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"docs/start.md", "docs/reference/command-line.md", "docs/reference/server.md", "docs/cluster.md"
            })
    void theCommandsInTheDocumentsExistWithTheirOptions(String document) throws IOException {
        Pattern block = Pattern.compile("```(?:bash|sh)\n(.*?)```", Pattern.DOTALL);
        Pattern call = Pattern.compile("keptlog(?:\\.jar)? ([a-z][^|)>\n]*)");
        List<String> calls = block.matcher(Files.readString(Path.of(document)))
                .results()
                .flatMap(found ->
                        call.matcher(found.group(1).replaceAll("#.*", "")).results())
                .map(found -> found.group(1).strip())
                .toList();
        var commands = Commands.commands();
        assertThat(calls).isNotEmpty().allSatisfy(arguments -> assertThatCode(() ->
                        commands.parseArgs(arguments.replaceAll("'[^']*'", "7d").split(" +")))
                .as(arguments)
                .doesNotThrowAnyException());
    }
}
