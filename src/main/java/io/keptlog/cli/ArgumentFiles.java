// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import java.io.BufferedReader;
import java.io.File;
import java.io.FileReader;
import java.io.IOException;
import java.io.StreamTokenizer;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Replaces each argument {@code @FILE} with the arguments in that file, unless it is the value of an option. The files
 * have picocli's syntax. Picocli cannot do this itself, because it reads the files before it knows what is a value.
 */
final class ArgumentFiles {
    /** These commands take the arguments of another command line, in which {@code @body.json} has its own meaning. */
    private static final Set<String> VERBATIM_COMMANDS = Set.of("work", "complete");

    private static final int LAST_LATIN_1 = 255;

    private final List<String> expanded = new ArrayList<>();
    private CommandSpec command;
    private boolean optionsHaveEnded;

    /** The last option, as it was typed, and how many of its values are still to come. */
    private String option = "";

    private int valuesToCome;

    private ArgumentFiles(CommandSpec root) {
        this.command = root;
    }

    /** @throws Misuse a file exists, but reading it has failed */
    static String[] expand(CommandSpec root, String... arguments) throws Misuse {
        var files = new ArgumentFiles(root);
        for (String argument : arguments) {
            files.add(argument, new HashSet<>());
        }
        return files.expanded.toArray(String[]::new);
    }

    /** @param visited the files that have been read for this argument. Each is read once, because a file may name itself */
    private void add(String argument, Set<File> visited) throws Misuse {
        if (VERBATIM_COMMANDS.contains(command.name())) {
            expanded.add(argument);
        } else if (valuesToCome > 0) {
            valuesToCome--;
            warnIfItNamesAFile(argument);
            expanded.add(argument);
        } else if (argument.startsWith("@@")) {
            expanded.add(argument.substring(1));
        } else if (argument.startsWith("@") && new File(argument.substring(1)).canRead() && !argument.equals("@")) {
            File file = new File(argument.substring(1)).getAbsoluteFile();
            for (String word : visited.add(file) ? read(file) : List.<String>of()) {
                add(word, visited);
            }
        } else {
            if (!optionsHaveEnded) {
                follow(argument);
            }
            expanded.add(argument);
        }
    }

    /** Notes whether the argument names a subcommand, or an option whose values follow. */
    private void follow(String argument) {
        String name = argument.split("=", 2)[0];
        OptionSpec named = command.optionsMap().get(name);
        if (argument.equals("--")) {
            optionsHaveEnded = true;
        } else if (command.subcommands().containsKey(argument)) {
            command = command.subcommands().get(argument).getCommandSpec();
        } else if (named != null) {
            beginOption(name, named, argument.substring(name.length()));
        } else if (argument.startsWith("-")) {
            // Short options can be joined, as in -yo. The first one that takes a value ends the group.
            for (int i = 1; i < argument.length(); i++) {
                OptionSpec joined = command.posixOptionsMap().get(argument.charAt(i));
                if (joined == null) {
                    return;
                }
                if (joined.arity().max() > 0) {
                    beginOption("-" + argument.charAt(i), joined, argument.substring(i + 1));
                    return;
                }
            }
        }
    }

    /** @param attached what follows the option's name in the same argument, such as "=json" */
    private void beginOption(String name, OptionSpec spec, String attached) {
        option = name;
        valuesToCome = spec.arity().min() - (attached.isEmpty() ? 0 : 1);
        warnIfItNamesAFile(attached.replaceFirst("^=", ""));
    }

    /** Users of curl expect the file's text. The warning leaves out the value, which may be a secret. */
    private void warnIfItNamesAFile(String value) {
        var file = new File(value.replaceFirst("^@+", ""));
        if (value.startsWith("@") && file.exists() && !file.isDirectory()) {
            Output.warn("the value of " + option + " is used as it is written, although the name after its @ is that of"
                    + " a file. To pass a file's text, write " + option + " \"$(cat FILE)\".");
        }
    }

    private static List<String> read(File file) throws Misuse {
        try (var reader = new BufferedReader(new FileReader(file, Charset.defaultCharset()))) {
            var tokens = new StreamTokenizer(reader);
            tokens.resetSyntax();
            tokens.whitespaceChars(0, ' ');
            tokens.wordChars(' ' + 1, LAST_LATIN_1);
            tokens.quoteChar('"');
            tokens.quoteChar('\'');
            tokens.commentChar('#');
            var words = new ArrayList<String>();
            while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
                words.add(tokens.sval);
            }
            return words;
        } catch (IOException e) {
            throw new Misuse("Can't read a file of arguments: " + Output.reason(e));
        }
    }
}
