// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds one page of the reference in Markdown. */
final class Page {
    private final StringBuilder text = new StringBuilder();

    Page(String title) {
        text.append("<!-- Generated from the code. Change the description there, and run: %s -->\n# %s\n"
                .formatted(ReferenceTest.COMMAND, title));
    }

    Page heading(int level, String title) {
        return paragraph("#".repeat(level) + " " + title);
    }

    Page paragraph(String markdown) {
        text.append('\n').append(markdown.strip()).append('\n');
        return this;
    }

    Page table(String... columns) {
        text.append('\n')
                .append(line(columns))
                .append("|---".repeat(columns.length))
                .append("|\n");
        return this;
    }

    /** The first cell names the entry, and the last one describes it. */
    void row(String... cells) {
        assertThat(cells[cells.length - 1])
                .as("%s needs a description in the code", cells[0])
                .isNotBlank();
        text.append(line(cells));
    }

    private static String line(String... cells) {
        return Stream.of(cells)
                .map(cell -> cell.strip().replaceAll("\\s+", " ").replace("|", "\\|"))
                .collect(Collectors.joining(" | ", "| ", " |\n"));
    }

    static String code(String text) {
        return "`" + text + "`";
    }

    /** Keeps Markdown from reading plain text as HTML, emphasis or a formula. */
    static String plain(String text) {
        return text.replaceAll("[<*$\\\\]", "\\\\$0");
    }

    @Override
    public String toString() {
        return text.toString();
    }
}
