// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.Names;
import io.keptlog.cli.client.NumericNames;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.PasswordPrompt;
import io.keptlog.cli.terminal.SecretLine;
import io.keptlog.cli.terminal.Table;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.service.users.UserService;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

@Command(
        name = "user",
        description = "Creates, lists, shows and deletes users.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(create | list | show | permissions | identities | reset-password | delete)")
public final class UserCommand {
    private static final Table USERS = new Table("ID", "NAME", "STATUS");
    private static final String USER = "Name or ID of the user.";
    private static final String PERMISSIONS =
            "JSON file such as {\"global\": {\"read_streams\": true, \"send_messages\": true}},"
                    + " or the output of 'keptlog user show -o json'. For one topic, by names or IDs:"
                    + " {\"global\": {}, \"streams\": {\"shop\": {\"topics\": {\"orders\": {\"read_topic\": true}}}}}.";

    private static final String IDENTITIES =
            "JSON file such as [{\"issuer\": \"company\", \"claims\": {\"groups\": \"operators\"}}],"
                    + " or the output of 'keptlog user show -o json'.";

    @Command(description = "Creates a user.")
    void create(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "USER", description = "Name of the new user.") String user,
            @Option(
                            names = "--new-password-file",
                            paramLabel = "FILE",
                            description = "File with the new user's password in its first line. Default: a prompt.")
                    @Nullable
                    Path password,
            @Option(names = "--permissions", paramLabel = "FILE", description = PERMISSIONS + " Default: none.")
                    @Nullable
                    Path permissions,
            @Option(
                            names = "--identities",
                            paramLabel = "FILE",
                            description = IDENTITIES + " The user then needs no password.")
                    @Nullable
                    Path identities)
            throws IOException, InterruptedException {
        NumericNames.requireName(user);
        try {
            UserService.requireUsername(user);
        } catch (KeptlogException e) {
            throw new Misuse(e.reason());
        }
        Map<String, Object> body = new HashMap<>();
        body.put("username", user);
        if (identities != null) {
            body.put("identities", identitiesIn(identities));
        }
        JsonNode granted = permissions == null ? null : json(permissions);
        String fromFile = password == null ? null : SecretLine.of(password).value();
        try (ServerClient client = server.connect()) {
            if (granted != null) {
                body.put("permissions", withIds(client, granted));
            }
            if (fromFile != null || identities == null) {
                body.put("password", fromFile != null ? fromFile : askForPassword(client, user));
            }
            JsonNode created = client.json("POST", "/users", body);
            output.print(
                    created,
                    "Created user " + user + " (ID " + created.path("id").asString() + ").");
        }
    }

    /** Asks the server first, so that nobody types a password twice in vain. */
    private static String askForPassword(ServerClient client, String user) throws IOException {
        try {
            client.get(ServerClient.path("users", user));
            throw new Impossible("A user named '" + user + "' already exists.");
        } catch (ServerRefused e) {
            // Status 400: not every name can be part of a path.
            if (e.status() != HttpURLConnection.HTTP_NOT_FOUND && e.status() != HttpURLConnection.HTTP_BAD_REQUEST) {
                throw e;
            }
        }
        return PasswordPrompt.askNew(user)
                .orElseThrow(() -> new Misuse("No password for the new user. Use --new-password-file."));
    }

    private static JsonNode json(Path file) throws IOException {
        try {
            JsonNode content = Output.JSON.readTree(Files.readAllBytes(file));
            if (!content.isObject()) {
                throw new IOException(file + " must contain a JSON object; {} removes all permissions.");
            }
            JsonNode permissions = content.has("permissions") ? content.path("permissions") : content;
            requireKnown(permissions, Permissions.class);
            requireKnown(permissions.path("global"), Permissions.GlobalPermissions.class);
            for (JsonNode stream : permissions.path("streams")) {
                requireKnown(stream, Permissions.StreamPermissions.class);
                for (JsonNode topic : stream.path("topics")) {
                    requireKnown(topic, Permissions.TopicPermissions.class);
                }
            }
            if (permissions.path("global") instanceof ObjectNode global && !global.has("manage_jobs")) {
                // Otherwise the server could take the file for an update from a client of Iggy, which keeps
                // manage_jobs.
                global.put("manage_jobs", false);
            }
            return permissions;
        } catch (JacksonException e) {
            throw new IOException(file + " is not valid JSON: " + e.getOriginalMessage(), e);
        }
    }

    /** The server takes only IDs. Changes its argument. */
    private static JsonNode withIds(ServerClient client, JsonNode permissions) throws IOException {
        replaceNames(client, "/streams", permissions.path("streams"));
        for (var stream : permissions.path("streams").properties()) {
            replaceNames(
                    client,
                    ServerClient.path("streams", stream.getKey(), "topics"),
                    stream.getValue().path("topics"));
        }
        return permissions;
    }

    private static void replaceNames(ServerClient client, String list, JsonNode entries) throws IOException {
        for (String name : List.copyOf(entries.propertyNames())) {
            if (name.matches("[0-9]+")) {
                continue;
            }
            String id;
            try {
                id = client.get(list + ServerClient.path(name)).path("id").asString();
            } catch (ServerRefused e) {
                throw new UncheckedIOException(
                        "Can't find the ID of '" + name + "' in the permissions. " + e.getMessage(), e);
            }
            if (entries.has(id)) {
                throw new Misuse(
                        "'" + name + "' appears more than once in the permissions: also by its ID, " + id + ".");
            }
            var byId = (ObjectNode) entries;
            byId.set(id, byId.remove(name));
        }
    }

    /** The server ignores unknown members. */
    private static void requireKnown(JsonNode given, Class<? extends Record> level) throws Misuse {
        List<String> known = Stream.of(level.getRecordComponents())
                .map(one -> one.getName().replaceAll("[A-Z]", "_$0").toLowerCase(Locale.ROOT))
                .toList();
        for (String name : given.propertyNames()) {
            if (!known.contains(name)) {
                throw new Misuse("Unknown name '" + name + "' in the permissions. Possible there: "
                        + String.join(", ", known) + ".");
            }
        }
    }

    @Command(aliases = "ls", description = "Lists all users.")
    void list(@Mixin ServerOptions server, @Mixin OutputOption output) throws IOException {
        try (ServerClient client = server.connect()) {
            output.print(client.get("/users"), USERS, UserCommand::row);
        }
    }

    private static List<String> row(JsonNode user) {
        return List.of(
                user.path("id").asString(),
                user.path("username").asString(),
                user.path("status").asString());
    }

    @Command(aliases = "describe", description = "Shows a user and its permissions.")
    void show(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "USER", description = USER) String user)
            throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode found = client.get(ServerClient.path("users", user));
            output.print(found, output.isJson() ? "" : describe(found, new Names(client)));
        }
    }

    private static String describe(JsonNode user, Names names) {
        var text =
                new StringBuilder(Output.heading("User " + user.path("username").asString(), user));
        text.append("\nStatus: " + user.path("status").asString());
        for (JsonNode identity : user.path("identities")) {
            text.append("\nIdentity: " + identity.path("issuer").asString() + " " + identity.path("claims"));
        }
        text.append("\nGlobal permissions: " + granted(user.at("/permissions/global")));
        for (var stream : user.at("/permissions/streams").properties()) {
            text.append(
                    "\nStream " + stream.getKey() + named(names.stream(stream.getKey())) + granted(stream.getValue()));
            for (var topic : stream.getValue().path("topics").properties()) {
                text.append("\n  Topic " + topic.getKey() + named(names.topic(stream.getKey(), topic.getKey()))
                        + granted(topic.getValue()));
            }
        }
        return text.toString();
    }

    private static String named(String name) {
        return name.isEmpty() ? ": " : " (" + name + "): ";
    }

    private static String granted(JsonNode permissions) {
        String names = permissions
                .propertyStream()
                .filter(one -> one.getValue().booleanValue(false))
                .map(Map.Entry::getKey)
                .collect(Collectors.joining(", "));
        return names.isEmpty() ? "none" : names;
    }

    @Command(description = "Replaces the permissions of a user.")
    void permissions(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "USER", description = USER) String user,
            @Parameters(paramLabel = "FILE", description = PERMISSIONS) Path permissions)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/users", "username", user);
            client.json(
                    "PUT",
                    ServerClient.path("users", user, "permissions"),
                    Map.of("permissions", withIds(client, json(permissions))));
            output.printDone("updated", user, "Changed the permissions of user " + user + ".");
        }
    }

    @Command(description = "Replaces the outside identities that can act as a user.")
    void identities(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "USER", description = USER) String user,
            @Parameters(paramLabel = "FILE", description = IDENTITIES + " [] removes all.") Path identities)
            throws IOException, InterruptedException {
        JsonNode list = identitiesIn(identities);
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/users", "username", user);
            client.json("PUT", ServerClient.path("users", user, "identities"), Map.of("identities", list));
            output.printDone("updated", user, "Changed the identities of user " + user + ".");
        }
    }

    @Command(
            name = "reset-password",
            description =
                    "Sets a new password for another user, and ends that user's sessions. Its tokens and access keys stay valid.")
    void resetPassword(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "USER", description = USER) String user,
            @Option(
                            names = "--new-password-file",
                            paramLabel = "FILE",
                            description = "File with the new password in its first line. Default: a prompt.")
                    @Nullable
                    Path file)
            throws IOException, InterruptedException {
        String fromFile = file == null ? null : SecretLine.of(file).value();
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/users", "username", user);
            // Ask the server first, so that nobody types a password twice for a user who does not exist.
            JsonNode found = client.get(ServerClient.path("users", user));
            String name = found.path("username").asString();
            String password = fromFile != null
                    ? fromFile
                    : PasswordPrompt.askNew(name)
                            .orElseThrow(() -> new Misuse("No new password. Use --new-password-file."));
            client.json(
                    "POST", ServerClient.path("users", user, "password", "reset"), Map.of("new_password", password));
            output.printDone("updated", user, "Reset the password of user " + name + ".");
        }
    }

    private static JsonNode identitiesIn(Path file) throws IOException {
        try {
            // Dropping one of two claims with the same name would let more people in.
            JsonNode content = Output.JSON
                    .reader()
                    .with(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                    .readTree(Files.readAllBytes(file));
            JsonNode list = content.isObject() ? content.path("identities") : content;
            if (!list.isArray()) {
                throw new IOException(file + " must contain a JSON list of identities; [] removes all.");
            }
            return list;
        } catch (JacksonException e) {
            throw new IOException(file + " is not valid JSON: " + e.getOriginalMessage(), e);
        }
    }

    @Command(
            description =
                    "Deletes a user with its tokens. An active user whose schedules, inboxes or dead letters would stop is refused.")
    void delete(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "USER", description = USER) String user,
            @Option(names = "--yes", description = "Confirm the deletion.") boolean sure)
            throws IOException, InterruptedException {
        if (!sure) {
            throw new Misuse("Nothing was deleted. Add --yes to delete user " + user + " and its tokens.");
        }
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/users", "username", user);
            client.delete(ServerClient.path("users", user));
            output.printDone("deleted", user, "Deleted user " + user + ".");
        }
    }
}
