// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Makes a group an SQS queue. Stored in the catalog as JSON: the names of the components must not change.
 *
 * @param name unique in the stream
 * @param attributes those of SQS that no option of the group or topic stands for
 */
public record QueueEntry(
        String name, long modifiedAtMicros, SortedMap<String, String> attributes, SortedMap<String, String> tags) {
    public static final int NAME_MAX = 80;
    public static final int TAGS_MAX = 50;

    /** The attribute with the name of the dead letter queue, if an option has set it instead of a {@code RedrivePolicy}. */
    public static final String DEAD_LETTER_QUEUE = "keptlog-dead-letter-queue";

    /** The attribute that a restore of this queue's topic alone sets. It has the stream's next topic id at that time. */
    public static final String RESTORED_ALONE = "keptlog-restored-alone";

    /** The attribute with the last move tasks of a dead letter queue, as a JSON array. */
    public static final String MOVE_TASKS = "keptlog-move-tasks";

    /** See {@link #earlierOwnerIn}. It has the ids of a topic and of the owner there, with a colon between them. */
    private static final String EARLIER_OWNER = "keptlog-earlier-owner";

    /** The attribute that marks a queue from SQS's CreateQueue. Releases before 0.10.0 did not set it. */
    private static final String FROM_SQS = "keptlog-from-sqs";

    private static final String REDRIVE_POLICY = "RedrivePolicy";
    private static final String FIFO = ".fifo";
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_-]+(\\.fifo)?");

    public QueueEntry {
        attributes = Collections.unmodifiableSortedMap(new TreeMap<>(attributes));
        tags = Collections.unmodifiableSortedMap(new TreeMap<>(tags));
    }

    public QueueEntry(String name, long nowMicros) {
        this(name, nowMicros, new TreeMap<>(), new TreeMap<>());
    }

    public static boolean isValidName(String name) {
        return name.length() <= NAME_MAX && NAME.matcher(name).matches();
    }

    public boolean isFromSqs() {
        return attributes.containsKey(FROM_SQS);
    }

    public QueueEntry markedAsFromSqs() {
        return withAttribute(FROM_SQS, "true");
    }

    public boolean namesDeadLetterQueue() {
        return attributes.containsKey(DEAD_LETTER_QUEUE) || attributes.containsKey(REDRIVE_POLICY);
    }

    /**
     * The owner of the letters that a release before 0.5.0 has copied to this topic, as {@link DeadLetterCopy.Partition}
     * has it. Null until the dead letters first get another target.
     */
    public @Nullable Integer earlierOwnerIn(int topicId) {
        String stored = attributes.get(EARLIER_OWNER);
        if (stored == null) {
            return null;
        }
        String topic = topicId + ":";
        return stored.startsWith(topic) ? Integer.parseInt(stored.substring(topic.length())) : DeadLetterCopy.SOURCE;
    }

    /** Only the first call counts. */
    public QueueEntry withEarlierOwner(int topicId, int owner) {
        return attributes.containsKey(EARLIER_OWNER) ? this : withAttribute(EARLIER_OWNER, topicId + ":" + owner);
    }

    /** Whether a topic with this id may be missing only because a restore has left it out. */
    public boolean wasRestoredWithout(int topicId) {
        return topicId < Integer.parseInt(attributes.getOrDefault(RESTORED_ALONE, "0"));
    }

    /** Whether this queue was named for the dead letters, by an option or by the ARN in a {@code RedrivePolicy}. */
    public boolean redrivesTo(String queueName) {
        return queueName.equals(attributes.get(DEAD_LETTER_QUEUE))
                || attributes.getOrDefault(REDRIVE_POLICY, "").contains(":" + queueName + '"');
    }

    /** @param queueName empty to name none */
    public QueueEntry withDeadLetterQueue(String queueName) {
        return withAttribute(DEAD_LETTER_QUEUE, queueName).withAttribute(REDRIVE_POLICY, "");
    }

    /** @param value empty to remove the attribute */
    public QueueEntry withAttribute(String key, String value) {
        var changed = new TreeMap<>(attributes);
        changed.put(key, value);
        changed.remove(key, "");
        return new QueueEntry(name, modifiedAtMicros, changed, tags);
    }

    public boolean fifo() {
        return isFifo(name);
    }

    public static boolean isFifo(String name) {
        return name.endsWith(FIFO);
    }
}
