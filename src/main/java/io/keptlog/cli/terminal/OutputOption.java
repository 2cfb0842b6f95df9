// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/**
 * How a command prints the server's response. Control characters are escaped, except for tabs and line feeds. So put each
 * value that a user has chosen into a {@link Table}, or pass it through {@link Terminal#oneLine}.
 */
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

    public boolean isJson() {
        return format == Format.json;
    }

    public void print(Object result, String text) {
        System.out.println(isJson() ? Output.json(result) : Terminal.escaped(text));
    }

    /** For a command whose default is text only on a terminal, and JSON for a program. */
    public void printForReader(JsonNode response, String text) {
        if (format == null && !StandardOutput.isTerminal()) {
            System.out.println(Output.withoutControls(response.toPrettyString()));
        } else {
            print(response, text);
        }
    }

    /** Prints a line for people. With JSON it goes to standard error. */
    public void note(String text) {
        (isJson() ? System.err : System.out).println(Terminal.escaped(text));
    }

    /** For a change that the server confirms with an empty response. */
    public void printDone(String done, String what, String text) {
        print(Map.of(done, what), text);
    }

    public void print(JsonNode response, Table table, Function<JsonNode, List<String>> row) {
        System.out.println(isJson() ? Output.json(response) : table.text(response, row));
        if (!isJson() && response.isEmpty()) {
            System.err.println("(none)");
        }
    }
}
