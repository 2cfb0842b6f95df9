// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.JobCalls;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Manages streams, topics, groups and their jobs. Thread-safe. Creating what exists and deleting what is gone are no errors, so every call retries while the
 * server is busy or away. Each throws a {@link KeptlogException} if it fails.
 * <p>Options have the server's names and units, such as {@code Map.of("message_expiry", "30 days")}.
 */
public final class Admin {

    private final ClientContext context;
    private final Supplier<Retry.Policy> retries;

    Admin(ClientContext context, Supplier<Retry.Policy> retries) {
        this.context = context;
        this.retries = retries;
    }

    /** The same calls, each with one attempt, as a health check needs them. */
    public Admin withoutRetries() {
        return new Admin(context, () -> (failure, first) -> false);
    }

    /** Returns if a server answers and accepts the client's credentials. It does not retry, so it suits a health check. */
    public void ping() {
        var _ = withoutRetries().call(isRetry -> context.send(request("GET", "/users/me")));
    }

    /** The names of all streams. */
    public List<String> streams() {
        return names("/streams");
    }

    /** Creates a stream unless it exists. */
    public void createStream(String stream) {
        createStream(stream, Map.of());
    }

    /** Creates a stream unless it exists. One that exists keeps its options. */
    public void createStream(String stream, Map<String, String> options) {
        var _ = create(ClientContext.streamPath(stream), "/streams", stream, Map.of("options", options));
    }

    /** Deletes a stream with all its topics. */
    public void deleteStream(String stream) {
        delete(ClientContext.streamPath(stream));
    }

    /** The names of a stream's topics. */
    public List<String> topics(String stream) {
        return names(ClientContext.streamPath(stream) + "/topics");
    }

    /** Empty if the topic or its stream does not exist. */
    public Optional<TopicInfo> topic(String stream, String topic) {
        return find(ClientContext.topicPath(stream, topic)).map(TopicInfo::new);
    }

    /**
     * Creates a topic unless it exists. One that exists is not changed, and may have another number of partitions. A new one has
     * {@code persisted} as its {@code durability} and {@code consumer_offset_durability}, unless the options say otherwise.
     *
     * @throws KeptlogException with the code {@code options_differ}, if the topic has another value for an option that this call names
     */
    public TopicInfo createTopic(String stream, String topic, int partitions, Map<String, String> options) {
        Map<String, String> ofNewTopic = new HashMap<>(options);
        ofNewTopic.putIfAbsent("durability", "persisted");
        ofNewTopic.putIfAbsent("consumer_offset_durability", "persisted");
        Map<String, Object> members = Map.of(
                "partitions_count",
                Require.between(partitions, 1, Integer.MAX_VALUE, "partitions"),
                "options",
                Require.units(ofNewTopic));
        var info = new TopicInfo(create(
                ClientContext.topicPath(stream, topic), ClientContext.streamPath(stream) + "/topics", topic, members));
        OptionValues.requireSame("The topic " + stream + "/" + topic, options, info.options());
        return info;
    }

    /** Changes the given options. Some, such as {@code durability}, are fixed when a topic is created. */
    public void updateTopic(String stream, String topic, Map<String, String> options) {
        update(ClientContext.topicPath(stream, topic), Require.units(options));
    }

    /** Adds partitions, which moves keys, and so is refused while an unfinished job's name would move, or its key in an ordered group. This call is not repeated after a lost reply. */
    public void addPartitions(String stream, String topic, int count) {
        Request request = request(
                "POST", ClientContext.topicPath(stream, topic) + "/partitions", Map.of("partitions_count", count));
        Retry.Policy inTime = retries.get();
        var _ = ClientContext.call(
                (failure, first) -> ClientContext.changedNothing(failure) && inTime.again(failure, first),
                isRetry -> context.send(request));
    }

    /** Deletes a topic with all its messages. */
    public void deleteTopic(String stream, String topic) {
        delete(ClientContext.topicPath(stream, topic));
    }

    /** What each kind of failure would do to a topic's messages now. */
    public Explanation explain(String stream, String topic) {
        return new Explanation(get(ClientContext.topicPath(stream, topic) + "/durability"));
    }

    /** The names of a topic's groups. */
    public List<String> groups(String stream, String topic) {
        return names(ClientContext.topicPath(stream, topic) + "/consumer-groups");
    }

