// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The names of a value's members, as a tree. A sender stores it in the header {@code keptlog-members}, and a worker
 * runs the job only if its own tree has all of them. docs/reference/workers.md has the rule and the header's form.
 */
final class Members {
    /** This name stands for each item of an array, and for each member of an object whose names are data. */
    static final String EACH = "*";

    private static final int HEADER_MAX_CHARS = 4_096;
    private static final int[] WIDTHS = {256, 64, 16, 4};
    private static final String NONE = "{}";

    private final SortedMap<String, Members> branches = new TreeMap<>();
    private boolean isComposite;

    Members branch(String name) {
        return branches.computeIfAbsent(name, absent -> new Members());
    }

    /** Notes that an object or an array was here, and not only null or single values. */
    void markComposite() {
        isComposite = true;
    }

    /** Returns the header, or null if there are no members. A long one keeps fewer of the inner names. */
    @Nullable
    String header() {
        for (int width : WIDTHS) {
            var text = new StringBuilder();
            write(text, WIDTHS[0], width);
            if (text.length() <= HEADER_MAX_CHARS) {
                return NONE.contentEquals(text) ? null : text.toString();
            }
        }
        var outermost = new Members();
        branches.keySet().forEach(outermost::branch);
        var text = new StringBuilder();
        outermost.write(text, WIDTHS[0], 0);
        return text.length() <= HEADER_MAX_CHARS && !NONE.contentEquals(text) ? text.toString() : null;
    }

    /** Merges the members into {@link #EACH} if they are more than {@code ownWidth}. */
    private void write(StringBuilder text, int ownWidth, int innerWidth) {
        Map<String, Members> written = branches.size() > ownWidth ? Map.of(EACH, merged()) : branches;
        int start = text.append('{').length();
        written.forEach((name, branch) -> {
            int before = text.length();
            writeName(text.append(before == start ? "" : ","), name);
            int inner = text.length();
            branch.write(text, innerWidth, innerWidth);
            if (name.equals(EACH) && text.length() - inner == NONE.length()) {
                text.setLength(before);
            }
        });
        text.append('}');
    }

    /** A header can only have ASCII. */
    private static void writeName(StringBuilder text, String name) {
        text.append('"');
        for (int i = 0; i < name.length(); i++) {
            char unit = name.charAt(i);
            if (unit < ' ' || unit > '~') {
                text.append("\\u").append(HexFormat.of().toHexDigits(unit));
            } else if (unit == '"' || unit == '\\') {
                text.append('\\').append(unit);
            } else {
                text.append(unit);
            }
        }
        text.append("\":");
    }

    private Members merged() {
        var all = new Members();
        branches.values().forEach(all::add);
        return all;
    }

    private void add(Members other) {
        isComposite |= other.isComposite;
        other.branches.forEach((name, branch) -> branch(name).add(branch));
    }

    /** Returns the paths of a parsed header that this tree lacks, and that none of the ignored paths covers. */
    List<String> missing(JsonNode listed, List<String> ignores) {
        List<List<String>> paths = new ArrayList<>();
        collectMissing(listed, List.of(), paths);
        return paths.stream()
                .filter(path -> ignores.stream().noneMatch(ignored -> covers(List.of(ignored.split("\\.")), path)))
                .map(path -> String.join(".", path))
                .toList();
    }

    private void collectMissing(JsonNode listed, List<String> parents, List<List<String>> paths) {
        // A null has no members to compare, and a type that reads an object as a single value has taken all of it.
        if (!isComposite) {
            return;
        }
        listed.forEachEntry((name, inner) -> {
            List<String> path = new ArrayList<>(parents);
            path.add(name);
            Members own = name.equals(EACH) ? merged() : branches.getOrDefault(name, branches.get(EACH));
            if (own == null) {
                paths.add(path);
            } else {
                own.collectMissing(inner, path, paths);
            }
        });
    }

    /** An ignored path covers what lies below it. Its {@link #EACH} matches any name, and that of an array is optional. */
    private static boolean covers(List<String> ignored, List<String> path) {
        if (ignored.isEmpty() || path.isEmpty()) {
            return ignored.isEmpty();
        }
        List<String> below = path.subList(1, path.size());
        boolean matches =
                ignored.getFirst().equals(path.getFirst()) || ignored.getFirst().equals(EACH);
        return (matches && covers(ignored.subList(1, ignored.size()), below))
                || (path.getFirst().equals(EACH) && covers(ignored, below));
    }
}
