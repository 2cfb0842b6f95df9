// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.terminal.Output;
import java.util.List;
import java.util.Map;
import java.util.Stack;
import picocli.CommandLine.IParameterPreprocessor;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;

/** Reads {@code -o KEY=VALUE} as {@code -c KEY=VALUE}, which it meant in release 44c1b32. No output format contains an equals sign. */
final class OptionAfterO implements IParameterPreprocessor {
    @Override
    public boolean preprocess(Stack<String> stack, CommandSpec command, ArgSpec unused, Map<String, Object> info) {
        List<String> arguments = stack.reversed();
        boolean found = false;
        for (int i = 0; i < arguments.size() && !arguments.get(i).equals("--"); i++) {
            String argument = arguments.get(i);
            String value = argument.equals("-o") && i + 1 < arguments.size()
                    ? arguments.get(i + 1)
                    : argument.replaceFirst("^-o=?", "");
            if (argument.startsWith("-o") && value.contains("=")) {
                arguments.set(i, argument.replaceFirst("-o", "-c"));
                found = true;
            }
        }
        if (found) {
            Output.warn("-o KEY=VALUE is deprecated. Use -c or --option.");
        }
        return false;
    }
}
