// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.base.Strings;
import com.google.common.collect.Streams;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Flags;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SavedText;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;
import org.yaml.snakeyaml.reader.ReaderException;

/**
 * Turns YAML or JSON into entries of the right {@link Shape}. It takes every scalar as it was typed, because YAML 1.1 would read {@code no} as false and
 * {@code 0123} as 83. No error quotes a line, which may hold a secret.
 */
final class FileParser {
    /** Aliases and variables can make a small file stand for a huge one. These limits count what it stands for. */
    private static final int KEYS_MAX = 100_000;

    private static final int CHARS_MAX = 4 * DefinitionsFile.MAX_BYTES;

    private static final int DEPTH_MAX = 20;
    private static final Pattern REFERENCE = Pattern.compile("\\$\\$\\{|\\$\\{([^}]*+)(}?)");
    /** The second group is a default, as in a shell. */
    private static final Pattern VARIABLE = Pattern.compile(
            "([A-Za-z_]\\w{0,255}|" + DefinitionsFile.FILE_PREFIX + "\\P{Cc}{1,4096}+)(?::-([^{]*)|:\\?.*)?");

    private static final Pattern SLASH_COMMENT = Pattern.compile("(^|\\s)/[/*]");
    private static final Pattern SLASH_COMMENT_LINE = Pattern.compile("\\s*+/[/*]");
    private static final String HASH_COMMENTS = "A comment must begin with #, not with // or /*.";
    private static final String NO_BREAK_SPACE = "This line has a no-break space (U+00A0). Use ordinary spaces.";
    private static final String REFERENCES = "\"${VARIABLE}\" or \"${file:/path}\"";
    private static final Shape FILE = Shape.ofFile();

    private final Function<String, @Nullable String> variables;
    private final Leniency leniency;
    private int keys;
    private long chars;

    private FileParser(Function<String, @Nullable String> variables, Leniency leniency) {
        this.leniency = leniency;
        this.variables = variables;
    }

    /** @throws KeptlogException BAD_REQUEST */
    static Entry parse(String text, Function<String, @Nullable String> variables, Leniency leniency) {
        refuseSlashCommentOnTop(text);
        List<Node> documents = compose(YamlText.withJsonAsYaml(text));
        Entry top = Entry.empty("", 1);
        var parser = new FileParser(variables, leniency);
        return documents.stream()
                .map(document -> parser.read(top, document, FILE))
                .reduce(FileParser::joined)
                .orElseThrow(() -> top.invalid("The file is empty. Declare 'streams' or 'users' in it."));
    }

    /** The parser may take such a comment for a key or a value without any error, and the advice would then mislead. */
    private static void refuseSlashCommentOnTop(String text) {
        int start = YamlText.commentsEnd(text);
        if (SLASH_COMMENT_LINE.matcher(text).region(start, text.length()).lookingAt()) {
            throw Entry.empty("", (int) text.substring(0, start + 1).lines().count())
                    .invalid(HASH_COMMENTS);
        }
    }

    /** Documents may add to each other's entries, but must not contradict them. */
    private static Entry joined(Entry first, Entry second) {
        if (!Objects.equals(first.text(), second.text())) {
            throw second.invalid("An earlier document gives this key another value, on line " + first.line()
                    + ". Remove one of the two.");
        }
        // Each mapping is a new one that only this parser knows, and copying it for every document would take long.
        second.members().forEach((name, member) -> first.members().merge(name, member, FileParser::joined));
        return first;
    }

    /** The way to write a text so that nothing in it is taken for a variable. */
    static String escaped(String text) {
        return text.replace("${", "$${");
    }

