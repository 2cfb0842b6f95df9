// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.Levels;
import io.keptlog.cli.client.NumericNames;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.Quantities;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Month;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;

@Command(
        name = "topic",
        description = "Creates, lists, shows, changes, flushes, purges and deletes topics.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel =
                "(create | list | show | consumers | update | add-partitions | flush | purge | delete)")
public final class TopicCommand {
    private static final String DURABILITY = "durability";
    private static final String OFFSET_DURABILITY = "consumer_offset_durability";
    private static final Table FLUSHED = new Table("PARTITION", "PERSISTED END");
    static final Table TOPICS =
            new Table("ID", "NAME", "PARTITIONS", "MESSAGES", "SIZE", "DURABILITY", "OFFSET DURABILITY");
    private static final String COMPRESSION = "compression_algorithm";
    private static final Table OPTIONS = new Table("OPTION", "VALUE", "SOURCE");
    private static final Table PARTITIONS = new Table("PARTITION", "MESSAGES", "NEWEST OFFSET", "SEGMENTS", "SIZE");
    private static final Table CONSUMERS =
            new Table("NAME", "KIND", "PARTITION", "STORED OFFSET", "NEWEST OFFSET", "LAG");
    private static final String UNLIMITED = Long.toUnsignedString(-1);

    @Command(
            description = "Creates a topic. Its durability cannot be changed later.",
            footer = "Example: keptlog topic create shop orders -c message_expiry='7 days'")
    void create(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin TopicName topic,
            @Option(
                            names = {"-p", "--partitions"},
                            paramLabel = "N",
                            defaultValue = "1",
                            description = "Number of partitions. Default: 1.")
                    int partitions,
            @Option(
                            names = "--durability",
                            paramLabel = "LEVEL",
                            completionCandidates = Levels.class,
                            description = "What an acknowledged message survives. replicated: a crash of the"
                                    + " server. persisted (default): a power failure as well.")
                    @Nullable
                    String durability,
            @Option(
                            names = {"--consumer-offset-durability", "--offset-durability"},
                            paramLabel = "LEVEL",
                            completionCandidates = Levels.class,
                            description =
                                    "The same for stored consumer offsets. Default: persisted, whatever --durability says.")
                    @Nullable
                    String offsetDurability,
            @Option(
                            names = {"-c", "--option"},
                            paramLabel = "KEY=VALUE",
                            description = "An option of the topic, for example -c message_expiry='7 days' or"
                                    + " -c segment_size='128 MiB'. 'topic show' lists all options.")
                    @Nullable
                    Map<String, String> options)
            throws IOException, InterruptedException {
        NumericNames.requireName(topic.topic());
        requireUnit(options);
        Map<String, String> chosen = new HashMap<>(options == null ? Map.of() : options);
        choose(chosen, DURABILITY, durability);
        choose(chosen, OFFSET_DURABILITY, offsetDurability);
        // The route's own default is that of Iggy.
        chosen.putIfAbsent(DURABILITY, "persisted");
        chosen.putIfAbsent(OFFSET_DURABILITY, "persisted");
        try (ServerClient client = server.connect()) {
            JsonNode created =
                    client.json("POST", topic.streamPath() + "/topics", newTopic(topic.topic(), partitions, chosen));
            output.print(
                    created,
                    "Created topic " + topic + " with "
                            + created.path("partitions_count").asString()
                            + (partitions == 1 ? " partition: " : " partitions: ") + DURABILITY + " "
                            + option(created, DURABILITY) + ", " + OFFSET_DURABILITY + " "
                            + option(created, OFFSET_DURABILITY) + ".");
            if (partitions == 0) {
                System.err.println(TopicName.NO_PARTITIONS);
            }
        }
    }

    /** The API reads a plain number as microseconds, which would delete messages far sooner than anybody means. */
    private static void requireUnit(@Nullable Map<String, String> options) throws Misuse {
        String expiry = options == null ? "" : options.getOrDefault("message_expiry", "");
        if (Quantities.lacksUnit(expiry)) {
            throw new Misuse("message_expiry needs a unit." + Quantities.durationHint(expiry));
        }
    }

