// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.terminal;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/** A table whose columns are as wide as their widest cell. Control characters in a cell are escaped. */
public final class Table {
    private static final String BETWEEN = "  ";

    private final List<String> head;

    public Table(String... head) {
        this.head = List.of(head);
    }

    /** This table with one more column at its end. */
    public Table with(String column) {
        List<String> wider = new ArrayList<>(head);
        wider.add(column);
        return new Table(wider.toArray(String[]::new));
    }

    /** The head, and a line for each element. */
    public <T> String text(Iterable<T> elements, Function<T, List<String>> row) {
        List<List<String>> rows = new ArrayList<>(List.of(head));
        elements.forEach(
                one -> rows.add(row.apply(one).stream().map(Terminal::oneLine).toList()));
        int[] widths = new int[head.size()];
        for (List<String> one : rows) {
            for (int i = 0; i < widths.length; i++) {
                widths[i] = Math.max(widths[i], one.get(i).length());
            }
        }
        return rows.stream().map(one -> line(one, widths)).collect(Collectors.joining("\n"));
    }

    private static String line(List<String> cells, int[] widths) {
        StringBuilder line = new StringBuilder();
        for (int i = 0; i < widths.length; i++) {
            line.append(i == 0 ? "" : BETWEEN)
                    .append(cells.get(i))
                    .repeat(" ", widths[i] - cells.get(i).length());
        }
        return line.toString().stripTrailing();
    }
}