    private static List<Node> compose(String text) {
        var limits = new LoaderOptions();
        limits.setMaxAliasesForCollections(KEYS_MAX);
        limits.setNestingDepthLimit(DEPTH_MAX);
        try {
            try {
                return documents(text, limits);
            } catch (MarkedYAMLException e) {
                if (text.indexOf('\t') < 0) {
                    throw e;
                }
                return documents(YamlText.withoutTabs(text, limits), limits);
            }
        } catch (MarkedYAMLException e) {
            throw malformed(e, text);
        } catch (ReaderException e) {
            int line = (int) text.substring(0, text.indexOf(e.getCodePoint()) + 1)
                    .lines()
                    .count();
            throw Entry.empty("", line)
                    .invalid(String.format(
                            Locale.ROOT, "The character U+%04X is not allowed. Remove it.", e.getCodePoint()));
        } catch (YAMLException | NumberFormatException e) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "The file is not valid YAML or JSON: " + e.getMessage(), "text");
        }
    }

    private static List<Node> documents(String text, LoaderOptions limits) {
        return Streams.stream(new Yaml(limits).composeAll(new StringReader(text)))
                .filter(document -> !isNull(document))
                .toList();
    }

    private static KeptlogException malformed(MarkedYAMLException e, String text) {
        if ("while scanning an alias".equals(e.getContext()) || e.getProblem().startsWith("found character '@'")) {
            return Entry.empty("", e.getProblemMark().getLine() + 1)
                    .invalid(
                            "In YAML, a value that begins with * or @ must be in quotes, as in cron: \"*/5 * * * *\".");
        }
        // The parser takes these mistakes for text, and stumbles only on the next line.
        List<String> lines =
                text.lines().limit(e.getProblemMark().getLine() + 1L).toList();
        for (int i = Math.max(0, lines.size() - 2); i < lines.size(); i++) {
            if (lines.get(i).indexOf('\u00A0') >= 0) {
                return Entry.empty("", i + 1).invalid(NO_BREAK_SPACE);
            }
            if (SLASH_COMMENT.matcher(lines.get(i)).find()) {
                return Entry.empty("", i + 1).invalid(HASH_COMMENTS);
            }
        }
        // A comment can have further lines, or empty ones after it.
        for (int i = 0; i < lines.size(); i++) {
            if (SLASH_COMMENT_LINE.matcher(lines.get(i)).lookingAt()) {
                return Entry.empty("", i + 1).invalid(HASH_COMMENTS);
            }
        }
        Entry place = Entry.empty("", e.getProblemMark().getLine() + 1);
        String problem = e.getProblem()
                .replaceFirst("(?s)(?<=alias|tag handle|not allowed:|escape character) .*|,? but found.*", "");
        return place.invalid(
                problem.contains("(TAB)")
                        ? "YAML does not allow a tab in an indentation. Use spaces."
                        : "The file is not valid YAML or JSON at column "
                                + (e.getProblemMark().getColumn() + 1) + ": " + problem
                                + ". Check the indentation, and put values such as \"${VARIABLE}\" in quotes.");
    }

    private static Entry at(String name, Node node) {
        return Entry.empty(name, node.getStartMark().getLine() + 1);
    }

    private static boolean isNull(Node node) {
        return node instanceof ScalarNode && node.getTag().equals(Tag.NULL);
    }

    private Entry read(Entry key, Node node, Shape shape) {
        if (shape instanceof Shape.Value kind) {
            String written = written(key, node, kind);
            return new Entry(key.name(), key.line(), value(key, written, kind), written, Map.of());
        }
        if (shape instanceof Shape.Listed listed) {
            return list(key, node, listed.each());
        }
        var members = new LinkedHashMap<String, Entry>();
        pairs(key, node, 0).forEach((name, pair) -> {
            if (!key.name().isEmpty() || !Shape.IGNORED.matcher(name).matches()) {
                Entry member = at(name, pair.getKeyNode());
                members.put(name, read(member, pair.getValueNode(), shapeOf(member, pair.getValueNode(), shape)));
            }
        });
        return new Entry(key.name(), key.line(), null, "", members);
    }

    /** Its text stands for its content, so that the lists of two documents are never mixed. */
    private Entry list(Entry key, Node node, Shape each) {
        if (!(node instanceof SequenceNode list)) {
            throw key.invalid("A list must follow here. Write [] for an empty one.");
        }
        var members = new LinkedHashMap<String, Entry>();
        for (Node element : list.getValue()) {
            members.put(Integer.toString(members.size()), read(at(key.name(), element), element, each));
        }
        String content = new Fingerprint(new Entry(key.name(), key.line(), null, "", members)).digest();
        return new Entry(key.name(), key.line(), content, "", members);
    }

    private static Shape shapeOf(Entry member, Node value, Shape parent) {
        if (parent instanceof Shape.Named named) {
            return named.each();
        }
        Map<String, Shape> allowed = ((Shape.Members) parent).members();
        Shape shape = allowed.get(member.name());
        if (shape == null) {
            // Between braces, YAML reads the rest of a value after a comma as a key without a value.
            throw member.invalid("This key is unknown here. Allowed: " + String.join(", ", allowed.keySet()) + "."
                    + (isNull(value) ? " If it is part of a value with a comma, put that value in quotes." : ""));
        }
        return shape;
    }

    /** Includes those of the merge key, over which the mapping's own take precedence. */
    private Map<String, NodeTuple> pairs(Entry key, Node node, int merges) {
        count(key, 0);
        if (isNull(node)) {
            return Map.of();
        }
        if (!(node instanceof MappingNode mapping)) {
            throw key.invalid("Entries of the form 'name: value' must follow here, not "
                    + (node instanceof SequenceNode ? "a list." : "a text. Each needs a colon and a space."));
        }
        if (merges > DEPTH_MAX) {
            throw key.invalid("The merge keys (<<) go round in a cycle, or are more than " + DEPTH_MAX + " deep.");
        }
        var own = new LinkedHashMap<String, NodeTuple>();
        var merged = new LinkedHashMap<String, NodeTuple>();
        for (NodeTuple pair : mapping.getValue()) {
            if (pair.getKeyNode().getTag().equals(Tag.MERGE)) {
                for (Node source : elements(pair.getValueNode())) {
                    pairs(key, source, merges + 1).forEach(merged::putIfAbsent);
                }
                continue;
            }
            Entry member = key(pair.getKeyNode());
            NodeTuple earlier = own.put(member.name(), pair);
            if (earlier != null) {
                throw member.invalid("This key appears twice; it is also on line "
                        + at("", earlier.getKeyNode()).line() + ". Join the two.");
            }
        }
        merged.putAll(own);
        return merged;
    }

    private Entry key(Node node) {
        if (!(node instanceof ScalarNode scalar) || scalar.getValue().isEmpty()) {
            throw at("", node).invalid("A key must be a name.");
        }
        Entry key = at(scalar.getValue(), node);
        count(key, key.name().length());
        if (scalar.isPlain() && needsQuotes(key.name())) {
            throw key.invalid(
                    key.name().contains("${")
                            ? "Variables work only in values, after a colon and a space."
                            : NO_BREAK_SPACE);
        }
        return key;
    }

    /** Whether a name without quotes is taken for a mistake. */
    static boolean needsQuotes(String name) {
        return name.contains("${") || name.indexOf('\u00A0') >= 0;
    }

    private static List<Node> elements(Node node) {
        return node instanceof SequenceNode list ? list.getValue() : List.of(node);
    }

    private String written(Entry key, Node node, Shape.Value kind) {
        var texts = new ArrayList<String>();
        for (Node one : kind == Shape.Value.TEXTS ? elements(node) : List.of(node)) {
            if (isNull(one) || !(one instanceof ScalarNode scalar)) {
                throw key.invalid(
                        isNull(one)
                                ? "This key has no value. Give it one, or leave it out."
                                : "This key takes a single value, not a list or a mapping. Put JSON in single quotes.");
            }
            if (!one.getTag().startsWith(Tag.PREFIX)) {
                throw key.invalid("Tags such as !env are not supported. Write " + REFERENCES + ".");
            }
            count(key, scalar.getValue().length());
            texts.add(scalar.getValue());
        }
        return String.join(",", texts);
    }

    private String value(Entry key, String written, Shape.Value kind) {
        if (kind == Shape.Value.CONFIDENTIAL
                && REFERENCE.matcher(written).results().allMatch(found -> found.group(1) == null)) {
            leniency.tolerate(key.invalid("A secret must not be in the file itself. Write " + REFERENCES + "."));
        }
        String text;
        try {
            text = REFERENCE.matcher(written).replaceAll(found -> Matcher.quoteReplacement(resolve(key, found, kind)));
        } catch (KeptlogException e) {
            if (kind != Shape.Value.CONFIDENTIAL) {
                throw e;
            }
            leniency.tolerate(e);
            return "";
        }
        if (kind != Shape.Value.FLAG) {
            return text;
        }
        return Flags.parse(text)
                .map(String::valueOf)
                .orElseThrow(() -> key.invalid("The value must be true or false."));
    }

    private String resolve(Entry key, MatchResult reference, Shape.Value kind) {
        if (reference.group(1) == null) {
            return "${";
        }
        Matcher variable = VARIABLE.matcher(reference.group(1));
        if (reference.group(2).isEmpty() || !variable.matches()) {
            throw key.invalid("A reference must have the form \"${VARIABLE:-default}\", " + REFERENCES
                    + ". Write $${ for a literal ${.");
        }
        String name = variable.group(1);
        String byDefault = variable.group(2);
        if (kind == Shape.Value.CONFIDENTIAL && !Strings.isNullOrEmpty(byDefault)) {
            leniency.tolerate(
                    key.invalid("A secret must not be in the file itself. Write its reference without a default."));
        }
        String value = key.located(() -> SavedText.value(Strings.nullToEmpty(variables.apply(name))));
        if (value.isBlank()) {
            if (byDefault == null || (kind == Shape.Value.CONFIDENTIAL && byDefault.isEmpty())) {
                throw key.invalid("${" + name + "} is not set, or is empty.");
            }
            return byDefault;
        }
        count(key, value.length());
        return value;
    }

    private void count(Entry key, int moreChars) {
        chars += moreChars;
        // A key and its value count once each.
        if (++keys > 2 * KEYS_MAX || chars > CHARS_MAX) {
            throw key.invalid("With its aliases and variables, the file has more than " + KEYS_MAX + " keys or "
                    + (CHARS_MAX >> 20) + " MiB. Split it.");
        }
    }
}
