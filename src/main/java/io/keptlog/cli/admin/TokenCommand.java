// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.SecretLine;
import io.keptlog.cli.terminal.Table;
import io.keptlog.cli.terminal.Terminal;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "token",
        description = "Creates, lists and deletes personal access tokens, and explains those of issuers.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(create | list | delete | explain)")
public final class TokenCommand {
    private static final String PATH = "/personal-access-tokens";
    private static final int DAYS_MAX = 36_500;
    private static final Table TOKENS = new Table("NAME", "EXPIRES");

    @Command(
            description = "Creates a token and prints it. The server does not show it again.",
            footer = "Example: keptlog token create laptop > ~/.keptlog-token")
    void create(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin OwnerOption owner,
            @Parameters(paramLabel = "NAME", description = "Name of the new token.") String name,
            @Option(
                            names = "--days",
                            paramLabel = "N",
                            description = "Lifetime in days. Default: 0, which never expires.")
                    int days)
            throws IOException, InterruptedException {
        if (days < 0 || days > DAYS_MAX) {
            throw new Misuse("--days must be between 0 (never expires) and " + DAYS_MAX + ".");
        }
        try (ServerClient client = server.connect()) {
            JsonNode created = client.json(
                    "POST", owner.path(client, PATH), Map.of("name", name, "expiry", TimeUnit.DAYS.toMicros(days)));
            output.print(created, created.path("token").asString());
        }
    }

    @Command(aliases = "ls", description = "Lists your tokens, or another user's.")
    void list(@Mixin ServerOptions server, @Mixin OutputOption output, @Mixin OwnerOption owner) throws IOException {
        try (ServerClient client = server.connect()) {
            output.print(client.get(owner.path(client, PATH)), TOKENS, TokenCommand::row);
        }
    }

    private static List<String> row(JsonNode token) {
        JsonNode expiry = token.path("expiry_at");
        return List.of(token.path("name").asString(), expiry.isNumber() ? Output.time(expiry) : "never");
    }

    @Command(description = "Deletes a token. Its sessions end.")
    void delete(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Mixin OwnerOption owner,
            @Parameters(paramLabel = "TOKEN", description = "Name of the token.") String name)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            client.delete(owner.path(client, PATH) + ServerClient.path(name));
            output.printDone("deleted", name, "Deleted token " + name + ".");
        }
    }

    @Command(description = "Says which users the token of an outside issuer can act as, or why it is refused.")
    int explain(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "FILE", description = "File with that token in its first line.") Path file)
            throws IOException, InterruptedException {
        String token = SecretLine.of(file).value();
        try (ServerClient client = server.connect()) {
            JsonNode found = client.json("POST", "/identities/explain", Map.of("token", token));
            var text = new StringBuilder(GroupText.safe(found.path("reason")));
            found.path("claims")
                    .forEachEntry((name, values) -> text.append("\n  " + Terminal.oneLine(name + ": " + values)));
            output.print(found, text.toString());
            return found.path("accepted").asBoolean() ? 0 : 1;
        }
    }
}
