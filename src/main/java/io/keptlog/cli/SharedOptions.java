// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import io.keptlog.cli.Output.Table;
import io.keptlog.cli.Profiles.Profile;
import io.keptlog.cli.ServerClient.Credentials;
import io.keptlog.cli.SharedOptions.ServerOptions;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;
import tools.jackson.databind.JsonNode;

/** Options and parameters that several commands share; a command takes them as a mixin. */
final class SharedOptions {
    private SharedOptions() {}

    /** The API accepts a name of digits, but every later command would take it for the ID of something else. */
    static void requireName(@Nullable String name) throws ServerCommand.Misuse {
        if (name != null && name.matches("[0-9]+")) {
            throw new ServerCommand.Misuse("The name '" + name + "' would be read as an ID. Add a letter to it.");
        }
    }

    /**
     * Refuses a number that is the ID of one thing and the name of another. Call it before a change that cannot be undone.
     *
     * @param list the path that lists things of this kind
     * @param nameMember of the list's elements
     */
    static void requireUnambiguous(ServerClient client, String list, String nameMember, String given)
            throws IOException {
        if (!given.matches("[0-9]{1,9}")) {
            return;
        }
        JsonNode all;
        try {
            all = client.get(list);
        } catch (ServerClient.ServerRefused e) {
            // This user may be allowed to delete the one without seeing the others.
            if (e.status() == HttpURLConnection.HTTP_FORBIDDEN) {
                return;
            }
            throw e;
        }
        for (JsonNode one : all) {
            long id = one.path("id").asLong();
            if (one.path(nameMember).asString().equals(given) && id != Long.parseLong(given)) {
                throw new ServerCommand.Misuse("Nothing was changed, because " + given
                        + " would be read as an ID, but it is also a name. For the one with this name, use its ID, "
                        + id + ". For the one with this ID, use its name.");
            }
        }
    }

    /**
     * The address of the server and the credentials. Passwords and tokens come from files, the environment or the terminal, never from the
     * command line, because every user of a machine can read the arguments of its processes.
     */
    static final class ServerOptions {
        private static final String DEFAULT_URL = "http://127.0.0.1:3000";
        private static final String DEFAULT_USERNAME = "iggy";
        private static final Set<String> SCHEMES = Set.of("http", "https");
        /** The help lists the options of the command itself first. */
        private static final int LAST = 100;

        @Option(
                names = "--profile",
                order = LAST,
                paramLabel = "PROFILE",
                description =
                        "Use the connection saved under this name. Default: KEPTLOG_CLIENT_PROFILE, else the profile"
                                + " in use, unless --url or KEPTLOG_CLIENT_URL is set.")
        private @Nullable String profile;

        @Option(
                names = "--url",
                order = LAST,
                paramLabel = "URL",
                description =
                        "Address of the server, or of several brokers, separated by commas. Default: KEPTLOG_CLIENT_URL, else "
                                + DEFAULT_URL + ".")
        private @Nullable String url;

        @Option(
                names = "--username",
                order = LAST,
                paramLabel = "NAME",
                description = "Default: KEPTLOG_CLIENT_USERNAME, else KEPTLOG_ROOT_USERNAME, else " + DEFAULT_USERNAME
                        + ". The password comes from --password-file, else KEPTLOG_CLIENT_PASSWORD, else"
                        + " KEPTLOG_ROOT_PASSWORD, else a prompt.")
        private @Nullable String username;

        @Option(
                names = "--password-file",
                order = LAST,
                paramLabel = "FILE",
                description = "File with the password in its first line.")
        private @Nullable Path passwordFile;

        @Option(
                names = "--token-file",
                order = LAST,
                paramLabel = "FILE",
                description =
                        "File with a personal access token in its first line, used instead of a username and password."
                                + " Default: KEPTLOG_CLIENT_TOKEN.")
        private @Nullable Path tokenFile;