    /** Empty if the group, its topic or its stream does not exist. */
    public Optional<GroupInfo> group(String stream, String topic, String group) {
        return find(ClientContext.groupPath(stream, topic, group)).map(GroupInfo::new);
    }

    /**
     * Creates a group unless it exists. One that exists is not changed. Retention keeps the jobs of a new one until it has finished them.
     *
     * @throws KeptlogException with the code {@code options_differ}, if the group has another value for an option that this call names,
     *     except for {@code start}
     */
    public GroupInfo createGroup(String stream, String topic, String group, Map<String, String> options) {
        String groups = ClientContext.topicPath(stream, topic) + "/consumer-groups";
        var info = new GroupInfo(create(
                ClientContext.groupPath(stream, topic, group),
                groups,
                group,
                Map.of("options", options, "protects_jobs", true)));
        if (!info.options().entrySet().containsAll(options.entrySet())) {
            // The values may only be spelled differently, which the server knows.
            OptionValues.requireNone(
                    "The group " + stream + "/" + topic + "/" + info.name(),
                    declare(stream, topic, group, Map.of("options", options, "dry_run", true))
                            .path("changes")
                            .valueStream()
                            .map(change -> OptionValues.difference(
                                    change.path("name").asString(),
                                    change.path("from").asString(),
                                    change.path("to").asString())));
        }
        return info;
    }

    /**
     * Gives a group that exists these options where they differ, except for {@code start}. A user without {@code manage_topic} changes
     * nothing, and gets a warning instead.
     *
     * @return a sentence for each change and each warning, for the application's log
     * @throws KeptlogException with the status 403, if the group lacks one of these limits and the user may not set it
     */
    public List<String> declareGroup(String stream, String topic, String group, Map<String, String> options) {
        JsonNode reply = declare(stream, topic, group, Map.of("options", options));
        return Stream.concat(
                        reply.path("changes").findValues("text").stream(),
                        reply.path("warnings").valueStream())
                .map(JsonNode::asString)
                .toList();
    }

    private JsonNode declare(String stream, String topic, String group, Map<String, ?> body) {
        Request request = request("POST", ClientContext.groupPath(stream, topic, group) + "/declare", body);
        return call(isRetry -> context.send(request).json());
    }

    /** Changes the given options. */
    public void updateGroup(String stream, String topic, String group, Map<String, String> options) {
        update(ClientContext.groupPath(stream, topic, group), options);
    }

    /** Deletes a group with its progress. */
    public void deleteGroup(String stream, String topic, String group) {
        delete(ClientContext.groupPath(stream, topic, group));
    }

    /** The jobs that a filter from {@link JobFilter#in} chooses. The stream fetches them page by page, as it is read. */
    public Stream<Job> jobs(String stream, String topic, String group, JobFilter filter) {
        Job.State state = filter.state("listed");
        return listed(ClientContext.groupPath(stream, topic, group), filter.query())
                .map(job -> new Job(job, state));
    }

    /** The jobs that have ended in this way, beginning with the newest message. The stream fetches them page by page, as it is read. */
    public Stream<JobReport> finishedJobs(String stream, String topic, String group, JobEnding ending) {
        return listed(ClientContext.groupPath(stream, topic, group), Map.of("state", ending.wireName()))
                .map(job -> new JobReport(job, topic, group));
    }

    /**
     * What has become of the message at this place in a group. A {@link Receipt} and an {@link Event} have these numbers.
     *
     * @throws KeptlogException with the status 404 and the reason, if the message is not a job of the group or no longer exists
     */
    public JobReport job(String stream, String topic, String group, int partition, long offset) {
        return await(place(stream, topic, group, partition, offset, null), topic, group, Duration.ZERO, false);
    }

    /**
     * Works like {@link #job}, but first waits until the job has ended or has become a dead letter. If the time runs out, it
     * returns the job as it is then. For a job that {@linkplain JobReport#gaveWayTo gives way}, it waits for the job that runs
     * instead, and returns that one.
     */
    public JobReport awaitJob(String stream, String topic, String group, int partition, long offset, Duration timeout) {
        return await(place(stream, topic, group, partition, offset, null), topic, group, timeout, true);
    }

