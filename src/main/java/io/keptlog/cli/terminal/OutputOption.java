// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** How a command prints the server's response. */
public final class OutputOption {
    public enum Format {
        text,
        json
    }

    @Option(
            names = {"-o", "--output"},
            paramLabel = "FORMAT",
            description = "text (default) or json.")
    private @Nullable Format format;

    @Option(names = "--json", hidden = true, description = "The same as -o json.")
    private boolean json;

    public boolean isJson() {
        return json || format == Format.json;
    }

    public void print(Object result, String text) {
        System.out.println(isJson() ? Output.json(result) : text);
    }

    /** For a command whose default is text only on a terminal, and JSON for a program. */
    public void printForReader(JsonNode response, String text) {
        if (format == null && !json && !StandardOutput.isTerminal()) {
            System.out.println(response.toPrettyString());
        } else {
            print(response, text);
        }
    }

    /** Prints a line for people. With JSON it goes to standard error. */
    public void note(String text) {
        (isJson() ? System.err : System.out).println(text);
    }

    /** For a change that the server confirms with an empty response. */
    public void printDone(String done, String what, String text) {
        System.out.println(isJson() ? Output.json(Map.of(done, what)) : text);
    }

    public void print(JsonNode response, Table table, Function<JsonNode, List<String>> row) {
        System.out.println(isJson() ? response.toString() : table.text(response, row));
        if (!isJson() && response.isEmpty()) {
            System.err.println("(none)");
        }
    }
}