        @Option(
                names = "--ca-file",
                order = LAST,
                paramLabel = "FILE",
                description =
                        "PEM file with the CA certificates to trust for https, instead of those of the Java runtime."
                                + " Default: KEPTLOG_CLIENT_CA_FILE.")
        private @Nullable Path caFile;

        private final Map<String, String> environment;

        ServerOptions() {
            this(System.getenv());
        }

        ServerOptions(Map<String, String> environment) {
            this.environment = environment;
        }

        /**
         * Creates the client; sends no request yet.
         *
         * @throws IOException a file cannot be read, or there is no password
         */
        ServerClient connect() throws IOException {
            List<URI> servers = addresses();
            return new ServerClient(servers, credentials(servers.getFirst()), authorities());
        }

        /** Whether an argument names the server. */
        boolean isChosen() {
            return url != null || profile != null;
        }

        List<URI> addresses() throws IOException {
            applyProfile();
            return urls();
        }

        /** Call {@link #addresses} first, which reads the profile. */
        @Nullable
        Path authorities() {
            return caFile != null ? caFile : variable("CA_FILE").map(Path::of).orElse(null);
        }

        /** Options win over the profile. A secret only goes to the servers of its profile. */
        private void applyProfile() throws IOException {
            String name = profile != null ? profile : variable("PROFILE").orElse(null);
            if (name == null && (url != null || variable("URL").isPresent())) {
                return;
            }
            Profiles profiles = Profiles.load(environment);
            Profile saved = name == null ? profiles.current() : profiles.get(name);
            boolean isItsServer =
                    url == null || (saved.url() != null && parse(saved.url()).containsAll(parse(url)));
            url = url != null ? url : saved.url();
            caFile = caFile != null ? caFile : saved.caFile();
            if (isItsServer && username == null && passwordFile == null && tokenFile == null) {
                username = saved.username();
                passwordFile = saved.passwordFile();
                tokenFile = saved.tokenFile();
            }
        }

        /** These options as a profile. */
        Profile profile() throws IOException {
            requireOneSecret();
            return new Profile(
                    urls().stream().map(URI::toString).collect(Collectors.joining(",")),
                    username,
                    absolute(passwordFile),
                    absolute(tokenFile),
                    absolute(caFile));
        }

        private static @Nullable Path absolute(@Nullable Path file) throws IOException {
            if (file != null && !Files.exists(file)) {
                throw new NoSuchFileException(file.toString());
            }
            return file == null ? null : file.toAbsolutePath().normalize();
        }

        private List<URI> urls() throws IOException {
            return parse(url != null ? url : variable("URL").orElse(DEFAULT_URL));
        }

        private static List<URI> parse(String list) throws IOException {
            if (list.contains("@")) {
                // Without the URL, because it probably contains a password.
                throw new ServerCommand.Misuse(
                        "A server URL must not contain a username or password. Use --username, and"
                                + " --password-file or KEPTLOG_CLIENT_PASSWORD.");
            }
            List<URI> servers = new ArrayList<>();
            for (String one : list.split(",", -1)) {
                servers.add(parseOne(one.strip()));
            }
            return servers;
        }

        private static URI parseOne(String given) throws IOException {
            try {
                URI server = URI.create(given);
                if (server.getHost() != null && SCHEMES.contains(String.valueOf(server.getScheme()))) {
                    return server;
                }
            } catch (IllegalArgumentException e) {
                // The same message as for a URL of another kind.
            }
            throw new IOException("Invalid server URL '" + given + "' (--url or KEPTLOG_CLIENT_URL). Use a URL such as "
                    + DEFAULT_URL + ".");
        }

        private Optional<String> variable(String name) {
            return Optional.ofNullable(environment.get("KEPTLOG_CLIENT_" + name))
                    .filter(value -> !value.isEmpty());
        }

        private void requireOneSecret() throws ServerCommand.Misuse {
            if (tokenFile != null && passwordFile != null) {
                throw new ServerCommand.Misuse("Use either --token-file or --password-file, not both.");
            }
        }

