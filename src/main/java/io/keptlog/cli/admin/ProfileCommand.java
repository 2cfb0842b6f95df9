// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.Profiles;
import io.keptlog.cli.client.Profiles.Profile;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

@Command(
        name = "profile",
        description = "Saves the address of a server and where its credentials are, under a name.",
        synopsisSubcommandLabel = "(create | use | list | delete)")
public final class ProfileCommand {
    private static final Table PROFILES = new Table("CURRENT", "NAME", "URL", "USERNAME", "CREDENTIALS FILE");

    @Command(
            description = "Creates or replaces a profile and uses it from now on.",
            footer =
                    "Example: keptlog profile create prod --url https://keptlog.example.com --token-file ~/.keptlog-token")
    void create(
            @Parameters(paramLabel = "NAME", description = "Name of the profile.") String name,
            @Mixin ServerOptions server,
            @Mixin OutputOption output)
            throws IOException {
        Profiles.load(System.getenv()).put(name, server.profile());
        output.printDone("created", name, "Created profile " + name + "; it is in use now.");
    }

    @Command(description = "Uses a profile from now on.")
    void use(
            @Parameters(paramLabel = "PROFILE", description = "Name of the profile.") String name,
            @Mixin OutputOption output)
            throws IOException {
        Profiles.load(System.getenv()).use(name);
        output.printDone("current", name, "Using profile " + name + ".");
    }

    @Command(aliases = "ls", description = "Lists all profiles.")
    void list(@Mixin OutputOption output) throws IOException {
        Profiles profiles = Profiles.load(System.getenv());
        List<JsonNode> all = profiles.all().entrySet().stream()
                .map(one -> profile(one.getKey(), one.getValue(), one.getKey().equals(profiles.currentName())))
                .toList();
        output.print(Output.JSON.valueToTree(all), PROFILES, ProfileCommand::row);
    }

    private static JsonNode profile(String name, Profile profile, boolean current) {
        ObjectNode node = Output.JSON.valueToTree(profile);
        if (node.has("url")) {
            // Earlier versions saved a password that was part of the URL.
            node.put("url", node.path("url").asString().replaceAll("//[^/]*@", "//***@"));
        }
        // The file of profiles has URIs.
        for (String file : List.of("password_file", "token_file", "ca_file")) {
            if (node.has(file)) {
                node.put(file, Path.of(URI.create(node.path(file).asString())).toString());
            }
        }
        return node.put("name", name).put("current", current);
    }

    private static List<String> row(JsonNode profile) {
        return List.of(
                profile.path("current").asBoolean() ? "*" : "",
                profile.path("name").asString(),
                profile.path("url").asString(""),
                profile.path("username").asString(""),
                profile.path("token_file")
                        .asString(profile.path("password_file").asString("")));
    }

    @Command(description = "Deletes a profile.")
    void delete(
            @Parameters(paramLabel = "PROFILE", description = "Name of the profile.") String name,
            @Mixin OutputOption output)
            throws IOException {
        Profiles.load(System.getenv()).delete(name);
        output.printDone("deleted", name, "Deleted profile " + name + ".");
    }
}
