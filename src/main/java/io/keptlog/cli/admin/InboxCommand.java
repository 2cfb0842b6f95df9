// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

@Command(
        name = "inbox",
        description = "Creates, lists and deletes inboxes: secret URLs by which webhooks send to a topic.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(create | list | delete)",
        subcommands = {InboxCommand.Create.class, InboxCommand.ListAll.class, InboxCommand.Delete.class})
public final class InboxCommand {
    private static final String INBOXES = "/inboxes";

    private abstract static class Subcommand extends ServerCommand {
        @Mixin
        final TopicName topic = new TopicName();

        @Mixin
        final OutputOption output = new OutputOption();
    }

    @Command(
            name = "create",
            description = "Creates an inbox and prints its URL. The server does not show it again.",
            footer = "Example: keptlog inbox create shop hooks github --id-from X-GitHub-Delivery")
    static final class Create extends Subcommand {
        @Parameters(index = "2", paramLabel = "NAME", description = "Name of the new inbox.")
        private String name = "";

        @Option(
                names = "--id-from",
                paramLabel = "HEADER|POINTER",
                description =
                        "Stores a repeat only once: a header with the id of a request, or a JSON pointer to the id of"
                                + " each event, such as /id.")
        private @Nullable String idFrom;

        @Option(
                names = "--key-from",
                paramLabel = "POINTER",
                description = "A JSON pointer to each event's key, such as /customer/id.")
        private @Nullable String keyFrom;

        @Option(
                names = "--keep-headers",
                paramLabel = "HEADER",
                split = ",",
                description = "Request headers to store with the events.")
        private List<String> keepHeaders = new ArrayList<>();

        @Option(
                names = "--split",
                paramLabel = "HOW",
                description = "lines, csv, array or none. Default: the content type decides.")
        private @Nullable String split;

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            ObjectNode body = Output.JSON
                    .createObjectNode()
                    .put("name", name)
                    .put("id_from", idFrom)
                    .put("key_from", keyFrom)
                    .put("split", split);
            keepHeaders.forEach(body.putArray("keep_headers")::add);
            topic.requireUnambiguous(client);
            var created = (ObjectNode) client.json("POST", topic.path() + INBOXES, body);
            // The server does not know a prefix that a proxy removes.
            String url = client + created.path("path").asString();
            output.print(created.put("url", url), url);
        }
    }

    @Command(
            name = "list",
            aliases = "ls",
            description = "Lists the inboxes of a topic, when each was last called, and why it last refused a request.")
    static final class ListAll extends Subcommand {
        private static final Table TABLE =
                new Table("NAME", "CREATED BY", "LAST CALLED", "WITHOUT KEY", "LAST REFUSAL");

        @Override
        protected void run(ServerClient client) throws IOException {
            output.print(client.get(topic.path() + INBOXES), TABLE, ListAll::row);
        }

        private static List<String> row(JsonNode inbox) {
            JsonNode called = inbox.path("last_called_at");
            JsonNode refusal = inbox.path("last_refusal");
            return List.of(
                    inbox.path("name").asString() + (inbox.path("dropped").asBoolean(false) ? " (switched off)" : ""),
                    inbox.path("created_by").isString()
                            ? inbox.path("created_by").asString()
                            : "(deleted user)",
                    called.isNumber() ? Output.time(called) : "never",
                    inbox.path("events_without_key").asString("-"),
                    refusal.isObject()
                            ? Output.time(refusal.path("at")) + " "
                                    + refusal.path("reason").asString("")
                            : "-");
        }
    }

    @Command(name = "delete", description = "Deletes an inbox. Its URL stops working.")
    static final class Delete extends Subcommand {
        @Parameters(index = "2", paramLabel = "INBOX", description = "Name of the inbox.")
        private String name = "";

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            topic.requireUnambiguous(client);
            client.delete(topic.path() + INBOXES + ServerClient.path(name));
            output.printDone("deleted", name, "Deleted inbox " + name + " of " + topic + ".");
        }
    }
}