        Credentials credentials(URI server) throws IOException {
            requireOneSecret();
            if (tokenFile != null) {
                return token(firstLine(tokenFile), tokenFile.toString());
            }
            Optional<String> token = passwordFile == null && username == null ? variable("TOKEN") : Optional.empty();
            if (token.isPresent()) {
                return token(token.get().strip(), "KEPTLOG_CLIENT_TOKEN");
            }
            String name = username != null
                    ? username
                    : variable("USERNAME")
                            .orElseGet(() -> environment.getOrDefault("KEPTLOG_ROOT_USERNAME", DEFAULT_USERNAME));
            if (passwordFile != null) {
                return Credentials.password(name, firstLine(passwordFile), passwordFile.toString());
            }
            for (String variable : List.of("KEPTLOG_CLIENT_PASSWORD", "KEPTLOG_ROOT_PASSWORD")) {
                String password = environment.getOrDefault(variable, "");
                if (!password.isEmpty()) {
                    return Credentials.password(name, password, variable);
                }
            }
            return PasswordPrompt.ask("Password of " + name + " at " + server + ": ")
                    .map(typed -> Credentials.password(name, typed, "the prompt"))
                    .orElseThrow(() -> new IOException("No password or token. Set KEPTLOG_CLIENT_PASSWORD or"
                            + " KEPTLOG_CLIENT_TOKEN, or use --password-file or --token-file."));
        }

        /** The JDK refuses other characters with an error that repeats the token. */
        private static Credentials token(String token, String source) throws ServerCommand.Misuse {
            if (!token.matches("\\p{Graph}+")) {
                throw new ServerCommand.Misuse("The token in " + source + " contains characters that no token has.");
            }
            return Credentials.token(token, source);
        }

        static String firstLine(Path file) throws IOException {
            try (var lines = Files.lines(file)) {
                return lines.findFirst()
                        .map(String::strip)
                        .filter(line -> !line.isEmpty())
                        .orElseThrow(() -> new IOException("The first line of " + file + " is empty."));
            }
        }
    }

    /** A command that sends requests to a server. {@link Commands} turns its exceptions into one line on standard error and an exit code. */
    abstract static class ServerCommand implements Callable<Integer> {
        static final int DONE = 0;
        static final int REFUSED = 1;
        static final int NO_ANSWER = 2;
        static final String EXIT_CODES =
                "Exit code: 0 done, 1 the server refused the request or the command could not finish, 2 the server is not"
                        + " reachable or the arguments are invalid.";

        @Mixin
        private final ServerOptions server = new ServerOptions();

        protected abstract void run(ServerClient client) throws IOException, InterruptedException;

        @Override
        public final Integer call() throws IOException, InterruptedException {
            try (ServerClient client = server.connect()) {
                run(client);
                return DONE;
            }
        }

        /** The arguments are valid and the server has answered, but there is nothing that the command could do. */
        static final class Impossible extends IOException {
            Impossible(String why) {
                super(why);
            }
        }

        /** Invalid arguments. */
        static final class Misuse extends IOException {
            Misuse(String why) {
                super(why);
            }
        }
    }

    /** How a command prints the server's response. */
    static final class OutputOption {
        enum Format {
            text,
            json
        }

        @Option(
                names = {"-o", "--output"},
                paramLabel = "FORMAT",
                defaultValue = "text",
                description = "text (default) or json.")
        private Format format = Format.text;

        @Option(names = "--json", hidden = true, description = "The same as -o json.")
        private boolean json;

        boolean isJson() {
            return json || format == Format.json;
        }

        void print(Object result, String text) {
            System.out.println(isJson() ? Output.json(result) : text);
        }

        /** Prints a line for people. With JSON it goes to standard error. */
        void note(String text) {
            (isJson() ? System.err : System.out).println(text);
        }

        /** For a change that the server confirms with an empty response. */
        void printDone(String done, String what, String text) {
            System.out.println(isJson() ? Output.json(Map.of(done, what)) : text);
        }