    /**
     * Waits for a job that an earlier call has returned, such as {@link #findJobs}. With a timeout of zero, it only looks at the job again,
     * which also fetches its result. For a job that gives way, it goes on with the job that runs instead.
     *
     * @throws KeptlogException with the status 404, also if another message has taken the job's offset after a purge or a restore
     */
    public JobReport awaitJob(String stream, JobReport job, Duration timeout) {
        return await(place(stream, job), job.topic(), job.group(), timeout, true);
    }

    private JobReport await(JobCalls.Place job, String topic, String group, Duration timeout, boolean follows) {
        Require.that(!timeout.isNegative(), "The timeout must not be negative.");
        String parameters = "payload=base64" + (follows ? "&follow=true" : "");
        return new JobReport(
                withoutRetries().call(isRetry -> JobCalls.await(job, parameters, timeout, retries, this::send)),
                topic,
                group);
    }

    /**
     * Makes sure that a job is never handed out again, unless a reset asks for skipped jobs. A waiting job ends at once as
     * {@link JobEnding#SKIPPED}. A running one {@linkplain JobReport#isCancelled is cancelled}, and ends when its worker has stopped
     * or finished it. A finished job and a dead letter stay as they are. Cancelling a last job also cancels the open jobs of its
     * batch.
     *
     * @return the job after the call
     * @throws KeptlogException as for {@link #job}
     */
    public JobReport cancelJob(String stream, String topic, String group, int partition, long offset) {
        return cancelJob(stream, job(stream, topic, group, partition, offset));
    }

    /**
     * Cancels a job that an earlier call has returned, such as {@link #findJobs}.
     *
     * @throws KeptlogException with the status 404, also if another message has taken the job's offset after a purge or a restore
     */
    public JobReport cancelJob(String stream, JobReport job) {
        JsonNode cancelled = call(isRetry -> JobCalls.cancel(place(stream, job), this::send));
        // This reply does not have the payload's exact bytes, so the event of the earlier report is kept.
        return new JobReport(cancelled, job.topic(), job.group(), job.event());
    }

    /**
     * Cancels the jobs that were sent with this task and with this {@linkplain Message#withUnique unique} or
     * {@linkplain Message#withReplace replacing} name. Running jobs and dead letters stay as they are.
     *
     * @param task null for the jobs that have none
     * @return how many there were; fewer if a reply was lost
     */
    public long cancelWaitingJobs(String stream, String topic, String group, @Nullable String task, String name) {
        String path = ClientContext.groupPath(stream, topic, group) + "/jobs/cancel-waiting";
        Map<String, String> body = task == null ? Map.of("name", name) : Map.of("name", name, "task", task);
        return call(isRetry -> context.send(request("POST", path, body)).json())
                .path("count")
                .asLong();
    }

    private static JobCalls.Place place(String stream, JobReport job) {
        return place(stream, job.topic(), job.group(), job.partition(), job.offset(), job.messageId());
    }

    private static JobCalls.Place place(
            String stream, String topic, String group, int partition, long offset, @Nullable UUID id) {
        Require.that(partition >= 0 && offset >= 0, "A partition and an offset must not be negative.");
        return new JobCalls.Place(
                ClientContext.groupPath(stream, topic, group), partition, offset, id == null ? null : id.toString());
    }

    private Answer send(String method, String path, Duration wait) throws IOException, InterruptedException {
        return context.send(Request.of(method, path, context.requestTimeout().plus(wait)));
    }

    /**
     * Finds the jobs of a message in all groups of a stream that you may poll, including its dead letters and the copies that SNS has made.
     * An id that the server or this client has made is usually found at once. For any other id, the server must read the stream's messages.
     *
     * @param id that of a message, that of a task of Celery or Laravel, or the one that Publish has returned
     * @return an empty list only if the search was complete
     * @throws KeptlogException if nothing was found and a partition could not be searched
     */
    public List<JobReport> findJobs(String stream, String id) {
        JobCalls.Found found = withoutRetries().call(isRetry -> {
            JobCalls.Found all =
                    JobCalls.find(ClientContext.streamPath(stream), id, Map.of("payload", "base64"), this::get);
            if (all.jobs().isEmpty() && !all.unsearched().isEmpty()) {
                throw new IOException("The search is incomplete: " + String.join(" ", all.unsearched()));
            }
            return all;
        });
        return found.jobs().stream()
                .map(job -> new JobReport(
                        job, job.path("topic").asString(), job.path("group").asString()))
                .toList();
    }

