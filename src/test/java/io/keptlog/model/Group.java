// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A group or a queue, with a job for each message of its topic. */
final class Group {
    /** Kept among the options. It is the delay of a standard queue. */
    static final String DELAY_SECONDS = "DelaySeconds";

    /** Kept among the options. It is the queue that a redrive policy names. */
    static final String DEAD_LETTER_QUEUE = "dead_letter_queue";

    final Topic topic;
    final String name;
    final String path;
    final Map<String, String> options;

    /** The options that the lasting definitions file has set last. */
    final Set<String> setByFile = new TreeSet<>();

    private final Map<Message, Job> jobs = new HashMap<>();

    /** The group hands out nothing before this time. */
    long pausedUntilMillis;

    /** Whether retention must keep its jobs. */
    boolean protects;

    boolean claimed;

    /** A claim whose reply the model has not seen may have made it protect its jobs. */
    boolean mayProtect;

    /** Its balance may lack older jobs that it still lists. */
    boolean wasReset;

    /** It does not know how the messages up to such an offset have ended. */
    boolean mayHaveStoredAnOffset;

    /** At most so many messages for other groups were purged without being read. */
    int purgedUnread;

    /** A call has given it an offset that retention had just passed, so it counts expired messages as lost. */
    boolean mayMissExpired;

    /** An earlier release has made it, and the model does not know whether it has named its dead letter queue. */
    boolean mayHaveNamedNoQueue;

    /** A worker may have stored a result. */
    boolean hasResults;

    long shortestResultExpiryMillis = Long.MAX_VALUE;

    Group(Topic topic, String name, Map<String, String> options) {
        this.topic = topic;
        this.name = name;
        this.path = topic.path + "/consumer-groups/" + name;
        this.options = new TreeMap<>(options);
        topic.groups.add(this);
        noteResultExpiry();
        if (isQueue()) {
            this.options.put("order", isFifo() ? "key" : "none");
        }
        // Jobs also give way in a group that is not owed them.
        topic.messages()
                .filter(message -> message.jobName != null)
                .forEach(message -> job(message).names.review());
    }

    Job job(Message message) {
        return jobs.computeIfAbsent(message, same -> new Job(this, same));
    }

    Stream<Job> jobs() {
        return topic.messages().map(this::job);
    }

    String queue() {
        return options.getOrDefault("queue", "");
    }

    boolean isQueue() {
        return !queue().isEmpty();
    }

    boolean isFifo() {
        return queue().endsWith(".fifo");
    }

    boolean has(String option, String value) {
        return value.equals(options.get(option));
    }

    long millis(String option) {
        return Options.millis(options.getOrDefault(option, "0"));
    }

    long delayMillis() {
        return Math.max(millis("delay"), millis(DELAY_SECONDS));
    }

    /** 0 without a rate limit. */
    long rateSpanMillis() {
        return Options.millis(options.getOrDefault("rate_limit", "1/0s").split("/", 2)[1]);
    }

    /** The limit of the history is far above what these histories do, unless the thresholds are shrunk. */
    boolean mayHaveFullHistory() {
        return topic.model.swarm.has("small thresholds") || jobs().count() > 100;
    }

    boolean mayHaveForgottenEnds() {
        return mayHaveFullHistory() || mayHaveStoredAnOffset || topic.inherited || topic.mayHaveGaps;
    }

    boolean mayCountLosses() {
        return mayMissExpired || topic.mayHaveGaps || topic.inherited;
    }

    boolean syncsAnswers() {
        return topic.isPersisted("consumer_offset_durability");
    }

    int maxDeliveries() {
        boolean unlimited = isQueue() && !options.containsKey("dead_letter_topic");
        return Integer.parseInt(options.getOrDefault("max_deliveries", unlimited ? "1000000" : "10"));
    }

    @Nullable
    Topic deadLetterTopic() {
        return topic.model.topics.get(options.getOrDefault("dead_letter_topic", ""));
    }