        void print(JsonNode response, Table table, Function<JsonNode, List<String>> row) {
            System.out.println(isJson() ? response.toString() : table.text(response, row));
            if (!isJson() && response.isEmpty()) {
                System.err.println("(none)");
            }
        }
    }

    /** Looks up the names of streams and topics, each once. A name is empty when it was deleted or this user may not see it. */
    static final class Names {
        private final ServerClient client;
        private final Map<String, String> byPath = new HashMap<>();

        Names(ServerClient client) {
            this.client = client;
        }

        String stream(String id) {
            return byPath.computeIfAbsent(ServerClient.path("streams", id), this::lookUp);
        }

        String topic(String streamId, String id) {
            return byPath.computeIfAbsent(ServerClient.path("streams", streamId, "topics", id), this::lookUp);
        }

        private String lookUp(String path) {
            try {
                return client.get(path).path("name").asString("");
            } catch (IOException e) {
                // The IDs are printed as well, so the output is still useful.
                return "";
            }
        }
    }

    /** The values of --ack, for completion. */
    static final class Acks implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return List.of("replicated", "none").iterator();
        }
    }

    /** The durability levels, for completion. */
    static final class Levels implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return List.of("replicated", "persisted").iterator();
        }
    }

    /** Reads a length of time such as 500ms, 5s or 2m. A number without a unit means seconds. */
    static final class Time implements ITypeConverter<Duration> {
        private static final Pattern FORM = Pattern.compile("([0-9]*\\.?[0-9]+) ?(ms|s|m|h|d|)");

        @Override
        public Duration convert(String text) {
            Matcher time = FORM.matcher(text);
            if (!time.matches()) {
                throw new TypeConversionException("'" + text + "' is not a time such as 500ms, 5s, 2m or 1h");
            }
            Duration unit =
                    switch (time.group(2)) {
                        case "ms" -> Duration.ofMillis(1);
                        case "m" -> Duration.ofMinutes(1);
                        case "h" -> Duration.ofHours(1);
                        case "d" -> Duration.ofDays(1);
                        default -> Duration.ofSeconds(1);
                    };
            return Duration.ofNanos(Math.round(Double.parseDouble(time.group(1)) * (double) unit.toNanos()));
        }
    }

    /** The parameters STREAM and TOPIC. */
    static final class TopicName {
        @Parameters(index = "0", paramLabel = "STREAM", description = "Name or ID of the stream.")
        private String stream = "";

        @Parameters(index = "1", paramLabel = "TOPIC", description = "Name or ID of the topic.")
        private String topic = "";

        String streamPath() {
            return ServerClient.path("streams", stream);
        }

        String topic() {
            return topic;
        }

        String path() {
            return ServerClient.path("streams", stream, "topics", topic);
        }

        void requireUnambiguous(ServerClient client) throws IOException {
            SharedOptions.requireUnambiguous(client, "/streams", "name", stream);
            SharedOptions.requireUnambiguous(client, streamPath() + "/topics", "name", topic);
        }

        int partitionCount(ServerClient client) throws IOException {
            return client.get(path()).path("partitions_count").asInt();
        }

        /** The given partition, or all partitions of the topic when it is null. */
        int[] partitions(ServerClient client, @Nullable Integer partition) throws IOException {
            if (partition != null) {
                return new int[] {partition};
            }
            try {
                return IntStream.range(0, partitionCount(client)).toArray();
            } catch (ServerClient.ServerRefused e) {
                if (e.status() == HttpURLConnection.HTTP_FORBIDDEN) {
                    System.err.println("You may not list the partitions of " + this + ". Choose one with --partition.");
                }
                throw e;
            }
        }

        /** Like {@link #partitions}, and warns of damage. */
        int[] partitionsToRead(ServerClient client, @Nullable Integer partition) throws IOException {
            int[] partitions = partitions(client, partition);
            if (partitions.length == 0) {
                throw new ServerCommand.Impossible(
                        "Topic " + this + " has no partitions. " + TopicCommand.NO_PARTITIONS);
            }
            warnOfProblems(client);
            return partitions;
        }

        /** Counts and the newest messages end where damage begins, so they look fine without this. */
        void warnOfProblems(ServerClient client) throws IOException {
            try {
                for (JsonNode problem : client.get(path() + "/durability").path("problems")) {
                    System.err.println("PROBLEM: " + problem.asString());
                }
            } catch (ServerClient.ServerRefused e) {
                // Polling needs fewer permissions. A missing topic or wrong credentials fail the next request too.
                if (e.status() >= HttpURLConnection.HTTP_INTERNAL_ERROR) {
                    System.err.println("Could not check " + this + " for damage: " + e.getMessage());
                }
            }
        }

        @Override
        public String toString() {
            return stream + "/" + topic;
        }
    }

    /** A consumer or a consumer group, and its stored offsets. A command takes it as an argument group. */
    static final class ConsumerName {
        @Option(names = "--consumer", paramLabel = "NAME", description = "Name or ID of the consumer.")
        private @Nullable String consumer;

        @Option(names = "--group", paramLabel = "NAME", description = "Name or ID of a consumer group.")
        private @Nullable String group;

        String id() {
            return group != null ? group : String.valueOf(consumer);
        }

        /** A consumer and a group can have the same name, but each has its own offsets. */
        void warnIfAlsoAGroup(ServerClient client, TopicName topic) throws IOException {
            if (group != null) {
                return;
            }
            try {
                client.get(topic.path() + ServerClient.path("consumer-groups", id()));
                System.err.println(
                        "Note: there is also a group " + id() + ", with its own offsets. To choose it, use --group.");
            } catch (ServerClient.ServerRefused e) {
                // There is no such group, or this user may not see it.
                if (e.status() != HttpURLConnection.HTTP_NOT_FOUND && e.status() != HttpURLConnection.HTTP_FORBIDDEN) {
                    throw e;
                }
            }
        }

        private String kind() {
            return group == null ? "consumer" : "consumer_group";
        }

        private String query(int partition) {
            return "?consumer_kind=" + kind() + "&partition_id=" + partition;
        }

        JsonNode offset(ServerClient client, TopicName topic, int partition) throws IOException {
            return client.get(topic.path() + "/consumer-offsets" + query(partition) + "&consumer_id="
                    + ServerClient.encoded(id()));
        }

        /** @param context the incarnation of the partition to which the offset belongs; null for the present one */
        void store(ServerClient client, TopicName topic, int partition, long offset, @Nullable JsonNode context)
                throws IOException, InterruptedException {
            Map<String, @Nullable Object> body = new LinkedHashMap<>();
            body.put("consumer_id", id());
            body.put("consumer_kind", kind());
            body.put("partition_id", partition);
            body.put("offset", offset);
            body.put("context", context);
            client.json("PUT", topic.path() + "/consumer-offsets", body);
        }

        void deleteOffset(ServerClient client, TopicName topic, int partition)
                throws IOException, InterruptedException {
            client.delete(topic.path() + ServerClient.path("consumer-offsets", id()) + query(partition));
        }
    }

    /** The data directory of commands that work on files. */
    static final class DataDirOption {
        @Option(
                names = "--data-dir",
                paramLabel = "DIR",
                description = "Data directory of the server. Default: KEPTLOG_DATA_DIR, else ./data.")
        Path directory = defaultDirectory(System.getenv());

        /** Refuses root in the directory of another user, whose server could not read the files that root creates. */
        void requireOwner() throws IOException {
            String owner = Files.getOwner(directory.resolve("format")).getName();
            if ("root".equals(System.getProperty("user.name")) && !owner.equals("root")) {
                throw new IOException(directory + " belongs to user " + owner
                        + ", who could not read files created by root. Run the command as that user.");
            }
        }

        static Path defaultDirectory(Map<String, String> environment) {
            return Path.of(environment.getOrDefault("KEPTLOG_DATA_DIR", "./data"));
        }
    }
}
