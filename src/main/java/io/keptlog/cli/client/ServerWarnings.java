// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import io.keptlog.cli.terminal.Output;
import io.keptlog.domain.QuorumPolicy;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Prints each of the server's warnings once, because a command may repeat a request for days. Thread-safe. */
final class ServerWarnings {
    private static final int SHOWN_MAX = 100;
    /** A proxy may join several with commas. */
    private static final Pattern WARNING = Pattern.compile("([\\w.-]+)(?:\\s*;\\s*reason=\"([^\"]*)\")?");

    private final Set<String> shown = new HashSet<>();

    void show(List<String> headers) {
        for (String header : headers) {
            for (Matcher one = WARNING.matcher(header); one.find(); ) {
                String code = one.group(1);
                once((one.group(2) == null ? reason(code) : one.group(2)) + " (" + code + ")");
            }
        }
    }

    /** Warnings about the quorums of a stream come without a reason. */
    private static String reason(String code) {
        return Stream.of(QuorumPolicy.Warning.values())
                .filter(known -> known.code().equals(code))
                .map(QuorumPolicy.Warning::text)
                .findFirst()
                .orElse("The server gave no reason.");
    }

    synchronized void once(String text) {
        if (shown.size() < SHOWN_MAX && shown.add(text)) {
            Output.warn(text);
        }
    }
}