    @Nullable
    Group deadLetterQueue() {
        return Stream.ofNullable(deadLetterTopic())
                .flatMap(target -> target.groups.stream())
                .filter(one -> one.isQueue() && has(DEAD_LETTER_QUEUE, one.queue()))
                .findAny()
                .orElse(null);
    }

    /** Whether its order ties the two together, if they are in one partition. */
    boolean orders(Message one, Message other) {
        return has("order", "partition") || (!has("order", "none") && one.key != null && one.key.equals(other.key));
    }

    /** A null value returns an option to its default. */
    void change(Map<String, @Nullable String> changes) {
        if (changes.containsKey("rate_limit_per_key")) {
            jobs().forEach(job -> job.deliveriesOfKey.clear());
        }
        if (changes.containsKey("rate_limit")) {
            jobs().forEach(job -> job.limitedDeliveries.clear());
        }
        if (changes.containsKey(DEAD_LETTER_QUEUE)) {
            mayHaveNamedNoQueue = false;
        }
        String target = options.get("dead_letter_topic");
        options.putAll(changes);
        setByFile.removeAll(changes.keySet());
        options.values().removeIf(Objects::isNull);
        topic.model.searchMayMissCopies |= target != null && !target.equals(options.get("dead_letter_topic"));
        if (!isQueue() || (changes.containsKey("dead_letter_topic") && deadLetterQueue() == null)) {
            options.remove(DEAD_LETTER_QUEUE);
        }
        noteResultExpiry();
        jobs().forEach(Job::optionsChanged);
    }

    private void noteResultExpiry() {
        shortestResultExpiryMillis =
                Math.min(shortestResultExpiryMillis, Options.millis(options.getOrDefault("result_expiry", "1d")));
    }

    /** From now on, the group is owed what the topic still has. */
    void protect() {
        if (protects) {
            return;
        }
        protects = true;
        Set<Message> readable = topic.messages().findAny().isEmpty() ? Set.of() : topic.readForAll();
        jobs().filter(job -> job.doubts == 0 && job.message.stored)
                .filter(job -> (readable.contains(job.message) && !mayMeetADeletion())
                        || (job.message.dueMillis > topic.model.now() && !job.message.wasDue && !topic.madeForQueue))
                .forEach(job -> job.owe(true));
    }

    /** In a cluster, another broker may be deleting expired messages that can still be read. Only the reset of a group that has claimed stops that. */
    boolean mayMeetADeletion() {
        return !topic.model.swarm.simulated() && topic.expiryMillis() > 0;
    }

    /** The server begins the count anew, or no longer has all of it. */
    void forgetLost() {
        jobs().filter(job -> job.mayBeLost).forEach(Job::mayBeFinished);
    }

    /** The jobs that the server lists. */
    Map<Job, JsonNode> list(String query) {
        var listed = new LinkedHashMap<Job, JsonNode>();
        String cursor = "";
        do {
            JsonNode page = topic.model.api.get(
                    path + "/jobs?limit=1000" + query + (cursor.isEmpty() ? "" : "&cursor=" + cursor));
            page.path("jobs")
                    .valueStream()
                    .filter(event -> event.has("time"))
                    .forEach(event -> listed.put(job(topic.identify(event)), event));
            cursor = page.path("cursor").asString("");
        } while (!cursor.isEmpty());
        listed.forEach(Job::listed);
        return listed;
    }

    /** Every job that it has. One may change its state between two lists. */
    Set<Job> listAll() {
        var listed = new HashSet<>(list("").keySet());
        listed.addAll(list("&state=ready").keySet());
        listed.addAll(list("").keySet());
        return listed;
    }

    void deleted() {
        jobs().forEach(job -> {
            job.mayBeMoved();
            job.mayBeFinished();
        });
        topic.groups.remove(this);
        topic.model.searchMayMissCopies = true;
        topic.model.unanswered.removeIf(delivery -> delivery.group() == this);
    }

    @Override
    public String toString() {
        return topic + "/" + name;
    }
}