    private Stream<JsonNode> listed(String path, Map<String, Object> filter) {
        var pages = new Spliterators.AbstractSpliterator<JsonNode>(Long.MAX_VALUE, Spliterator.ORDERED) {
            private final Map<String, Object> query = new HashMap<>(filter);
            private boolean more = true;

            @Override
            public boolean tryAdvance(Consumer<? super JsonNode> next) {
                if (!more) {
                    return false;
                }
                query.put("payload", "base64");
                JsonNode page = get(JobCalls.page(path, query));
                more = page.hasNonNull("cursor");
                query.put("cursor", page.path("cursor").asString(""));
                next.accept(page.path("jobs"));
                return true;
            }
        };
        return StreamSupport.stream(pages, false).flatMap(JsonNode::valueStream);
    }

    /**
     * Lets the chosen jobs come now, to this group alone. Dead ones begin their count of deliveries anew, and running ones are left alone.
     *
     * @return how many there were; fewer if a reply was lost
     */
    public long retryJobs(String stream, String topic, String group, JobFilter filter) {
        return changeJobs(ClientContext.groupPath(stream, topic, group) + "/jobs/retry", filter);
    }

    /**
     * Finishes the chosen jobs without running them, which cancels scheduled ones. Running ones are left alone.
     *
     * @return how many there were; fewer if a reply was lost
     */
    public long skipJobs(String stream, String topic, String group, JobFilter filter) {
        return changeJobs(ClientContext.groupPath(stream, topic, group) + "/jobs/skip", filter);
    }

    private long changeJobs(String path, JobFilter filter) {
        JobCalls.Post post = body ->
                call(isRetry -> context.send(request("POST", path, body)).json());
        return withoutRetries().call(isRetry -> JobCalls.changeAll(filter.members(), post, count -> {}));
    }

    private <T> T call(Retry.Attempt<T> attempt) {
        return ClientContext.call(retries.get(), attempt);
    }

    private Request request(String method, String path) {
        return Request.of(method, path, context.requestTimeout());
    }

    private Request request(String method, String path, Object body) {
        return Request.json(method, path, body, context.requestTimeout());
    }

    private JsonNode get(String path) {
        return call(isRetry -> context.send(request("GET", path)).json());
    }

    private List<String> names(String path) {
        return get(path).valueStream().map(one -> one.path("name").asString()).toList();
    }

    private Optional<JsonNode> find(String path) {
        return unlessMissing(request("GET", path));
    }

    private Optional<JsonNode> unlessMissing(Request request) {
        return call(isRetry -> {
            try {
                return Optional.of(context.send(request).json());
            } catch (ServerRefused e) {
                if (e.status() == HttpURLConnection.HTTP_NOT_FOUND && !e.code().isEmpty()) {
                    return Optional.empty();
                }
                throw e;
            }
        });
    }

    /** Looks first, so that a user who may not create something can still use it. */
    private JsonNode create(String path, String parentPath, String name, Map<String, Object> members) {
        Require.that(
                !name.chars().allMatch(c -> c >= '0' && c <= '9'),
                "A name must not consist only of digits, because it would be read as an id.");
        return find(path).orElseGet(() -> {
            Map<String, Object> body = new HashMap<>(members);
            body.put("name", name);
            return call(isRetry -> {
                createIfAbsent(context, request("POST", parentPath, body));
                return context.send(request("GET", path)).json();
            });
        });
    }

    static void createIfAbsent(ClientContext context, Request create) throws IOException, InterruptedException {
        try {
            var _ = context.send(create);
        } catch (ServerRefused e) {
            if (!e.code().endsWith("_already_exists")) {
                throw e;
            }
        }
    }

    private void update(String path, Map<String, String> options) {
        var _ = call(isRetry -> context.send(request("PUT", path, Map.of("options", options))));
    }

    private void delete(String path) {
        var _ = unlessMissing(request("DELETE", path));
    }

    /** The options of a reply, each as a plain value or as an object with its value. */
    static Map<String, String> options(JsonNode reply) {
        Map<String, String> options = new LinkedHashMap<>();
        reply.path("options").forEachEntry((name, option) -> {
            JsonNode value = option.isObject() ? option.path("value") : option;
            if (value.isValueNode() && !value.isNull()) {
                options.put(name, value.asString());
            }
        });
        return Collections.unmodifiableMap(options);
    }
}
