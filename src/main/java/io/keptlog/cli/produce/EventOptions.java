// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options with which {@code produce} sends events: messages with a content type, and each with a key of its own. */
final class EventOptions {
    enum Split {
        lines,
        array,
        none
    }

    @Option(
            names = "--key-from",
            paramLabel = "POINTER",
            description =
                    "Take each message's key from its JSON, for example /customer/id. The key chooses the partition.")
    @Nullable
    String keyFrom;

    @Option(
            names = "--split",
            paramLabel = "HOW",
            description =
                    "lines (without CR and empty lines), array (each element of a JSON array) or none (like --whole).")
    @Nullable
    Split split;

    @Option(
            names = "--content-type",
            paramLabel = "TYPE",
            description =
                    "Content type of every message. Default with --split or --key-from: application/json for JSON.")
    @Nullable
    String contentType;

    boolean areGiven() {
        return keyFrom != null || split != null || contentType != null;
    }
}
