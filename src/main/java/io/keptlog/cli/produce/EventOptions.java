// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.terminal.MomentConverter;
import io.keptlog.cli.terminal.Time;
import io.keptlog.client.Message;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options with which {@code produce} sends events: messages with a content type, a task or a time, and each with a key of its own. */
final class EventOptions {
    enum Split {
        lines,
        csv,
        array,
        none
    }

    @Option(
            names = "--key-from",
            paramLabel = "POINTER",
            description =
                    "Take each message's key from its JSON, for example /customer/id. The key chooses the partition."
                            + " A number counts as its text. A message without that member, or one that is not JSON, ends the command.")
    @Nullable
    String keyFrom;

    @Option(
            names = "--split",
            paramLabel = "HOW",
            description =
                    "lines (without CR and empty lines), csv (each record, also with line breaks in quoted cells), array (each element of a JSON array) or none (like --whole).")
    @Nullable
    Split split;

    @Option(
            names = "--content-type",
            paramLabel = "TYPE",
            description =
                    "Content type of every message. Default with --split or --key-from: application/json for JSON."
                            + " Other lines get text/plain, and other whole files none.")
    @Nullable
    String contentType;

    @Option(
            names = "--deliver-at",
            paramLabel = "TIME",
            converter = MomentConverter.class,
            description = "Workers get the messages no earlier than this, such as 2026-12-24T18:00:00Z."
                    + " The time needs a zone.")
    @Nullable
    Instant deliverAt;

    @Option(
            names = "--deliver-after",
            paramLabel = "TIME",
            converter = Time.class,
            description = "Workers get each message no earlier than so long after it was read, such as 15m."
                    + " This machine's clock counts.")
    @Nullable
    Duration deliverAfter;

    @Option(
            names = "--task",
            paramLabel = "NAME",
            description =
                    "The task that every message calls. Workers and lists of jobs find it in the header keptlog-task."
                            + " If a single message is sent, the summary has its ID.")
    @Nullable
    String task;

    @Option(
            names = "--expires",
            paramLabel = "TIME",
            converter = Time.WithUnit.class,
            description = "Groups skip a job that has not begun so long after it was due, such as 10m.")
    @Nullable
    Duration expires;

    @Option(
            names = "--unique",
            paramLabel = "NAME",
            description = "Groups skip a job if one of the same task, key and name waits for its first run.")
    @Nullable
    String unique;

    @Option(
            names = "--replace",
            paramLabel = "NAME",
            description = "Groups skip the older jobs of the same task, key and name, and run the newest one.")
    @Nullable
    String replace;

    @Option(
            names = "--last",
            description = "Store all messages or none, and hold the last one until the jobs of the others have ended."
                    + " There can be 10,000 others. The last job never expires.")
    boolean last;

    @Option(
            names = "--last-task",
            paramLabel = "NAME",
            description = "Like --last, and the last message calls this task in place of --task.")
    @Nullable
    String lastTask;

    boolean areGiven() {
        return last
                || Stream.of(
                                task,
                                keyFrom,
                                split,
                                contentType,
                                deliverAt,
                                deliverAfter,
                                expires,
                                unique,
                                replace,
                                lastTask)
                        .anyMatch(Objects::nonNull);
    }

    boolean hasName() {
        return unique != null || replace != null;
    }

    boolean hasLast() {
        return last || lastTask != null;
    }

    /** Gives a message the task and the options of its job. */
    Message asJob(Message message) {
        Message job = (replace == null ? message.withUnique(unique) : message.withReplace(replace))
                .withExpires(expires)
                .withDeliverAt(timeOfDelivery());
        return task == null ? job : job.withTask(task);
    }

    /** Makes a result of {@link #asJob} the last job of a batch. */
    Message asLast(Message job) {
        return (lastTask == null ? job : job.withTask(lastTask)).withExpires(null);
    }

    /** For a message that is read now. */
    private @Nullable Instant timeOfDelivery() {
        return deliverAfter == null ? deliverAt : Instant.now().plus(deliverAfter);
    }
}
