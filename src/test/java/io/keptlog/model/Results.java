// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The results that one job may show, by what its workers have sent and the replies that they got. */
final class Results {
    private static final int ASKED_MAX = 10;
    private static final String ERROR = "error ";
    private static final long AWAITED_MILLIS = TimeUnit.DAYS.toMillis(30);

    /**
     * One acknowledgement of the job.
     *
     * @param json null if it had no result for the job
     * @param mayBeDropped whether the server has warned that it did not keep the result, or its reply is missing
     */
    private record Sent(Delivery by, @Nullable String json, long millis, boolean mayBeDropped) {}

    private final Job job;
    private final List<Sent> possible = new ArrayList<>();

    /** The acknowledgement that has certainly finished the job, or null. */
    private @Nullable Sent certain;

    private boolean certainIsSynced;

    Results(Job job) {
        this.job = job;
    }

    /** A cluster gets only a few histories, so each of them has results. */
    static boolean areUsed(Model model) {
        return model.swarm.has("results") || !model.swarm.simulated();
    }

    /** Makes a result that no other acknowledgement has, or returns null for a job without one. */
    static @Nullable String next(Model model) {
        int number = model.results++;
        if (!areUsed(model) || model.swarm.below("result " + number, 4) == 0) {
            return null;
        }
        int padding = model.swarm.has("large results", 3) || !model.swarm.simulated()
                ? model.swarm.below("size " + number, 20_000)
                : 0;
        return "{\"n\":" + number + ".00000000000000000001,\"padding\":\"" + "x".repeat(padding) + "\"}";
    }

    /** Returns what stands for this {@code result_error} wherever the model has the JSON of a result. */
    static String error(String text) {
        return ERROR + text;
    }

    /** Returns the text of a {@code result_error}, or null if this is no such thing. */
    static @Nullable String errorIn(@Nullable String json) {
        return json != null && json.startsWith(ERROR) ? json.substring(ERROR.length()) : null;
    }

    private static boolean showsAny(JsonNode job) {
        return job.has("result") || job.has("result_error");
    }

    /** Call this before the job learns of the acknowledgement. */
    @SuppressWarnings("ReferenceEquality")
    void acknowledged(Delivery by, @Nullable String json, long sentMillis, boolean confirmed, boolean mayBeDropped) {
        if (certain != null) {
            return;
        }
        job.group.hasResults |= json != null;
        boolean isRepeat = possible.stream().anyMatch(one -> one.by == by);
        possible.add(new Sent(by, json, sentMillis, mayBeDropped));
        if (confirmed && !isRepeat && by.holds(job) && !job.isFinished()) {
            certain = possible.getLast();
            certainIsSynced = false;
            if (job.group.syncsAnswers()) {
                synced();
            }
        }
    }

    void synced() {
        if (certain != null) {
            possible.retainAll(List.of(certain));
            certainIsSynced = true;
        }
    }

    void powerCut() {
        certain = certainIsSynced ? certain : null;
    }

    void mayRunAgain() {
        certain = null;
    }

    /** Returns whether the job may have a result that is not older than this, and that keeps its message. */
    boolean mayHaveOneSince(long millis) {
        return possible.stream().anyMatch(one -> one.json != null && one.millis >= millis);
    }

    static void check(Group group) {
        checkNewest(group);
        requireLasting(group);
    }

    /** Asks for the oldest results that must still exist, whether or not retention has deleted their jobs' segments. */
    private static void requireLasting(Group group) {
        List<Job> owed = group.jobs()
                .filter(job -> job.results.mustLast())
                .limit(ASKED_MAX)
                .toList();
        for (Job job : owed) {
            Reply reply = group.topic
                    .model
                    .api
                    .http("GET", group.path + "/jobs/" + job.message.partition + "/" + job.message.offset, "")
                    .insist(404);
            // The call may have taken time, or have met a crash.
            if (job.results.mustLast()) {
                Rule.RESULT_IS_THE_JOBS_OWN.require(
                        showsAny(reply.json()), "%s has not kept its result: %s", job, reply);
                job.results.require(reply);
            }
        }
    }

    private boolean mustLast() {
        return certain != null
                && certain.json != null
                && !mayBeGone(certain)
                && isKnown()
                && job.message.stored
                && job.message.offset != Message.UNKNOWN;
    }

    /** Returns whether the model knows all acknowledgements of the job's only message. */
    private boolean isKnown() {
        return job.appends() == 1 && job.message.addressedAppends == 0 && !job.group.topic.inherited;
    }

    /** Asks for the newest jobs of the group that workers have acknowledged. */
    private static void checkNewest(Group group) {
        List<JsonNode> events = group.topic.events().reversed().stream()
                .filter(event ->
                        !group.job(group.topic.identify(event)).results.possible.isEmpty())
                .limit(ASKED_MAX)
                .toList();
        for (JsonNode event : events) {
            String query = "?id=" + event.path("id").asString();
            Reply reply = group.topic
                    .model
                    .api
                    .http("GET", group.path + "/jobs/" + States.place(event) + query, "")
                    .insist(404);
            if (reply.status() == 200) {
                group.job(group.topic.identify(event)).results.require(reply);
            }
        }
    }

    /** Checks the reply of a call for this one job. */
    void require(Reply reply) {
        require(reply.json(), reply);
    }

    /** @param reply has the job among others. Its text shows the result with all its digits */
    void require(JsonNode shown, Reply reply) {
        boolean isDone = shown.path("state").asString().equals("done");
        Rule.RESULT_IS_THE_JOBS_OWN.require(isDone || !showsAny(shown), "%s is not done, but has a result", job);
        if (!isDone || !isKnown()) {
            return;
        }
        List<Sent> allowed = certain == null ? possible : List.of(certain);
        if (shown.has("result")) {
            Rule.RESULT_IS_THE_JOBS_OWN.require(
                    allowed.stream()
                            .anyMatch(one -> one.json != null && reply.text().contains("\"result\":" + one.json)),
                    "%s shows the result %s of another acknowledgement",
                    job,
                    shown.at("/result/n"));
        } else if (shown.has("result_error")) {
            String error = error(shown.path("result_error").asString());
            Rule.RESULT_IS_THE_JOBS_OWN.require(
                    allowed.stream().anyMatch(one -> error.equals(one.json)), "%s shows the foreign %s", job, error);
        } else if (shown.has("result_gone")) {
            Rule.RESULT_IS_THE_JOBS_OWN.require(
                    allowed.stream().anyMatch(this::mayBeGone), "the result of %s is gone too early", job);
        } else {
            Rule.RESULT_IS_THE_JOBS_OWN.require(
                    allowed.stream().anyMatch(one -> one.json == null), "%s is done, but lacks its result", job);
        }
    }

    private boolean mayBeGone(Sent sent) {
        Model model = job.group.topic.model;
        // Even a job without a result may show that it is gone, but only when a result could be.
        return (sent.json != null || job.group.hasResults)
                && (sent.mayBeDropped
                        || model.diskWasShort
                        || model.latest() - sent.millis
                                >= (Batches.isAwaited(job) ? AWAITED_MILLIS : job.group.shortestResultExpiryMillis));
    }
}