    /** The body of a request that creates a topic. */
    public static Map<String, Object> newTopic(String name, int partitions, Map<String, String> options) {
        return Map.of("name", name, "partitions_count", partitions, "options", options);
    }

    private static String option(JsonNode topic, String key) {
        return topic.path("options").path(key).path("value").asString("");
    }

    @Command(aliases = "ls", description = "Lists the topics of a stream.")
    void list(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = "Name or ID of the stream.") String stream)
            throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode all = client.get(ServerClient.path("streams", stream, "topics"));
            if (all.isEmpty()) {
                // The topics of a missing stream are an empty list. This request fails when the stream does not exist.
                client.get(ServerClient.path("streams", stream));
            }
            output.print(all, TOPICS, TopicCommand::row);
            warnOfDamage(client, stream, all);
        }
    }

    /** The counts of a damaged topic end where the damage begins, so they look fine without this. */
    static void warnOfDamage(ServerClient client, String stream, JsonNode topics) throws IOException {
        try {
            List<JsonNode> open = client.get("/recovery")
                    .valueStream()
                    .filter(report -> report.path("open").asBoolean(false))
                    .toList();
            if (open.isEmpty()) {
                return;
            }
            JsonNode streamId = client.get(ServerClient.path("streams", stream)).path("id");
            for (JsonNode topic : topics) {
                if (open.stream()
                        .anyMatch(report -> report.path("stream_id").equals(streamId)
                                && report.path("topic_id").equals(topic.path("id")))) {
                    Output.notice("PROBLEM: Topic " + topic.path("name").asString()
                            + " has an open recovery report, so messages may be missing. 'keptlog explain' says more.");
                }
            }
        } catch (ServerRefused e) {
            // Listing topics needs fewer permissions.
            if (e.status() >= HttpURLConnection.HTTP_INTERNAL_ERROR) {
                Output.notice("Could not check the topics for damage: " + e.getMessage());
            }
        }
    }

    static List<String> row(JsonNode topic) {
        return List.of(
                topic.path("id").asString(),
                topic.path("name").asString(),
                topic.path("partitions_count").asString(),
                topic.path("messages_count").asString(),
                Output.size(topic.path("size")),
                option(topic, DURABILITY),
                option(topic, OFFSET_DURABILITY));
    }

    @Command(
            description =
                    "Shows a topic, its options and its partitions. Without -o, prints JSON unless the output is a terminal.")
    void show(@Mixin ServerOptions server, @Mixin OutputOption output, @Mixin TopicName topic) throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode found = client.get(topic.path());
            output.printForReader(
                    found,
                    summary("Topic", found) + PARTITIONS.text(found.path("partitions"), TopicCommand::partition));
            topic.warnOfProblems(client);
        }
    }

    /** The name, contents and options of a topic or a stream, followed by an empty line. */
    static String summary(String kind, JsonNode resource) {
        JsonNode options = resource.path("options");
        return Output.heading(kind + " " + resource.path("name").asString(), resource) + "\n"
                + Output.count(resource.path("messages_count").asLong(0), "message") + ", "
                + sizes(resource)
                + (resource.has("carried_size")
                        ? ", and " + Output.size(resource.path("carried_size")) + " of carried jobs"
                        : "")
                + "\n\n"
                + (options.isEmpty() ? "" : OPTIONS.text(options.properties(), TopicCommand::optionRow) + "\n\n");
    }

    private static String sizes(JsonNode resource) {
        JsonNode stored = resource.path("size");
        JsonNode original = resource.path("original_size");
        return original.isMissingNode() || original.equals(stored)
                ? Output.size(stored)
                : Output.size(stored) + " stored, " + Output.size(original) + " before compression";
    }

    private static List<String> optionRow(Map.Entry<String, JsonNode> option) {
        JsonNode setting = option.getValue();
        return List.of(
                option.getKey(),
                readable(option.getKey(), setting.path("value").asString("")),
                setting.path("explicit").asBoolean(false) ? "set" : "default");
    }

    private static String readable(String key, String value) {
        if (key.equals(COMPRESSION) && !value.equals("none")) {
            return value + " (not applied)";
        }
        if (!value.matches("[0-9]{1,18}")) {
            return value.equals(UNLIMITED) ? "unlimited" : value;
        }
        return switch (key) {
            case "message_expiry" -> retention(Long.parseLong(value));
            case "max_topic_size", "segment_size", "size_of_messages_required_to_save" ->
                Output.size(Long.parseLong(value));
            default -> value;
        };
    }

    /** In the largest unit that needs no rounding. */
    private static String retention(long micros) {
        long monthMicros = Quantities.YEAR_MICROS / Month.values().length;
        if (micros > 0 && micros % monthMicros == 0) {
            return micros % Quantities.YEAR_MICROS == 0
                    ? Output.count(micros / Quantities.YEAR_MICROS, "year")
                    : Output.count(micros / monthMicros, "month");
        }
        TimeUnit unit = Stream.of(TimeUnit.DAYS, TimeUnit.HOURS, TimeUnit.MINUTES, TimeUnit.SECONDS)
                .filter(one -> micros % one.toMicros(1) == 0)
                .findFirst()
                .orElse(TimeUnit.MICROSECONDS);
        return Output.count(
                micros / unit.toMicros(1), unit.name().toLowerCase(Locale.ROOT).replaceFirst("s$", ""));
    }

    private static List<String> partition(JsonNode partition) {
        long messages = partition.path("messages_count").asLong(0);
        return List.of(
                partition.path("id").asString(),
                Long.toString(messages),
                messages == 0 ? "-" : partition.path("current_offset").asString(),
                partition.path("segments_count").asString(),
                Output.size(partition.path("size")));
    }

    @Command(
            description =
                    "Lists the consumers and groups of a topic, with their lag in each partition where they have stored an offset.")
    void consumers(@Mixin ServerOptions server, @Mixin OutputOption output, @Mixin TopicName topic) throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode found = client.get(topic.path() + "/consumers");
            topic.warnOfProblems(client);
            output.print(found, CONSUMERS.text(found.path("consumers"), TopicCommand::consumer));
            if (!output.isJson() && found.path("consumers").isEmpty()) {
                System.err.println("(none)");
            } else if (!output.isJson()) {
                output.note("A consumer is listed only for the partitions in which it has stored an offset.");
            }
            if (found.path("more").asBoolean(false)) {
                output.note("There are more consumers than the server lists.");
            }
        }
    }

    private static List<String> consumer(JsonNode position) {
        return List.of(
                position.path(position.hasNonNull("consumer_name") ? "consumer_name" : "consumer_id")
                        .asString(),
                position.path("consumer_kind").asString().replace('_', ' '),
                position.path("partition_id").asString(),
                position.path("stored_offset").asString(),
                position.path("current_offset").asString(),
                position.path("lag").asString());
    }

    @Command(
            description = "Changes a topic. Options that you don't name keep their values.",
            footer = "Example: keptlog topic update shop orders -c message_expiry='30 days' --reset max_topic_size")
    void update(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin TopicName topic,
            @Option(names = "--name", paramLabel = "NAME", description = "New name of the topic.") @Nullable
                    String name,
            @Option(
                            names = {"-c", "--option"},
                            paramLabel = "KEY=VALUE",
                            description = "An option to change, such as message_expiry or max_topic_size.")
                    @Nullable
                    Map<String, String> options,
            @Option(names = "--reset", paramLabel = "KEY", description = "An option that returns to its default.")
                    @Nullable
                    List<String> reset)
            throws IOException, InterruptedException {
        NumericNames.requireName(name);
        requireUnit(options);
        Map<String, Object> changes = new HashMap<>();
        if (name != null) {
            changes.put("name", name);
        }
        if (options != null) {
            changes.put("options", options);
        }
        if (reset != null) {
            changes.put("reset", reset);
        }
        if (changes.isEmpty()) {
            throw new Misuse("Nothing to change. Use --name, --option or --reset.");
        }
        try (ServerClient client = server.connect()) {
            topic.requireUnambiguous(client);
            client.json("PUT", topic.path(), changes);
            output.printDone("updated", topic.toString(), "Updated topic " + topic + ".");
        }
    }

    @Command(
            name = "add-partitions",
            description =
                    "Adds partitions to a topic. That moves keys to other partitions, so it is refused while the name of an unfinished job would move, or its key in an ordered group. It warns of consumers for which retention will not wait in the new partitions.",
            footer = "Example: keptlog topic add-partitions shop orders 2")
    void addPartitions(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin TopicName topic,
            @Parameters(index = "2", paramLabel = "COUNT", description = "How many partitions to add.") int count,
            @Option(names = "--dry-run", description = "Only check the jobs, and name the consumers.") boolean dryRun)
            throws IOException, InterruptedException {
        if (count < 1) {
            // The API's code for this is too_many_partitions.
            throw new Misuse("COUNT must be at least 1.");
        }
        try (ServerClient client = server.connect()) {
            topic.requireUnambiguous(client);
            if (dryRun) {
                client.json("POST", topic.path() + "/partitions", Map.of("partitions_count", count, "dry_run", true));
                output.printDone(
                        "checked",
                        topic.toString(),
                        "Would add " + Output.count(count, "partition") + " to topic " + topic + ".");
                return;
            }
            client.json("POST", topic.path() + "/partitions", Map.of("partitions_count", count));
            output.printDone(
                    "updated",
                    topic.toString(),
                    "Added " + Output.count(count, "partition") + " to topic " + topic + ".");
        }
    }

    @Command(description = "Waits until all messages so far are on stable storage.")
    void flush(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin TopicName topic,
            @Option(names = "--partition", paramLabel = "N", description = "Only this partition.") @Nullable
                    Integer partition)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            ArrayNode flushed = Output.JSON.createArrayNode();
            for (int one : topic.partitions(client, partition)) {
                flushed.add(client.json("POST", topic.path() + "/partitions/" + one + "/flush", Map.of()));
            }
            output.print(flushed, FLUSHED, TopicCommand::flushed);
        }
    }

    private static List<String> flushed(JsonNode partition) {
        return List.of(
                partition.path("partition_id").asString(),
                partition.path("persisted_end_offset").asString());
    }

    @Command(description = "Deletes all messages and stored offsets of a topic. Offsets start at 0 again.")
    void purge(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin TopicName topic,
            @Option(names = "--yes", description = "Confirm the deletion.") boolean sure)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            if (!sure) {
                throw new Misuse(
                        "Nothing was deleted. Add --yes to delete all messages and stored offsets of " + topic + ".");
            }
            topic.requireUnambiguous(client);
            client.delete(topic.path() + "/purge");
            output.printDone("purged", topic.toString(), "Purged topic " + topic + ".");
        }
    }

    @Command(description = "Deletes a topic with all its messages.")
    void delete(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin TopicName topic,
            @Option(names = "--yes", description = "Confirm the deletion.") boolean sure)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            if (!sure) {
                throw new Misuse("Nothing was deleted. Add --yes to delete topic " + topic + " and all its messages.");
            }
            topic.requireUnambiguous(client);
            client.delete(topic.path());
            output.printDone("deleted", topic.toString(), "Deleted topic " + topic + ".");
        }
    }

    private static void choose(Map<String, String> options, String name, @Nullable String value) {
        String other = value == null ? null : options.put(name, value);
        if (other != null && !other.equalsIgnoreCase(value)) {
            Output.warn(name + " has two values. It will be " + value + "; --option " + name + "=" + other
                    + " is ignored.");
        }
    }
}
